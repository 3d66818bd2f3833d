/** A cluster on the test hosts of a trial. */
import { join } from 'node:path';
import { DEFAULT_TIMING } from '../../support/servers/cluster/options.js';
import type { Member } from '../../support/servers/cluster.js';
import { Cluster } from '../../support/servers/cluster.js';
import { diskFile } from './disk.js';
import type { Fault } from './faults.js';
import { LIMIT_MS } from './faults.js';
import type { Network } from './network.js';
import { clientAddress, hostName, hostOf, peerAddress } from './network.js';
import { statusOf, timeUntil } from './observe.js';
import type { TrialBase } from './trial.js';

/** The directory that holds a member's data directory, and on which a trial may mount a file system. */
export const volumeOf = (dir: string, name: string): string => join(dir, 'data', name);

/** Lays out three members, and starts none of them. */
export function createCluster(
  { kind, dir, tools }: TrialBase,
  network: Network,
  { flags = [], usesNames, syncMs }: Pick<Fault, 'flags' | 'usesNames' | 'syncMs'>,
): Promise<Cluster> {
  return Cluster.create({
    ...DEFAULT_TIMING,
    kind,
    dir,
    flags,
    readyTimeoutMs: 2 * LIMIT_MS,
    place(name) {
      const host = hostOf({ name });
      return {
        clientHost: clientAddress(host),
        clientPort: 2379,
        peerHost: peerAddress(host),
        peerPort: 2380,
        ...(usesNames && { peerUrl: `http://${hostName(host)}:2380` }),
        dataDir: join(volumeOf(dir, name), 'store'),
      };
    },
    wrapper: (name) => [
      ...network.enter(hostOf({ name })),
      ...(syncMs === undefined ? [] : [join(tools, 'disk'), diskFile(dir, name)]),
    ],
  });
}

/** Waits until the members agree on a leader. */
export async function findLeader(cluster: Cluster, members: Member[]): Promise<Member> {
  let leader: Member | undefined;
  await timeUntil(async () => {
    const all = await Promise.all(members.map((member) => statusOf(cluster, member)));
    leader = members.find((_, i) => all[i] && all.every((status) => status?.leader === all[i]!.memberId));
    return leader !== undefined;
  }, LIMIT_MS);
  if (!leader) throw new Error('the members do not agree on a leader');
  return leader;
}
