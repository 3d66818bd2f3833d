/** The part `arm`: the package on ARM64, under qemu-user, goes on with a data directory from x64, and hands it back. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Rng } from '../../../src/base/util/rng.js';
import { MemberProcess } from '../../support/member-process.js';
import { freePorts } from '../../support/ports.js';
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

  const [port, peerPort] = (await freePorts(2)) as [number, number];
  const spec = {
    kind: 'keel' as const,
    name: 'member',
    logFile: join(dir, 'member.log'),
    flags: [
      `--data-dir=${join(dir, 'data')}`,
      `--listen-client-urls=http://127.0.0.1:${port}`,
      `--advertise-client-urls=http://127.0.0.1:${port}`,
      `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
    ],
  };
  const x64 = new MemberProcess(spec);
  // The wrapper drops this machine's Node from the command.
  const wrapper = ['sh', '-c', `shift; exec qemu-aarch64 ${qemu.map((word) => `'${word}'`).join(' ')} "$@"`, 'sh'];
  const arm64 = new MemberProcess({ ...spec, wrapper, program: join(programs, 'keel.js') });

  const ledger = newLedger();
  const rng = new Rng(seed);
  let inSnapshot = ledger;
  for (const member of [x64, arm64, x64]) {
    member.start();
    await member.ready(READY_MS);
    assert.equal(await expectPrefix(ledger, port), lastRevision(ledger));
    for (let i = 0; i < 50; i++) await writeSomething(ledger, port, rng);
    await compact(ledger, port);
    await call(port, 'maintenance/defragment', {});
    for (let i = 0; i < 50; i++) await writeSomething(ledger, port, rng);
    if (member === arm64) {
      const keelctl = [join(programs, 'keelctl.js'), `--endpoints=127.0.0.1:${port}`, '--dial-timeout=1m'];
      await runProgram('qemu-aarch64', [...qemu, ...keelctl, 'snapshot', 'save', join(dir, 'snapshot.db')]);
      inSnapshot = structuredClone(ledger);
    }
    // After a kill, the next start also replays the WAL of the other architecture.
    await member.kill9();
  }
  const restore = ['snapshot', 'restore', join(dir, 'snapshot.db'), `--data-dir=${join(dir, 'restored')}`];
  await runProgram('qemu-aarch64', [...qemu, join(programs, 'keelutl.js'), ...restore]);
  const restored = new MemberProcess({ ...spec, flags: [...spec.flags, `--data-dir=${join(dir, 'restored')}`] });
  restored.start();
  await restored.ready(READY_MS);
  assert.equal(await expectPrefix(inSnapshot, port), lastRevision(inSnapshot));
  await restored.kill9();
  say('arm: a data directory and a snapshot have gone from x64 to ARM64 and back');
}
