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
import { tell } from './text.js';
import { Timeline } from './timeline.js';
import type { Run, Site, Work } from './work.js';
import { cleaningUp } from './work.js';

/** etcd's default, for a server that does not tell its own. */
const QUOTA_BYTES = 2 * 2 ** 30;
/** Copies of a value on a member's disk: in its log and in its store. */
const COPIES = 2;
const TMPFS = 0x01021994;

/** A cluster on which a work is open. */
export interface Store<R extends Run = Run> {
  readonly name: string;
  readonly site: Site;
  readonly run: R;
  readonly flushMs: number;
  /** Runs a step of the work. If it fails after a member has exited, the error names that exit. */
  explained<T>(step: () => Promise<T>): Promise<T>;
}

export interface Session {
  readonly notes: string[];
  readonly errors: string[];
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
export const runningStore = <R extends Run>(target: Target, work: Work<R>, session: Session): Promise<Store<R>> =>
  open({ name: 'the endpoints', target, flushMs: FLUSH_MS.keel, diskBytes: Infinity }, work, session);

/** Starts the members, and opens the work on them. */
export async function ownStore<R extends Run>(
  name: 'Keel' | 'etcd',
  command: readonly string[],
  work: Work<R>,
  { dir, hasTls, target, etcd, members: size }: BenchOptions,
  session: Session,
): Promise<Store<R>> {
  const { signal, atEnd } = session;
  signal.throwIfAborted();
  const { type, bavail, bsize } = statfsSync(dir);
  const clusters = target === null && etcd !== undefined ? 2 : 1;
  const diskBytes = (bavail * bsize) / COPIES / size / clusters / 2;
  checkRoom(Math.min(diskBytes, OWN_QUOTA_BYTES / 4), work, name);
  const inMemory = type === TMPFS ? ' That is memory, not a disk: name another directory with --dir.' : '';
  const count = ['one member', 'two members', 'three members'][size - 1] ?? `${size} members`;
  tell(`${name}: starting ${count}, with ${size === 1 ? 'its' : 'their'} data below ${dir}.${inMemory}`);
  const members = new Members(dir, { hasTls });
  atEnd(() => members.remove());
  try {
    const urls = await members.start(command, size, signal);
    const own = { ...members.access, endpoints: urls };
    const flushMs = name === 'Keel' ? FLUSH_MS.keel : FLUSH_MS.etcd;
    return await open({ name, target: own, flushMs, diskBytes, members }, work, session);
  } catch (err) {
    const failure = members.failure ?? err;
    // The other store is still measured, and must not share the machine with these members.
    await members.remove();
    throw failure;
  }
}

async function open<R extends Run>(cluster: Cluster, work: Work<R>, session: Session): Promise<Store<R>> {
  const { signal, atEnd, notes, errors } = session;
  const { name, target, flushMs, diskBytes, members } = cluster;
  const client = new KeelClient({ ...target, maxRequestBytes: 2 * VALUE_BYTES_MAX });
  atEnd(() => client.close());
  const freeQuota = async (): Promise<number> => {
    const { dbSize, dbSizeQuota } = await client.maintenance.status(undefined, { signal });
    return (dbSizeQuota > 0 ? dbSizeQuota : QUOTA_BYTES) - dbSize;
  };
  // An exhausted quota would stop the writes of all the cluster's users.
  const bytesMax = Math.min(diskBytes, (await freeQuota()) / 4);
  checkRoom(bytesMax, work, name);
  const prefix = `keel-bench/${randomBytes(4).toString('hex')}/`;
  tell(
    `${name}: writing at most ${formatBytes(Math.floor(bytesMax))} below ${prefix}${work.renewsRoom ? ' between compactions' : ''}`,
  );
  // Members that were started for the measurement are removed whole.
  if (members === undefined) atEnd(() => removePrefix(client, prefix, signal));
  // A put that can never succeed, for its size or its permissions, ends the command here.
  await client.put(`${prefix}0`, Buffer.alloc(work.valueBytes), { signal });
  const logIn = async () =>
    target.auth && (await client.caller.ask(Auth.Authenticate, target.auth, 'read', { signal })).token;
  const tellOfStore = (line: string) => signal.aborted || tell(`${name}: ${line}`);
  const site: Site = {
    client,
    target,
    token: await logIn(),
    prefix,
    members,
    bytesMax,
    signal,
    logIn,
    freeQuota,
    timeline: new Timeline(`${work.noun}/s`, tellOfStore),
    tell: tellOfStore,
    note: (line) => notes.push(`${name}: ${line}`),
    fail: (line) => errors.push(`${name}: ${line}`),
  };
  const run = await work.open(site);
  atEnd(() => run.close());
  const explained = <T>(step: () => Promise<T>): Promise<T> =>
    step().catch((err) => {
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
