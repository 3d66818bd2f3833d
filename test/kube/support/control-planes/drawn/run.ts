/** Plays drawn scenarios on both control planes, and compares where they settle after each step. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Server } from '../../differential/servers.js';
import { differences } from '../compare.js';
import { readyNodes } from '../props.js';
import { Stage } from '../stage.js';
import { endState } from './end-state.js';
import { Kubelet } from './kubelet.js';
import { Mirror } from './mirror.js';
import { drawScenario } from './scenarios.js';
import type { Plane } from './steps.js';
import { take } from './steps.js';
import { POOL } from './workload.js';

/** Time without a write after which a scenario has settled. Kubernetes' Job controller waits 1 s before each sync. */
const QUIET_MS = 2500;
const POLL_MS = 250;
const AT_ONCE = 30;
const PREFIX = 'drawn-';

type Pair<T> = readonly [judge: T, keel: T];

/** @returns whether all scenarios settled alike */
export async function runDrawn(servers: Pair<Server>, seeds: readonly number[], patienceMs: number): Promise<boolean> {
  const pool = new Stage(POOL, servers, patienceMs);
  await readyNodes(pool, 'node');
  await pool.patch('Node', `${pool.own('node')}/status`, { status: { allocatable: { pods: '100000' } } });
  const planes = await Promise.all([attach(servers[0]), attach(servers[1])]);
  const waiting = seeds.values();
  let failed = 0;
  let compared = 0;
  const play = async (seed: number): Promise<void> => {
    const stage = new Stage(PREFIX + seed, servers, patienceMs);
    const timeline: string[] = [];
    try {
      await stage.open();
      for (const step of drawScenario(seed, stage)) {
        timeline.push(`${timeline.length + 1}. ${JSON.stringify(step)}`);
        await take(step, stage, planes);
        if (step.do === 'patch' && step.mayDiffer) {
          await sleep(QUIET_MS);
          continue;
        }
        await settle(planes, stage.name, patienceMs);
        compared++;
      }
    } catch (err) {
      failed++;
      const replay = `replay: npm run suite -- control-planes --drawn 1 --seed ${seed}`;
      console.log([`FAILED ${stage.name}`, ...timeline, ...(err as Error).message.split('\n'), replay].join('\n  '));
    }
  };
  const work = async (): Promise<void> => {
    for (const seed of waiting) await play(seed);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  console.log(`${seeds.length} drawn scenarios, ${failed} failed; ${compared} steps settled alike`);
  return failed === 0;
}

async function attach(server: Server): Promise<Plane> {
  const plane = { server, mirror: new Mirror(), kubelet: new Kubelet(server) };
  await plane.mirror.follow(server, (pod) => void plane.kubelet.tend(pod));
  return plane;
}

/** Waits until both planes are quiet and have the same objects. A plane that is merely slower makes no difference. */
async function settle([judge, keel]: Pair<Plane>, namespace: string, patienceMs: number): Promise<void> {
  const began = performance.now();
  for (;;) {
    await sleep(POLL_MS);
    const changedAt = Math.max(began, judge.mirror.changedAt(namespace), keel.mirror.changedAt(namespace));
    const found =
      performance.now() - changedAt < QUIET_MS
        ? [`${changedAt === keel.mirror.changedAt(namespace) ? 'Keel' : 'Kubernetes'} is still writing`]
        : [...differences(endState(judge.mirror, namespace), endState(keel.mirror, namespace), 'Keel')];
    if (found.length === 0) return;
    if (performance.now() - began > patienceMs) throw new Error(found.join('\n'));
  }
}
