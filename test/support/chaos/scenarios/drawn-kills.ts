import { catchUpFlag } from '../../servers/cluster/etcd-flags.js';
import type { ClusterOptions } from '../../servers/cluster.js';
import { until } from '../../time/until.js';
import { hasCleanLogs } from '../checks.js';
import { drawCycle, drawRound } from '../plan.js';
import type { Scenario, Scene, Step } from '../scenario.js';

export interface DrawnKills {
  /** Options in place of the drawn ones. Their flags are added. */
  readonly cluster?: ClusterOptions;
  /** Cycles in which a killed member loses its unsynced bytes. `half`: in every other stretch. */
  readonly lossy: 'half' | 'all' | 'none';
  /** Default 6. */
  readonly clients?: number;
}

/** Draws each cluster's settings, and each cycle's victims, pauses and faults of the network. */
export function drawnKills({ cluster = {}, lossy, clients = 6 }: DrawnKills): Scenario {
  return {
    cluster(rng) {
      const { catchUpEntries, ...drawn } = drawRound(rng);
      const flags = [catchUpFlag(catchUpEntries), ...(cluster.flags ?? [])];
      return { ...drawn, readyTimeoutMs: 30_000, ...cluster, flags };
    },
    traffic: { clients, restMs: 25 },
    beforeEpoch: [chooseDisks(lossy), registerMemberIds, maybeCompact],
    faults: [({ nemesis, rng, cluster: { net } }) => nemesis.cycle(drawCycle(rng, net !== undefined))],
    checks: [hasCleanLogs],
    cyclesPerEpoch: 10,
    cyclesPerRound: 40,
  };
}

function chooseDisks(lossy: DrawnKills['lossy']): Step {
  return async ({ nemesis, round, epoch }) => {
    const isLossy = lossy === 'all' || (lossy === 'half' && (round + epoch) % 2 === 0);
    if (isLossy !== nemesis.hasLossyDisks) await nemesis.changeDisks(isLossy);
  };
}

/** Faults of the network are between members, which are known to it by their ids. */
async function registerMemberIds({ cluster }: Scene): Promise<void> {
  if (!cluster.net) return;
  for (const name of cluster.names) {
    const { memberId } = await until(async () => (await cluster.statuses(2000)).get(name), `the status of ${name}`);
    cluster.net.introduce(name, memberId);
  }
}

async function maybeCompact({ cluster, nemesis, rng, checkedRevision: revision }: Scene): Promise<void> {
  if (revision <= 1 || rng.below(2) !== 0) return;
  nemesis.note(`compact ${revision}`);
  const client = cluster.client(cluster.first.name);
  await client.call('KV/Compact', 'CompactionRequest', 'CompactionResponse', { revision }, 3000);
}
