import type { CrashMode } from '../../env/disk/disk.js';
import type { FaultSpec } from './kinds.js';

const MODES: readonly CrashMode[] = ['process', 'none', 'prefix', 'sectors', 'mixed'];
const DOWN_MS = [0, 10, 300, 1500, 4000];
const TEN_YEARS_MS = 10 * 365 * 86_400_000;

function modeOf(n: number): CrashMode {
  return MODES[n % MODES.length] as CrashMode;
}

/** Crashes and restarts members, now or after some events. */
export const crash: FaultSpec = {
  name: 'crash',
  victims: 'some',
  durations: DOWN_MS,
  act(scene, { n, forMs }, nodes, rng) {
    for (const victim of nodes) {
      if (rng.chance(1, 2)) victim.crash(modeOf(n));
      else victim.crashAfterEvents(1 + (n % 97), modeOf(n));
      scene.restart(victim, forMs + 100);
    }
  },
};

/** Crashes all members at once. */
export const crashAll: FaultSpec = {
  name: 'crash-all',
  victims: 'all',
  durations: DOWN_MS,
  act(scene, { n, forMs }, nodes, rng) {
    for (const victim of nodes) victim.crash(modeOf(n));
    for (const victim of nodes) scene.restart(victim, rng.below(forMs + 1));
  },
};

/** Crashes a member some events after it begins to install a snapshot or to open its folder. */
export const crashBusy: FaultSpec = {
  name: 'crash-busy',
  victims: 'one',
  durations: DOWN_MS,
  act(scene, { n, forMs }, [node]) {
    node.crashWhenBusy(1 + (n % 60), modeOf(n));
    // Restart it, so that it opens its folder.
    if (n & 1) {
      node.crash(modeOf(n));
      node.start();
    }
    scene.restart(node, forMs + 2000);
  },
};

/** Crashes a member right after it acknowledges a write, so that its messages to others may be lost. */
export const crashAcked: FaultSpec = {
  name: 'crash-acked',
  victims: 'one',
  durations: [300, 1500, 4000, 8000],
  act(scene, { n, forMs }, [node]) {
    node.crashWhenAnswers(modeOf(n));
    scene.restart(node, forMs + 500);
  },
};

/** Pauses members: their events are held back and then run all at once. */
export const pause: FaultSpec = {
  name: 'pause',
  victims: 'some',
  durations: [1, 10, 100, 700, 1500, 3000, 10_000, 60_000],
  act(scene, { forMs }, nodes) {
    for (const victim of nodes) victim.pause();
    scene.later(forMs, () => {
      for (const victim of nodes) victim.resume();
    });
  },
};

/** Changes a member's clock drift, within the limit of the seed. */
export const clockRate: FaultSpec = {
  name: 'clock-rate',
  victims: 'one',
  durations: [0],
  act({ cluster }, _event, [node], rng) {
    node.setDrift(rng.between(-cluster.driftPpm, cluster.driftPpm));
  },
};

/** Lets a member's wall clock jump by up to ten years. */
export const wallJump: FaultSpec = {
  name: 'wall-jump',
  victims: 'one',
  durations: [0],
  act(_scene, _event, [node], rng) {
    node.wallOffsetMs += rng.between(-1000, 1000) * (TEN_YEARS_MS / 1000);
  },
};
