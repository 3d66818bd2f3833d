/** Worker thread of `npm run sim -- mutants`: answers the options of each seed with its failure under one known bug. */
import { parentPort, workerData } from 'node:worker_threads';
import { importMutated } from '../mutants/build-copy.js';
import type { SimOptions } from '../options.js';

const { runSeed } = (await importMutated([workerData], 'sim/selftest/runner/seed.js')) as typeof import('./seed.js');
parentPort?.on('message', (options: SimOptions) => parentPort?.postMessage(runSeed({ options }).failure));
