import { resolve } from 'node:path';
import type { Disk } from '../../../base/util/interfaces/env.js';
import { isTemporary, segmentsAmong } from '../../storage/wal/index.js';
import { readMarker, readNote } from './markers.js';
import type { Folders } from './paths.js';
import * as paths from './paths.js';

/**
 * Lists the files and folders that a member of Keel has made. The list leaves out what a user has put beside them, the files
 * of etcd, and those that an import has kept as the way back.
 */
export function ownPaths(disk: Disk, folders: Folders): string[] {
  const { dataDir } = folders;
  const [member, store, snap] = [paths.memberFolder(dataDir), paths.storeFolder(dataDir), paths.snapFolder(dataDir)];
  const hasMarker = readMarker(disk, dataDir) !== null;
  const isOfEtcd = !hasMarker && disk.size(`${snap}/db`) >= 0;
  const isOfKeel = hasMarker || disk.size(`${store}/KEEL`) >= 0 || disk.size(paths.markFile(dataDir)) >= 0;
  if (isOfEtcd || !isOfKeel) return [];

  const within = (dir: string, isOwn: (name: string) => boolean): string[] =>
    disk
      .list(dir)
      .filter(isOwn)
      .map((name) => `${dir}/${name}`);
  const isOfLog = (name: string): boolean => segmentsAmong([name]).length > 0 || isTemporary(name);
  // A folder that only the flag names may be another member's, and one that only the note names may be that of a copy's original.
  const walDir = resolve(paths.logFolder(folders));
  const logs = [paths.logFolder({ dataDir }), ...(readNote(disk, dataDir, 'wal.path') === walDir ? [walDir] : [])];
  return [
    ...logs.flatMap((dir) => [
      ...within(dir, isOfLog),
      ...(disk.isDirectory(`${dir}/lock`) ? [`${dir}/lock/LOCK`] : []),
    ]),
    ...within(member, (name) => paths.SET_ASIDE.test(name) || paths.REMOVED_DATA.test(name)),
    ...paths.NOTES.map((note) => paths.notePath(dataDir, note)),
    ...[
      paths.spillFolder,
      paths.restoreFolder,
      paths.downloadFolder,
      paths.backupHistoryFile,
      paths.backupStateFile,
    ].map((pathIn) => pathIn(dataDir)),
    // The files that show the directory to be Keel's come last, so that an interrupted deletion can be repeated.
    ...within(store, (name) => /^((index-)?db-\d+|KEEL)(\.(new|tmp))?$/.test(name)),
    paths.markFile(dataDir),
    `${snap}/db`,
    paths.lockFile(dataDir),
  ].filter((path) => disk.size(path) >= 0);
}
