/** Rounds in which one call moves much: backups, a new member, a late watcher, a lease with many keys. */
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { rest } from '../src/tools/bench/method/rest.js';
import { delay, newCall, withConnections } from '../test/support/load/drive.js';
import { WATCH, watchMessage } from '../test/support/load/requests.js';
import { etcdctlBinary, etcdutlBinary, KEEL_PROGRAM } from '../test/support/programs/binaries.js';
import { Cluster } from '../test/support/servers/cluster.js';
import type { Metrics } from './metrics.js';
import { amountOf } from './metrics.js';
import type { BenchOptions } from './options.js';
import { childrenMicros, cpuMicros } from './proc.js';
import type { Round, Stage } from './stage.js';
import type { System } from './system.js';
import { output, putsOf, runTool, toolStage } from './tool.js';

const VALUE_BYTES = 16_384;
const VALUES = Math.round(300e6 / VALUE_BYTES);
const SMALL_VALUE_BYTES = 1500;
const LEASED_KEYS = 30_000;
const PATIENCE_MS = 60_000;
/** Each of these slices takes seconds. */
const SLICES = 5;

export function largeStages(options: BenchOptions): Stage<System>[] {
  const round = (name: string, run: Round<System>['run']): Round<System> => ({
    group: 'large',
    name,
    slices: SLICES,
    run,
  });
  const prepare = async (system: System): Promise<void> => {
    await filled.prepare!(system);
    await runTool(system, putsOf(VALUE_BYTES), 10, 100, VALUES);
  };
  const rounds = [
    { ...round('CPU to save 300 MB', (system) => system.cpuOf(() => save(system))), isReadOnly: true },
    { ...round('CPU to restore 300 MB', restore), isReadOnly: true },
    { ...round('CPU for a watcher that reads 300 MB late', watchLate), isReadOnly: true },
    round('CPU for a new member, 300 MB', addMember),
  ];
  const filled = toolStage(options, rounds);
  const recovery = { ...round('CPU from a snapshot file to a serving member, 200 MB', recover), isReadOnly: true };
  const fillWithSmallValues = async (system: System): Promise<void> => {
    await runTool(system, putsOf(SMALL_VALUE_BYTES), 10, 100, Math.round(200e6 / SMALL_VALUE_BYTES));
  };
  return [
    { ...filled, prepare },
    { ...toolStage(options, [recovery], { size: 1 }), prepare: fillWithSmallValues },
    toolStage(options, [round('time to revoke a lease with 30,000 keys', revoke)]),
  ];
}

const snapshots = new WeakMap<System, string>();

async function save(system: System): Promise<string> {
  const file = join(system.cluster.dir, 'snapshot.db');
  await output(etcdctlBinary()!, [...system.toolFlags(), 'snapshot', 'save', file]);
  snapshots.set(system, file);
  return file;
}

function runRestore(system: System, file: string, flags: string[]): Promise<string> {
  const args = ['snapshot', 'restore', file, ...flags];
  const keelutl = join(dirname(system.cluster.members[0]!.process.spec.program ?? KEEL_PROGRAM), 'keelutl.js');
  const isKeel = system.cluster.kind === 'keel';
  return isKeel ? output(process.execPath, [keelutl, ...args]) : output(etcdutlBinary()!, args);
}

async function restore(system: System): Promise<Metrics> {
  const file = snapshots.get(system) ?? (await save(system));
  const folder = join(system.cluster.dir, 'restored');
  const run = () => runRestore(system, file, ['--data-dir', folder]);
  return system.cpuOf(run, childrenMicros).finally(() => rmSync(folder, { recursive: true, force: true }));
}

/** Restores a new cluster of one member, and starts it. */
async function recover(system: System): Promise<Metrics> {
  const file = snapshots.get(system) ?? (await save(system));
  const cluster = await Cluster.create(system.cluster.options);
  const { name, dataDir, peerUrl, process: member } = cluster.first;
  const urls = [`--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const run = async (): Promise<void> => {
    await runRestore(system, file, ['--name', name, '--data-dir', dataDir, ...urls]);
    member.start();
    await system.healthy(cluster.first.endpoint, performance.now());
  };
  const micros = () => childrenMicros() + (member.pid === undefined ? 0 : cpuMicros(member.pid));
  return system.cpuOf(run, micros).finally(() => cluster.dispose());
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

let newcomers = 0;

/** Adds a member, and removes it again for the next slice. */
async function addMember(system: System): Promise<Metrics> {
  const { cluster } = system;
  const member = await cluster.newcomer(`new-${++newcomers}`);
  const added = await system.call('Cluster/MemberAdd', 'MemberAdd', { peerURLs: [member.peerUrl] });
  // The other members log errors only, but a newcomer's log has to say when it is ready.
  member.process.spec.flags.push('--log-level=info');
  // In a cluster without writes, etcd 3.7 has the data but never gets ready: its own request is lost in the snapshot.
  if (cluster.kind === 'etcd') member.process.spec.ready = 'applied snapshot';
  const metrics = await system.cpuOf(async () => {
    await cluster.join(member);
    if (cluster.kind === 'keel') await cluster.converged();
  });
  await system.call('Cluster/MemberRemove', 'MemberRemove', { ID: (added.member as { ID: string }).ID });
  await cluster.forget(member.name);
  rmSync(member.dataDir, { recursive: true, force: true });
  return metrics;
}

async function revoke(system: System): Promise<Metrics> {
  const [lease] = (await system.grantLeases(1, 600)) as [number];
  await system.putLeased(LEASED_KEYS, lease);
  await rest(system.pids, system.flushMs);
  const began = performance.now();
  await system.call('Lease/LeaseRevoke', 'LeaseRevoke', { ID: lease });
  return amountOf(performance.now() - began, 'ms', '');
}
