/** Worker thread of `npm run sim:mutants`: answers the options of each seed with its failure under one known bug. */
import { parentPort, workerData } from 'node:worker_threads';
import type { SimOptions } from '../options.js';
import { importMutated } from './build-copy.js';

const { runSeed } = (await importMutated([workerData], 'sim/runner/seed.js')) as typeof import('../runner/seed.js');
parentPort?.on('message', (options: SimOptions) => parentPort?.postMessage(runSeed({ options }).failure));
