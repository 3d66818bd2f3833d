/** The first process in a trial's namespaces. The kernel ends all others when it ends. */

import type { Member } from '../../support/servers/cluster.js';
import { sleep } from '../../support/servers/member-process.js';
import { createCluster, findLeader } from './cluster.js';
import { setDisk } from './disk.js';
import type { Scene } from './faults.js';
import { FAULTS, LIMIT_MS } from './faults.js';
import { Load } from './load.js';
import { Network } from './network.js';
import { statusOf, timeUntil } from './observe.js';
import type { Round, Trial } from './trial.js';
import { endTrial } from './trial.js';

/** Lag that counts as level: under steady writes no member is ever quite there. */
const LEVEL_LAG_MS = 500;
/** Undisturbed load before and after a fault. A leader that wakes up may revoke leases in that time. */
const CALM_MS = 500;

const trial: Trial = JSON.parse(process.argv[2]!);
const fault = FAULTS[trial.fault]!;
const network = new Network(trial.dir, trial.tools);
const cluster = await createCluster(trial, network, fault);
const { members } = cluster;
members.push(await cluster.newcomer('m4'));
const founders = members.slice(0, 3);

/** @returns ms until the member has a leader, and all that `sound` has now or had LEVEL_LAG_MS before */
function level(member: Member, sound: Member, limitMs = LIMIT_MS): Promise<number> {
  const targets: { at: number; revision: number }[] = [];
  return timeUntil(async () => {
    const ahead = await statusOf(cluster, sound);
    if (ahead) targets.push({ at: performance.now(), revision: ahead.revision });
    const own = await statusOf(cluster, member);
    while (targets[1] && targets[1].at < performance.now() - LEVEL_LAG_MS) targets.shift();
    return !!own && !!targets[0] && own.leader !== '0' && own.revision >= targets[0].revision;
  }, limitMs);
}

async function runRound(round: number): Promise<Round> {
  const leader = await findLeader(cluster, founders);
  const [follower, sound] = founders.filter((member) => member !== leader) as [Member, Member];
  const load = new Load(cluster, sound, round);
  const scene: Scene = {
    ...{ cluster, network, leader, follower, sound, newcomer: members[3]!, load, joinMegabytes: trial.joinMegabytes },
    goClient: trial.goClient,
    level: (member, limitMs) => level(member, sound, limitMs),
  };
  await fault.prepare?.(scene);
  await load.start(fault.writesPerSecond ?? 50);
  await timeUntil(load.nextWrite(), LIMIT_MS);
  load.resetPause();
  await sleep(CALM_MS);
  const metrics = await fault.run(scene);
  const isStuck = metrics.levelMs === Number.POSITIVE_INFINITY;
  const resumedMs = await timeUntil(load.nextWrite(), isStuck ? 3000 : LIMIT_MS);
  await sleep(CALM_MS);
  const leasesLost = await load.leasesLost();
  const pauseMs = await load.stop();

  let writesLost = 0;
  for (const member of isStuck ? [sound] : members.filter(({ process }) => process.running)) {
    if (member !== sound) await level(member, sound);
    writesLost = Math.max(writesLost, await load.missingAt(member));
  }
  return {
    ...metrics,
    pauseMs: Number.isFinite(resumedMs) ? pauseMs : resumedMs,
    renewals: load.renewals,
    failedRenewals: load.failedRenewals,
    leasesLost,
    writes: load.acked.length,
    writesLost,
  };
}

await network.create();
if (fault.usesNames) await network.serveNames();
for (const { name } of members) setDisk(trial.dir, name, fault.syncMs ?? 0);
await cluster.restart(...founders.map(({ name }) => name));
const rounds: Round[] = [];
do rounds.push(await runRound(rounds.length));
while (rounds.length < (fault.rounds ?? 1) && rounds.at(-1)!.levelMs !== Number.POSITIVE_INFINITY);
endTrial(trial, rounds);
