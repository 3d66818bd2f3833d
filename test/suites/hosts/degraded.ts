/** Faults that leave a member running, but slow or half reachable. */
import type { Member } from '../../support/servers/cluster.js';
import { sleep } from '../../support/servers/member-process.js';
import type { Fault, Scene } from './faults.js';
import { hostOf } from './network.js';
import { statusOf } from './observe.js';
import { median } from './table.js';

const SETTLE_MS = 20_000;
const MEASURE_MS = 15_000;
const PUT_TIMEOUT_MS = 2000;

/** Lets the cluster settle, and then sends 20 puts a second at random moments. */
async function measurePuts({ cluster, leader }: Scene, at: Member) {
  await sleep(SETTLE_MS);
  const times: number[] = [];
  const put = async (): Promise<void> => {
    const began = performance.now();
    const { ok } = await cluster
      .client(at.name)
      .run({ kind: 'put', key: 'k', value: 'v', lease: '0', prev: false }, PUT_TIMEOUT_MS);
    if (ok) times.push(performance.now() - began);
  };
  const puts: Promise<void>[] = [];
  for (const end = performance.now() + MEASURE_MS; performance.now() < end; await sleep(100 * Math.random()))
    puts.push(put());
  await Promise.all(puts);
  const status = await statusOf(cluster, leader);
  return {
    calls: puts.length,
    failedCalls: puts.length - times.length,
    putMs: median(times),
    slowPutMs: times.sort((a, b) => a - b)[Math.floor(0.99 * times.length)] ?? Number.NaN,
    badLeaders: Number(status !== undefined && status.leader === status.memberId),
  };
}

export const DEGRADED_FAULTS: Record<string, Fault> = {
  'leader-delay': {
    title: "the leader's packets take 50 ms longer each way",
    elects: true,
    // The usual load is 16 kB per second. That much can hide a constant delay, as the manual says.
    writesPerSecond: 10,
    async run(scene) {
      await scene.network.delay(hostOf(scene.leader), 50);
      return measurePuts(scene, scene.sound);
    },
  },
  'leader-loss': {
    title: "a tenth of the leader's packets are lost",
    elects: true,
    async run(scene) {
      await scene.network.delay(hostOf(scene.leader), 0, { lossPercent: 10 });
      return measurePuts(scene, scene.sound);
    },
  },
  'leader-stall': {
    title: 'the leader is suspended for 400 of every 500 ms',
    elects: true,
    async run(scene) {
      const { process } = scene.leader;
      const stalls = setInterval(() => {
        process.pause();
        setTimeout(() => process.resume(), 400);
      }, 500);
      return measurePuts(scene, scene.sound).finally(() => clearInterval(stalls));
    },
  },
  'follower-partial': {
    title: 'a follower and the leader cannot reach each other, and both reach the third member',
    elects: true,
    async run(scene) {
      const { network, leader, follower } = scene;
      await network.separate(hostOf(leader), hostOf(follower));
      return measurePuts(scene, follower).finally(() => network.reunite(hostOf(leader), hostOf(follower)));
    },
  },
};
