import { crc32c } from '../../../base/util/crc32c.js';
import type { Disk, Env } from '../../../base/util/env.js';
import { hex } from '../../../base/util/hex.js';
import { memberFolder } from '../data-dir/paths.js';

/** Identity of one line of writes, which has a folder of its own in the destination (DESIGN.md, "Histories"). */
export interface History {
  /** Unix time of its beginning, cluster id and random digits: `1798304400-cdf818194e3a8c32-5be0c1d7`. */
  readonly name: string;
  /** Rises when a cluster finds that another one writes to its folder, and leaves it. */
  readonly epoch: number;
}

const NAME = /^\d{10,13}-[0-9a-f]{1,16}-[0-9a-f]{8}$/;

export function newHistory(env: Env, clusterId: bigint, epoch: number): History {
  const time = String(Math.max(0, Math.floor(env.clock.wall() / 1000))).padStart(10, '0');
  return { name: `${time}-${hex(clusterId)}-${env.crypto.randomBytes(4).toString('hex')}`, epoch };
}

/** Checks what a peer or a file says, which becomes part of a path. */
export function isHistory(value: unknown): value is History {
  const { name, epoch } = (value ?? {}) as Partial<History>;
  return typeof name === 'string' && NAME.test(name) && Number.isSafeInteger(epoch);
}

/** Whether a member gives up its history for one that a peer has: for a later epoch, or else for the older name. */
export function supersedes(other: History, own: History | null): boolean {
  return own === null || other.epoch > own.epoch || (other.epoch === own.epoch && other.name < own.name);
}

function historyFile(dataDir: string): string {
  return `${memberFolder(dataDir)}/backup.history`;
}

function lineOf({ name, epoch }: History): string {
  return `${name} ${epoch} ${crc32c(Buffer.from(`${name} ${epoch}`)) >>> 0}\n`;
}

/** @returns null if the file is missing or damaged. The peers know the history then, or a new one begins */
export function readHistory(disk: Disk, dataDir: string): History | null {
  if (disk.size(historyFile(dataDir)) < 0) return null;
  const line = disk.read(historyFile(dataDir), 0, 200).toString();
  const [name, epoch] = line.split(' ');
  const history = { name, epoch: Number(epoch) };
  return isHistory(history) && lineOf(history) === line ? history : null;
}

/** Replaces the file, through the disk's queue. */
export function writeHistory(disk: Disk, dataDir: string, history: History, done: (err: Error | null) => void): void {
  const file = disk.open(historyFile(dataDir), { create: true });
  const line = Buffer.from(lineOf(history));
  file.write(0, [line]);
  file.truncate(line.length);
  file.syncDir();
  file.sync(done);
  file.close();
}

/** After --force-new-cluster, the members that were left out may go on with the old history. */
export function forgetHistory(disk: Disk, dataDir: string): void {
  if (disk.size(historyFile(dataDir)) < 0) return;
  disk.unlink(historyFile(dataDir));
  disk.fsyncDir(memberFolder(dataDir));
}
