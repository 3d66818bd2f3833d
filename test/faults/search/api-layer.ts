import fc from 'fast-check';
import { anyStep } from '../../store/mvcc/support/model.js';
import { anyKey } from '../../store/mvcc/support/requests.js';
import type { ApiStep } from './api-model.js';
import { ApiModel, CALLS } from './api-model.js';
import { sample, stepsLayer } from './steps-layer.js';

const anyCall = anyStep.filter((step) => CALLS.some((name) => name === step.do)) as fc.Arbitrary<ApiStep>;
const anyFault = fc.record({
  do: fc.constantFrom('powerCut', 'moveLeader', 'toggleFollower', 'toggleFollower', 'toggleFollower'),
});
const anyExpiry = fc.record({
  do: fc.constant('expiry'),
  key: anyKey,
  ttl: fc.integer({ min: 1, max: 3 }),
  extensions: fc.array(fc.constantFrom('renewal', 'renewal', 'new leader'), { maxLength: 2 }),
  isRenewedLate: fc.boolean(),
});
const anyApiStep = fc.oneof(
  { weight: 93, arbitrary: anyCall },
  { weight: 5, arbitrary: anyFault },
  { weight: 2, arbitrary: anyExpiry },
);
const anyRun = fc.tuple(
  fc.constantFrom(1, 3, 3),
  fc.array(fc.tuple(anyApiStep, fc.nat(5)), { minLength: 120, maxLength: 120 }),
);

export const api = stepsLayer<[ApiStep, number]>("a member's answer differs from the model of etcd's API", (seed) => {
  const [size, drawn] = sample(anyRun, seed);
  return {
    setting: `a cluster of ${size} that gets one call at a time`,
    steps: drawn,
    play(steps, note) {
      const model = new ApiModel(seed, size, note);
      for (const [step, nth] of steps) model.step(step, nth);
      model.finish();
    },
  };
});
