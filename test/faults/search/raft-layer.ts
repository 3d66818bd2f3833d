import { Rng } from '../../../src/base/util/rng.js';
import type { Step } from '../../store/raft/support/chaos.js';
import { AIMED, Chaos, drawSteps, ETCD_PROTOCOL, FAULTS, OLD_COPIES } from '../../store/raft/support/chaos.js';
import { stepsLayer } from './steps-layer.js';

export const raft = stepsLayer<Step>('raft alone (src/store/raft) breaks a rule of src/sim/README.md', (seed) => {
  const rng = new Rng(seed);
  const size = rng.pick([1, 2, 3, 3, 3, 3, 3, 4, 5, 5]);
  const slowDisks = rng.chance(1, 2);
  const settings = {
    preVote: rng.chance(1, 2),
    electionTicks: rng.between(4, 10),
    maxAppendBytes: rng.pick([1, 100, 1 << 20]),
    maxInflightMessages: rng.between(1, 8),
    maxUncommittedBytes: rng.pick([200, 1 << 20]),
    maxCommittedBytesPerReady: rng.pick([1, 100, 1 << 20]),
  };
  const faults = [...FAULTS.filter(() => rng.chance(1, 2)), ...AIMED.filter(() => rng.chance(2, 3))];
  if (rng.chance(1, 3)) faults.push(...OLD_COPIES);
  if (rng.chance(1, 4)) faults.push(ETCD_PROTOCOL);
  return {
    setting: `raft alone, in a cluster of ${size} whose messages are delayed, reordered and lost`,
    steps: drawSteps({ seed, faults }, rng.pick([500, 1000, 2000])),
    play(steps, note) {
      const chaos = new Chaos(size, settings, seed, slowDisks, note);
      for (const step of steps) chaos.do(step);
      chaos.finish();
    },
  };
});
