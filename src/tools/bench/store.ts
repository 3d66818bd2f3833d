/** Makes a cluster ready for a work, and cleans up after it. */
import { randomBytes } from 'node:crypto';
import { statfsSync } from 'node:fs';
import { Auth } from '../../base/wire/index.js';
import { KeelClient } from '../../client/index.js';
import { formatBytes } from '../terminal/format-bytes.js';
import { Members, QUOTA_BYTES as OWN_QUOTA_BYTES } from './members.js';
import { FLUSH_MS } from './method/rest.js';
import type { BenchOptions, Target } from './options.js';
import { VALUE_BYTES_MAX } from './options.js';
import type { Run, Site, Work } from './work.js';
import { cleaningUp, Refused, tell } from './work.js';

/** etcd's default, for a server that does not tell its own. */
const QUOTA_BYTES = 2 * 2 ** 30;
/** Copies of a value on a disk with three members: in each log and each store. */
const COPIES = 6;
const TMPFS = 0x01021994;

/** A cluster on which a work is open. */
export interface Store {
  readonly name: string;
  readonly site: Site;
  readonly run: Run;
  readonly flushMs: number;
  /** Runs a step of the work. If it fails, the error names the cause as well as that can be found out. */
  explained<T>(step: () => Promise<T>): Promise<T>;
}

export interface Session {
  readonly work: Work;
  readonly signal: AbortSignal;
  /** Registers a step of cleaning up. The steps run in reverse order when the command ends. */
  readonly atEnd: (step: () => Promise<unknown>) => void;
}

interface Cluster {
  readonly name: string;
  readonly target: Target;
  readonly flushMs: number;
  /** Bytes of values that may be written, whatever the quota. */
  readonly diskBytes: number;
  /** Absent if the cluster was running already. */
  readonly members?: Members;
}

/** Opens the work on a cluster that runs already. It may be a Keel, which flushes later than an etcd. */
export const runningStore = (target: Target, session: Session): Promise<Store> =>
  open({ name: 'the endpoints', target, flushMs: FLUSH_MS.keel, diskBytes: Infinity }, session);

/** Starts three members, and opens the work on them. */
export async function ownStore(
  name: 'Keel' | 'etcd',
  command: readonly string[],
  { dir, hasTls, target, etcd }: BenchOptions,
  session: Session,
): Promise<Store> {
  const { work, signal, atEnd } = session;
  signal.throwIfAborted();
  const { type, bavail, bsize } = statfsSync(dir);
  const clusters = target === null && etcd !== undefined ? 2 : 1;
  const diskBytes = (bavail * bsize) / COPIES / clusters / 2;
  checkRoom(Math.min(diskBytes, OWN_QUOTA_BYTES / 4), work, name);
  const inMemory = type === TMPFS ? ' That is memory, not a disk: name another folder with --dir.' : '';
  tell(`${name}: starting three members, with their data below ${dir}.${inMemory}`);
  const members = new Members(dir, { hasTls });
  atEnd(() => members.remove());
  try {
    const urls = await members.start(command, signal);
    const own = { ...members.access, endpoints: work.usesFollowers ? urls : urls.slice(0, 1) };
    const flushMs = name === 'Keel' ? FLUSH_MS.keel : FLUSH_MS.etcd;
    return await open({ name, target: own, flushMs, diskBytes, members }, session);
  } catch (err) {
    const failure = members.failure ?? err;
    // The other store is still measured, and must not share the machine with these members.
    await members.remove();
    throw failure;
  }
}

async function open(cluster: Cluster, { work, signal, atEnd }: Session): Promise<Store> {
  const { name, target, flushMs, diskBytes, members } = cluster;
  const client = new KeelClient({ ...target, maxRequestBytes: 2 * VALUE_BYTES_MAX });
  atEnd(() => client.close());
  const { dbSize, dbSizeQuota } = await client.maintenance.status(undefined, { signal });
  // An exhausted quota would stop the writes of all the cluster's users.
  const bytesMax = Math.min(diskBytes, ((dbSizeQuota > 0 ? dbSizeQuota : QUOTA_BYTES) - dbSize) / 4);
  checkRoom(bytesMax, work, name);
  const prefix = `keel-bench/${randomBytes(4).toString('hex')}/`;
  tell(`${name}: writing at most ${formatBytes(Math.floor(bytesMax))} below ${prefix}`);
  // Members that were started for the measurement are removed whole.
  if (members === undefined) atEnd(() => removePrefix(client, prefix, signal));
  const probe = () => client.put(`${prefix}0`, Buffer.alloc(work.valueBytes), { signal });
  await probe();
  const token = target.auth && (await client.caller.ask(Auth.Authenticate, target.auth, 'read', { signal })).token;
  const pids = members?.pids ?? [];
  const site: Site = {
    client,
    target,
    token,
    prefix,
    pids,
    bytesMax,
    signal,
    tell: (line) => tell(`${name}: ${line}`),
  };
  const run = await work.open(site);
  atEnd(() => run.close());
  const explained = <T>(step: () => Promise<T>): Promise<T> =>
    step().catch(async (err) => {
      // The client tells why, if the reason lasts.
      if (err instanceof Refused && !members?.failure) await probe();
      throw members?.failure ?? err;
    });
  return { name, site, run, flushMs, explained };
}

/** @throws if so many bytes are too few for a measurement */
function checkRoom(bytesMax: number, work: Work, name: string): void {
  const advice = work.adviceFor(bytesMax);
  if (advice !== undefined) throw new Error(`${name}: the quota or the disk has too little room; ${advice}`);
}

async function removePrefix(client: KeelClient, prefix: string, signal: AbortSignal): Promise<void> {
  try {
    await client.delete(prefix, { prefix: true, ...cleaningUp(signal) });
    tell(`Removed ${prefix}; its history takes room until the next compaction.`);
  } catch (err) {
    tell(`Could not remove the keys (${(err as Error).message}): run keelctl del --prefix ${prefix}`);
  }
}
