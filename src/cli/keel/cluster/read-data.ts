import { RealDisk } from '../../../base/env/disk/real-disk.js';
import { LevelFiles } from '../../../base/leveldb/stored-files.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { ClusterMember, MemberData, StoredVersion } from '../../../cluster/index.js';
import type { MembersAt } from '../../../store/embed/offline.js';
import { readListedMembers } from '../../../store/embed/offline.js';
import { withValues } from '../../../store/storage/backend/index.js';

/** Reads the list of members from a stopped member's directory, without writing. @returns null if the directory shows none */
export function readData({ dataDir, flags }: ClusterMember): MemberData | null {
  const disk = new RealDisk();
  const listed = readListedMembers(disk, { dataDir, walDir: flags['wal-dir'] ?? '' }, (dir) => {
    const files = new LevelFiles(dir);
    return withValues(disk, dir, files.rows.bind(files));
  });
  if (listed === null) return null;
  const { clusterId, committed, uncommitted } = listed;
  return { clusterId: hex(clusterId), committed: versionOf(committed), uncommitted: uncommitted.map(versionOf) };
}

function versionOf({ index, term, members }: MembersAt): StoredVersion {
  return {
    index,
    term,
    members: members.map(({ id, name, peerUrls, clientUrls, isLearner }) => {
      return { id: hex(id), ...(name !== '' && { name }), peerURLs: peerUrls, clientURLs: clientUrls, isLearner };
    }),
  };
}
