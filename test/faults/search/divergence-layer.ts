import { importMutated } from '../../../src/sim/selftest/mutants/build-copy.js';
import * as sound from '../../../src/sim/selftest/scenarios/divergence/scenario.js';
import type { Layer } from './layer.js';
import { stepsLayer } from './steps-layer.js';

const FILE = 'sim/selftest/scenarios/divergence/scenario.js';

export const divergence: Layer = async (seed, context) => {
  const { mutants } = context;
  const { drawDivergence } = mutants.length === 0 ? sound : ((await importMutated(mutants, FILE)) as typeof sound);
  return stepsLayer('a diverged member does harm', drawDivergence)(seed, context);
};
