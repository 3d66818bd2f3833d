/** The part `arm`: the package on ARM64, under qemu-user, goes on with a data directory from x64, and hands it back. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Rng } from '../../../src/base/util/rng.js';
import { DEFAULT_TIMING } from '../../support/servers/cluster/options.js';
import { Cluster } from '../../support/servers/cluster.js';
import { call } from './gateway.js';
import { runProgram, say } from './host.js';
import { compact, expectPrefix, lastRevision, newLedger, writeSomething } from './ledger.js';
import { pack } from './package.js';
import { armRoot } from './system.js';

const READY_MS = 300_000;

export async function onArm(dir: string, seed: number): Promise<void> {
  const root = await armRoot();
  const qemu = ['-L', root, join(root, 'usr/bin/node')];
  assert.equal(await runProgram('qemu-aarch64', [...qemu, '-p', 'process.arch']), 'arm64');
  const install = ['install', '--prefer-offline', '--ignore-scripts', '--cpu=arm64', `--prefix=${dir}`];
  await runProgram('npm', [...install, await pack(dir)]);
  const programs = join(dir, 'node_modules/keel/dist/cli');

  const cluster = await Cluster.create({ ...DEFAULT_TIMING, size: 1, dir, readyTimeoutMs: READY_MS });
  const { clientPort: port, identity } = cluster.first;
  const x64 = {};
  // The wrapper drops this machine's Node from the command.
  const wrapper = ['sh', '-c', `shift; exec qemu-aarch64 ${qemu.map((word) => `'${word}'`).join(' ')} "$@"`, 'sh'];
  const arm64 = { wrapper, program: join(programs, 'keel.js') };

  const ledger = newLedger();
  const rng = new Rng(seed);
  let inSnapshot = ledger;
  for (const launch of [x64, arm64, x64]) {
    const member = await cluster.startAs('m1', 'keel', launch);
    assert.equal(await expectPrefix(ledger, port), lastRevision(ledger));
    for (let i = 0; i < 50; i++) await writeSomething(ledger, port, rng);
    await compact(ledger, port);
    await call(port, 'maintenance/defragment', {});
    for (let i = 0; i < 50; i++) await writeSomething(ledger, port, rng);
    if (launch === arm64) {
      const keelctl = [join(programs, 'keelctl.js'), `--endpoints=127.0.0.1:${port}`, '--dial-timeout=1m'];
      await runProgram('qemu-aarch64', [...qemu, ...keelctl, 'snapshot', 'save', join(dir, 'snapshot.db')]);
      inSnapshot = structuredClone(ledger);
    }
    // After a kill, the next start also replays the WAL of the other architecture.
    await member.kill9();
  }
  const restore = ['snapshot', 'restore', join(dir, 'snapshot.db'), ...identity, `--data-dir=${join(dir, 'restored')}`];
  await runProgram('qemu-aarch64', [...qemu, join(programs, 'keelutl.js'), ...restore]);
  const restored = await cluster.startAs('m1', 'keel', { flags: [`--data-dir=${join(dir, 'restored')}`] });
  assert.equal(await expectPrefix(inSnapshot, port), lastRevision(inSnapshot));
  await restored.kill9();
  say('arm: a data directory and a snapshot have gone from x64 to ARM64 and back');
}
