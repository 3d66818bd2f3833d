import { KeelError } from '../../../client/index.js';
import { formatBytes } from '../../terminal/format-bytes.js';
import { countCosts } from '../costs.js';
import type { KubernetesLoad } from '../options.js';
import { COST_ROWS, LATENCY_ROWS, latencyRow, rateRow } from '../table.js';
import type { Run, Site, Timed, Work } from '../work.js';
import { cleaningUp, rateOf, whole } from '../work.js';
import { bytesOf, EVENT_TTL_SECONDS, largestValueBytes, slicesOf, Traffic } from './traffic.js';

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
    isPaced: Number.isFinite(rate),
    slices: slicesOf(load),
    rows: [rateRow('writes/s'), ...LATENCY_ROWS, latencyRow('events 99 %', 0.99, ({ lag }) => lag!), ...COST_ROWS],
    adviceFor: (bytesMax) => (bytes > bytesMax ? advice : undefined),
    open: (site) => open(load, site),
  };
}

async function open(load: KubernetesLoad, site: Site): Promise<Run> {
  const { client, target, token, prefix, pids, signal, tell } = site;
  const { id: lease } = await client.lease.grant(EVENT_TTL_SECONDS, { signal });
  // Events that expired during a long run would look like the deletes of another client.
  const renewals = client.lease.keepAlive(lease);
  const compact = (revision: number) => compactStore(revision, site);
  const traffic = new Traffic(load, { target, token, prefix, lease, compact, signal });
  const hasCosts = pids.length > 0 && process.platform === 'linux';
  let [writes, events] = [0, 0];
  const progress = (now: Timed) => tell(`${whole(writes + now.latency.count)} writes, ${whole(rateOf(now))} writes/s`);
  return {
    warmUp() {
      tell(`creating the node leases and the pods${load.warmWrites > 0 ? ', and warming up' : ''}.`);
      return traffic.warmUp();
    },
    async slice(slices) {
      const costs = hasCosts ? await countCosts(pids, target) : undefined;
      const slice = await traffic.slice(slices, progress);
      if (slice.elapsedMs < 1000) progress(slice);
      writes += slice.latency.count;
      events += slice.lag.count;
      return { ...slice, costs: await costs?.() };
    },
    report: () => tell(`the watchers got all ${whole(events)} events, in order and with the right previous values.`),
    async close() {
      await traffic.close();
      renewals.stop();
      // A lease that cannot be revoked expires by itself.
      await client.lease.revoke(lease, cleaningUp(signal)).catch(() => {});
    },
  };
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
