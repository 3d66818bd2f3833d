/** The paths of a data directory. DESIGN.md says what each file is for. */
import { resolve } from 'node:path';

/** Values of --data-dir and --wal-dir. */
export interface Folders {
  readonly dataDir: string;
  readonly walDir?: string;
}

export const memberFolder = (dataDir: string): string => `${dataDir}/member`;
export const storeFolder = (dataDir: string): string => `${dataDir}/member/keel`;
export const logFolder = ({ dataDir, walDir }: Folders): string => walDir || `${dataDir}/member/wal`;

/** The log's mark stays in the data directory wherever the log is, so that it outlives the log's disk. */
export const markFile = (dataDir: string): string => `${dataDir}/member/wal.synced`;

/** Temporary files of large reads. Each start removes them. */
export const spillFolder = (dataDir: string): string => `${dataDir}/member/spill`;

export const lockFile = (dataDir: string): string => `${dataDir}/member/lock`;

export const backupHistoryFile = (dataDir: string): string => `${dataDir}/member/backup.history`;

/** The state of the backup is stored beside backup.history, which holds only the history. */
export const backupStateFile = (dataDir: string): string => `${dataDir}/member/backup.state`;

/** The folder of etcd's database. In Keel's own directory it holds the marker that keeps etcd out. */
export const snapFolder = (dataDir: string): string => `${dataDir}/member/snap`;

/** A restore builds its store here. While this folder exists, no member starts until that store has been moved into place. */
export const restoreFolder = (dataDir: string): string => `${dataDir}/member.restoring`;

/** --restore-from builds its store here. The folder is not part of the member's data, and any start may delete it. */
export const downloadFolder = (dataDir: string): string => `${dataDir}/member/from-backup`;
export const downloadedStore = (dataDir: string): string => `${downloadFolder(dataDir)}/keel`;

/** An import makes Keel's files in these folders, each on the disk where they will stay. */
export const newMemberFolder = (dataDir: string): string => `${dataDir}/member/importing`;
export const newLogFolder = (folders: Folders): string => `${logFolder(folders)}/importing`;

/** An import keeps etcd's files in these folders. */
export const keptSnapFolder = (dataDir: string): string => `${dataDir}/member/snap.before-import`;
export const keptLogFolder = (folders: Folders): string => `${logFolder(folders)}/wal.before-import`;

/** Matches the folders to which a repair has moved damaged files. */
export const SET_ASIDE = /^damaged-(\d+)$/;

/** Matches the folders that keep the data of a member which was removed and has joined again. */
export const REMOVED_DATA = /^removed-(\d+)$/;

/** The small files in `member/` by which a process tells the next start something. */
export const NOTES = [
  'store.damaged',
  'log.damaged',
  'state.differs',
  'state.diverged',
  'backup.doubt',
  'backup.mount',
  'wal.path',
  'wal.identity',
  'wal.replacing',
  'volume.id',
  'founders',
  // Only releases up to 0.12.0 write these two notes.
  'founded',
  'etcd.members',
  'root.hash',
  'restored',
  'source',
  'stamps',
  'unlisted',
  'removed',
  'removed.moving',
  'joined.urls',
  'tls.proof',
  'forcing',
  'forced',
] as const;

export type Note = (typeof NOTES)[number];

export const notePath = (dataDir: string, note: Note): string => `${dataDir}/member/${note}`;

/** Whether the log is elsewhere than in `<data-dir>/member/wal`. */
export function hasSeparateLog(folders: Folders): boolean {
  return resolve(logFolder(folders)) !== resolve(logFolder({ dataDir: folders.dataDir }));
}
