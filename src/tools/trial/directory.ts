import * as fs from 'node:fs';
import { join } from 'node:path';
import { lockFile } from '../../base/env/disk/file-lock.js';
import { makeFolderDurably, renameDurably, writeDurably } from '../../base/util/files/durable-file.js';
import { messageOf } from '../../base/util/thrown.js';
import type { InitialMember } from '../../store/server/index.js';
import { TrialError } from './trial-error.js';

/** What a later run needs to restart the learner and to remove it. It is on the disk before the cluster is changed. IDs are hex. */
export interface TrialRecord {
  readonly clusterId: string;
  /** The members from before the trial. */
  readonly peers: readonly (InitialMember & { readonly id: string })[];
  readonly listenPeerUrls: readonly string[];
  readonly advertisePeerUrls: readonly string[];
  readonly memoryBudget: number;
  /** Absent until the cluster has answered the request to add the learner. */
  readonly memberId?: string;
}

/** The trial's files have names of their own, since --data-dir may name a directory with other files. */
const PREFIX = 'keel-try.';

/** The directory of --data-dir, locked by this process. */
export class TrialDirectory {
  readonly path: string;
  /** The learner's data directory. */
  readonly dataPath: string;
  readonly #recordPath: string;
  readonly #unlock: () => void;

  /** @throws TrialError */
  constructor(path: string) {
    this.path = path;
    this.dataPath = join(path, `${PREFIX}data`);
    this.#recordPath = join(path, `${PREFIX}json`);
    let unlock: (() => void) | null;
    try {
      makeFolderDurably(path);
      unlock = lockFile(join(path, `${PREFIX}lock`), 'exclusive');
    } catch (err) {
      throw new TrialError(`cannot use ${path}: ${messageOf(err)}; choose another --data-dir`);
    }
    if (unlock === null) throw new TrialError(`another trial is running in ${path}; end it first`);
    this.#unlock = unlock;
  }

  /** @returns null if no trial has left a member in a cluster */
  readRecord(): TrialRecord | null {
    if (!fs.existsSync(this.#recordPath)) return null;
    try {
      return JSON.parse(fs.readFileSync(this.#recordPath, 'utf8'));
    } catch (err) {
      const wayOut = "remove the earlier trial's member with etcdctl, and delete that file";
      throw new TrialError(`cannot read ${this.#recordPath}: ${messageOf(err)}; ${wayOut}`);
    }
  }

  writeRecord(record: TrialRecord): void {
    writeDurably(this.#recordPath, `${JSON.stringify(record, null, 2)}\n`);
  }

  /** Deletes the record and the copy. The record goes first, so that no later run starts a member on half of its data. */
  clear(): void {
    if (fs.existsSync(this.#recordPath)) renameDurably(this.#recordPath, `${this.#recordPath}.old`);
    for (const name of fs.readdirSync(this.path)) {
      const isOwn = name.startsWith(`${PREFIX}json.`) || name === `${PREFIX}data`;
      if (isOwn) fs.rmSync(join(this.path, name), { recursive: true, force: true });
    }
  }

  /** Unlocks the directory. Unless it has a record for a later run, deletes what the trial has made. */
  release(): void {
    const isNeeded = fs.existsSync(this.#recordPath);
    if (!isNeeded) this.clear();
    this.#unlock();
    if (isNeeded) return;
    fs.rmSync(join(this.path, `${PREFIX}lock`), { force: true });
    try {
      fs.rmdirSync(this.path);
    } catch {
      // The directory has other files, or is a mount point.
    }
  }

  freeBytes(): number {
    const { bavail, bsize } = fs.statfsSync(this.path);
    return bavail * bsize;
  }

  /** Measures the learner's files without its WAL, whose segments are allocated in advance, as etcd's are. */
  databaseBytes(): number {
    return bytesBelow(this.dataPath, join(this.dataPath, 'member', 'wal'));
  }
}

function bytesBelow(path: string, except: string): number {
  if (path === except) return 0;
  try {
    const stats = fs.lstatSync(path);
    if (!stats.isDirectory()) return stats.size;
    return fs.readdirSync(path).reduce((sum, name) => sum + bytesBelow(join(path, name), except), 0);
  } catch {
    // The member deletes files all the time.
    return 0;
  }
}
