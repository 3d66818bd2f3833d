/** A trial is one fault on one new cluster, in namespaces that end with it: network, mounts and processes. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { deserialize, serialize } from 'node:v8';
import type { StoreKind } from '../../support/programs/binaries.js';
import { onPath, REPO_ROOT } from '../../support/programs/binaries.js';

export interface TrialBase {
  readonly kind: StoreKind;
  /** Folder for logs and data. */
  readonly dir: string;
  /** Folder with the compiled disk.c and line.c. */
  readonly tools: string;
}

export interface Trial extends TrialBase {
  readonly fault: string;
  readonly goClient: string;
  readonly joinMegabytes: number;
}

/** Metrics of one occurrence of a fault. A time is Infinity if the wait for it was given up. */
export interface Round {
  pauseMs: number;
  levelMs?: number;
  /** Part of levelMs before a process that was started logs its first line. */
  startMs?: number;
  /** Median of linearizable reads at the followers. */
  readMs?: number;
  snapshots?: number;
  /** Calls under a lasting fault, those of them that failed, and the watches that got no event. */
  calls?: number;
  failedCalls?: number;
  silentWatches?: number;
  renewals: number;
  failedRenewals: number;
  leasesLost: number;
  writes: number;
  /** Acknowledged writes that are missing, at the member that misses most. */
  writesLost: number;
  /** The median and the 99th percentile of puts under a lasting fault. */
  putMs?: number;
  slowPutMs?: number;
  /** 1 if the leader should have handed over, and still leads. */
  badLeaders?: number;
}

const UNSHARE = [
  ...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']),
  ...['--net', '--mount', '--pid', '--mount-proc', '--kill-child'],
];

/** @returns why this machine cannot have test hosts, or undefined if it can */
export function hostsMissing(): string | undefined {
  if (process.platform !== 'linux') return 'test hosts need the namespaces of Linux';
  const absent = ['unshare', 'nsenter', 'setpriv', 'ip', 'tc', 'cc'].filter((program) => !onPath(program));
  if (absent.length > 0) return `test hosts need ${absent.join(', ')} (Debian: util-linux, iproute2, gcc)`;
  const { status, stderr } = spawnSync('unshare', [...UNSHARE, 'ip', 'link', 'add', 'type', 'veth']);
  return status === 0 ? undefined : `test hosts need root or user namespaces: ${String(stderr).trim()}`;
}

export function compileTools(into: string): void {
  for (const name of ['disk', 'line']) {
    const source = join(REPO_ROOT, 'test', 'suites', 'hosts', `${name}.c`);
    execFileSync('cc', ['-O', '-pthread', '-o', join(into, name), source]);
  }
}

export function runTrial(trial: Trial): Promise<Round[]> {
  return runInNamespaces(new URL('trial-main.js', import.meta.url), trial);
}

/**
 * Leaves the members' logs in the trial's folder.
 * @returns what the program passed to `endTrial`
 * @throws if the trial could not be carried out
 */
export async function runInNamespaces<Result>(program: URL, trial: TrialBase): Promise<Result> {
  mkdirSync(trial.dir);
  const main = fileURLToPath(program);
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name)));
  const command = ['--pdeathsig', 'KILL', 'unshare', ...UNSHARE, process.execPath, main, JSON.stringify(trial)];
  const child = spawn('setpriv', command, { stdio: ['ignore', 'inherit', 'inherit'], env });
  // First among the listeners: the members must be gone before their folder can be removed.
  const kill = () => child.kill('SIGKILL');
  process.prependOnceListener('exit', kill);
  const [status] = await once(child, 'exit');
  process.off('exit', kill);
  rmSync(join(trial.dir, 'data'), { recursive: true, force: true });
  if (status !== 0) throw new Error('the trial broke off');
  return deserialize(readFileSync(join(trial.dir, 'result')));
}

/** Ends the first process of a trial, and with it all others. */
export function endTrial(trial: TrialBase, result: unknown): never {
  writeFileSync(join(trial.dir, 'result'), serialize(result));
  process.exit(0);
}
