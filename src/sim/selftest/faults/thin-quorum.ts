import type { Rng } from '../../../base/util/rng.js';
import type { SimNode } from '../../env/node.js';
import { inLog } from './disks.js';
import type { FaultEvent, FaultSpec } from './kinds.js';
import { rotTail } from './rot.js';
import type { FaultScene } from './scene.js';

/**
 * Partitions the cluster so that a bare quorum has all acknowledged entries. Then all members of the quorum but one
 * crash, and that one is harmed. With the others it forms a new quorum, so acknowledged entries survive only if it kept
 * them. The crashed members come back later.
 */
function thin(
  scene: FaultScene,
  { n, forMs }: FaultEvent,
  harm: (survivor: SimNode) => void,
  claim: (node: SimNode) => boolean,
  preferred: SimNode | null = null,
): void {
  const { cluster } = scene;
  const leader = cluster.leader();
  const first = cluster.nodes.filter((node) => node === leader || node === preferred);
  const order = [...first, ...scene.others(first)];
  const quorum = order.slice(0, Math.floor(order.length / 2) + 1);
  const survivor = preferred ?? (quorum[n % quorum.length] as SimNode);
  if (!claim(survivor)) return;
  scene.cut(scene.pairs(order.slice(quorum.length), quorum), forMs);
  // In half of the cases its disk stalls near the end, so that many of its writes are unsynced.
  if (n & 16) {
    const stallMs = 500;
    scene.later(forMs - stallMs, () => survivor.disk.inject({ kind: 'stall', path: inLog, us: 2 * stallMs * 1000 }));
  }
  scene.later(forMs, () => {
    for (const node of quorum) {
      if (node === survivor) continue;
      node.crash('process');
      scene.restart(node, 3000 + (n % 4) * 1000);
    }
    harm(survivor);
    scene.restart(survivor, 50);
  });
}

/** Harms the remaining member by a power cut. */
export const thinQuorum: FaultSpec = {
  name: 'thin-quorum',
  victims: 'all',
  durations: [700, 1500, 4000],
  act(scene, event, _nodes, rng: Rng) {
    const mode = rng.pick(['none', 'prefix', 'sectors', 'mixed'] as const);
    thin(
      scene,
      event,
      (survivor) => survivor.crash(mode),
      () => true,
    );
  },
};

/**
 * Harms the remaining member by damage at the end of its log: it must detect the loss, and not vote based on the rest.
 */
export const thinRot: FaultSpec = {
  name: 'thin-rot',
  victims: 'all',
  durations: [700, 1500, 4000],
  act(scene, event, _nodes, rng: Rng) {
    thin(
      scene,
      event,
      (survivor) => scene.note(rotTail(survivor, rng)),
      (node) => {
        // Claim the damage now, so that no other disk is damaged until then.
        const may = scene.mayDamage(node);
        if (may) node.rotten = true;
        return may;
      },
      // If a disk is damaged already, no other may be.
      scene.cluster.nodes.find((node) => node.rotten) ?? null,
    );
  },
};
