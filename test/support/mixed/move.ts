import type { StoreKind } from '../binaries.js';
import { etcdMinor } from '../binaries.js';
import { Authority } from '../certificates.js';
import type { EpochEnd } from '../cycles/epoch.js';
import { BEGINNING, Epoch } from '../cycles/epoch.js';
import { sleep } from '../member-process.js';
import { MixedCluster } from '../mixed-cluster.js';
import { MovingCluster } from './moving-cluster.js';

/** etcd's own searches for members that differ, which end in an alarm. */
export function corruptionChecks(): string[] {
  const times = ['corrupt-check-time=2s', 'compact-hash-check-time=2s'];
  if (etcdMinor() > 5) {
    return ['feature-gates=InitialCorruptCheck=true,CompactHashCheck=true', ...times].map((flag) => `--${flag}`);
  }
  const checks = ['initial-corrupt-check=true', 'compact-hash-check-enabled=true'];
  return [...checks, ...times].map((flag) => `--experimental-${flag}`);
}

export interface MoveOptions {
  /** Kinds that all members become, in turn. They begin as etcds. */
  readonly to: readonly StoreKind[];
  /** Members and clients speak TLS, and clients are a user with a role. */
  readonly secure?: boolean;
  /** Default 50. */
  readonly clients?: number;
  /** Operations of all clients together. Default 500. */
  readonly perSecond?: number;
  readonly seed?: number;
  /** Default 3. */
  readonly size?: number;
  readonly progress?: (line: string) => void;
}

/** Clients' observations while all members were replaced. */
export interface MoveStep {
  readonly to: StoreKind;
  readonly seconds: number;
  readonly acknowledged: number;
  /** Counts of unanswered operations, by the client's error. */
  readonly errors: Readonly<Record<string, number>>;
  readonly violations: readonly string[];
}

const ROOT = 'root:secret';
export const APP = 'app:pw';

/** Replaces the members of a cluster one at a time under load, and checks all that its clients saw. */
export async function runMove(options: MoveOptions): Promise<MoveStep[]> {
  const { to, secure = false, clients = 50, perSecond = 500, seed = 1, size = 3, progress = () => {} } = options;
  const authority = secure ? Authority.make() : undefined;
  const cluster = await MixedCluster.start(new Array<StoreKind>(size).fill('etcd'), {
    // Fifty clients that sign in at once would keep two cores busy for seconds at the default cost.
    flags: [...corruptionChecks(), '--bcrypt-cost=4'],
    ...(authority && { authority }),
  });
  const moving = new MovingCluster(cluster, secure ? APP : null);
  const intervalMs = (1000 * clients) / perSecond;
  const steps: MoveStep[] = [];
  let keep = true;
  try {
    if (secure) await addUsers(cluster);
    while ((await cluster.versions()).join() !== etcdVersion()) await sleep(100);
    let end = BEGINNING;
    for (const [i, kind] of to.entries()) {
      const epoch = new Epoch(moving, end, { clients, seed: seed + i, intervalMs, deadlineMs: 5000 });
      const began = performance.now();
      let checked: { end: EpochEnd; step: MoveStep };
      try {
        const unequal = await replaceAll(cluster, kind, `${i}${kind[0]}`);
        const seconds = Math.round((performance.now() - began) / 1000);
        const { end, acknowledged, errors, violations } = await epoch.finish();
        const all = [...unequal, ...violations.map(({ rule, message }) => `${rule}: ${message}`)];
        checked = { end, step: { to: kind, seconds, acknowledged, errors, violations: all } };
      } catch (err) {
        await epoch.abandon();
        throw new Error(`${(err as Error).message}; logs are in ${cluster.dir}`, { cause: err });
      }
      end = checked.end;
      steps.push(checked.step);
      progress(lineOf(checked.step));
    }
    keep = steps.some(({ violations }) => violations.length > 0);
    if (keep) progress(`data, logs and history: ${cluster.dir}`);
    return steps;
  } finally {
    moving.close();
    await cluster.dispose({ keep });
    authority?.remove();
  }
}

const etcdVersion = (): string => `3.${etcdMinor()}.0`;

/** @returns a line for each replacement after which hashes differed, or the cluster had left the version of its etcds */
async function replaceAll(cluster: MixedCluster, kind: StoreKind, prefix: string): Promise<string[]> {
  const unequal: string[] = [];
  for (const [i, { name }] of cluster.members.entries()) {
    await cluster.replace(name, `${prefix}${i}`, kind);
    // At the revision of this moment, while writes go on.
    const hashes = await cluster.hashesAt();
    if (hashes.length !== 1) unequal.push(`after ${name} was replaced, members have the hashes ${hashes.join(', ')}`);
    const versions = (await cluster.versions()).join();
    if (versions !== etcdVersion()) unequal.push(`after ${name} was replaced, the cluster's version is ${versions}`);
  }
  return unequal;
}

export async function addUsers(cluster: MixedCluster): Promise<void> {
  await cluster.ctl('user', 'add', ROOT);
  await cluster.ctl('user', 'grant-role', 'root', 'root');
  await cluster.ctl('role', 'add', 'app');
  await cluster.ctl('role', 'grant-permission', 'app', 'readwrite', '', '--prefix');
  await cluster.ctl('user', 'add', APP);
  await cluster.ctl('user', 'grant-role', 'app', 'app');
  await cluster.ctl('auth', 'enable');
  cluster.user = ROOT;
}

function lineOf({ to, seconds, acknowledged, errors, violations }: MoveStep): string {
  const failed = Object.values(errors).reduce((sum, n) => sum + n, 0);
  const rate = Math.round(acknowledged / Math.max(1, seconds));
  return (
    `all members became ${to} in ${seconds} s: ${acknowledged} operations (${rate} a second), ` +
    `${failed} errors ${JSON.stringify(errors)}, ${violations.length} violations`
  );
}
