/** `npm run suite -- hosts`: faults of hosts, lines, disks and names, for Keel and a real etcd, in one table. */
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { cpus, loadavg, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { buildGoClient } from '../support/clients/go-client.js';
import type { StoreKind } from '../support/programs/binaries.js';
import { missingProgram } from '../support/programs/binaries.js';
import { FAULTS } from './hosts/faults.js';
import { runPairs } from './hosts/pairs/run.js';
import type { Row } from './hosts/table.js';
import { isOnlySlower, judge, table } from './hosts/table.js';
import { compileTools, hostsMissing, runTrial } from './hosts/trial.js';
import { isKnown, maybeReportKnown } from './known-failures.js';
import { positive, suiteArgs } from './suite-args.js';

/** A fault after which Keel was only slower than etcd is repeated on up to this many clusters, unless that is a known failure. */
const CLUSTERS_MAX = 5;

const USAGE = `usage: npm run suite -- hosts [--etcd PATH] [--only FAULT,...] [--repeat N] [--keel DIR] [--size MB] [--dir DIR] [--keep]
       npm run suite -- hosts --etcd PATH --pairs N [--seed S] [--jobs N] [--keel DIR] [--dir DIR] [--keep]

  --etcd PATH      a real etcd (3.6 or newer) that suffers the same; without it Keel runs alone
  --only LIST      default: all but join
  --repeat N       new clusters for each fault, default 1
  --pairs N        draws so many pairs of faults, in place of the faults below
  --seed S         of the first pair, default: random
  --jobs N         pairs that run at once, default 4
  --keel DIR       another checkout of Keel, built
  --size MB        of the database in join, default 2000
  --dir DIR        where data and logs go, default: the system's temporary directory
  --keep           keeps all logs, not only those of faults with a problem

${Object.entries(FAULTS)
  .map(([name, { title }]) => `  ${name.padEnd(29)}${title}\n`)
  .join('')}`;

function readOptions() {
  const values = suiteArgs(USAGE, {
    etcd: { type: 'string' },
    only: { type: 'string' },
    repeat: { type: 'string', default: '1' },
    pairs: { type: 'string' },
    seed: { type: 'string', default: String(randomInt(1, 1e9)) },
    jobs: { type: 'string', default: '4' },
    keel: { type: 'string' },
    size: { type: 'string', default: '2000' },
    dir: { type: 'string', default: tmpdir() },
    keep: { type: 'boolean', default: false },
  });
  const names = values.only?.split(',') ?? Object.keys(FAULTS).filter((name) => name !== 'join');
  for (const name of names) if (!Object.hasOwn(FAULTS, name)) throw new Error(`--only ${name}: no such fault`);
  for (const path of [values.etcd, values.dir])
    if (path && !existsSync(path)) throw new Error(`${path} does not exist`);
  if (values.pairs !== undefined && !values.etcd) throw new Error('--pairs needs --etcd, which is the judge');
  if (values.pairs !== undefined && values.only) throw new Error('--pairs draws its faults, so it takes no --only');
  if (values.etcd) process.env.KEEL_TEST_ETCD_BIN = resolve(values.etcd);
  if (values.keel) {
    process.env.KEEL_TEST_PROGRAM = resolve(values.keel, 'dist', 'cli', 'keel.js');
    if (!existsSync(process.env.KEEL_TEST_PROGRAM)) throw new Error(`--keel ${values.keel}: no built Keel there`);
  }
  return {
    ...values,
    names,
    repeat: positive('repeat', values.repeat),
    size: positive('size', values.size),
    pairs: values.pairs === undefined ? undefined : whole('pairs', values.pairs),
    seed: whole('seed', values.seed),
    jobs: whole('jobs', values.jobs),
  };
}

function whole(name: string, text: string): number {
  if (!Number.isSafeInteger(Number(text))) throw new Error(`--${name} ${text}: a whole number is needed`);
  return positive(name, text);
}

async function main(): Promise<number> {
  let options: ReturnType<typeof readOptions>;
  try {
    options = readOptions();
  } catch (err) {
    process.stderr.write(`suite hosts: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const usesGo = !options.pairs && options.names.some((name) => FAULTS[name]!.usesGo);
  const reason = hostsMissing() ?? (usesGo && missingProgram('go'));
  if (reason) {
    process.stderr.write(`suite hosts: ${reason}\n`);
    return 2;
  }
  const { etcd, keel, names, repeat, size, keep, pairs, seed, jobs } = options;
  const kinds: StoreKind[] = etcd ? ['keel', 'etcd'] : ['keel'];
  const beside = etcd && ` / etcd ${/\d\S+/.exec(execFileSync(resolve(etcd), ['--version'], { encoding: 'utf8' }))}`;
  const top = mkdtempSync(join(resolve(options.dir), 'keel-hosts-'));
  // Members that are just being killed may still make a file.
  const remove = (path: string) => rmSync(path, { recursive: true, force: true, maxRetries: 10 });
  const removeAll = () => remove(top);
  process.once('exit', removeAll);
  const finish = (hasPassed: boolean): number => {
    if (keep || !hasPassed) {
      process.off('exit', removeAll);
      console.log(`logs: ${top}`);
    }
    return hasPassed ? 0 : 1;
  };
  compileTools(top);
  if (pairs) {
    // Each running trial listens for the exit of this process.
    setMaxListeners(0, process);
    const command = `npm run suite -- hosts --etcd ${etcd}${keel ? ` --keel ${keel}` : ''}`;
    return finish(await runPairs({ seed, pairs, jobs, top, keep, command }));
  }
  const goClient = usesGo ? await buildGoClient(join(top, 'go')) : '';

  const began = performance.now();
  const rows: Row[] = [];
  const failures: string[] = [];
  for (const name of names) {
    const { title, elects = false } = FAULTS[name]!;
    const row: Row = { name, title: name === 'join' ? `${title}, ${size} MB` : title, elects, keel: [], etcd: [] };
    const failuresBefore = failures.length;
    const dirs: string[] = [];
    const input = `hosts --only ${name}`;
    const isUndecided = () => isOnlySlower(row) && judge(row).problems.some((problem) => !isKnown(input, problem));
    for (let i = 1; i <= repeat || (i <= CLUSTERS_MAX && isUndecided()); i++) {
      for (const kind of kinds) {
        const dir = join(top, `${name}-${kind}-${i}`);
        dirs.push(dir);
        try {
          const rounds = await runTrial({ fault: name, kind, dir, tools: top, goClient, joinMegabytes: size });
          row[kind].push(...rounds);
          if (kind === 'etcd' && rounds.some(({ pauseMs, levelMs = 0 }) => !Number.isFinite(pauseMs + levelMs))) {
            failures.push(`${name}: etcd did not recover either, so its metrics are no measure`);
          }
          const times = rounds.map(({ pauseMs, levelMs }) => `${Math.round(pauseMs)}/${Math.round(levelMs ?? 0)}`);
          process.stderr.write(`${name}, ${kind}: pause/level ${times.join(' ')} ms\n`);
        } catch (err) {
          failures.push(`${name}, ${kind}: ${(err as Error).message}`);
        }
      }
    }
    if (row.keel.length > 0) rows.push(row);
    const unknown = judge(row).problems.filter((problem) => !maybeReportKnown(input, problem));
    failures.push(...unknown.map((problem) => `${name}: ${problem}`));
    if (!keep && failures.length === failuresBefore) dirs.forEach(remove);
  }

  const took = `${Math.round((performance.now() - began) / 1000)} s`;
  const machine = `${cpus().length} cores, load average ${loadavg()[1]!.toFixed(1)}`;
  console.log(`Keel${beside ?? ''}; times are medians of the rounds. ${machine}, ${took}.\n\n${table(rows)}\n`);
  for (const failure of failures) console.log(`PROBLEM ${failure}`);
  return finish(failures.length === 0);
}

process.exitCode = await main();
