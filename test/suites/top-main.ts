/** `npm run suite -- top`: holds the load that `keelctl top` shows against measured CPU time, for the actions of drawn workloads. */

import { Keel } from '../../src/base/wire/index.js';
import { threadsMicros } from '../../src/tools/bench/method/rest.js';
import { H2Client } from '../support/clients/h2-client.js';
import { messageReader } from '../support/clients/h2-stream.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import type { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { Clients } from '../support/workloads/clients.js';
import { workloadOf } from '../support/workloads/draw.js';
import { startCluster, wantsToRun } from '../support/workloads/stage.js';
import type { Action } from '../support/workloads/workload.js';
import { describeAction } from '../support/workloads/workload.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- top [--runs N] [--seed N] [--verbose]

  --runs N    workloads to draw, default 20; each takes about twenty seconds
  --seed N    seed of the first workload, as in the workloads suite. Default: a new one
  --verbose   prints the CPU time and the load of every action

Each action runs alone, from an address of its own. Of any two actions, one that costs five times the CPU time must have the higher
load. The exit code is 1 if a pair is ranked wrongly. It needs Linux.
`;

const FACTOR = 5;
/** Less CPU time than this drowns in that of the garbage collector and the compiler, so such an action is never the costlier one. */
const CPU_MS_MIN = 100;
const IDLE_MS = 120;
const IDLE_CPU_MS_MAX = 4;

interface Measured {
  readonly name: string;
  readonly cpuMs: number;
  readonly load: number;
}

const pidsOf = ({ members }: Cluster): number[] => members.flatMap(({ process }) => process.pid ?? []);

function cpuMsOf(cluster: Cluster): number {
  return pidsOf(cluster).reduce((sum, pid) => sum + threadsMicros(pid) / 1000, 0);
}

/** Waits for the work that follows an answer, such as a flush or a compaction. */
async function untilIdle(cluster: Cluster): Promise<void> {
  for (;;) {
    const before = cpuMsOf(cluster);
    await sleep(IDLE_MS);
    const hasRested = cpuMsOf(cluster) - before < IDLE_CPU_MS_MAX * cluster.members.length;
    if (hasRested && !pidsOf(cluster).some(wantsToRun)) return;
  }
}

async function loadOf(cluster: Cluster, address: string): Promise<number> {
  const client = new H2Client(cluster.endpoints[0] as string, { pace: 'fast' });
  let load = 0;
  const onData = messageReader((message) => {
    load = Keel.Top.response.decode(message).clients?.rows.find(({ name }) => name === address)?.load ?? 0;
  });
  const outcome = await client.call(Keel.Top.path, Keel.Top.request.encode({ limit: 100 }), { onData });
  client.close();
  if (outcome !== 'OK') throw new Error(`top has failed: ${outcome}`);
  return load;
}

async function play(clients: Clients, action: Action): Promise<void> {
  // A slow line is a proxy, which would hide the address.
  await clients.play([{ ...action, isSlow: false }]);
  clients.closeWatchers();
}

async function* measure(seed: number): AsyncGenerator<Measured> {
  const workload = workloadOf(seed);
  const actions = workload.steps.flat();
  const cluster = await startCluster(workload, { name: 'Keel', program: KEEL_PROGRAM });
  const clients = new Clients(cluster.endpoints, workload.store);
  try {
    // The first round gets the members' code compiled.
    await clients.fill();
    for (const action of actions) await play(clients, action);
    await clients.empty();
    await clients.fill();
    for (const [at, action] of actions.entries()) {
      await untilIdle(cluster);
      const address = `127.0.1.${at + 1}`;
      const before = cpuMsOf(cluster);
      clients.from = address;
      await play(clients, action);
      await untilIdle(cluster);
      const cpuMs = cpuMsOf(cluster) - before;
      yield { name: `seed ${seed}: ${describeAction(action)}`, cpuMs, load: await loadOf(cluster, address) };
    }
  } finally {
    clients.close();
    await cluster.dispose();
  }
}

function lineOf({ name, cpuMs, load }: Measured): string {
  return `${cpuMs.toFixed(0).padStart(6)} ms, load ${String(load).padStart(6)}  ${name}`;
}

const args = suiteArgs(USAGE, {
  runs: { type: 'string', default: '20' },
  seed: { type: 'string', default: String(1 + (Date.now() % 1_000_000_000)) },
  verbose: { type: 'boolean', default: false },
});
const firstSeed = positive('seed', args.seed);
const measured: Measured[] = [];
for (let run = 0; run < positive('runs', args.runs); run++) {
  for await (const action of measure(firstSeed + run)) {
    measured.push(action);
    if (args.verbose) console.log(lineOf(action));
  }
}

let pairs = 0;
let wrongPairs = 0;
for (const costly of measured.filter(({ cpuMs }) => cpuMs >= CPU_MS_MIN)) {
  const cheaper = measured.filter(({ cpuMs }) => FACTOR * cpuMs <= costly.cpuMs);
  const wrong = cheaper.filter(({ load }) => load >= costly.load);
  pairs += cheaper.length;
  wrongPairs += wrong.length;
  if (wrong.length > 0) console.log(`${lineOf(costly)}\nranks below\n${wrong.map(lineOf).join('\n')}\n`);
}
console.log(
  `${measured.length} actions from seed ${firstSeed} on: ${pairs - wrongPairs} of ${pairs} pairs are ranked rightly`,
);
process.exitCode = wrongPairs === 0 && pairs > 0 ? 0 : 1;
