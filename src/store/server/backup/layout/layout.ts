import { crc32c } from '../../../../base/util/bytes/crc32c.js';
import type { StoredObject } from '../../../../base/util/interfaces/object-store.js';
import type { Entry } from '../../../raft/index.js';

/*
 * Names of the files in a destination. docs/internals/backup.md describes them and their bytes.
 *
 *   v2/HISTORY/log/MARK-FIRST-SIZE-CRC[.resumed].log[.age]      MARK is INDEX-REVISION-EARLIEST-TIME-LINK
 *   v2/HISTORY/snapshots/MARK-RANDOM.snap[.age]
 *   v2/HISTORY/snapshots/MARK-RANDOM-SIZE-CRC.sum
 *   v2/HISTORY/pulses/COUNTDOWN-RANDOM
 *
 * INDEX has 16 digits, so that the names sort in log order. Layout 1 is read, but never written. Its names begin with v1, and have no
 * EARLIEST, SIZE or CRC. One history may have files of both layouts.
 */
export const LAYOUT_VERSION = 2;
export const LAYOUTS: readonly number[] = [1, LAYOUT_VERSION];

/** Bounds of the Unix time, in ms, at which entries were committed. */
export interface Bounds {
  /** The lower bound; 0 if it is not known. */
  readonly earliest: number;
  /** The upper bound, which is usually the time at which the entries were applied. */
  readonly time: number;
}

/**
 * The precision of times. Bounds that are at most this far apart count as a single moment: the upper bound. Otherwise a cluster under
 * steady load would always have a write whose time is in doubt. Clocks that differ by at most this much count as equal.
 */
export const PRECISION_MS = 2000;

/** A point in a history: the state after the entry at `index`, with that entry's time bounds. */
export interface HistoryMark extends Bounds {
  readonly index: number;
  readonly revision: number;
  /** The entry's link (see `linkOf`); 0 if it is not known. */
  readonly link: number;
}

/** Size and CRC-32C of a file as it was stored. They let a member check a file that it cannot decrypt. */
export interface Sum {
  readonly size: number;
  readonly crc: number;
}

/** A snapshot or a log file. The mark is the state in the snapshot, or the state after the log file's last entry. */
export interface BackupFile extends HistoryMark, StoredObject {
  readonly layout: number;
  /** Index of a log file's first entry; 0 for a snapshot. */
  readonly first: number;
  /** Whether the file follows a known gap: its writer knew that the entries just before it are not in the backup. */
  readonly isResumed: boolean;
  readonly isEncrypted: boolean;
  /** Null in layout 1, and for a snapshot whose .sum file is missing. */
  readonly sum: Sum | null;
}

export type Kind = 'snapshots' | 'log';

/** A file that is not what its name says, is gone, or cannot be read. */
export class DamagedFile extends Error {
  override readonly name = 'DamagedFile';

  constructor(file: BackupFile, reason: string, cause?: unknown) {
    super(`${file.name} ${reason}`, { cause });
  }
}

/** Number of bytes at each end of an entry's data that `linkOf` hashes. They include the request's id. */
const LINK_BYTES = 128;

/** Returns an entry's link: a hash that tells apart the entries of two clusters at the same index. Never 0. */
export function linkOf({ term, data }: Entry): number {
  return linkSum(term, data) || 1;
}

/** Returns the CRC of which a link is made. */
export function linkSum(term: number, data: Buffer): number {
  return crc32c(data.subarray(-LINK_BYTES), crc32c(data.subarray(0, LINK_BYTES), term >>> 0)) >>> 0;
}

export function linksDiffer(a: number, b: number): boolean {
  return a !== b && a !== 0 && b !== 0;
}

export function markOf({ index, revision, earliest, time, link }: HistoryMark): HistoryMark {
  return { index, revision, earliest, time, link };
}

export function historyFolder(history: string, layout = LAYOUT_VERSION): string {
  return `v${layout}/${history}/`;
}

export function folderOf(history: string, kind: Kind, layout = LAYOUT_VERSION): string {
  return `${historyFolder(history, layout)}${kind}/`;
}

/** The numbers in heartbeat names count down from here, so that a listing returns the newest heartbeats first. */
export const COUNTDOWN_START = 999_999_999_999;

export function heartbeatName(history: string, countdown: number, random: string): string {
  return `${historyFolder(history)}pulses/${String(countdown).padStart(12, '0')}-${random}`;
}

/** @returns null for a name that `heartbeatName` did not generate */
export function countdownOf(name: string): number | null {
  const digits = /\/pulses\/(\d{12})-[0-9a-f]{8}$/.exec(name)?.[1];
  return digits === undefined ? null : Number(digits);
}

/** A backup that Keel 0.4.0 has written has a single heartbeat object, which was overwritten. */
export function singleHeartbeatName(history: string): string {
  return `${historyFolder(history)}pulse`;
}

