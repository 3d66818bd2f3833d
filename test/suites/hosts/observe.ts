import type { Status } from '../../support/clients/raw-client.js';
import type { Cluster, Member } from '../../support/servers/cluster.js';
import { sleep } from '../../support/servers/member-process.js';

/** Snapshots that this run of the process began to receive. Keel and etcd log the same words. */
export function snapshotsOf({ process }: Member): number {
  return process.log().split('receiving database snapshot').length - 1;
}

export async function statusOf(cluster: Cluster, { name }: Member): Promise<Status | undefined> {
  const status = await cluster.client(name).status(1000);
  if (status.ok) return status.value;
  // A channel that failed backs off, which would count as the member's time.
  cluster.disconnect(name);
  return undefined;
}

/** @returns ms until the condition held, or Infinity if it did not within the limit */
export async function timeUntil(condition: () => boolean | Promise<boolean>, limitMs: number): Promise<number> {
  const began = performance.now();
  while (!(await condition())) {
    if (performance.now() - began > limitMs) return Number.POSITIVE_INFINITY;
    await sleep(50);
  }
  return performance.now() - began;
}
