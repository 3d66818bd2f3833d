import type { SimNode } from '../../env/node.js';
import type { FaultSpec } from './kinds.js';
import { LASTING_MS } from './kinds.js';
import { drawThinLine } from './lines.js';
import type { FaultScene } from './scene.js';

const GONE_MS = [700, 3000, 10_000, LASTING_MS];

/** Takes a host off the network without a reset. It loses power, or is frozen and later goes on where it was. */
function lose(scene: FaultScene, node: SimNode, how: 'vanishes' | 'freezes', forMs: number): void {
  if (!scene.mayLose(node)) return;
  const { net } = scene.cluster;
  scene.note(`${node.name} ${how}`);
  net.vanish(node.name);
  if (how === 'freezes') node.pause();
  else node.crash('mixed');
  scene.later(forMs, () => {
    net.reappear(node.name);
    node.resume();
    scene.restart(node, 0);
  });
}

/** Cuts the power of a host. Its peers hear nothing until it is back. */
export const vanish: FaultSpec = {
  name: 'vanish',
  victims: 'one',
  durations: GONE_MS,
  act: (scene, { forMs }, [node]) => lose(scene, node, 'vanishes', forMs),
};

/** Stops a whole host, as a hypervisor may. Unlike in a pause, its kernel takes no data and accepts no connection. */
export const freeze: FaultSpec = {
  name: 'freeze',
  victims: 'one',
  durations: GONE_MS,
  act: (scene, { forMs }, [node]) => lose(scene, node, 'freezes', forMs),
};

/** Keeps a follower away until it needs a snapshot. During the transfer the sender, or the follower, is lost. */
export const snapshotCut: FaultSpec = {
  name: 'snapshot-cut',
  victims: 'all',
  durations: [3000, LASTING_MS, LASTING_MS],
  act(scene, { n, forMs }, nodes, rng) {
    const { cluster } = scene;
    const follower = nodes.find((node) => node !== cluster.leader() && node.member !== null);
    if (follower === undefined || !scene.mayLose(follower)) return;
    scene.keepAway(follower, rng.pick([700, 1500, 3000]));
    const isThin = (n & 1) === 1;
    if (isThin) scene.shape(scene.pairs([follower], scene.others([follower])), drawThinLine(rng), forMs);
    const withinUs = isThin ? rng.pick([20_000, 200_000, 2_000_000]) : 6 * cluster.net.options.maxDelayUs;
    whenReceiving(follower, (from) => {
      const sender = cluster.nodes.find((node) => node.member?.memberId === from);
      const victim = sender === undefined || rng.chance(1, 4) ? follower : sender;
      scene.later(rng.below(withinUs) / 1000, () => lose(scene, victim, n & 2 ? 'freezes' : 'vanishes', forMs));
    });
  },
};

/** Calls `fn` once, when the running member is offered its next snapshot. */
function whenReceiving(node: SimNode, fn: (from: bigint) => void): void {
  const handlers = node.member?.inside.hub.handlers;
  if (handlers === undefined) return;
  const receive = handlers.onSnapshot.bind(handlers);
  let waits = true;
  handlers.onSnapshot = (...offer) => {
    if (waits) fn(offer[0]);
    waits = false;
    return receive(...offer);
  };
}
