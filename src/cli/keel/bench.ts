/** `keel bench`: throughput and latency of reads and writes. */

import { writeDurably } from '../../base/util/files/durable-file.js';
import { caveatsOf } from '../../tools/bench/results/baseline.js';
import { reportOf } from '../../tools/bench/results/report.js';
import type { Result } from '../../tools/bench/results/result.js';
import { FORMAT } from '../../tools/bench/results/result.js';
import { tablesOf, textOf } from '../../tools/bench/results/tables.js';
import { runBench, settingsOf } from '../../tools/bench/run.js';
import type { Session } from '../../tools/bench/store.js';
import { tell } from '../../tools/bench/text.js';
import { TERMINAL_STOP_SIGNALS } from '../../tools/terminal/stop-signals.js';
import { wantsHelp } from '../common/flags.js';
import { usageErrorText } from '../common/keel-flags.js';
import type { CommandOptions } from './bench-flags.js';
import { parseOptions, USAGE } from './bench-flags.js';
import { outliveReaders } from './closed-pipes.js';

/** `keel bench ...`. Sets the exit status. @param keel path of this program */
export async function benchCommand(args: readonly string[], keel: string): Promise<void> {
  if (wantsHelp(args)) return void process.stdout.write(USAGE);
  let options: CommandOptions;
  try {
    options = parseOptions(args);
  } catch (err) {
    process.stderr.write(usageErrorText('bench', err as Error));
    process.exitCode = 2;
    return;
  }
  // Ctrl-C also ends a reader such as tee, and the keys and the data must still be removed.
  outliveReaders();
  const stop = new AbortController();
  for (const signal of TERMINAL_STOP_SIGNALS) process.on(signal, () => stop.abort());
  stop.signal.addEventListener('abort', () => tell('Stopping.'));
  const cleanUp: (() => Promise<unknown>)[] = [];
  const session: Session = { notes: [], errors: [], signal: stop.signal, atEnd: (step) => cleanUp.unshift(step) };
  const fail = (err: Error): undefined => void session.errors.push(err.message);
  const startedAt = new Date().toISOString();
  const measured = await runBench(options, keel, session).catch(fail);
  const isPartial = stop.signal.aborted;
  if (isPartial) session.errors.push('the run was interrupted, so its figures are partial');
  for (const step of cleanUp) await step().catch(fail);
  if (measured !== undefined) print({ ...measured, ...(isPartial && { isPartial }) }, startedAt, options, session);
  if (measured !== undefined || !stop.signal.aborted) for (const error of session.errors) tell(`Error: ${error}`);
  else tell('The run was interrupted before the measurement, so there are no figures.');
  if (session.errors.length > 0) process.exitCode = 1;
}

function print(
  { work, ...measured }: Awaited<ReturnType<typeof runBench>> & Pick<Result, 'isPartial'>,
  startedAt: string,
  options: CommandOptions,
  { notes, errors }: Session,
): void {
  const { baseline, report, isJson } = options;
  const settings = settingsOf(options);
  if (baseline !== null) notes.push(...caveatsOf(baseline, settings));
  const result: Result = { format: FORMAT, title: work.title, startedAt, settings, ...measured, notes, errors };
  const tables = tablesOf(work, result, baseline);
  if (report !== undefined) {
    try {
      writeDurably(report, reportOf(work, result, baseline, options.etcd), { mode: 0o666, followsLink: true });
      tell(`The report is in ${report}`);
    } catch (err) {
      errors.push(`--report ${report}: ${(err as Error).message}`);
    }
  }
  const json = { ...result, ...(baseline && { baseline: { startedAt: baseline.startedAt, stores: baseline.stores } }) };
  const heading = result.isPartial ? 'Partial figures, until the interruption:\n' : '';
  process.stdout.write(isJson ? `${JSON.stringify(json)}\n` : heading + tables.map(textOf).join('\n'));
  for (const note of notes) tell(note);
}
