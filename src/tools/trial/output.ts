import { formatDurationMs } from '../../base/go/duration.js';
import { formatBytes } from '../terminal/format-bytes.js';
import type { Io } from '../terminal/io.js';
import { readLine } from '../terminal/password.js';
import { Progress } from '../terminal/progress.js';
import type { Comparison, Plan, Report, Status, TrialEvent, Usage } from './events.js';
import { printWithFallback } from './print.js';

/** Prints a trial's events to stdout, and its question and its progress bar to stderr. */
export class Output {
  readonly progress: Progress;
  readonly #io: Io;
  readonly #isJson: boolean;

  constructor(io: Io, isJson: boolean) {
    this.progress = new Progress(io);
    this.#io = io;
    this.#isJson = isJson;
  }

  emit(event: TrialEvent): void {
    this.progress.clear();
    process.stdout.write(this.#format(event));
  }

  report(report: Report): Promise<void> {
    return printWithFallback(this.#format({ type: 'report', ...report }), [process.stdout, process.stderr]);
  }

  #format(event: TrialEvent): string {
    return `${this.#isJson ? JSON.stringify(event) : textOf(event)}\n`;
  }

  step(message: string): void {
    this.emit({ type: 'step', message });
  }

  async confirm(): Promise<boolean> {
    this.#io.err('Join the cluster? [y/N] ');
    return /^y(es)?$/i.test((await readLine(this.#io)).trim());
  }
}

function textOf(event: TrialEvent): string {
  switch (event.type) {
    case 'plan':
      return planText(event);
    case 'step':
      return event.message;
    case 'status':
      return statusText(event);
    case 'comparison':
      return comparisonText(event);
    case 'report':
      return reportText(event);
  }
}

function planText({ clusterId, versions, members, keys, dbSize, actions, costs, warnings }: Plan): string {
  const size = `members: ${members}, keys: ${keys}, database: ${formatBytes(dbSize)}`;
  return paragraphs(
    [`Cluster ${clusterId} is healthy, and runs etcd ${versions.join(' and ')} (${size}).`],
    ['The trial will:', ...numbered(actions)],
    ['What this costs the cluster:', ...bulleted(costs)],
    [...warnings.map((warning) => `Warning: ${warning}`), ''],
  );
}

function statusText({ seconds, revision, lagEntries, keel, etcd }: Status): string {
  const position = `revision ${revision}, lag ${lagEntries ?? 'unknown'}`;
  const usage = (of: Usage): string => {
    const [memory, cpu, disk] = figuresOf(of);
    return `memory ${memory}, CPU ${cpu}, disk ${disk}`;
  };
  return `After ${formatDurationMs(1000 * seconds)}: ${position}. Keel: ${usage(keel)}. etcd: ${usage(etcd)}.`;
}

export function comparisonText(result: Comparison): string {
  if (result.verdict === 'incomparable') return `The hashes could not be compared this time: ${result.reason}.`;
  const { revision, endpoint, hashes } = result;
  if (result.verdict === 'equal') return `The hashes agree at revision ${revision}: ${hashes.keel}.`;
  return `The hashes DIFFER at revision ${revision}: Keel has ${hashes.keel}, and ${endpoint} has ${hashes.etcd}.`;
}

function reportText({ summary, longestHashMs, status, note, memoryBudget, differences, steps }: Report): string {
  const titles = ['resident memory', `CPU time in ${formatDurationMs(1000 * status.seconds)}`, 'database on disk'];
  const [keel, etcd] = [figuresOf(status.keel), figuresOf(status.etcd)];
  const row = (title = '', left = '', right = ''): string => `  ${title.padEnd(24)}${left.padEnd(12)}${right}`;
  return paragraphs(
    ['', summary],
    [row('', 'Keel', `etcd at ${status.etcd.endpoint}`), ...titles.map((title, i) => row(title, keel[i], etcd[i]))],
    [note, `A hash has delayed a member's writes for at most ${formatDurationMs(longestHashMs)}.`],
    [`Memory budget that this data needs: --memory-budget=${memoryBudget / 2 ** 20}MiB`],
    ['Differences that would affect this cluster:', ...bulleted(differences)],
    ...(steps.length > 0 ? [['The steps of the move:', ...numbered(steps)]] : []),
  );
}

function figuresOf({ memoryBytes, cpuSeconds, diskBytes }: Usage): string[] {
  const size = (bytes: number | null): string => (bytes === null ? 'unknown' : formatBytes(bytes));
  return [size(memoryBytes), cpuSeconds === null ? 'unknown' : `${cpuSeconds.toFixed(1)} s`, size(diskBytes)];
}

const numbered = (items: readonly string[]): string[] => items.map((item, i) => `  ${i + 1}. ${item}`);
const bulleted = (items: readonly string[]): string[] => items.map((item) => `  - ${item}`);
const paragraphs = (...all: (readonly string[])[]): string => all.map((lines) => lines.join('\n')).join('\n\n');
