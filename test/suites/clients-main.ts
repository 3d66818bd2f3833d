/** `npm run suite -- clients`: programs with other people's client libraries run on Keel, and no request may fail. */
import type { StoreKind } from '../support/programs/binaries.js';
import { missing } from '../support/programs/binaries.js';
import { runInformer } from './clients/informers.js';
import type { ClientProgram } from './clients/programs.js';
import { cacheFolder, INFORMERS, install, PROGRAMS } from './clients/programs.js';
import type { ClientRun } from './clients/run.js';
import { failuresOf, runClients } from './clients/run.js';
import { table } from './clients/table.js';
import { suiteArgs } from './suite-args.js';

const NAMES = [...PROGRAMS, ...INFORMERS].map((p) => p.name);
const USAGE = `usage: npm run suite -- clients [--clients A,B] [--full S] [--steady S] [--kill S] [--rate N] [--etcd PATH] [--cache DIR]

  --clients A,B   of ${NAMES.join(', ')}; default: all
  --full S        seconds at full speed, default 60; 0 leaves the stage out
  --steady S      seconds at a steady rate, default 60
  --kill S        seconds at that rate in which the leader is killed and started again, default 60, at least 40
  --rate N        requests per second for each of a program's workers, default 20
  --etcd PATH     does the same to a cluster of this real etcd, first, and prints both
  --cache DIR     where clients are installed, default KEEL_TEST_CLIENTS or ${cacheFolder()}
`;

function parse() {
  return suiteArgs(USAGE, {
    clients: { type: 'string', default: NAMES.join(',') },
    full: { type: 'string', default: '60' },
    steady: { type: 'string', default: '60' },
    kill: { type: 'string', default: '60' },
    rate: { type: 'string', default: '20' },
    etcd: { type: 'string' },
    cache: { type: 'string', default: cacheFolder() },
  });
}

async function main(): Promise<number> {
  let values: ReturnType<typeof parse>;
  try {
    values = parse();
  } catch (error) {
    process.stderr.write(`suite clients: ${(error as Error).message}\n${USAGE}`);
    return 2;
  }
  const names = values.clients.split(',');
  const [full, steady, kill, rate] = [values.full, values.steady, values.kill, values.rate].map(Number);
  const stages = { full: full!, steady: steady!, kill: kill! };
  const known = names.every((name) => NAMES.some((one) => one === name));
  if (!known || !(rate! > 0) || !Object.values(stages).every((s) => s >= 0) || (kill! > 0 && kill! < 40)) {
    process.stderr.write(USAGE);
    return 2;
  }
  if (values.etcd !== undefined) process.env.KEEL_TEST_ETCD_BIN = values.etcd;
  const stores: StoreKind[] = values.etcd === undefined ? ['keel'] : ['etcd', 'keel'];
  const lack = stores.map(missing).find((reason) => reason !== undefined);
  if (lack !== undefined) {
    process.stderr.write(`suite clients: ${lack}\n`);
    return 1;
  }

  const began = performance.now();
  const say = (text: string) => {
    process.stdout.write(`${((performance.now() - began) / 1000).toFixed(0).padStart(5)} s  ${text}\n`);
  };
  const runs: ClientRun[] = [];
  const skipped: string[] = [];
  const broken: string[] = [];
  const installed = async (program: ClientProgram): Promise<boolean> => {
    say(`${program.name}: ${program.library} is being installed, unless it is there`);
    const reason = await install(program, values.cache);
    if (reason === undefined) return true;
    skipped.push(`skipped: ${program.name} ${program.library}: ${reason}`);
    say(skipped.at(-1)!);
    return false;
  };
  let informed = 0;
  for (const program of INFORMERS.filter((p) => names.includes(p.name))) {
    if (!(await installed(program))) continue;
    const problem = await runInformer(program, values.cache);
    if (problem === undefined) informed++;
    else broken.push(`FAILED ${program.name} with keel kube: ${problem}`);
    say(problem === undefined ? `${program.name}: its informers see what is made after their start` : broken.at(-1)!);
  }
  for (const program of PROGRAMS.filter((p) => names.includes(p.name))) {
    if (!(await installed(program))) continue;
    for (const store of stores) {
      say(`${program.name}: calls go to ${store}`);
      try {
        runs.push(...(await runClients([program], values.cache, store, stages, rate!)));
      } catch (error) {
        broken.push(`FAILED ${program.name} with ${store}: ${(error as Error).message}`);
        say(broken.at(-1)!);
      }
    }
  }
  const tables = runs.length > 0 ? [table(runs)] : [];
  process.stdout.write(`\n${[...tables, ...broken, ...skipped].join('\n')}\n`);
  return runs.length + informed > 0 && broken.length === 0 && failuresOf(runs) === 0 ? 0 : 1;
}

process.exitCode = await main();
