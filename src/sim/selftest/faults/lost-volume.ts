import { parseConfState } from '../../../store/server/state/conf-changes.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { FaultSpec } from './kinds.js';
import type { FaultScene } from './scene.js';

/**
 * A machine gets an empty volume, and its member starts with the same flags. In most cases a second fault hits a step of its
 * rejoin. Only in seeds with --auto-rejoin, and only while a majority keeps its data.
 */
export const lostVolume: FaultSpec = {
  name: 'lost-volume',
  victims: 'one',
  durations: [0, 0, 300, 1500],
  act(scene, { n, forMs }, [node], rng) {
    if (!node.config.autoRejoin || !mayWipe(scene.cluster, node)) return;
    const old = node.member?.memberId;
    wipe(scene, node, forMs);
    const hasRemoved = ({ member }: SimNode): boolean =>
      old !== undefined && member?.inside.membership.isRemoved(old) === true;
    const crash = (victim: SimNode, events: number): void => {
      victim.crashAfterEvents(events, rng.pick(['process', 'none', 'mixed'] as const));
      for (const ms of [500, 3000]) scene.restart(victim, ms);
    };
    const wipeAgain = (): void => (mayWipe(scene.cluster, node) ? wipe(scene, node, 0) : undefined);
    switch (n % 6) {
      case 0:
        return scene.later(forMs + 1, () => crash(node, rng.between(1, 150)));
      case 1:
        return scene.when(
          () => node.member !== null,
          () => crash(node, rng.between(1, 20)),
        );
      case 2:
        return scene.when(
          () => node.member !== null,
          () => scene.later(rng.pick([0, 5, 20, 100, 1000]), wipeAgain),
        );
      case 3:
        return scene.when(
          () => scene.cluster.nodes.some(hasRemoved),
          () => crash(scene.cluster.nodes.find(hasRemoved) as SimNode, 1),
        );
      case 4:
        return scene.keepAway(node, forMs + rng.pick([1000, 4000]));
    }
  },
};

function wipe(scene: FaultScene, node: SimNode, downMs: number): void {
  scene.note(`${node.name} loses its volume`);
  node.loseVolume();
  scene.restart(node, downMs);
}

/** A rejoin is over when every member would count the new voter even after a power cut. */
function mayWipe({ nodes, skewed, isSettled }: SimCluster, node: SimNode): boolean {
  // A list may be about to leave fewer than three voters. It may change again during the rejoin.
  if (node.config.membersFile) {
    const listed = nodes.filter(({ gone }) => !gone);
    return isSettled() && listed.length >= 3 && listed.every((one) => one.hasFlushedVoters(listed));
  }
  const votersOf = ({ member }: SimNode): bigint[] => parseConfState(member?.inside.backend.flushedConfState).voters;
  for (const one of nodes) {
    const id = one.member?.memberId;
    if (id !== undefined)
      one.rejoins = one.rejoins ? nodes.some((other) => !votersOf(other).includes(id)) : one.member?.isLearner === true;
  }
  // After a skew, any member may be the one that rebuilds its store.
  const lost = nodes.filter((other) => other === node || other.rejoins || other.rotten);
  return !skewed && 2 * lost.length < nodes.length;
}
