/** `npm run suite -- hosts`: faults of hosts, lines, disks and names, for Keel and a real etcd, in one table. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { cpus, loadavg, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { buildGoClient } from '../support/clients/go-client.js';
import type { StoreKind } from '../support/programs/binaries.js';
import { missingProgram } from '../support/programs/binaries.js';
import { FAULTS } from './hosts/faults.js';
import type { Row } from './hosts/table.js';
import { judge, table } from './hosts/table.js';
import { compileTools, hostsMissing, runTrial } from './hosts/trial.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- hosts [--etcd PATH] [--only FAULT,...] [--repeat N] [--keel DIR] [--size MB] [--dir DIR] [--keep]

  --etcd PATH      a real etcd (3.6 or newer) that suffers the same; without it Keel runs alone
  --only LIST      default: all but join
  --repeat N       new clusters for each fault, default 1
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
    keel: { type: 'string' },
    size: { type: 'string', default: '2000' },
    dir: { type: 'string', default: tmpdir() },
    keep: { type: 'boolean', default: false },
  });
  const names = values.only?.split(',') ?? Object.keys(FAULTS).filter((name) => name !== 'join');
  for (const name of names) if (!Object.hasOwn(FAULTS, name)) throw new Error(`--only ${name}: no such fault`);
  for (const path of [values.etcd, values.dir])
    if (path && !existsSync(path)) throw new Error(`${path} does not exist`);
  if (values.etcd) process.env.KEEL_TEST_ETCD_BIN = resolve(values.etcd);
  if (values.keel) {
    process.env.KEEL_TEST_PROGRAM = resolve(values.keel, 'dist', 'cli', 'keel.js');
    if (!existsSync(process.env.KEEL_TEST_PROGRAM)) throw new Error(`--keel ${values.keel}: no built Keel there`);
  }
  return { ...values, names, repeat: positive('repeat', values.repeat), size: positive('size', values.size) };
}

async function main(): Promise<number> {
  let options: ReturnType<typeof readOptions>;
  try {
    options = readOptions();
  } catch (err) {
    process.stderr.write(`suite hosts: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const usesGo = options.names.some((name) => FAULTS[name]!.usesGo);
  const reason = hostsMissing() ?? (usesGo && missingProgram('go'));
  if (reason) {
    process.stderr.write(`suite hosts: ${reason}\n`);
    return 2;
  }
  const { etcd, names, repeat, size, keep } = options;
  const kinds: StoreKind[] = etcd ? ['keel', 'etcd'] : ['keel'];
  const beside = etcd && ` / etcd ${/\d\S+/.exec(execFileSync(resolve(etcd), ['--version'], { encoding: 'utf8' }))}`;
  const top = mkdtempSync(join(resolve(options.dir), 'keel-hosts-'));
  // Members that are just being killed may still make a file.
  const remove = (path: string) => rmSync(path, { recursive: true, force: true, maxRetries: 10 });
  const removeAll = () => remove(top);
  process.once('exit', removeAll);
  compileTools(top);
  const goClient = usesGo ? await buildGoClient(join(top, 'go')) : '';

  const began = performance.now();
  const rows: Row[] = [];
  const failures: string[] = [];
  for (const name of names) {
    const { title, elects = false } = FAULTS[name]!;
    const row: Row = { name, title: name === 'join' ? `${title}, ${size} MB` : title, elects, keel: [], etcd: [] };
    const failuresBefore = failures.length;
    const dirs: string[] = [];
    for (let i = 1; i <= repeat; i++) {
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
    failures.push(...judge(row).problems.map((problem) => `${name}: ${problem}`));
    if (!keep && failures.length === failuresBefore) dirs.forEach(remove);
  }

  const took = `${Math.round((performance.now() - began) / 1000)} s`;
  const machine = `${cpus().length} cores, load average ${loadavg()[1]!.toFixed(1)}`;
  console.log(`Keel${beside ?? ''}; times are medians of the rounds. ${machine}, ${took}.\n\n${table(rows)}\n`);
  for (const failure of failures) console.log(`PROBLEM ${failure}`);
  if (keep || failures.length > 0) {
    process.off('exit', removeAll);
    console.log(`logs: ${top}`);
  }
  return failures.length === 0 ? 0 : 1;
}

process.exitCode = await main();
