import { dirname } from 'node:path';
import type { Disk, DiskFile } from '../../../base/util/interfaces/env.js';
import type { HardState, Metadata } from '../../../base/wire/index.js';
import {
  EMPTY,
  Metadata as MetadataCodec,
  WalRecordType,
  WalSnapshot as WalSnapshotCodec,
} from '../../../base/wire/index.js';
import { WalEncoder } from './encoder.js';
import type { SegmentName } from './format.js';
import { isTemporary, pathIn, segmentName } from './format.js';
import { encodeBoth, encodePromise } from './mark.js';
import type { WalPoint } from './types.js';

const DENIED: ReadonlySet<string> = new Set(['EACCES', 'EPERM', 'EINVAL', 'EROFS', 'ENOTSUP']);

/** End of a log, where writing continues. */
export interface Tail {
  readonly file: DiskFile;
  readonly offset: number;
  readonly crc: number;
  readonly segments: SegmentName[];
  readonly metadata: Metadata;
  readonly metadataBytes: Buffer;
  readonly hardState: HardState | null;
  readonly lastIndex: number;
  readonly mark: DiskFile;
  readonly markCounter: number;
  readonly uncertain: boolean;
}

/** Content of a new log's first records and mark. */
export interface InitialContent {
  readonly metadata: Metadata;
  /** Counter of the first mark. Creation writes both slots, with this counter and the next. */
  readonly markCounter: number;
  /** Position of the state that the log continues; {0, 0} for a new member. */
  readonly from: WalPoint;
  readonly hardState: HardState | null;
  readonly uncertain: boolean;
  readonly segmentBytes: number;
  readonly markFile: string;
}

/**
 * Creates a log with one segment, durable on return. The folder may exist already, as a mount point or a link. The mark
 * is written before the segment gets its name, so a crash leaves no log, a mark alone, or both.
 */
export function createFolder(disk: Disk, dir: string, beginning: InitialContent): Tail {
  const { metadata, from, hardState, uncertain } = beginning;
  disk.mkdirp(dir);
  removeTemporary(disk, dir);

  const metadataBytes = MetadataCodec.encode(metadata);
  const encoder = new WalEncoder(0);
  encoder.begin(4 * WalEncoder.room(metadataBytes.length + 32) + WalEncoder.stateRoom);
  encoder.record(WalRecordType.CRC, EMPTY);
  encoder.record(WalRecordType.METADATA, metadataBytes);
  encoder.record(WalRecordType.SNAPSHOT, WalSnapshotCodec.encode({ index: 0, term: 0 }));
  if (from.index > 0) {
    const bytes = WalSnapshotCodec.encode({ index: from.index, term: Math.max(from.term, 1) });
    encoder.record(WalRecordType.SNAPSHOT, bytes);
  }
  if (hardState !== null) encoder.hardState(hardState);
  const head = Buffer.concat(encoder.finish());
  const name = segmentName(0, 0);
  const making = pathIn(dir, '0.tmp');
  const first = disk.open(making, { create: true });
  first.truncateSync(beginning.segmentBytes);
  first.writeSync(0, head);
  first.syncSync();
  first.close();

  const counter = beginning.markCounter;
  const mark = disk.open(beginning.markFile, { create: true });
  const promise = encodePromise(hardState, metadata);
  mark.writeSync(0, encodeBoth(counter, 0, head.length, encoder.crc, uncertain, promise));
  mark.syncSync();
  // Make the mark durable before the segment is named: a replaced log's mark must not come back with its old content.
  disk.fsyncDir(dirname(beginning.markFile));
  disk.rename(making, pathIn(dir, name));
  fsyncUpwards(disk, dir);
  return {
    file: disk.open(pathIn(dir, name), { create: false }),
    offset: head.length,
    crc: encoder.crc,
    segments: [{ name, sequence: 0, index: 0 }],
    metadata,
    metadataBytes,
    hardState,
    lastIndex: from.index,
    mark,
    markCounter: counter + 1,
    uncertain,
  };
}

/** Removes unfinished segments that a crash left behind. */
export function removeTemporary(disk: Disk, dir: string): void {
  for (const name of disk.list(dir)) if (isTemporary(name)) disk.unlink(pathIn(dir, name));
}

/** Fsyncs a folder and all its ancestors. Their directory entries may not be durable yet, even if an earlier process created them. */
export function fsyncUpwards(disk: Disk, dir: string): void {
  disk.fsyncDir(dir);
  for (let above = dirname(dir); ; above = dirname(above)) {
    fsyncIfAllowed(disk, above);
    if (above === dirname(above)) return;
  }
}

/**
 * Fsyncs a parent of the member's folder. It skips a folder that this process may not open, because no process with the same
 * rights can have created it.
 */
export function fsyncIfAllowed(disk: Disk, dir: string): void {
  try {
    disk.fsyncDir(dir);
  } catch (err) {
    if (!DENIED.has((err as { code?: string }).code ?? '')) throw err;
  }
}
