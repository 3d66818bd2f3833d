import { existsSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { newCall, withConnections } from '../test/support/load/drive.js';
import { PUT, putMessage } from '../test/support/load/requests.js';
import { Cluster } from '../test/support/servers/cluster.js';
import { sleep } from '../test/support/servers/member-process.js';
import type { BenchOptions } from './options.js';

const PROBE = new URL('./hops-probe.mjs', import.meta.url).href;
const FILE = join(tmpdir(), `keel-bench-hops-${process.pid}`);

/**
 * Times of a member's events, microseconds, as bench/hops-probe.mjs writes them: `in:` and `out:` with the socket's port,
 * `syncing` and `synced`.
 */
type Times = Record<string, number[]>;

/** Puts before the measurement, for the compiler. */
const WARM_PUTS = 10_000;

/** Steps of a put, in order. The leader syncs its own log in parallel with those of a follower. */
const STEPS = [
  'client to leader: socket, wake',
  'leader: decode, check, propose, send',
  'leader to follower: socket, wake',
  'follower: decode, append, write',
  'follower: fdatasync',
  'follower: mark, acknowledge',
  "follower to leader: socket, wake, the rest of the leader's own fdatasync",
  'leader: commit, apply, answer',
  'leader to client: socket, wake',
] as const;

/** Measures one client with one put in flight on three members. @returns a table of what each step takes, in Markdown */
export async function measureHops(options: BenchOptions): Promise<string> {
  const cluster = await Cluster.start({
    kind: 'keel',
    heartbeatMs: 100,
    electionMs: 1000,
    nodeArgs: [...options.nodeArgs, '--import', PROBE],
    env: { KEEL_BENCH_HOPS: FILE },
    ...(options.dir === undefined ? {} : { baseDir: options.dir }),
  });
  try {
    const leader = cluster.member(await cluster.leader());
    const members = [leader, ...cluster.members.filter((member) => member !== leader)];
    const pids = members.map((member) => member.process.pid!);
    const warmBy = performance.now() + 5 * options.durationMs;
    for (let n = 0; n < WARM_PUTS && performance.now() < warmBy; )
      n += (await putOneByOne(leader.clientPort, 500)).length;
    for (const pid of pids) process.kill(pid, 'SIGURG');
    const puts = await putOneByOne(leader.clientPort, options.durationMs);
    for (const pid of pids) process.kill(pid, 'SIGURG');
    const [own, ...others] = await Promise.all(pids.map(timesOf));
    const rows = puts.map((put) => stepsOf(put, leader.clientPort, own!, others)).filter((row) => row !== null);
    return tableOf(rows);
  } finally {
    await cluster.dispose();
  }
}

type Put = [sent: number, answered: number];

function now(): number {
  const [seconds, nanos] = process.hrtime();
  return seconds * 1e6 + nanos / 1e3;
}

async function putOneByOne(port: number, durationMs: number): Promise<Put[]> {
  const message = putMessage(Buffer.from('bench/hops'), Buffer.alloc(256, 'value'));
  const puts: Put[] = [];
  await withConnections({ host: '127.0.0.1', port, connections: 1 }, async ([connection], fail) => {
    const until = now() + durationMs * 1000;
    while (now() < until) {
      const answered = new Promise<void>((done) => {
        connection!.onEnd = () => done();
      });
      const sent = now();
      connection!.call(PUT, message, newCall());
      await Promise.race([answered, fail]);
      puts.push([sent, now()]);
    }
  });
  return puts;
}

async function timesOf(pid: number): Promise<Times> {
  const file = `${FILE}.${pid}`;
  for (let i = 0; i < 500 && !existsSync(file); i++) await sleep(10);
  const times = JSON.parse(readFileSync(file, 'utf8')) as Times;
  rmSync(file);
  return times;
}

/** First of the ascending times from `from` on; Infinity if there is none. */
function after(times: readonly number[] | undefined, from: number): number {
  let [low, high] = [0, times?.length ?? 0];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (times![middle]! < from) low = middle + 1;
    else high = middle;
  }
  return times?.[low] ?? Number.POSITIVE_INFINITY;
}

/** First event on any socket but those of clients. */
function afterOnPeers(times: Times, kind: 'in' | 'out', from: number, clientPort = 0): number {
  const names = Object.keys(times).filter((name) => name.startsWith(`${kind}:`) && name !== `${kind}:${clientPort}`);
  return Math.min(...names.map((name) => after(times[name], from)));
}

/** Follows a put through the members. @returns microseconds of each step; null if another message came between */
function stepsOf([sent, answered]: Put, port: number, leader: Times, followers: readonly Times[]): number[] | null {
  const received = after(leader[`in:${port}`], sent);
  const proposed = afterOnPeers(leader, 'out', received, port);
  const paths = followers.map((follower) => {
    const arrived = afterOnPeers(follower, 'in', proposed);
    const syncing = after(follower.syncing, arrived);
    const synced = after(follower.synced, syncing);
    return [arrived, syncing, synced, afterOnPeers(follower, 'out', synced)];
  });
  const path = paths.reduce((a, b) => (a.at(-1)! <= b.at(-1)! ? a : b));
  const acknowledged = afterOnPeers(leader, 'in', path.at(-1)!, port);
  const complete = Math.max(acknowledged, after(leader.synced, after(leader.syncing, received)));
  const answer = after(leader[`out:${port}`], complete);
  const times = [sent, received, proposed, ...path, complete, answer, answered];
  const steps = times.slice(1).map((time, i) => time - times[i]!);
  return steps.every((step) => step >= 0 && Number.isFinite(step)) ? steps : null;
}

function tableOf(steps: readonly number[][]): string {
  const rows = steps.map((row) => [...row, row.reduce((a, b) => a + b)]).sort((a, b) => a.at(-1)! - b.at(-1)!);
  const line = (name: string, i: number): string => {
    const values = rows.map((row) => row[i]!).sort((a, b) => a - b);
    const at = (part: number) => values[Math.floor(part * (values.length - 1))];
    return `| ${name} | ${[at(0.1), at(0.5), at(0.99), rows.at(-1)?.[i]].map((us) => Math.round(us ?? 0)).join(' | ')} |`;
  };
  return [
    `| step of a put, one client with one in flight | fastest tenth, us | median | p99 | slowest of ${rows.length.toLocaleString('en')} puts |`,
    '|---|---|---|---|---|',
    ...[...STEPS, 'all'].map(line),
  ].join('\n');
}