export function indexText(index: number): string {
  return String(index).padStart(16, '0');
}

function hex32(value: number): string {
  return value.toString(16).padStart(8, '0');
}

function markText({ index, revision, earliest, time, link }: HistoryMark): string {
  return `${indexText(index)}-${revision}-${earliest}-${time}-${hex32(link)}`;
}

/** @param random keeps the names of two snapshots of the same state distinct, since their bytes may differ */
export function snapshotName(history: string, mark: HistoryMark, random: string, isEncrypted: boolean): string {
  return `${folderOf(history, 'snapshots')}${markText(mark)}-${random}.snap${isEncrypted ? '.age' : ''}`;
}

function stemOf(snapshot: string): string {
  return snapshot.slice(0, snapshot.lastIndexOf('.snap'));
}

/** A snapshot needs its name before its bytes are known, so its size and checksum go into the name of an empty file beside it. */
export function sumName(snapshot: string, { size, crc }: Sum): string {
  return `${stemOf(snapshot)}-${size}-${hex32(crc)}.sum`;
}

export function logName(
  history: string,
  file: HistoryMark & Pick<BackupFile, 'first' | 'isResumed' | 'isEncrypted'>,
  { size, crc }: Sum,
): string {
  const ending = `${file.isResumed ? '.resumed' : ''}.log${file.isEncrypted ? '.age' : ''}`;
  return `${folderOf(history, 'log')}${markText(file)}-${file.first}-${size}-${hex32(crc)}${ending}`;
}

const POINT = '(?<index>\\d{16})-(?<revision>\\d{1,16})';
const TIME = '(?<time>\\d{1,15})-(?<link>[0-9a-f]{8})';
const MARK = `${POINT}-(?<earliest>\\d{1,15})-${TIME}`;
const FIRST = '(?<first>[1-9]\\d{0,15})';
const SUM = '(?<size>\\d{1,16})-(?<crc>[0-9a-f]{8})';
const NAMES = [
  `v2/[^/]+/log/${MARK}-${FIRST}-${SUM}(?<resumed>\\.resumed)?\\.log(?<age>\\.age)?`,
  `v1/[^/]+/log/${POINT}-${TIME}-${FIRST}(?<resumed>\\.resumed)?\\.log`,
  `v2/[^/]+/snapshots/${MARK}-[0-9a-f]+\\.snap(?<age>\\.age)?`,
  `v1/[^/]+/snapshots/${POINT}-${TIME}-[0-9a-f]+\\.snap`,
].map((pattern) => new RegExp(`^${pattern}$`));
const SUM_NAME = new RegExp(`^(?<stem>.*)-${SUM}\\.sum$`);

function sumOf({ size, crc }: Record<string, string | undefined>): Sum | null {
  return crc === undefined ? null : { size: Number(size), crc: Number.parseInt(crc, 16) };
}

/** @returns null for an object that is neither a snapshot nor a file of the log */
export function parseFile({ name, size, modifiedAt }: StoredObject): BackupFile | null {
  for (const pattern of NAMES) {
    const fields = pattern.exec(name)?.groups;
    if (fields === undefined) continue;
    return {
      name,
      size,
      modifiedAt,
      layout: Number(name[1]),
      index: Number(fields.index),
      revision: Number(fields.revision),
      earliest: Number(fields.earliest ?? fields.time),
      time: Number(fields.time),
      link: Number.parseInt(fields.link as string, 16),
      first: Number(fields.first ?? 0),
      isResumed: fields.resumed !== undefined,
      isEncrypted: fields.age !== undefined,
      sum: sumOf(fields),
    };
  }
  return null;
}

/** Returns the snapshots among the objects, with their sums, in the order of the log. */
export function parseSnapshots(objects: readonly StoredObject[]): BackupFile[] {
  const sums = new Map<string | undefined, Sum | null>();
  for (const { name } of objects) {
    const fields = SUM_NAME.exec(name)?.groups;
    if (fields !== undefined) sums.set(fields.stem, sumOf(fields));
  }
  return objects
    .flatMap((object) => parseFile(object) ?? [])
    .map((file) => ({ ...file, sum: sums.get(stemOf(file.name)) ?? null }))
    .sort((a, b) => a.index - b.index);
}

/** Returns the damage that a listing alone reveals, an empty file or a wrong size; null if the size is right. */
export function wrongSize(file: BackupFile): DamagedFile | null {
  if (file.size === (file.sum?.size ?? file.size) && file.size > 0) return null;
  return new DamagedFile(file, file.sum === null ? 'is empty' : `has ${file.size} bytes, not ${file.sum.size}`);
}

/** Whether a file of the log has the entry after `index`. */
export function continues(file: BackupFile, index: number): boolean {
  return file.first <= index + 1 && index < file.index;
}
