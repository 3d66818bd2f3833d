import type { Rng } from '../../../base/util/rng.js';
import type { LineShape } from '../../env/net/net-line.js';
import type { FaultSpec } from './kinds.js';
import { LASTING_MS } from './kinds.js';

const LINE_MS = [1500, 6000, LASTING_MS, LASTING_MS];

/** Draws a line so thin that the small databases of the simulator take as long as large ones on a real line. */
export function drawThinLine(rng: Rng): LineShape {
  return {
    bytesPerSecond: rng.pick([32_000, 64_000, 64_000, 250_000, 2_000_000]),
    delayUs: rng.pick([500, 5000, 50_000]),
    queueUs: rng.pick([20_000, 50_000, 50_000, 500_000]),
  };
}

/** Puts a member behind thin lines, and has large values written. In half of the cases it is away first, and has to catch up over them. */
export const thinLine: FaultSpec = {
  name: 'thin-line',
  victims: 'one',
  durations: LINE_MS,
  act(scene, { n, forMs }, [node], rng) {
    const { cluster } = scene;
    const others = scene.others([node]);
    // Mostly the others keep their good lines: clients can then write more than this member takes.
    if (others.some((a) => others.some((b) => cluster.net.lineOf(a.name, b.name))) && !rng.chance(1, 4)) return;
    scene.shape(scene.pairs([node], others), drawThinLine(rng), forMs);
    if (n & 1) scene.keepAway(node, rng.pick([500, 1500, 4000]));
    if (forMs === LASTING_MS) cluster.burst?.();
  },
};

/** Moves one member, or all, up to a second away from the others. */
export const longLine: FaultSpec = {
  name: 'long-line',
  victims: 'one',
  durations: LINE_MS,
  act(scene, { n, forMs }, [node], rng) {
    const delayUs = 1000 * rng.pick([30, 100, 175, 175, 400, 1000]);
    const far = n & 1 ? scene.cluster.nodes : [node];
    const pairs = far.flatMap((one) => scene.pairs([one], scene.others([one])));
    scene.shape(pairs, { bytesPerSecond: Number.POSITIVE_INFINITY, delayUs, queueUs: 0 }, forMs);
  },
};

/** Lets the look-up of a member's name take seconds, or hang, and resets its connections so that it is needed. */
export const slowName: FaultSpec = {
  name: 'slow-name',
  victims: 'one',
  durations: LINE_MS,
  act(scene, { forMs }, [node], rng) {
    const { net } = scene.cluster;
    net.delayName(node.name, rng.pick([300_000, 1_500_000, 3_000_000, Number.POSITIVE_INFINITY]));
    for (const other of scene.others([node])) net.breakConns(node.name, other.name);
    scene.later(forMs, () => net.delayName(node.name, 0));
  },
};
