/** Where an import puts files, and the renames that end it (DESIGN.md, "The switch"). */
import { dirname } from 'node:path';
import type { Disk } from '../../../../base/util/env.js';
import { fsyncIfAllowed, Wal } from '../../../storage/wal/index.js';
import { ConfigError } from '../../config.js';
import type { Folders } from '../../data-dir/paths.js';
import { logFolder, memberFolder } from '../../data-dir/paths.js';
import { hasOwnFiles } from '../member-folder.js';

export const snapFolder = (dataDir: string): string => `${memberFolder(dataDir)}/snap`;

/** Folders in which Keel's files are made, each on the disk where they will stay. */
export const newMemberFolder = (dataDir: string): string => `${memberFolder(dataDir)}/importing`;
export const newLogFolder = (folders: Folders): string => `${logFolder(folders)}/importing`;

/** Folders in which etcd's files are kept. */
export const keptSnapFolder = (dataDir: string): string => `${memberFolder(dataDir)}/snap.before-import`;
export const keptLogFolder = (folders: Folders): string => `${logFolder(folders)}/wal.before-import`;

/** Collects etcd's segments, and gets the name of `keptLogFolder` once it has them all. */
const collectingFolder = (folders: Folders): string => `${newLogFolder(folders)}/etcd`;

/** Takes the place of etcd's database. etcd cannot open it and exits, where it would else begin a new cluster. */
const PLACEHOLDER = Buffer.from(
  'Keel has imported this data directory (--import-etcd-data). Keep this file: it stops etcd from starting here.\n',
);

/** Whether the directory was converted from etcd's. */
export function wasImported(disk: Disk, dataDir: string): boolean {
  const path = `${snapFolder(dataDir)}/db`;
  return disk.size(path) === PLACEHOLDER.length && disk.read(path, 0, PLACEHOLDER.length).equals(PLACEHOLDER);
}

/** Whether the directory has a database or a log, and nothing of Keel. */
export function holdsEtcdData(disk: Disk, dataDir: string): boolean {
  if (hasOwnFiles(disk, dataDir)) return false;
  return disk.list(snapFolder(dataDir)).length > 0 || Wal.exists(disk, logFolder({ dataDir }));
}

/** Whether a crash has interrupted `switchOver`. */
export function isSwitching(disk: Disk, dataDir: string): boolean {
  if (!disk.isDirectory(newMemberFolder(dataDir)) || !disk.isDirectory(keptSnapFolder(dataDir))) return false;
  return !disk.isDirectory(snapFolder(dataDir)) || !disk.isDirectory(`${newMemberFolder(dataDir)}/snap`);
}

/** @throws ConfigError if an import would overwrite files that an earlier one has kept */
export function mustKeepNothing(disk: Disk, folders: Folders): void {
  const kept = [keptSnapFolder(folders.dataDir), keptLogFolder(folders)].filter((dir) => disk.isDirectory(dir));
  if (kept.length === 0) return;
  throw new ConfigError(
    `an earlier import has left etcd's files in ${kept.join(' and ')}; put them back in place, or move them out if etcd runs without them`,
  );
}

/** Makes the last files of the switch, and all names durable. The new store and log must be complete. */
export function prepareSwitch(disk: Disk, folders: Folders): void {
  const [member, log] = [newMemberFolder(folders.dataDir), newLogFolder(folders)];
  disk.mkdirp(`${member}/snap`);
  const file = disk.open(`${member}/snap/db`, { create: true });
  try {
    file.writeSync(0, PLACEHOLDER);
    file.syncSync();
  } finally {
    file.close();
  }
  disk.mkdirp(collectingFolder(folders));
  for (const dir of [`${member}/snap`, member, dirname(member), log, dirname(log)]) disk.fsyncDir(dir);
  fsyncIfAllowed(disk, folders.dataDir);
}

/**
 * Moves etcd's files aside and Keel's into their place. Skips the steps that were done before a crash.
 * @throws ConfigError if the new log is not in the folder that the flags name
 */
export function switchOver(disk: Disk, folders: Folders): void {
  const { dataDir } = folders;
  const [member, newMember] = [memberFolder(dataDir), newMemberFolder(dataDir)];
  const [log, newLog, collecting] = [logFolder(folders), newLogFolder(folders), collectingFolder(folders)];
  const move = (from: string, to: string): void => {
    if (disk.size(from) < 0) return;
    disk.rename(from, to);
    disk.fsyncDir(dirname(to));
    disk.fsyncDir(dirname(from));
  };
  if (disk.isDirectory(`${newMember}/keel`) && !disk.isDirectory(newLog)) {
    throw new ConfigError(`${log} is not the log's folder with which the import began; give the same --wal-dir`);
  }
  // The process that crashed may have renamed a file without a sync.
  for (const dir of [member, newMember, log, newLog, collecting]) if (disk.isDirectory(dir)) disk.fsyncDir(dir);

  if (disk.isDirectory(`${newMember}/snap`)) {
    move(snapFolder(dataDir), keptSnapFolder(dataDir));
    move(`${newMember}/snap`, snapFolder(dataDir));
  }
  if (disk.isDirectory(collecting)) {
    const isOfEtcd = (name: string): boolean => /\.(wal|tmp|broken)$/.test(name);
    for (const name of disk.list(log).filter(isOfEtcd)) move(`${log}/${name}`, `${collecting}/${name}`);
    move(collecting, keptLogFolder(folders));
  }
  for (const name of disk.list(newLog)) move(`${newLog}/${name}`, `${log}/${name}`);
  for (const name of ['wal.synced', 'wal.path', 'keel']) move(`${newMember}/${name}`, `${member}/${name}`);
  disk.removeTree(newLog);
  if (disk.isDirectory(log)) disk.fsyncDir(log);
}
