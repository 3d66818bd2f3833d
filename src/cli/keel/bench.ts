/** `keel bench`: throughput and latency of writes. */

import { kubernetesWork } from '../../tools/bench/kubernetes/work.js';
import { measure } from '../../tools/bench/measure.js';
import type { BenchOptions } from '../../tools/bench/options.js';
import { putsWork } from '../../tools/bench/puts-work.js';
import type { Session } from '../../tools/bench/store.js';
import { ownStore, runningStore } from '../../tools/bench/store.js';
import { tableOf } from '../../tools/bench/table.js';
import { tell } from '../../tools/bench/work.js';
import { TERMINAL_STOP_SIGNALS } from '../../tools/terminal/stop-signals.js';
import { parseOptions, USAGE } from './bench-flags.js';

/** `keel bench ...`. Sets the exit status. @param keel path of this program */
export async function benchCommand(args: readonly string[], keel: string): Promise<void> {
  if (args.some((arg) => arg === '-h' || arg === '--help')) return void process.stdout.write(USAGE);
  let options: BenchOptions;
  try {
    options = parseOptions(args);
  } catch (err) {
    tell(`Error: ${(err as Error).message}\nUse "keel bench --help" for the flags there are.`);
    process.exitCode = 2;
    return;
  }
  const stop = new AbortController();
  for (const signal of TERMINAL_STOP_SIGNALS) process.on(signal, () => stop.abort());
  stop.signal.addEventListener('abort', () => tell('Stopping.'));
  const fail = (err: unknown): undefined => {
    if (!stop.signal.aborted) tell(`Error: ${(err as Error).message}`);
    process.exitCode = 1;
  };
  const { load, target, etcd } = options;
  const work = load.work === 'puts' ? putsWork(load) : kubernetesWork(load);
  const cleanUp: (() => Promise<unknown>)[] = [];
  const session: Session = { work, signal: stop.signal, atEnd: (step) => cleanUp.unshift(step) };
  let table = '';
  try {
    tell(work.title);
    const ours = await (target === null
      ? ownStore('Keel', [process.execPath, keel, 'server'], options, session)
      : runningStore(target, session));
    // If etcd does not start, the user still gets the figures of the first store.
    const theirs = etcd === undefined ? undefined : await ownStore('etcd', [etcd], options, session).catch(fail);
    stop.signal.throwIfAborted();
    table = tableOf(work.rows, await measure(work, theirs ? [ours, theirs] : [ours], stop.signal));
  } catch (err) {
    fail(err);
  }
  for (const step of cleanUp) await step().catch(fail);
  process.stdout.write(table);
}
