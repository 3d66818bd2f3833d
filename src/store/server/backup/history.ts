import { crc32c } from '../../../base/util/bytes/crc32c.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Disk, Env, FileIdentity, IoCallback } from '../../../base/util/interfaces/env.js';
import { backupHistoryFile, backupStateFile, memberFolder } from '../data-dir/paths.js';
import type { Age } from './plan/ages.js';

/** Identity of one lineage of writes, which has a folder of its own in the destination (DESIGN.md, "Histories"). */
export interface History {
  /** The history's start as a Unix time, the cluster id, and random digits: `1798304400-cdf818194e3a8c32-5be0c1d7`. */
  readonly name: string;
  /** Increases when a cluster finds that another cluster writes to its folder, and moves to a new history. */
  readonly epoch: number;
}

const NAME = /^\d{10,13}-[0-9a-f]{1,16}-[0-9a-f]{8}$/;

export function newHistory(env: Env, clusterId: bigint, epoch: number): History {
  const time = String(Math.max(0, Math.floor(env.clock.wall() / 1000))).padStart(10, '0');
  return { name: `${time}-${hex(clusterId)}-${env.crypto.randomBytes(4).toString('hex')}`, epoch };
}

/** Validates a history from a peer or a file, because its name becomes part of a path. */
export function isHistory(value: unknown): value is History {
  const { name, epoch } = (value ?? {}) as Partial<History>;
  return typeof name === 'string' && NAME.test(name) && Number.isSafeInteger(epoch);
}

/** Whether a peer's history replaces the member's own. The later epoch wins, and with equal epochs the older name wins. */
export function supersedes(other: History, own: History | null): boolean {
  return own === null || other.epoch > own.epoch || (other.epoch === own.epoch && other.name < own.name);
}

function lineOf({ name, epoch }: History): string {
  return `${name} ${epoch} ${crc32c(Buffer.from(`${name} ${epoch}`)) >>> 0}\n`;
}

/** @returns null if the file is missing or damaged. The member then learns the history from its peers, or begins a new history */
export function readHistory(disk: Disk, dataDir: string): History | null {
  if (disk.size(backupHistoryFile(dataDir)) < 0) return null;
  const line = disk.read(backupHistoryFile(dataDir), 0, 200).toString();
  const [name, epoch] = line.split(' ');
  const history = { name, epoch: Number(epoch) };
  return isHistory(history) && lineOf(history) === line ? history : null;
}

export function writeHistory(disk: Disk, dataDir: string, history: History, done: IoCallback): void {
  replace(disk, backupHistoryFile(dataDir), lineOf(history), done);
}

/** What a member remembers about the snapshots at one --backup-url. Keel 0.4.0 stores only the field `ages`. */
export interface Knowledge {
  readonly url?: string;
  readonly ages: readonly Age[];
  /** Time since any member last read a file back; null if no member ever has. */
  readonly readAgeMs?: number | null;
}

/** The state that a member stores while its cluster owns the history. */
interface Noted extends Knowledge {
  readonly name: string;
  /** Identity of the file backup.history, which a copy of the data directory does not share. */
  readonly identity: FileIdentity | null;
}

/** How this data directory relates to the directory that last owned the history. `unknown`: a reboot and a disk clone look alike. */
export type Origin = 'same' | 'copy' | 'unknown';

function withSum(json: string): string {
  return `${json}\n${crc32c(Buffer.from(json)) >>> 0}\n`;
}

export function writeState(
  disk: Disk,
  dataDir: string,
  { name }: History,
  knowledge: Knowledge,
  done: IoCallback,
): void {
  const noted: Noted = { name, identity: disk.identify?.(backupHistoryFile(dataDir)) ?? null, ...knowledge };
  replace(disk, backupStateFile(dataDir), withSum(JSON.stringify(noted)), done);
}

/** A missing or damaged file only delays the next upload and the next deletion. */
export function readState(disk: Disk, dataDir: string, { name }: History): Knowledge & { origin: Origin } {
  const text =
    disk.size(backupStateFile(dataDir)) < 0 ? '' : disk.read(backupStateFile(dataDir), 0, 1 << 16).toString();
  const [json = ''] = text.split('\n');
  const noted = json !== '' && withSum(json) === text ? (JSON.parse(json) as Noted) : null;
  if (noted?.name !== name) return { origin: 'unknown', ages: [] };
  const { name: _, identity, ...knowledge } = noted;
  return { origin: originOf(identity, disk.identify?.(backupHistoryFile(dataDir)) ?? null), ...knowledge };
}

function originOf(then: FileIdentity | null, now: FileIdentity | null): Origin {
  if (then === null || now === null) return 'unknown';
  // Some file systems assign new inodes at each mount. An equal creation time then shows that it may be the same file.
  if (now.inode !== then.inode) return now.createdAt !== '' && now.createdAt === then.createdAt ? 'unknown' : 'copy';
  return now.mount === then.mount ? 'same' : 'unknown';
}

/** Replaces a file's content through the disk's queue. */
function replace(disk: Disk, path: string, text: string, done: IoCallback): void {
  const file = disk.open(path, { create: true });
  const bytes = Buffer.from(text);
  file.write(0, [bytes]);
  file.truncate(bytes.length);
  file.syncDir();
  file.sync(done);
  file.close();
}

/** Called at --force-new-cluster, because the members that were left out may keep writing to the old history. */
export function forgetHistory(disk: Disk, dataDir: string): void {
  if (disk.size(backupHistoryFile(dataDir)) < 0) return;
  disk.unlink(backupHistoryFile(dataDir));
  disk.fsyncDir(memberFolder(dataDir));
}
