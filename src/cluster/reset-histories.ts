/** Empty members start no cluster beside a backup with keys. After `keel cluster reset` they should, so it notes the histories. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterMember } from './cluster-config.js';

/** The file has the names of the histories that the backups had at the last reset, separated by commas. */
export function resetHistoriesPath(dataDir: string): string {
  return join(dataDir, 'cluster.histories');
}

/** Returns the flags with which a member ignores those histories, and the ones that its own flags name. */
export function resetHistoryFlags(dataDir: string, { flags }: ClusterMember): Record<string, string> {
  const path = resetHistoriesPath(dataDir);
  if (!flags['backup-url'] || !existsSync(path)) return {};
  const names = [readFileSync(path, 'utf8').trim(), flags['backup-ignore-history']];
  return { 'backup-ignore-history': names.filter(Boolean).join() };
}
