import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { StoreKind } from '../../support/programs/binaries.js';
import { Cluster } from '../../support/servers/cluster.js';
import { sleep } from '../../support/servers/member-process.js';
import { Authority } from '../../support/tls/certificates.js';
import type { ClientProgram } from './programs.js';
import type { Outage } from './tally.js';
import { parseCall, Tally } from './tally.js';

/** Seconds of each stage; 0 leaves it out. */
export interface Stages {
  readonly full: number;
  readonly steady: number;
  /** Stage at the steady rate in which the leader is killed after a quarter, and restarted after half. */
  readonly kill: number;
}

export type Stage = keyof Stages;

export interface ClientRun {
  readonly program: ClientProgram;
  readonly store: StoreKind;
  readonly transport: 'tcp' | 'tls';
  readonly stages: ReadonlyMap<Stage, Tally>;
}

/** Longest tolerated outage after the leader is killed, including the time for clients to notice the recovery. */
const RECOVERY_MS = 10_000;
/** A member that comes back on a busy machine has much to read. */
const READY_MS = 60_000;
/** How long a program may need to start, and for the calls that are under way at its end. */
const GRACE_MS = 60_000;

const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/**
 * Programs side by side, each over plain TCP and over TLS, through all stages on a fresh cluster of three.
 * @param rate calls a second of each of a program's workers, where it does not run at full speed
 */
export async function runClients(
  programs: readonly ClientProgram[],
  cache: string,
  store: StoreKind,
  seconds: Stages,
  rate: number,
): Promise<ClientRun[]> {
  const authority = Authority.make();
  const certificate = authority.issue('server', { commonName: 'server', hosts: ['localhost', '127.0.0.1'] });
  const cluster = await Cluster.start({
    kind: store,
    heartbeatMs: 100,
    electionMs: 1000,
    certificate,
    readyTimeoutMs: READY_MS,
  });
  const runs = programs.flatMap((program) =>
    (['tcp', 'tls'] as const).map((transport) => ({ program, store, transport, stages: new Map<Stage, Tally>() })),
  );
  let keep = true;
  try {
    for (const stage of ['full', 'steady', 'kill'] as const) {
      if (seconds[stage] === 0) continue;
      // List the leader first: some clients use only the first endpoint while it is up.
      const leader = await cluster.leader();
      const members = [...cluster.members].sort((a, b) => Number(b.name === leader) - Number(a.name === leader));
      const outage: Outage = { from: Number.POSITIVE_INFINITY, until: Number.POSITIVE_INFINITY };
      const loads = runs.map(async ({ program, transport, stages }) => {
        const tally = new Tally(outage);
        stages.set(stage, tally);
        const endpoints = members.map((m) => (transport === 'tls' ? m.tlsEndpoint : m.endpoint)).join(',');
        const args = [
          `${program.name}-${transport}`,
          endpoints,
          String(seconds[stage]),
          String(stage === 'full' ? 0 : rate),
        ];
        if (transport === 'tls') args.push(authority.caFile);
        await load(program.run(join(cache, program.name)), args, seconds[stage] * 1000 + GRACE_MS, tally);
      });
      if (stage === 'kill') {
        await sleep(seconds.kill * 250);
        outage.from = Date.now();
        await cluster.kill9(leader);
        await sleep(seconds.kill * 250);
        await cluster.restart(leader);
        outage.until = Date.now() + RECOVERY_MS;
      }
      await Promise.all(loads);
    }
    keep = failuresOf(runs) > 0;
    return runs;
  } finally {
    for (const child of running) child.kill('SIGKILL');
    if (keep) console.error(`data and logs of the ${store} cluster are kept in ${cluster.dir}`);
    await cluster.dispose({ keep });
    authority.remove();
  }
}

/** Calls that failed and may not. */
export function failuresOf(runs: readonly Pick<ClientRun, 'stages'>[]): number {
  return runs.flatMap(({ stages }) => [...stages.values()]).reduce((sum, { failures }) => sum + failures, 0);
}

/** Runs a program to its end and counts its calls; that it did not end well is a failure too. */
async function load(
  [command, ...first]: readonly [string, ...string[]],
  args: string[],
  limitMs: number,
  tally: Tally,
): Promise<void> {
  const child = spawn(command, [...first, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  running.add(child);
  const timer = setTimeout(() => child.kill('SIGKILL'), limitMs);
  let said = '';
  child.stderr.on('data', (chunk) => (said = (said + chunk).slice(-2000)));
  createInterface({ input: child.stdout }).on('line', (line) => {
    const call = parseCall(line);
    if (call) tally.add(call);
    else tally.fail('program', `printed ${line}`);
  });
  const how = await new Promise<string>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('close', (status, signal) => resolve(status === 0 ? '' : `ended with ${signal ?? `status ${status}`}`));
  });
  clearTimeout(timer);
  running.delete(child);
  if (tally.pauseMs > RECOVERY_MS) tally.fail('program', `no call succeeded for ${tally.pauseMs} ms`);
  if (how !== '' || tally.calls === 0) tally.fail('program', `${how || 'no call'}: ${said.trim()}`);
}
