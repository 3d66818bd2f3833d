/** Moves the members of a stopped cluster to the peer URLs that its file has now. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterConfig } from './cluster-config.js';
import type { StoredList } from './stored-members.js';
import { isInPlace } from './stored-members.js';

export function areAllInPlace({ members }: ClusterConfig, lists: readonly StoredList[]): boolean {
  return (
    lists.length === members.length && lists.every((list) => members.every((member) => isInPlace(member, list.members)))
  );
}

/** Gives `work` the flag of a members file with the file's peer URLs. */
export async function withMembersFile<T>(
  { dataDir, members }: ClusterConfig,
  work: (flag: string) => Promise<T>,
): Promise<T> {
  const path = join(dataDir, 'cluster.run.members');
  writeFileSync(path, members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}\n`)).join(''));
  try {
    return await work(`--members-file=${path}`);
  } finally {
    rmSync(path, { force: true });
  }
}
