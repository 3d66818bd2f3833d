/** Finds the newest revisions that changed the selected keys, in the cluster or in a file. */
import { EventType } from '../../base/wire/index.js';
import { BackwardSearch, newestFirst } from '../../client/past/backward-search.js';
import type { KeyEvent } from '../../client/past/event-reader.js';
import type { Progress } from '../terminal/progress.js';
import type { Live } from './sources/live.js';
import type { Past } from './sources/past.js';

export const KINDS = ['created', 'changed', 'deleted'] as const;
type Kind = (typeof KINDS)[number];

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
  const { only, limit, keysMax } = query;
  const search = new BackwardSearch<Entry>(live.history, {
    ranges: live.parts,
    limit,
    add: (byRevision, event) => addEvent(byRevision, event, keysMax),
    onProgress(searched) {
      progress.show('Reading revisions', searched, only === null ? live.revision - search.compactRevision : 1);
    },
  });
  const entries = await (only === null ? search.upTo(live.revision, await live.isCompacted(1)) : search.at(only));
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
