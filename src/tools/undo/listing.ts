/** Finds the newest revisions that changed the selected keys, in the cluster or in a file. */
import { EventType } from '../../base/wire/index.js';
import type { KeyEvent } from '../keys/event-reader.js';
import type { Progress } from '../terminal/progress.js';
import type { Live } from './sources/live.js';
import type { Past } from './sources/past.js';

export const KINDS = ['created', 'changed', 'deleted'] as const;
type Kind = (typeof KINDS)[number];

/** Number of revisions that etcd sends for each pass over its history. */
const BATCH_REVISIONS = 1000;
/** Factor by which each window of revisions is longer than the one before it. */
const WINDOW_GROWTH = 8;

/** The changes of one kind in one revision. */
interface Changes {
  count: number;
  commonPrefix: string;
  /** The first of the keys. */
  readonly keys: string[];
}

export type Entry = { readonly revision: number } & Partial<Record<Kind, Changes>>;

export interface Query {
  /** The one revision to list, or null for all. */
  readonly only: number | null;
  readonly limit: number;
  /** Number of keys that are kept of one kind of change in one revision. */
  readonly keysMax: number;
}

export interface Listing {
  /** The newest revision of the cluster or the file. */
  readonly revision: number;
  /** Newest first. */
  readonly entries: readonly Entry[];
  /** Whether the limit has left out older entries. */
  readonly hasMore: boolean;
  readonly compactRevision: number;
}

export async function listCluster(live: Live, query: Query, progress: Progress): Promise<Listing> {
  const search = new BackwardSearch(live, query, progress);
  const entries: Entry[] = [];
  for await (const entry of search.entries()) if (entries.push(entry) > query.limit) break;
  return listingOf(entries, query, { revision: live.revision, compactRevision: search.compactRevision });
}

export async function listFile(past: Past, query: Query): Promise<Listing> {
  const { only, limit, keysMax } = query;
  const byRevision = new Map<number, Entry>();
  const extent = await past.read({
    onEvent(event) {
      if (only !== null && event.kv.modRevision !== only) return;
      addEvent(byRevision, event, keysMax);
      if (byRevision.size <= 2 * limit) return;
      for (const older of newestFirst(byRevision).slice(limit + 1)) byRevision.delete(older.revision);
    },
    isEnough: () => only !== null || byRevision.size > limit,
  });
  return listingOf(newestFirst(byRevision), query, extent);
}

function listingOf(found: Entry[], { limit }: Query, extent: Pick<Listing, 'revision' | 'compactRevision'>): Listing {
  const entries = found.filter(({ revision }) => revision > extent.compactRevision);
  return { ...extent, entries: entries.slice(0, limit), hasMore: entries.length > limit };
}

/**
 * A watch reads only forwards, and its cost grows with the age of its start. So this reads growing windows of revisions, the newest
 * window first, and only as many as its caller needs.
 */
class BackwardSearch {
  compactRevision = 0;
  readonly #live: Live;
  readonly #query: Query;
  readonly #progress: Progress;
  #searchedRevisions = 0;

  constructor(live: Live, query: Query, progress: Progress) {
    this.#live = live;
    this.#query = query;
    this.#progress = progress;
  }

  /** Yields the entries, newest first. */
  async *entries(): AsyncGenerator<Entry> {
    const { only, limit } = this.#query;
    if (only !== null) return yield* this.#search(only, only);
    // A refused watch names the compact revision. It is tried only if it will be refused, since etcd would otherwise read everything.
    if (await this.#live.isCompacted(1)) await this.#readBatch(1, 1);
    let to = this.#live.revision;
    for (let length = limit + 1; to > this.compactRevision; length *= WINDOW_GROWTH) {
      const from = Math.max(to - length, this.compactRevision) + 1;
      yield* this.#search(from, to);
      to = from - 1;
    }
  }

  /** If a window has more than one batch of entries, the rest is bisected, so that a few passes reach the newest entries. */
  async *#search(from: number, to: number): AsyncGenerator<Entry> {
    if (from > to) return;
    const { entries, end } = await this.#readBatch(from, to);
    const middle = Math.floor((end + to) / 2);
    yield* this.#search(middle + 1, to);
    yield* this.#search(end + 1, middle);
    yield* entries;
  }

  /** Reads the oldest entries of a window. @returns them newest first, and the revision up to which they are complete */
  async #readBatch(from: number, to: number): Promise<{ entries: Entry[]; end: number }> {
    const { history, parts } = this.#live;
    const { limit, keysMax } = this.#query;
    // The first revision of a batch may lie before the window, and the last only shows that the others are complete.
    const revisionsMax = Math.max(BATCH_REVISIONS, limit + 3);
    const byRevision = new Map<number, Entry>();
    const onCompacted = (revision: number): void => {
      this.compactRevision = revision;
    };
    let end = to;
    for (const part of parts) {
      const revisions = new Set<number>();
      this.#showProgress(0);
      // etcd serves a watch from its compact revision, but may have lost the deletes of that revision. So this starts one earlier.
      for await (const event of history.events(part, { from: Math.max(1, from - 1), to: end, onCompacted })) {
        const revision = event.kv.modRevision;
        if (revisions.add(revision).size === revisionsMax) {
          end = revision - 1;
          break;
        }
        if (revision >= from) addEvent(byRevision, event, keysMax);
        this.#showProgress(revision - from);
      }
    }
    this.#searchedRevisions += end - from + 1;
    return { entries: newestFirst(byRevision).filter(({ revision }) => revision <= end), end };
  }

  #showProgress(inBatch: number): void {
    const total = this.#query.only === null ? this.#live.revision - this.compactRevision : 1;
    this.#progress.show('Reading revisions', this.#searchedRevisions + Math.max(0, inBatch), total);
  }
}

function newestFirst(byRevision: ReadonlyMap<number, Entry>): Entry[] {
  return [...byRevision.values()].sort((a, b) => b.revision - a.revision);
}

function addEvent(byRevision: Map<number, Entry>, { type, kv }: KeyEvent, keysMax: number): void {
  const { key, version, modRevision: revision } = kv;
  const entry = byRevision.get(revision) ?? { revision };
  byRevision.set(revision, entry);
  const kindOfPut = version === 1 ? 'created' : 'changed';
  const kind = type === EventType.DELETE ? 'deleted' : kindOfPut;
  entry[kind] ??= { count: 0, commonPrefix: key, keys: [] };
  const changes = entry[kind];
  if (++changes.count <= keysMax) changes.keys.push(key);
  let length = 0;
  while (length < key.length && key[length] === changes.commonPrefix[length]) length++;
  changes.commonPrefix = changes.commonPrefix.slice(0, length);
}
