import { TextMap } from '../../base/util/collections/text-map.js';
import type { KvRow } from '../../base/util/interfaces/env.js';
import { decodeKeyValue } from '../../base/wire/key-value.js';
import type { Backend } from '../storage/backend/index.js';
import { BackendError, Bucket } from '../storage/backend/index.js';
import { Compactor, FINISHED_COMPACT, SCHEDULED_COMPACT } from './compactor.js';
import { CheckpointReader } from './keys/checkpoint.js';
import { Keyspace } from './keyspace.js';
import { encodeRevision, isTombstone, mainOf, subOf } from './revision.js';
import type { CheckpointSource } from './types.js';

/** Content of a store as read from its rows. */
export interface Loaded {
  readonly space: Keyspace;
  /** The lease of each live key that is attached to a lease. */
  readonly attachments: TextMap<bigint>;
  /** Number of rows that were read. Rows that a checkpoint covers are not read. */
  readonly rows: number;
}

type LoadCallback = (err: BackendError | null, loaded: Loaded | null) => void;

export interface LoadOptions {
  readonly valueCacheBytes: number;
  readonly sliceRows: number;
  readonly checkpoint: CheckpointSource | null;
  /** An index that already has all of the backend's revisions, so that no row needs to be scanned. */
  readonly preload?: Preload | undefined;
}

/** Index of a snapshot that is built as its rows arrive, so that they need not be read again. */
export class Preload implements Loaded {
  readonly space: Keyspace;
  readonly attachments = new TextMap<bigint>();
  rows = 0;

  constructor(backend: Backend, valueCacheBytes: number) {
    this.space = new Keyspace(backend, valueCacheBytes);
  }

  /** Adds the next row of the bucket `key`, and keeps none of its memory. */
  add(key: Buffer, value: Buffer): void {
    this.rows++;
    addRow(this.space, this.attachments, [key, value]);
  }
}

/**
 * Builds the index from the rows, in slices. The compact revision is taken from the scheduled compaction, whether or not its rows
 * are deleted yet. The store's revision is never below the compact revision, even if the newest row was compacted away.
 */
export function loadKeyspace(backend: Backend, options: LoadOptions, cb: LoadCallback): void {
  loadIndex(backend, options, (err, loaded) => {
    try {
      if (loaded !== null) readJumps(loaded.space);
    } catch (failure) {
      if (failure instanceof BackendError) return cb(failure, null);
      throw failure;
    }
    cb(err, loaded);
  });
}

/** Only the jumps after the compact revision matter, and the rows of earlier ones may be gone. */
function readJumps(space: Keyspace): void {
  const entry = space.index.get('');
  for (
    let state = entry?.at(space.currentRev);
    state && state.main > space.compactRev;
    state = entry?.at(state.main - 1)
  )
    space.skips.add(state.main, space.row(state.main, state.sub));
}

/** Loads all but the jumps, for which it would have to read single rows. */
export function loadIndex(backend: Backend, options: LoadOptions, cb: LoadCallback): void {
  const space = options.preload?.space ?? new Keyspace(backend, options.valueCacheBytes);
  const attachments = new TextMap<bigint>();
  const loading: Loading = { space, attachments, sliceRows: options.sliceRows };
  const metaKeys = [SCHEDULED_COMPACT, FINISHED_COMPACT];
  backend.getMany(Bucket.meta, metaKeys, (metaErr, [scheduled, finished]) => {
    if (metaErr !== null) {
      cb(metaErr, null);
      return;
    }
    if (scheduled !== undefined) space.markBytes.set(SCHEDULED_COMPACT, scheduled.length);
    if (finished !== undefined) space.markBytes.set(FINISHED_COMPACT, finished.length);
    space.finishedCompactRev = finished === undefined ? -1 : mainOf(finished);
    space.compactRev = Math.max(space.finishedCompactRev, scheduled === undefined ? -1 : mainOf(scheduled));
    space.currentRev = Math.max(space.currentRev, space.compactRev);
    const { checkpoint, preload } = options;
    if (preload !== undefined) return cb(null, preload);
    if (checkpoint === null) return scanRows(loading, 0, cb);
    const refuse = (why: string): void => {
      checkpoint.refuse(why);
      loadIndex(backend, { ...options, checkpoint: null }, cb);
    };
    if (space.finishedCompactRev < checkpoint.compacted) return refuse('it is ahead of the store');
    const reader = new CheckpointReader(space, attachments, checkpoint.revision);
    readBlocks(checkpoint, reader, (whole) => {
      if (!whole) return refuse('it is damaged');
      space.currentRev = Math.max(space.currentRev, checkpoint.revision);
      scanRows(loading, checkpoint.revision + 1, (err, loaded) => {
        if (err === null && !reader.complete) return refuse('rows after it are missing');
        if (err === null) {
          space.checkpointRev = checkpoint.revision;
          // Removes what was compacted since the checkpoint. An interrupted compaction may have deleted more.
          if (space.finishedCompactRev > checkpoint.compacted) new Compactor(space, 1).trim(space.finishedCompactRev);
          else space.keptDeletions = reader.keptDeletions;
          space.rowsMayBeGone = space.keptDeletions || space.compactRev > space.finishedCompactRev;
        }
        cb(err, loaded);
      });
    });
  });
}

function readBlocks(checkpoint: CheckpointSource, reader: CheckpointReader, cb: (whole: boolean) => void): void {
  checkpoint.next((block) => {
    if (block === undefined || block === null) return cb(block === undefined);
    reader.add(block);
    readBlocks(checkpoint, reader, cb);
  });
}

interface Loading {
  readonly space: Keyspace;
  readonly attachments: TextMap<bigint>;
  readonly sliceRows: number;
}

/** Adds the rows from a revision on. */
function scanRows({ space, attachments, sliceRows }: Loading, from: number, cb: LoadCallback): void {
  let count = 0;
  const cursor = space.backend.scan(Bucket.key, encodeRevision(from, 0), END, { reuse: true });
  const next = (): void => {
    cursor.next(sliceRows, (err, rows) => {
      if (err === null && rows.length > 0) {
        // Ask for the next slice first, so that the backend reads it while this slice is indexed.
        next();
        count += rows.length;
        for (const row of rows) addRow(space, attachments, row);
        return;
      }
      cursor.close();
      if (err !== null) cb(err, null);
      else cb(null, { space, attachments, rows: count });
    });
  };
  next();
}

/** Above every revision. */
const END = Buffer.from([0xff]);

/** Adds a row. Rows must come in ascending order of revision. */
function addRow(space: Keyspace, attachments: TextMap<bigint>, [rowKey, value]: KvRow): void {
  const main = mainOf(rowKey);
  const kv = decodeKeyValue(value);
  if (main > space.currentRev) space.currentRev = main;
  if (isTombstone(rowKey)) {
    space.index.put(kv.key, main, subOf(rowKey), 0, 0, value.length);
    attachments.delete(kv.key);
    return;
  }
  // The row of a jump (put-jump.ts) has no version, but is not a tombstone: hashes and compactions keep it, as etcd's do.
  const version = Math.max(kv.version, 1);
  space.index.put(kv.key, main, subOf(rowKey), version, kv.createRevision, value.length);
  if (kv.lease !== 0n) attachments.set(kv.key, kv.lease);
  else attachments.delete(kv.key);
}
