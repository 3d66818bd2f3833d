/** Rounds in which one call moves much: backups, a new member, a late watcher, a lease with many keys. */
import { dirname, join } from 'node:path';
import { etcdctlBinary, etcdutlBinary, KEEL_PROGRAM } from '../test/support/binaries.js';
import { newcomer } from '../test/support/newcomer.js';
import { delay, newCall, withConnections } from './load/drive.js';
import { WATCH, watchMessage } from './load/requests.js';
import type { Metrics } from './metrics.js';
import { amountOf } from './metrics.js';
import type { BenchOptions } from './options.js';
import { childrenMicros, writtenBytes } from './proc.js';
import type { Round, Stage } from './stage.js';
import type { System } from './system.js';
import { output, putsOf, runTool, toolStage } from './tool.js';

const VALUE_BYTES = 16_384;
const VALUES = Math.round(300e6 / VALUE_BYTES);
const LEASED_KEYS = 30_000;
const PATIENCE_MS = 60_000;

export function largeStages(options: BenchOptions): Stage<System>[] {
  const round = (name: string, run: Round<System>['run']): Round<System> => ({ group: 'large', name, run });
  return [
    toolStage(options, [
      { ...round('puts of 16 KiB, 100 clients', fill), isNeeded: true },
      round('CPU to save 300 MB', (system) => system.cpuOf(() => save(system))),
      round('CPU to restore 300 MB', restore),
      round('CPU for a watcher that reads 300 MB late', watchLate),
      round('CPU for a new member, 300 MB', addMember),
    ]),
    { ...toolStage(options, [round('time to revoke a lease with 30,000 keys', revoke)]), isReused: true },
  ];
}

async function fill(system: System): Promise<Metrics> {
  const written = () => system.pids.reduce((sum, pid) => sum + writtenBytes(pid), 0) / system.pids.length;
  const before = written();
  const metrics = await runTool(system, putsOf(VALUE_BYTES), 10, 100, VALUES);
  // Writes that were put off count too, and must not fall into the next round.
  await system.cluster.converged();
  for (let last = 0; written() - last > 2 ** 20; await delay(500)) last = written();
  const diskBytes = (written() - before) / (VALUES * VALUE_BYTES);
  return { ...metrics, figures: { ...metrics.figures, diskBytes }, note: `${diskBytes.toFixed(2)} bytes a byte` };
}

const snapshots = new WeakMap<System, string>();

async function save(system: System): Promise<string> {
  const file = join(system.cluster.dir, 'snapshot.db');
  await output(etcdctlBinary()!, [...system.toolFlags(), 'snapshot', 'save', file]);
  snapshots.set(system, file);
  return file;
}

async function restore(system: System): Promise<Metrics> {
  const file = snapshots.get(system) ?? (await save(system));
  const args = ['snapshot', 'restore', file, '--data-dir', join(system.cluster.dir, 'restored')];
  const keelutl = join(dirname(system.cluster.members[0]!.process.spec.program ?? KEEL_PROGRAM), 'keelutl.js');
  const isKeel = system.cluster.kind === 'keel';
  const run = () => (isKeel ? output(process.execPath, [keelutl, ...args]) : output(etcdutlBinary()!, args));
  return system.cpuOf(run, childrenMicros);
}

async function watchLate(system: System): Promise<Metrics> {
  const everything = watchMessage(Buffer.of(0), Buffer.of(0), (await system.revision()) - VALUES + 1);
  return withConnections({ host: '127.0.0.1', port: system.leaderPort, connections: 1 }, (all, fail) =>
    system.cpuOf(async () => {
      let left = VALUES * VALUE_BYTES;
      all[0]!.call(WATCH, everything, { ...newCall(), onData: (_, from, to) => (left -= to - from) }, false);
      for (const until = Date.now() + PATIENCE_MS; left > 0; await Promise.race([delay(5), fail]))
        if (Date.now() > until) throw new Error(`${left} bytes of events did not come`);
    }),
  );
}

async function addMember(system: System): Promise<Metrics> {
  const { cluster } = system;
  const others = cluster.members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`);
  const member = await newcomer(cluster, 'm4');
  const { program } = cluster.members[0]!.process.spec;
  if (program) member.process.spec.program = program;
  await system.call('Cluster/MemberAdd', 'MemberAdd', { peerURLs: [member.peerUrl] });
  // In a cluster without writes, etcd 3.7 has the data but never gets ready: its own request is lost in the snapshot.
  if (cluster.kind === 'etcd') member.process.spec.ready = 'applied snapshot';
  return system.cpuOf(async () => {
    await member.join(others, ['--heartbeat-interval=100', '--election-timeout=1000']);
    if (cluster.kind === 'keel') await cluster.converged();
  });
}

async function revoke(system: System): Promise<Metrics> {
  const [lease] = (await system.grantLeases(1, 600)) as [number];
  await system.putLeased(LEASED_KEYS, lease);
  await system.cluster.converged();
  const began = performance.now();
  await system.call('Lease/LeaseRevoke', 'LeaseRevoke', { ID: lease });
  return amountOf(performance.now() - began, 'ms', '');
}
