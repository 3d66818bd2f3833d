/** `npm run suite -- soak`: three members under churn for a while; memory, descriptors and disk must stay flat. */
import { missing } from '../support/programs/binaries.js';
import type { QuietReport } from '../support/soak/quiet.js';
import { runQuietSoak } from '../support/soak/quiet.js';
import { JUDGED_MS, scheduleOf } from '../support/soak/quiet-judge.js';
import type { SoakReport } from '../support/soak/soak.js';
import { runSoak } from '../support/soak/soak.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- soak [--minutes N] [--interval SECONDS] [--rate OPS] [--dir DIR]
       npm run suite -- soak --quiet [--no-backup] [--minutes N] [--interval SECONDS] [--dir DIR]

  --quiet             a small Kubernetes cluster's traffic, with TLS and a backup, in place of the busy load
  --no-backup         leaves the backup out of the quiet setting
  --minutes N         default 10, or 90 with --quiet. A shorter quiet run gives no verdict, and exits with 3
  --interval SECONDS  between two samples, default 10, at most a sixth of the whole
  --rate OPS          requests per second, default 1000
  --dir DIR           where the cluster keeps its data, default: the system's temporary directory
`;

async function main(): Promise<number> {
  let minutes: number;
  let intervalS: number;
  let rate: number;
  let dir: string | undefined;
  let isQuiet: boolean;
  let hasBackup: boolean;
  try {
    const values = suiteArgs(USAGE, {
      quiet: { type: 'boolean', default: false },
      'no-backup': { type: 'boolean', default: false },
      minutes: { type: 'string' },
      interval: { type: 'string', default: '10' },
      rate: { type: 'string' },
      dir: { type: 'string' },
    });
    isQuiet = values.quiet;
    hasBackup = !values['no-backup'];
    if (isQuiet && values.rate !== undefined) throw new Error('--quiet has a fixed rate: leave out --rate');
    if (!isQuiet && !hasBackup) throw new Error('--no-backup needs --quiet');
    minutes = positive('minutes', values.minutes ?? (isQuiet ? String(JUDGED_MS / 60_000) : '10'));
    intervalS = positive('interval', values.interval);
    rate = positive('rate', values.rate ?? '1000');
    dir = values.dir;
  } catch (err) {
    process.stderr.write(`soak: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const reason = missing('keel');
  if (reason) {
    process.stderr.write(`soak: ${reason}\n`);
    return 1;
  }
  const options = {
    durationMs: minutes * 60_000,
    intervalMs: Math.min(intervalS * 1000, (minutes * 60_000) / 6),
    ...(dir === undefined ? {} : { baseDir: dir }),
    progress: (line: string) => process.stdout.write(`${line}\n`),
  };
  if (isQuiet) return endQuiet(await runQuietSoak({ ...options, hasBackup }), options.durationMs);
  const report = await runSoak({ ...options, rate });
  process.stdout.write(`${ending(report)}\n`);
  return report.problems.length === 0 ? 0 : 1;
}

function ending({ operations, failed, seconds, settledMs, trends, problems, kept }: SoakReport): string {
  const rows = trends.map(({ member, resource, least, most, growth, verdict }) => {
    const cells = [least, most, growth].map((value) => value.toFixed(1));
    return `| ${[member, resource, ...cells, verdict].join(' | ')} |`;
  });
  return [
    `\n${operations} calls in ${seconds.toFixed(0)} s, ${failed} failed. After the first ${settledMs / 1000} s:\n`,
    '| member | resource | least | most | growth | verdict |',
    '|---|---|---|---|---|---|',
    ...rows,
    '',
    ...problems.map((problem) => `PROBLEM ${problem}`),
    ...(kept === null ? [] : [`data and logs: ${kept}`]),
    problems.length === 0 ? 'nothing grew that may not' : `${problems.length} problems`,
  ].join('\n');
}

/** Prints the report. @returns the exit code */
function endQuiet({ jobs, expiredEvents, findings, problems, kept }: QuietReport, durationMs: number): number {
  const { periodMs, warmUpMs } = scheduleOf(durationMs);
  const minutes = (ms: number): string => `${Number((ms / 60_000).toFixed(1))} min`;
  const done = [...jobs].map(([job, { begun, succeeded }]) => `${succeeded} of ${begun} ${job}`);
  const rows = findings.map(({ subject, resource, warm, end, peak, limit, verdict }) => {
    const cells = [warm, end, end - warm, peak].map((value) => value.toFixed(1));
    const allowed = 'peak' in limit ? `peak ${limit.peak}` : `growth ${limit.growth}`;
    return `| ${[subject, resource, ...cells, allowed, verdict].join(' | ')} |`;
  });
  const lines = [
    `\n${done.join(', ')} succeeded, and ${expiredEvents} events expired.`,
    `The first two figures are medians of ${minutes(periodMs)}.\n`,
    `| of | resource | after ${minutes(warmUpMs)} | at the end | growth | peak | limit | verdict |`,
    '|---|---|---|---|---|---|---|---|',
    ...rows,
    '',
    ...problems.map((problem) => `PROBLEM ${problem}`),
    ...(kept === null ? [] : [`data and logs: ${kept}`]),
  ];
  console.log(lines.join('\n'));
  if (problems.length > 0) {
    console.log(`${problems.length} problems`);
    return 1;
  }
  if (findings.some(({ verdict }) => verdict === 'not judged')) {
    console.log(`NO VERDICT: the samples must cover ${minutes(JUDGED_MS)} to tell a leak from the warm-up`);
    return 3;
  }
  console.log('memory, descriptors and disk use stayed steady');
  return 0;
}

process.exitCode = await main();
