import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { equalJson } from '../../../../src/kube/api/json-value.js';
import { NODES, PODS, SERVICES } from '../../../../src/kube/kit/index.js';
import { sleep } from '../../../support/servers/member-process.js';
import type { ChaosClusterOptions } from './chaos-cluster.js';
import { ChaosCluster } from './chaos-cluster.js';
import { doubled } from './doubled.js';
import { Faults } from './faults.js';
import { leadershipsOf, overlappingLeaders } from './leaders.js';
import type { State } from './state.js';
import { readState } from './state.js';
import { SteadyClient } from './steady-client.js';
import { serialOf } from './tracked-object.js';
import { unsettled } from './unsettled.js';
import { Workload } from './workload.js';

export interface KubeChaosOptions extends ChaosClusterOptions {
  readonly seed: number;
  /** The duration of the faults on a quiet machine, which decides their number. */
  readonly chaosMs: number;
  readonly deployments: number;
  readonly statefulSets: number;
  readonly jobs: number;
  /** Less than 1: clients and faults come faster, and processes are back sooner. Default 1. */
  readonly pace?: number;
  /** Time limit for converging once all processes run. Default 2 min. */
  readonly healMs?: number;
  readonly progress?: (line: string) => void;
}

export interface KubeChaosReport {
  readonly violations: readonly string[];
  /** Injected faults with their targets and times. */
  readonly timeline: readonly string[];
  kills: number;
  pauses: number;
  /** Steps of clients, and objects they made. */
  steps: number;
  objects: number;
  /** Reigns of leaders. */
  leaders: number;
  startS: number;
  /** Seconds from the last restart until the cluster has converged. */
  healS: number;
  /** Logs, data and the last state, if something was wrong. */
  kept: string | null;
}

const HEAL_MS = 120_000;
const LOOK_MS = 1000;
/** Time for pending writes to end after the cluster has converged. */
const QUIET_MS = 2000;

/** Real processes fail by chance while clients go on; then all of it must be whole again. */
export async function runKubeChaos(options: KubeChaosOptions): Promise<KubeChaosReport> {
  const { seed, chaosMs, healMs = HEAL_MS, progress = () => {} } = options;
  const began = Date.now();
  const timeline: string[] = [];
  const tell = (line: string): void => {
    const text = `${((Date.now() - began) / 1000).toFixed(1).padStart(6)} s  ${line}`;
    timeline.push(text);
    progress(text);
  };
  const cluster = await ChaosCluster.start(options);
  const startS = (Date.now() - began) / 1000;
  tell(`${cluster.processes.length} processes run, seed ${seed}`);
  const servers = cluster.clients();
  const client = new SteadyClient(servers, 0);
  const violations = new Set<string>();
  let keep = true;
  try {
    const nodes = [...options.replicas, ...options.workers].reduce((sum, one) => sum + one, 0);
    await waitAtMost(async () => (await client.read(NODES, (all) => all.list(''))).items.length === nodes, 30_000);
    const workload = new Workload({ ...options, servers });
    await workload.start();
    const watching = new AbortController();
    const watch = watchDoubled(servers, watching.signal, violations);
    const faults = new Faults(cluster, seed, options.pace ?? 1, tell);
    await faults.run(chaosMs);
    tell('all processes run again');
    const healed = Date.now();
    await workload.stop();
    for (const problem of workload.problems) violations.add(problem);

    let state = await readState(client);
    let left: string[] = [];
    await waitAtMost(async () => {
      state = await readState(client);
      left = [...unsettled(state, Date.now()), ...lost(state, workload)];
      return left.length === 0;
    }, healMs);
    const healS = (Date.now() - healed) / 1000;
    tell(
      left.length === 0 ? `all is as declared after ${healS.toFixed(1)} s` : `not whole after ${healS.toFixed(1)} s`,
    );
    for (const one of left) violations.add(one);
    if (left.length === 0) for (const one of await needlessWrites(client)) violations.add(one);
    watching.abort();
    await watch;
    const leaderships = cluster.kubes.flatMap(({ spec }) =>
      leadershipsOf(spec.name, readFileSync(spec.logFile, 'utf8'), faults.done),
    );
    for (const one of overlappingLeaders(leaderships)) violations.add(one);
    keep = violations.size > 0;
    if (keep) writeFileSync(join(cluster.dir, 'state.json'), JSON.stringify(state, null, 1));
    return {
      violations: [...violations],
      timeline,
      kills: faults.done.filter(({ what }) => what === 'killed').length,
      pauses: faults.done.filter(({ what }) => what === 'paused').length,
      steps: workload.steps,
      objects: workload.kept.length,
      leaders: leaderships.length,
      startS,
      healS,
      kept: keep ? cluster.dir : null,
    };
  } finally {
    client.close();
    await cluster.stop({ keep });
  }
}

/** Running out of time is no error here: the caller reports what is left. */
async function waitAtMost(condition: () => Promise<boolean>, ms: number): Promise<void> {
  for (const late = Date.now() + ms; !(await condition()) && Date.now() < late; ) await sleep(LOOK_MS / 4);
}

/** Objects that are rewritten although nothing has changed, except for heartbeats. */
async function needlessWrites(client: SteadyClient): Promise<string[]> {
  const versions = async () => {
    const { nodes: _, ...state } = await readState(client);
    const all = Object.values(state).flat();
    return new Map(all.map(({ kind, metadata }) => [`${kind} ${metadata.name}`, metadata.resourceVersion]));
  };
  const before = await versions();
  await sleep(QUIET_MS);
  const changed = [...(await versions())].filter(([name, version]) => before.get(name) !== version);
  return changed.map(([name]) => `${name} is written again and again`);
}

/** Looks all the time for what may never be. */
async function watchDoubled(
  servers: ConstructorParameters<typeof SteadyClient>[0],
  signal: AbortSignal,
  violations: Set<string>,
): Promise<void> {
  const client = new SteadyClient(servers, 0);
  while (!signal.aborted) {
    const pods = await client.read(PODS, (all) => all.list(''));
    const services = await client.read(SERVICES, (all) => all.list(''));
    for (const one of doubled(pods.items, services.items)) violations.add(one);
    await sleep(LOOK_MS);
  }
  client.close();
}

/** Objects that differ from their acknowledged writes, or that exist after their deletion. */
function lost(state: State, { kept }: Workload): string[] {
  const all = new Map(
    Object.values(state).flatMap((list) => list.map((one) => [`${one.kind} ${one.metadata.name}`, one])),
  );
  return kept.flatMap(({ last, removed, title, serial }) => {
    if (last === null) return [];
    const found = all.get(`${last.kind} ${last.metadata.name}`);
    if (removed) return found === undefined ? [] : [`${title} was deleted, and is there`];
    if (found === undefined) return [`${title} was written, and is not there`];
    if (serialOf(found) !== serial) return [`${title}: write ${serial} was the last, and ${serialOf(found)} is there`];
    const same = equalJson(found.spec ?? found.data ?? null, last.spec ?? last.data ?? null);
    return same ? [] : [`${title} is not as it was written last`];
  });
}
