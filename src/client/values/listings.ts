/** Lists the keys of a typed view: all of them, or one page. */
import { createHash } from 'node:crypto';
import type { CallOptions } from '../calls/caller.js';
import { abortable } from '../calls/iterators.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, resolveRange, toKey } from '../messages/bytes.js';
import { CALL_ALIASES, CALL_NAMES, callPart, optionsOf } from '../messages/option-names.js';
import { countOr } from '../messages/option-values.js';
import type { Header } from '../messages/results.js';
import type { ScanOptions } from '../recipe-parts/scan.js';
import { PAGE_KEYS_MAX, pages, SCAN_ALIASES, SCAN_NAMES } from '../recipe-parts/scan.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Format } from './formats.js';
import type { InvalidOptions } from './stored.js';
import { decodeListed, LEFT_OUT } from './stored.js';

/** Options of Values.entries. */
export interface EntriesOptions extends Omit<ScanOptions, 'keysOnly'>, InvalidOptions {}

/** Options of Values.page. `limit`, `cursor` and `reverse` may come straight from a query string: null and '' count as absent. */
export interface PageOptions extends CallOptions, InvalidOptions {
  /** Most keys in the page. Default 100. A page never has more than 10,000. */
  readonly limit?: number | string | null | undefined;
  /** The cursor of the page before, which must have had the same view, prefix and direction. */
  readonly cursor?: string | null | undefined;
  /** Go from the last key to the first. */
  readonly reverse?: boolean | string | null | undefined;
  /** Read as of this revision, such as that of the first page. Default: now. */
  readonly revision?: number | undefined;
}

/** One key of a page. */
export interface PageEntry<T> {
  readonly key: string;
  readonly value: T;
  /** Revision of the key's last change, which can guard a write. */
  readonly modRevision: number;
}

/** Result of Values.page. */
export interface Page<T> {
  readonly header: Header;
  readonly entries: PageEntry<T>[];
  /** Leads to the next page; undefined on the last one. It needs no escaping in a URL, and never expires. */
  readonly cursor: string | undefined;
}

const LIMIT = 100;
const CHECKSUM_BYTES = 4;
const BAD_CURSOR =
  'page: the cursor is damaged, or belongs to another view, prefix or direction; leave it out to start from the first page';

const readEntriesOptions = optionsOf<ScanOptions & InvalidOptions>(
  'entries',
  { ...SCAN_NAMES, onInvalid: true },
  {
    ...SCAN_ALIASES,
    limit: 'page(prefix, { limit })',
    cursor: 'page(prefix, { cursor })',
    reverse: 'page(prefix, { reverse })',
  },
);
const readPageOptions = optionsOf<PageOptions>(
  'page',
  { ...CALL_NAMES, limit: true, cursor: true, reverse: true, revision: true, onInvalid: true },
  { ...CALL_ALIASES, rev: 'revision', pageSize: 'limit', prefix: 'page(prefix)', sortOrder: 'reverse' },
  { limit: countOr(LIMIT) },
);

export function entries<T>(
  client: BasicClient,
  format: Format<T, never>,
  prefix: Bytes,
  given: EntriesOptions | undefined,
): AsyncGenerator<[string, T]> {
  return abortable(
    'finite',
    () => readEntriesOptions(given),
    async function* (signal, { onInvalid, ...options }): AsyncGenerator<[string, T]> {
      for await (const { kvs } of pages(client, prefix, options, signal)) {
        for (const kv of kvs) {
          if (signal.aborted) return;
          const value = await decodeListed(format, kv, onInvalid);
          if (value !== LEFT_OUT) yield [`${kv.key}`, value];
        }
      }
    },
  );
}

export async function page<T>(
  client: BasicClient,
  format: Format<T, never>,
  prefix: Bytes,
  given: PageOptions | undefined,
): Promise<Page<T>> {
  const options = readPageOptions(given);
  const { cursor, onInvalid, revision } = options;
  const reverse = options.reverse === true;
  const start = toKey(prefix);
  const listing = `${reverse ? '<' : '>'}${client.caller.prefix}${start}`;
  let { key, rangeEnd } = resolveRange(prefix, { prefix: true });
  if (cursor) {
    // A cursor holds only what follows the prefix, so even a forged one names a key with that prefix.
    const last = start + restOf(listing, cursor);
    // No page ends before the lowest key, and as the end of a range, '' and '\0' have other meanings.
    if (reverse && last <= key) throw new KeelError('ERR_INVALID_ARGUMENT', BAD_CURSOR);
    if (reverse) rangeEnd = last;
    else key = `${last}\0`;
  }
  const { header, kvs, more } = await client.get(fromKey(key), {
    ...callPart(options),
    rangeEnd: fromKey(rangeEnd),
    limit: Math.min(Number(options.limit ?? LIMIT), PAGE_KEYS_MAX),
    revision,
    sortOrder: reverse ? 'descend' : 'none',
  });
  const entries: PageEntry<T>[] = [];
  for (const kv of kvs) {
    const value = await decodeListed(format, kv, onInvalid);
    if (value !== LEFT_OUT) entries.push({ key: `${kv.key}`, value, modRevision: kv.modRevision });
  }
  const rest = more ? kvs.at(-1)?.key.subarray(start.length) : undefined;
  return { header, entries, cursor: rest && cursorOf(listing, rest) };
}

/** The checksum finds a cursor that was cut off or mixed up. It has no secret, so it proves nothing. */
export function cursorOf(listing: string, rest: Buffer): string {
  const hash = createHash('sha256').update(`${listing.length} ${listing}`).update(rest).digest();
  return Buffer.concat([hash.subarray(0, CHECKSUM_BYTES), rest]).toString('base64url');
}

function restOf(listing: string, cursor: unknown): string {
  const rest = Buffer.from(typeof cursor === 'string' ? cursor : '', 'base64url').subarray(CHECKSUM_BYTES);
  if (cursorOf(listing, rest) !== cursor) throw new KeelError('ERR_INVALID_ARGUMENT', BAD_CURSOR);
  return toKey(rest);
}
