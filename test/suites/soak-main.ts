/** `npm run suite -- soak`: three members under churn for a while; memory, descriptors and disk must stay flat. */
import { missing } from '../support/programs/binaries.js';
import type { SoakReport } from '../support/soak/soak.js';
import { runSoak } from '../support/soak/soak.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- soak [--minutes N] [--interval SECONDS] [--rate OPS] [--dir FOLDER]

  --minutes N         default 10
  --interval SECONDS  between two samples, default 10, at most a sixth of the whole
  --rate OPS          calls a second, default 1000
  --dir FOLDER        where the cluster's folder goes, default the system's for temporary files
`;

async function main(): Promise<number> {
  let minutes: number;
  let intervalS: number;
  let rate: number;
  let dir: string | undefined;
  try {
    const values = suiteArgs(USAGE, {
      minutes: { type: 'string', default: '10' },
      interval: { type: 'string', default: '10' },
      rate: { type: 'string', default: '1000' },
      dir: { type: 'string' },
    });
    minutes = positive('minutes', values.minutes);
    intervalS = positive('interval', values.interval);
    rate = positive('rate', values.rate);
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
  const report = await runSoak({
    durationMs: minutes * 60_000,
    intervalMs: Math.min(intervalS * 1000, (minutes * 60_000) / 6),
    rate,
    ...(dir === undefined ? {} : { baseDir: dir }),
    progress: (line) => process.stdout.write(`${line}\n`),
  });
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

process.exitCode = await main();
