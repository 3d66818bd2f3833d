import { formatBytes } from '../../terminal/format-bytes.js';
import { compactStore } from '../compact.js';
import { countCosts } from '../costs.js';
import type { KubernetesLoad } from '../options.js';
import { COST_ROWS, LATENCY_ROWS, latencyRow, rateRow } from '../rows.js';
import { whole } from '../text.js';
import type { Run, Site, Work } from '../work.js';
import { cleaningUp, ignoreIfAborted } from '../work.js';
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
    noun: 'writes',
    valueBytes: largestValueBytes(load),
    isPaced: Number.isFinite(rate),
    slices: slicesOf(load),
    rows: [
      rateRow('writes/s'),
      ...LATENCY_ROWS,
      latencyRow('eventsP99Ms', 'events 99 %', 0.99, ({ lag }) => lag!),
      ...COST_ROWS,
    ],
    adviceFor: (bytesMax) => (bytes > bytesMax ? advice : undefined),
    open: (site) => open(load, site),
  };
}

async function open(load: KubernetesLoad, site: Site): Promise<Run> {
  const { client, target, token, prefix, members, timeline, signal, tell } = site;
  const pids = members?.pids ?? [];
  const { id: lease } = await client.lease.grant(EVENT_TTL_SECONDS, { signal });
  // Events that expired during a long run would look like the deletes of another client.
  const renewals = client.lease.keepAlive(lease);
  const compact = (revision: number) => compactStore(revision, site);
  const traffic = new Traffic(load, { target, token, prefix, lease, compact, signal, timeline });
  const hasCosts = pids.length > 0 && process.platform === 'linux';
  let events = 0;
  return {
    warmUp() {
      tell(`creating the node leases and the pods${load.warmWrites > 0 ? ', and warming up' : ''}.`);
      return traffic.warmUp();
    },
    async slice(slices) {
      const costs =
        hasCosts && !signal.aborted ? await countCosts(pids, target).catch(ignoreIfAborted(signal)) : undefined;
      const slice = await timeline.during(() => traffic.slice(slices));
      events += slice.lag.count;
      return [{ ...slice, costs: signal.aborted ? undefined : await costs?.().catch(ignoreIfAborted(signal)) }];
    },
    async finish() {
      tell(`the watchers got all ${whole(events)} events, in order and with the right previous values.`);
      return null;
    },
    async close() {
      await traffic.close();
      renewals.stop();
      // A lease that cannot be revoked expires by itself.
      await client.lease.revoke(lease, cleaningUp(signal)).catch(() => {});
    },
  };
}
