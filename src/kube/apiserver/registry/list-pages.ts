import type { KeelClient, KeyValue, RangeResult } from '../../../client/index.js';
import { expired } from '../../api/api-error.js';
import { decodeContinue, encodeContinue } from './continue-token.js';
import type { EncodedObject } from './encoded-object.js';
import type { Scope } from './key-prefix.js';
import type { ObjectReader } from './object-reader.js';
import type { ListOptions, ObjectFilter } from './object-store.js';
import { ObjectList } from './object-store.js';
import type { ScanResult } from './prefix-cache.js';
import { after } from './range-reader.js';
import type { ReadPoint } from './read-point.js';
import { isCompacted, storeError } from './store-error.js';

/** Keys of one read, to keep responses small. Lists without a limit take several. */
const PAGE = 2000;
/** Largest page of a filtered list: pages double up to it. */
const PAGE_MAX = 10_000;
/** Restarts of a list without a limit when compaction overtakes it. */
const RESTARTS_MAX = 3;

const TOKEN_TOO_OLD =
  'The provided continue parameter is too old to display a consistent list result. You can start a new list without ' +
  'the continue parameter, or use the continue token in this response to retrieve the remainder of the results. ' +
  'Continuing with the provided token results in an inconsistent list.';

/** Makes the answer of a list of what was found at a revision. */
export function listOf(
  scope: Scope,
  found: ScanResult,
  revision: number,
  filter: ObjectFilter | undefined,
): ObjectList {
  const resourceVersion = String(revision);
  if (found.lastKey === null) return new ObjectList(found.items, { resourceVersion });
  const start = `${found.lastKey.slice(scope.start.length)}\0`;
  return new ObjectList(found.items, {
    resourceVersion,
    continue: encodeContinue({ revision, start }),
    // Unknown with a filter: the remaining objects may not match.
    ...(filter === undefined ? { remainingItemCount: found.remaining } : {}),
  });
}

/** Lists of one prefix from the store, page by page. */
export class ListPages {
  readonly #client: KeelClient;
  readonly #reader: ObjectReader;

  constructor(client: KeelClient, reader: ObjectReader) {
    this.#client = client;
    this.#reader = reader;
  }

  async list(
    scope: Scope,
    options: ListOptions,
    filter: ObjectFilter | undefined,
    point: ReadPoint,
  ): Promise<ObjectList> {
    const limit = options.limit ?? 0;
    if (options.continue) return this.#next(scope, options.continue, limit, filter);
    const exact = point.from === 'exactly' ? point.revision : 0;
    const notBefore = point.from === 'at-least' ? point.revision : exact;
    for (let restarts = 0; ; restarts++) {
      try {
        const found = await this.#read(scope, scope.start, { revision: exact, notBefore, limit, filter });
        return listOf(scope, found, found.revision, filter);
      } catch (err) {
        if (exact !== 0 || !isCompacted(err) || restarts >= RESTARTS_MAX) throw storeError(err);
      }
    }
  }

  async #next(scope: Scope, text: string, limit: number, filter: ObjectFilter | undefined): Promise<ObjectList> {
    const token = decodeContinue(text);
    const revision = Math.max(token.revision, 0);
    try {
      const found = await this.#read(scope, scope.start + token.start, {
        revision,
        notBefore: revision,
        limit,
        filter,
      });
      return listOf(scope, found, found.revision, filter);
    } catch (err) {
      if (isCompacted(err)) throw expired(TOKEN_TOO_OLD, encodeContinue({ revision: -1, start: token.start }));
      throw storeError(err);
    }
  }

  async #read(
    scope: Scope,
    start: string,
    how: { revision: number; notBefore: number; limit: number; filter: ObjectFilter | undefined },
  ): Promise<ScanResult & { readonly revision: number }> {
    const { limit, filter } = how;
    const items: EncodedObject[] = [];
    let revision = how.revision;
    let page = limit === 0 ? PAGE : limit;
    for (let from: string | Buffer = start; ; page = Math.min(PAGE_MAX, page * 2)) {
      const read = (): Promise<RangeResult> => this.#client.get(from, { rangeEnd: scope.end, limit: page, revision });
      const answer = await this.#reader.reached(how.notBefore, read);
      // All pages read the revision of the first.
      if (revision === 0) revision = answer.header.revision;
      const { kvs, more, count } = answer;
      const cached = this.#reader.willRead(count);
      // Otherwise all objects would be decoded twice at the same time.
      if (limit === 0) await cached;
      const used = this.#take(kvs, items, limit, filter);
      const full = limit > 0 && items.length >= limit;
      const behind = used < kvs.length || more;
      if (full || !behind) {
        const lastKey = behind ? kvs[used - 1]!.key.toString('utf8') : null;
        return { items, revision, lastKey, remaining: count - used };
      }
      from = after(kvs[kvs.length - 1]!.key);
    }
  }

  /** @returns the number of rows examined */
  #take(kvs: KeyValue[], items: EncodedObject[], limit: number, filter: ObjectFilter | undefined): number {
    let used = 0;
    for (const kv of kvs) {
      if (limit > 0 && items.length >= limit) break;
      used++;
      const object = this.#reader.encoded(kv);
      if (filter === undefined || filter(object)) items.push(object);
    }
    return used;
  }
}
