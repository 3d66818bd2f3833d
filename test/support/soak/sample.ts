import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster, Member } from '../servers/cluster.js';

/** A member's resource use at one moment. */
export interface Sample {
  readonly member: string;
  /** ms since the run began */
  readonly at: number;
  readonly isLeader: boolean;
  readonly residentBytes: number;
  /** RssAnon: the resident size without mapped files, such as Node's program. */
  readonly anonymousBytes: number;
  /** Heap size after the last full garbage collection; 0 if there was none yet. */
  readonly heapBytes: number;
  readonly fds: number;
  readonly threads: number;
  /** How long a Status call took, ms: the loop's delay, and a little more. */
  readonly statusMs: number;
  readonly revision: number;
  /** Applied entries behind the member that is furthest. */
  readonly lag: number;
  readonly dbBytes: number;
  /** The data folder without the log. */
  readonly storeBytes: number;
  readonly logBytes: number;
}

/** Samples every member. @param began performance.now() of the run's begin */
export async function sampleAll(cluster: Cluster, began: number): Promise<Sample[]> {
  const seen = await Promise.all(cluster.members.map((member) => look(cluster, member)));
  const furthest = Math.max(...seen.map(({ status }) => status.raftAppliedIndex));
  return seen.map(({ member, statusMs, status }) => ({
    member: member.name,
    at: performance.now() - began,
    isLeader: status.leader === status.memberId,
    ...processMetrics(member),
    statusMs,
    revision: status.revision,
    lag: furthest - status.raftAppliedIndex,
    dbBytes: status.dbSize,
    ...diskMetrics(member.dataDir),
  }));
}

async function look(cluster: Cluster, member: Member) {
  const start = performance.now();
  const status = await cluster.client(member.name).status(30_000);
  if (!status.ok) throw new Error(`${member.name} does not answer: ${status.error.message}`);
  return { member, statusMs: performance.now() - start, status: status.value };
}

type ProcessMetrics = Pick<Sample, 'residentBytes' | 'anonymousBytes' | 'heapBytes' | 'fds' | 'threads'>;

/** From /proc: Linux only. */
function processMetrics({ name, process }: Member): ProcessMetrics {
  const { pid } = process;
  if (pid === undefined) throw new Error(`${name} is gone`);
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  const field = (what: string): number => Number(new RegExp(`^${what}:\\s+(\\d+)`, 'm').exec(status)?.[1] ?? 0);
  return {
    residentBytes: field('VmRSS') * 1024,
    anonymousBytes: field('RssAnon') * 1024,
    heapBytes: lastHeap(process.log()),
    fds: readdirSync(`/proc/${pid}/fd`).length,
    threads: field('Threads'),
  };
}

/** From V8's --trace-gc: `Mark-Compact 20.1 (30.2) -> 10.4 (28.1) MB`. */
function lastHeap(log: string): number {
  const at = log.lastIndexOf('Mark-Compact');
  const match = at < 0 ? null : /-> (\d+\.\d+) \(/.exec(log.slice(at, at + 200));
  return match === null ? 0 : Number(match[1]) * 2 ** 20;
}

function diskMetrics(folder: string): Pick<Sample, 'storeBytes' | 'logBytes'> {
  const metrics = { storeBytes: 0, logBytes: 0 };
  for (const { path, bytes } of filesUnder(folder)) metrics[path.endsWith('.wal') ? 'logBytes' : 'storeBytes'] += bytes;
  return metrics;
}

/** Lists a directory and all that is below it, with the bytes of their blocks. Any of them may be deleted meanwhile. */
export function filesUnder(path: string): { path: string; bytes: number; modifiedAt: number }[] {
  try {
    const stats = statSync(path);
    const below = stats.isDirectory() ? readdirSync(path).flatMap((name) => filesUnder(join(path, name))) : [];
    return [{ path, bytes: 512 * stats.blocks, modifiedAt: stats.mtimeMs }, ...below];
  } catch (err) {
    if ((err as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw err;
  }
}

export interface Trend {
  readonly least: number;
  readonly most: number;
  /** Growth from the first point to the last, along the best-fit line. */
  readonly growth: number;
  readonly percentPerHour: number;
}

export function trend(points: readonly { at: number; value: number }[]): Trend {
  const values = points.map(({ value }) => value);
  const meanX = points.reduce((sum, { at }) => sum + at, 0) / points.length;
  const meanY = values.reduce((sum, value) => sum + value, 0) / points.length;
  let xy = 0;
  let xx = 0;
  for (const { at, value } of points) {
    xy += (at - meanX) * (value - meanY);
    xx += (at - meanX) ** 2;
  }
  const perMs = xx === 0 ? 0 : xy / xx;
  return {
    least: Math.min(...values),
    most: Math.max(...values),
    growth: perMs * (points.at(-1)!.at - points[0]!.at),
    percentPerHour: (100 * perMs * 3.6e6) / meanY,
  };
}
