import type { Rng } from '../../../../base/util/rng.js';
import type { SimCluster } from '../../../env/cluster.js';
import { SimNet } from '../../../env/net/net.js';
import { SimNode } from '../../../env/node.js';

/** The machine that the destination sees for all members of a copy. */
export const COPY_MACHINE = 'copy';

/**
 * Starts a copy of the running members on a network of its own, with their flags and the shortest retention.
 * @param kind whether their files are copied, or their whole disks are cloned
 */
export function startCopy(cluster: SimCluster, rng: Rng, kind: 'files' | 'disks'): SimNode[] {
  const { engine, objects } = cluster;
  const net = new SimNet(engine, rng.split('net'));
  const originals = cluster.nodes.filter((node) => node.ready && !node.leaving);
  const copies = originals.map((original) => {
    const config = { ...original.config, backupRetentionMs: 1000, forceNewCluster: false };
    const copy = new SimNode(engine, net, rng.split(original.name), { config, objects, machine: COPY_MACHINE });
    copy.disk.copyFrom(original.disk, kind);
    copy.stores.copyFrom(original.stores);
    return copy;
  });
  for (const copy of copies) copy.start();
  return copies;
}
