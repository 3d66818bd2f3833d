/** A thread of `npm run test:faults`. It plays the batches that pool.ts sends, and shrinks the first run that fails. */
import { parentPort, workerData } from 'node:worker_threads';
import { Rng } from '../../../src/base/util/rng.js';
import type { Broken, LayerOptions, Passed } from './layer.js';
import type { Batch } from './layers.js';
import { LAYERS, nextSeed, replayCommand } from './layers.js';
import { ShrinkClock } from './search-clock.js';

export type WorkerMessage = { passed: Passed[] } | { failed: string } | { shrunk: Broken };

const port = parentPort!;
const options = workerData as LayerOptions;
const post = (message: WorkerMessage): void => port.postMessage(message);

async function play({ layer, seed: first, runs }: Batch): Promise<WorkerMessage> {
  const run = await LAYERS[layer].load();
  const passed: Passed[] = [];
  for (let seed = first; passed.length < runs; seed = nextSeed(seed)) {
    const clock = new ShrinkClock();
    const outcome = await run(new Rng(seed).below(2 ** 31), {
      ...options,
      replay: replayCommand({ layer, seed, runs: 1 }, options),
      failed: (report) => post({ failed: report }),
      mayShrink: () => clock.mayShrink(),
    });
    if ('verdict' in outcome) return { shrunk: outcome };
    passed.push(outcome);
  }
  return { passed };
}

port.on('message', async (batch: Batch) => {
  // If a run awaits something that never happens, the thread now exits, and the pool reports that.
  port.unref();
  post(await play(batch));
  port.ref();
});
