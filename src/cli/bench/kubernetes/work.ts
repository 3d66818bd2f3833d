import { KeelError } from '../../../client/index.js';
import { formatBytes } from '../../ctl/format-bytes.js';
import type { Costs } from '../costs.js';
import { costFigures, countCosts } from '../costs.js';
import type { KubernetesLoad } from '../options.js';
import type { Outcome, Site, Work } from '../work.js';
import { cleaningUp, latencyFigures, rateFigure, rateOf, timeFigure, whole } from '../work.js';
import type { TrafficResult } from './traffic.js';
import { bytesOf, EVENT_TTL_SECONDS, largestValueBytes, measureTraffic } from './traffic.js';

/** `--work kubernetes`: a given number of guarded writes, beside watches, a list and a compaction. */
export function kubernetesWork(load: KubernetesLoad): Work {
  const { nodes, pods, podBytes, writes, rate, clients, compacts } = load;
  const size = podBytes.min === podBytes.max ? whole(podBytes.min) : `${whole(podBytes.min)} to ${whole(podBytes.max)}`;
  const pace = Number.isFinite(rate) ? `${whole(rate)} a second` : `${whole(clients)} at a time`;
  const bytes = bytesOf(load);
  const title =
    `The traffic of Kubernetes with ${whole(nodes)} nodes and ${whole(pods)} pods of ${size} bytes: ` +
    `${whole(writes)} writes, ${pace}.`;
  const omission = 'The compaction is left out, since it would discard the history of all keys. --compact adds it.';
  const advice = `the work needs ${formatBytes(bytes)}, so use fewer --pods, --nodes or --writes`;
  return {
    title: compacts ? title : `${title}\n${omission}`,
    usesFollowers: true,
    valueBytes: largestValueBytes(load),
    adviceFor: (bytesMax) => (bytes > bytesMax ? advice : undefined),
    measure: (site) => measure(load, site),
  };
}

async function measure(load: KubernetesLoad, site: Site): Promise<Outcome> {
  const { client, target, token, prefix, pids, signal, tell } = site;
  const { id: lease } = await client.lease.grant(EVENT_TTL_SECONDS, { signal });
  // Events that expired during a long run would look like the deletes of another client.
  const renewals = client.lease.keepAlive(lease);
  try {
    tell(`creating the node leases and the pods${load.warmWrites > 0 ? ', and warming up' : ''}.`);
    const progress = (now: TrafficResult) => tell(`${whole(now.latency.count)} writes, ${whole(rateOf(now))} writes/s`);
    const compact = (revision: number) => compactStore(revision, site);
    let costs: (() => Promise<Costs>) | undefined;
    const onBegin = async (): Promise<void> => {
      if (pids.length > 0 && process.platform === 'linux') costs = await countCosts(pids, target);
    };
    const result = await measureTraffic(load, { target, token, prefix, lease, compact, signal, onBegin, progress });
    const spent = costs === undefined ? [] : costFigures(await costs(), load.writes);
    const { latency, lag, ownCpu } = result;
    tell(`the watchers got all ${whole(lag.count)} events, in order and with the right previous values.`);
    const events = timeFigure('events 99 %', lag.quantile(0.99));
    return { figures: [rateFigure('writes/s', rateOf(result)), ...latencyFigures(latency), events, ...spent], ownCpu };
  } finally {
    renewals.stop();
    // A lease that cannot be revoked expires by itself.
    await client.lease.revoke(lease, cleaningUp(signal)).catch(() => {});
  }
}

async function compactStore(revision: number, { client, signal, tell }: Site): Promise<void> {
  tell(`compacting the history of all keys to revision ${revision}.`);
  try {
    await client.kv.compact(revision, { signal });
  } catch (err) {
    // The cluster's own compaction may have been faster.
    if (!(err instanceof KeelError && err.code === 'ERR_COMPACTED')) throw err;
  }
}
