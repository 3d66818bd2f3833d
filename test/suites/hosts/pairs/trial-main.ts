/** One cluster suffers a pair of faults. This is the first process in the trial's namespaces. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { RawClient } from '../../../support/clients/raw-client.js';
import { Balancer } from '../../../support/network/balancer.js';
import type { Member } from '../../../support/servers/cluster.js';
import { sleep } from '../../../support/servers/member-process.js';
import { createCluster, findLeader, volumeOf } from '../cluster.js';
import { setDisk } from '../disk.js';
import { LIMIT_MS } from '../faults.js';
import { Network } from '../network.js';
import { timeUntil } from '../observe.js';
import { endTrial } from '../trial.js';
import { Clients } from './clients.js';
import { ROLES } from './draw.js';
import type { Stage } from './inject.js';
import { inject, mountVolume } from './inject.js';
import type { Outcome } from './judge.js';
import { REQUEST_KINDS, WINDOW_MS } from './judge.js';
import type { PairTrial } from './run.js';

/** Undisturbed load before the first fault. */
const CALM_MS = 2000;
/** The time for elections and leadership transfers between the second fault and the window. */
const SETTLE_MS = 8000;
/** The default timeout of a readiness probe in Kubernetes. */
const PROBE_TIMEOUT_MS = 1000;

const trial: PairTrial = JSON.parse(process.argv[2]!);
const { faults, gapMs, balancerPrefers } = trial.pair;
const network = new Network(trial.dir, trial.tools);
const cluster = await createCluster(trial, network, { syncMs: 0 });

/** Writes a line that can be compared with the members' logs. */
function note(text: string): void {
  appendFileSync(join(trial.dir, 'logs', 'trial.log'), `${new Date().toISOString()} ${text}\n`);
}

async function startCluster(): Promise<Stage> {
  await network.create();
  for (const name of cluster.names) {
    setDisk(trial.dir, name, 0);
    if (faults.some(({ kind }) => kind === 'full-disk')) await mountVolume(volumeOf(trial.dir, name));
  }
  await cluster.restart(...cluster.names);
  const leader = await findLeader(cluster, cluster.members);
  const [first, second] = cluster.members.filter((member) => member !== leader) as [Member, Member];
  return { cluster, network, members: { 'the leader': leader, 'follower 1': first, 'follower 2': second } };
}

async function startClients({ members }: Stage): Promise<Clients> {
  let endpoints = ROLES.map((role) => members[role].endpoint);
  if (balancerPrefers) {
    const preferred = members[balancerPrefers];
    await timeUntil(async () => (await fetch(`http://${preferred.endpoint}/readyz`)).ok, LIMIT_MS);
    const order = [...new Set([preferred.endpoint, ...endpoints])];
    endpoints = [(await Balancer.start(order, { probeTimeoutMs: PROBE_TIMEOUT_MS })).endpoint];
  }
  const clients = new Clients(endpoints.map((endpoint) => new RawClient(endpoint)));
  await clients.start();
  const servesAll = () => REQUEST_KINDS.every((kind) => clients.responses[kind].length > 0);
  if ((await timeUntil(servesAll, LIMIT_MS)) > LIMIT_MS) throw new Error('the healthy cluster does not serve');
  return clients;
}

/** Starts the member whenever it has exited, as a service manager would. @returns undefined if it never serves */
async function recover(member: Member, clients: Clients): ReturnType<Clients['check']> {
  let state: Awaited<ReturnType<Clients['check']>>;
  await timeUntil(async () => {
    if (!member.process.running) member.process.start();
    state = await clients.check(cluster.client(member.name));
    return state !== undefined;
  }, LIMIT_MS);
  return state;
}

const stage = await startCluster();
const clients = await startClients(stage);
await sleep(CALM_MS);
if ((await findLeader(cluster, cluster.members)) !== stage.members['the leader']) {
  throw new Error('the leader changed before the first fault');
}

const repairs: (() => unknown)[] = [];
for (const fault of faults) {
  note(`${stage.members[fault.victim].name}: ${JSON.stringify(fault)}`);
  repairs.push(await inject(stage, fault));
  await sleep(fault === faults[0] ? gapMs : SETTLE_MS);
}
note('the window begins');
const windowStart = performance.now();
await sleep(WINDOW_MS);

note('the faults end');
clients.stopWriting();
for (const repair of repairs) await repair();
const lost = faults.find(({ kind }) => kind === 'lost-directory')?.victim;
const survivors = ROLES.filter((role) => role !== lost).map((role) => stage.members[role]);
const states = (await Promise.all(survivors.map((member) => recover(member, clients)))).filter((state) => !!state);

const responses = { ...clients.responses };
for (const kind of REQUEST_KINDS) responses[kind] = responses[kind].map((at) => at - windowStart);
endTrial(trial, {
  responses,
  keptLease: states.some(({ keptLease }) => keptLease),
  writesLost: Math.max(0, ...states.map(({ writesLost }) => writesLost)),
  membersDown: survivors.length - states.length,
} satisfies Outcome);
