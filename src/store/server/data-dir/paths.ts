export function memberFolder(dataDir: string): string {
  return `${dataDir}/member`;
}

/** Values of --data-dir and --wal-dir. */
export interface Folders {
  readonly dataDir: string;
  readonly walDir?: string;
}

export function logFolder({ dataDir, walDir }: Folders): string {
  return walDir || `${dataDir}/member/wal`;
}

/** The log's mark stays in the data folder wherever the log is, so that it outlives the log's disk. */
export function markFile(dataDir: string): string {
  return `${dataDir}/member/wal.synced`;
}

export function storeFolder(dataDir: string): string {
  return `${dataDir}/member/keel`;
}
