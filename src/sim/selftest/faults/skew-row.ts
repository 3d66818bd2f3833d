import { Bucket } from '../../../store/storage/backend/index.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';

/** Key and value of a row that no entry has written, and that neither etcd nor Keel reads. */
export const SKEW: Buffer = Buffer.from('skew');

export function hasSkew({ member }: SimNode): boolean {
  return member?.inside.backend.get(Bucket.meta, SKEW) !== undefined;
}

/** Whether a divergence may still cost a member its store. It is over when its process has ended and all serve without the row. */
export function mayStillDiverge({ nodes, skewedMember }: SimCluster): boolean {
  if (skewedMember === null) return false;
  return nodes.some((node) => node.member === skewedMember || !node.ready || hasSkew(node));
}
