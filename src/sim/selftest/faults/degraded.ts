/** Faults that leave a machine running, but slow or half reachable. `long-line` is the slow link. */
import type { LineShape } from '../../env/net/net-line.js';
import type { SimNode } from '../../env/node.js';
import type { FaultSpec } from './kinds.js';
import { LASTING_MS } from './kinds.js';
import type { FaultScene } from './scene.js';

const DURATIONS = [6000, LASTING_MS, LASTING_MS];

/** A line without any fault. */
export const CLEAR_LINE: LineShape = { bytesPerSecond: Number.POSITIVE_INFINITY, delayUs: 0, queueUs: 0 };

export interface Stutter {
  readonly stopMs: number;
  readonly everyMs: number;
  /** Whether the process answers nothing because it works or waits for a CPU. Otherwise it is suspended. */
  readonly isBusy?: boolean;
}

/** Stops a process again and again. */
export function stutterFor(scene: FaultScene, node: SimNode, how: Stutter, leftMs: number): void {
  if (leftMs <= 0) return;
  scene.later(how.everyMs, () => stutterFor(scene, node, how, leftMs - how.everyMs));
  // Another fault has paused the process, and decides when it goes on.
  if (node.paused) return;
  node.pause();
  if (how.isBusy) node.busyMs += how.stopMs;
  scene.later(how.stopMs, () => node.resume());
}

/** Loses a share of the chunks to and from a member. */
export const lossyLine: FaultSpec = {
  name: 'lossy-line',
  victims: 'one',
  durations: DURATIONS,
  act(scene, { forMs }, [node], rng) {
    scene.shape(
      scene.pairs([node], scene.others([node])),
      { ...CLEAR_LINE, lossPercent: rng.pick([2, 10, 30]) },
      forMs,
    );
  },
};

/** Cuts the link between two members, which both still reach the others. */
export const partialCut: FaultSpec = {
  name: 'partial-cut',
  victims: 'link',
  durations: DURATIONS,
  act(scene, { forMs }, [node, ...peers]) {
    scene.cut(scene.pairs([node], peers), forMs);
  },
};

/** Suspends a process for a part of every half second, as an overcommitted host does. */
export const stutter: FaultSpec = {
  name: 'stutter',
  victims: 'one',
  durations: DURATIONS,
  act(scene, { forMs }, [node], rng) {
    stutterFor(scene, node, { stopMs: rng.pick([100, 250, 400]), everyMs: 500 }, forMs);
  },
};
