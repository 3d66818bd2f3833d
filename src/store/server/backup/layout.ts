import { crc32c } from '../../../base/util/crc32c.js';
import type { ObjectStore, StoredObject } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { begin, wait } from '../../../base/util/task.js';
import type { Entry } from '../../raft/index.js';

/*
 * Names of the files in a destination. docs/store/backup.md describes them for users.
 *
 *   v1/HISTORY/snapshots/INDEX-REVISION-TIME-LINK-RANDOM.snap
 *   v1/HISTORY/log/INDEX-REVISION-TIME-LINK-FIRST.log          or FIRST.resumed.log
 *
 * INDEX has 16 digits, so that the order of the names is that of the log.
 */
export const LAYOUT_VERSION = 1;

/** A point of a history: the state after the entry at `index`. */
export interface Mark {
  readonly index: number;
  readonly revision: number;
  /** Unix time in ms at which the member that made the mark applied the entry. */
  readonly time: number;
  /** `linkOf` the entry; 0 if it is not known. */
  readonly link: number;
}

/** A snapshot at its mark, or a file of the log that ends at its mark. */
export interface BackupFile extends Mark, StoredObject {
  /** First entry of a file of the log; 0 for a snapshot. */
  readonly first: number;
  /** Whether its writer knew that the entries before it are not in the backup. */
  readonly isResumed: boolean;
}

export type Kind = 'snapshots' | 'log';

/** A file that is not what its name says, or is gone. */
export class DamagedFile extends Error {
  override readonly name = 'DamagedFile';

  constructor(file: BackupFile, reason: string) {
    super(`${file.name} ${reason}`);
  }
}

/** Bytes at each end of an entry that its link covers. The id of its request is among them. */
const LINK_BYTES = 128;

/** Tells the entries of two clusters apart that have the same index. Never 0. */
export function linkOf({ term, data }: Entry): number {
  return crc32c(data.subarray(-LINK_BYTES), crc32c(data.subarray(0, LINK_BYTES), term >>> 0)) >>> 0 || 1;
}

export function linksDiffer(a: number, b: number): boolean {
  return a !== b && a !== 0 && b !== 0;
}

function folderOf(history: string, kind: Kind): string {
  return `v${LAYOUT_VERSION}/${history}/${kind}/`;
}

function indexText(index: number): string {
  return String(index).padStart(16, '0');
}

function markText({ index, revision, time, link }: Mark): string {
  return `${indexText(index)}-${revision}-${time}-${link.toString(16).padStart(8, '0')}`;
}

/** @param random keeps two snapshots of one state apart, whose bytes may differ */
export function snapshotName(history: string, mark: Mark, random: string): string {
  return `${folderOf(history, 'snapshots')}${markText(mark)}-${random}.snap`;
}

export function logName(history: string, first: number, mark: Mark, isResumed: boolean): string {
  return `${folderOf(history, 'log')}${markText(mark)}-${first}${isResumed ? '.resumed' : ''}.log`;
}

const MARK = '(\\d{16})-(\\d{1,16})-(\\d{1,15})-([0-9a-f]{8})';
const NAME = new RegExp(
  `^v${LAYOUT_VERSION}/[^/]+/(?:snapshots/${MARK}-[0-9a-f]+\\.snap|log/${MARK}-([1-9]\\d{0,15})(\\.resumed)?\\.log)$`,
);

/** @returns null for an object that is no file of a backup */
export function parseFile({ name, size }: StoredObject): BackupFile | null {
  const match = NAME.exec(name);
  if (match === null) return null;
  const [index, revision, time, link, first, resumed] = match[1] === undefined ? match.slice(5) : match.slice(1, 5);
  return {
    name,
    size,
    index: Number(index),
    revision: Number(revision),
    time: Number(time),
    link: Number.parseInt(link as string, 16),
    first: Number(first ?? 0),
    isResumed: resumed !== undefined,
  };
}

/** Names in one answer. A folder is read whole for each answer, so they are more than S3's 1,000. */
const PAGE_NAMES = 10_000;

/** Reads a list page by page. */
export class Listing {
  readonly #store: ObjectStore;
  readonly #prefix: string;
  /** Null after the last page. */
  #after: string | null;

  constructor(store: ObjectStore, prefix: string, after = '') {
    this.#store = store;
    this.#prefix = prefix;
    this.#after = after;
  }

  /** Lists the files of one kind whose marks are at `index` or later. */
  static from(store: ObjectStore, history: string, kind: Kind, index: number): Listing {
    return new Listing(store, folderOf(history, kind), folderOf(history, kind) + indexText(index));
  }

  get isOver(): boolean {
    return this.#after === null;
  }

  *nextObjects(limit = PAGE_NAMES): Task<StoredObject[]> {
    const after = this.#after;
    if (after === null) return [];
    const objects = yield* wait<StoredObject[]>((done) => this.#store.list(this.#prefix, done, { after, limit }));
    this.#after = objects.length < limit ? null : (objects.at(-1) as StoredObject).name;
    return objects;
  }

  *next(limit = PAGE_NAMES): Task<BackupFile[]> {
    return (yield* this.nextObjects(limit)).flatMap((object) => parseFile(object) ?? []);
  }

  *all(): Task<BackupFile[]> {
    let files: BackupFile[] = [];
    while (!this.isOver) files = files.concat(yield* this.next());
    return files;
  }
}

/** Whether a file of the log has the entry after `index`. */
export function continues(file: BackupFile, index: number): boolean {
  return file.first <= index + 1 && index < file.index;
}

/** Returns the last file that the log reaches from `start` without a hole, or `start` itself. @param logs in the order of their names */
export function reach(start: BackupFile, logs: readonly BackupFile[]): BackupFile {
  let end = start;
  for (const file of logs) if (continues(file, end.index)) end = file;
  return end;
}

/** Begins to read a part of a file. @returns a task that waits for the bytes */
export function readPart(store: ObjectStore, file: BackupFile, offset: number, length: number): Task<Buffer> {
  if (length === 0) return wait((done) => done(null, Buffer.alloc(0)));
  return unlessGone(
    file,
    begin<Buffer>((done) => store.read(file.name, offset, length, done)),
  );
}

function* unlessGone(file: BackupFile, reading: Task<Buffer>): Task<Buffer> {
  try {
    return yield* reading;
  } catch (err) {
    throw (err as { code?: string }).code === 'ENOENT' ? new DamagedFile(file, 'is gone') : err;
  }
}
