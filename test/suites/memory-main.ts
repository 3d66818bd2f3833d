/** `npm run suite -- memory`: members that are told of a memory limit must stay below it under load. */
import { spawnSync } from 'node:child_process';
import { parseByteSize } from '../../src/base/util/text/byte-size.js';
import { KeelClient } from '../../src/client/index.js';
import { anonymousMiB } from '../support/memory/gauge.js';
import { toldOfLimit } from '../support/memory/limit-files.js';
import type { LoadRun } from '../support/memory/loads.js';
import { LOADS } from '../support/memory/loads.js';
import { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- memory [--limit SIZE] [--minutes N] [--load NAME] [--rate PUTS] [--members N]

  --limit SIZE  the limit that the members are told of, default 256MiB; none is set
  --minutes N   default 5
  --load NAME   ${Object.keys(LOADS).join(', ')}; default steady
  --rate PUTS   puts per second in the load steady, default 100
  --members N   default 3; under the load steady, one of them then is away until it needs a snapshot, again and again
`;

const SNAPSHOT_EVERY_MS = 600_000;
/** A short log, so that a member soon needs a snapshot. */
const SHORT_LOG = ['--snapshot-count=2000', '--snapshot-catchup-entries=2000'];

function settings() {
  const values = suiteArgs(USAGE, {
    limit: { type: 'string', default: '256MiB' },
    minutes: { type: 'string', default: '5' },
    load: { type: 'string', default: 'steady' },
    rate: { type: 'string', default: '100' },
    members: { type: 'string', default: '3' },
  });
  const [limit, load] = [parseByteSize(values.limit), LOADS[values.load]];
  if (!limit) throw new Error(`--limit ${values.limit}: a size such as 256MiB is needed`);
  if (load === undefined) throw new Error(`--load ${values.load}: there is no such load`);
  const size = positive('members', values.members);
  const durationMs = positive('minutes', values.minutes) * 60_000;
  const hasSnapshots = values.load === 'steady' && size >= 3;
  return { limit, load, size, durationMs, hasSnapshots, rate: positive('rate', values.rate) };
}

/** Kills a follower until the log has left it behind, restarts it, and saves a snapshot as a client. @returns whether it installed one */
async function sendSnapshot(cluster: Cluster, run: LoadRun): Promise<boolean> {
  const leader = await cluster.leader();
  const away = cluster.names.find((name) => name !== leader) as string;
  const client = new KeelClient({ endpoints: cluster.member(leader).endpoint });
  const revision = async (): Promise<number> => (await client.kv.get('k')).header.revision;
  try {
    await cluster.kill9(away);
    const until = (await revision()) + 6000;
    while (!run.isOver() && (await revision()) < until) await sleep(1000);
    await cluster.restart(away);
    for await (const _chunk of client.maintenance.snapshot());
    return cluster.member(away).process.log().includes('applied snapshot');
  } finally {
    await client.close();
  }
}

async function main({ limit, load, size, durationMs, hasSnapshots, rate }: ReturnType<typeof settings>) {
  const flags = ['--log-level=info', ...(hasSnapshots ? SHORT_LOG : [])];
  const cluster = await Cluster.start({
    kind: 'keel',
    size,
    flags,
    heartbeatMs: 100,
    electionMs: 5000,
    readyTimeoutMs: 300_000,
  });
  const start = Date.now();
  const peaks = cluster.members.map(() => 0);
  const failures = new Map<string, number>();
  let [calls, snapshots] = [0, 0];
  const failed = (err: Error): void => void failures.set(err.message, (failures.get(err.message) ?? 0) + 1);
  const run: LoadRun = {
    endpoints: cluster.endpoints,
    rate,
    isOver: () => Date.now() - start >= durationMs,
    count: (call) =>
      call.then(
        () => void calls++,
        (err) => (run.isOver() ? undefined : sleep(100).then(() => failed(err))),
      ),
  };
  const sample = (): number[] =>
    cluster.members.map(({ process: { pid } }, i) => {
      const now = anonymousMiB(pid);
      peaks[i] = Math.max(peaks[i] as number, now);
      return now;
    });
  const report = (): void => {
    const memory = `now ${sample().join(', ')} MiB, at most ${peaks.join(', ')} MiB`;
    process.stdout.write(
      `${((Date.now() - start) / 60_000).toFixed(1)} min: ${calls} calls, ${snapshots} snapshots; ${memory}\n`,
    );
  };
  const sendSnapshots = async (): Promise<void> => {
    for (let at = start + Math.min(durationMs / 4, SNAPSHOT_EVERY_MS / 2); !run.isOver(); await sleep(1000)) {
      if (Date.now() < at) continue;
      at += SNAPSHOT_EVERY_MS;
      await sendSnapshot(cluster, run).then((isInstalled) => (snapshots += Number(isInstalled)), failed);
    }
  };
  const timers = [setInterval(sample, 100), setInterval(report, 60_000)];
  try {
    await Promise.all([load(run), hasSnapshots && sendSnapshots()]);
    report();
    const problems = cluster.members.flatMap(({ name, process: { running } }, i) => [
      ...(running ? [] : [`${name} has ended`]),
      ...((peaks[i] as number) < limit / 2 ** 20 ? [] : [`${name} took ${peaks[i]} MiB`]),
    ]);
    if (calls === 0) problems.push('no call has succeeded');
    if (hasSnapshots && snapshots === 0) problems.push('no member received a snapshot; raise --minutes or --rate');
    for (const [message, count] of failures) process.stdout.write(`${count} calls failed: ${message}\n`);
    for (const problem of problems) process.stdout.write(`PROBLEM ${problem}\n`);
    if (problems.length === 0) process.stdout.write('all members stayed below the limit\n');
    return problems.length === 0 ? 0 : 1;
  } finally {
    for (const timer of timers) clearInterval(timer);
    await cluster.dispose();
  }
}

let given: ReturnType<typeof settings>;
try {
  given = settings();
} catch (err) {
  process.stderr.write(`suite memory: ${(err as Error).message}\n${USAGE}`);
  process.exit(2);
}
if (process.env.KEEL_TEST_IN_NAMESPACE === undefined) {
  const [command, ...args] = [...toldOfLimit(given.limit), ...process.argv];
  const env = { ...process.env, KEEL_TEST_IN_NAMESPACE: '1' };
  process.exitCode = spawnSync(command as string, args, { stdio: 'inherit', env }).status ?? 2;
} else if (process.constrainedMemory() !== given.limit) {
  process.stderr.write('suite memory: Node does not see the stand-ins for the files of the memory limit\n');
  process.exitCode = 2;
} else process.exitCode = await main(given);
