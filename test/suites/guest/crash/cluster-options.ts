/** The members of the recordings. They have the same flags in the guest and at their start after a crash. */
import type { ClusterOptions } from '../../../support/servers/cluster/options.js';
import { DEFAULT_TIMING } from '../../../support/servers/cluster/options.js';

/** The disk of `recorded` is recorded. The others are its peers in one scenario. */
const NAMES = ['recorded', 'survivor', 'leader'] as const;
export type Name = (typeof NAMES)[number];

export const clientPort = (name: Name): number => 2379 + 10 * NAMES.indexOf(name);

/** @param hasPeers whether the member is one of three, or a cluster by itself */
export function clusterOptions(
  name: Name,
  hasPeers: boolean | undefined,
  dataDirOf: (name: string) => string,
): ClusterOptions {
  return {
    ...DEFAULT_TIMING,
    names: hasPeers ? NAMES : [name],
    token: 'recording',
    place(member) {
      const port = clientPort(member as Name);
      return { clientPort: port, peerPort: port + 1, dataDir: dataDirOf(member) };
    },
    // A short log makes the leader send a snapshot.
    ...(hasPeers && { electionMs: 2000, snapshotCount: 20, flags: ['--snapshot-catchup-entries=5'] }),
    keelFlags: ['--import-etcd-data'],
  };
}
