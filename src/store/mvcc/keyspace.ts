import { assert } from '../../base/util/assert.js';
import type { Backend } from '../storage/backend/index.js';
import { Bucket } from '../storage/backend/index.js';
import { KeyIndex } from './keys/key-index.js';
import { scratchRevision } from './revision.js';
import { RowCache } from './row-cache.js';
import { Skips } from './skips.js';
import type { LeaseAttachments } from './types.js';

/**
 * The content of a store: the rows, with their index and cache in memory. A snapshot replaces the whole object. So a task that
 * runs in slices keeps the Keyspace that it began with, and checks whether the store still uses it.
 */
export class Keyspace {
  readonly backend: Backend;
  readonly index = new KeyIndex();
  readonly cache: RowCache;
  readonly skips = new Skips();
  /** Knows the lease of each live key. It is null until the lessor has taken this keyspace's attachments (`MvccStore.attachments`). */
  leases: LeaseAttachments | null = null;
  /** 1 in a fresh store; never below compactRev. */
  currentRev = 1;
  /** Reads below this revision are refused. It changes when a compaction is applied, and is -1 before the first compaction. */
  compactRev = -1;
  /** Rows below this revision are deleted. It is at most compactRev, and differs between members, so no replicated state may depend on it. */
  finishedCompactRev = -1;
  /** Revision of the last compaction that began on this member. The index may lack states below it. This is local progress too. */
  cutRev = -1;

  /** Value lengths of the meta rows that store compactRev and finishedCompactRev, by row key. */
  readonly markBytes: Map<Buffer, number> = new Map();

  /**
   * Whether index entries below the compact revision may have no row. That happens if the index comes from a checkpoint, and a compaction
   * was interrupted or has kept tombstones.
   */
  rowsMayBeGone = false;

  /**
   * The revision of the index checkpoint that a restart would use, or Infinity if there is none. A tombstone above it keeps its
   * row when it is compacted, because nothing else would tell the restart that the key is deleted.
   */
  checkpointRev = Number.POSITIVE_INFINITY;
  /** Whether compactions have kept the rows of tombstones above `checkpointRev`. */
  keptDeletions = false;

  /** The backend's rows are being replaced, so that nothing may be read any more. */
  retired = false;

  constructor(backend: Backend, cacheBytes: number) {
    this.backend = backend;
    this.cache = new RowCache(cacheBytes);
  }

  /** Row of a state. Blocks if it must be read from the store. */
  row(main: number, sub: number): Buffer {
    const cached = this.cache.get(main, sub);
    if (cached !== null) return cached;
    const row = this.backend.get(Bucket.key, scratchRevision(main, sub));
    assert(row !== undefined, () => `mvcc: no row at revision ${main}.${sub}`);
    this.cache.set(main, sub, row);
    return row;
  }

  /** Row of a state if it is in memory, else null. */
  rowInMemory(main: number, sub: number, isTombstone = false): Buffer | null {
    return (
      this.cache.get(main, sub) ?? this.backend.peek(Bucket.key, scratchRevision(main, sub, { isTombstone })) ?? null
    );
  }

  /** Whether the current row of a key is in memory, or the key does not exist. */
  isInMemory(key: string): boolean {
    const entry = this.index.get(key);
    return !entry?.isLive || this.rowInMemory(entry.main, entry.sub) !== null;
  }
}

/** Converts a request's range_end for index and watchers: undefined for a single key, '' for no end. */
export function rangeEndOf(rangeEnd: string): string | undefined {
  if (rangeEnd === '') return undefined;
  return rangeEnd === '\0' ? '' : rangeEnd;
}
