// @module-tag extended

import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { startTestMember } from '../../../src/testing/index.js';
import { findProgram, KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { withCluster } from '../../support/servers/cluster.js';
import { awakeMs } from '../../support/time/awake.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';

const SHORT = ['--duration', '300ms', '--clients', '4'];
const KUBERNETES = ['--work=kubernetes', '--nodes=10', '--pods=30'];

function bench(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [KEEL_PROGRAM, 'bench', ...args], (failure, out, err) =>
      resolve({ code: Number(failure?.code ?? 0), out, err }),
    ),
  );
}

function stderrOf(child: ChildProcess): () => string {
  let text = '';
  child.stderr!.on('data', (chunk) => (text += chunk));
  return () => text;
}

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-bench-test-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

describe('keel bench', () => {
  test('paces the writes of an ordinary cluster over TLS, and shows what they cost', needsSystem('linux'), async () => {
    const { code, out } = await bench(...'--work=ordinary --pods=60 --warm=0 --writes=100 --rate=100'.split(' '));
    const figure = (label: string) => Number(new RegExp(`^${label} +(\\S+)`, 'm').exec(out)?.[1]?.replaceAll(',', ''));
    expect(code).toBe(0);
    expect(figure('writes/s')).toBeLessThan(150);
    expect(figure('CPU a write, µs')).toBeGreaterThan(0);
    expect(figure('syncs a write')).toBeGreaterThan(0);
  });

  test(
    'shows Keel and etcd side by side, for values above any window, and leaves nothing',
    needs('etcd-3.7'),
    async () => {
      const { code, out, err } = await bench(
        ...SHORT,
        '--value-size=1MiB',
        '--dir',
        dir,
        '--etcd',
        findProgram('etcd-3.7')!,
      );
      expect(code, err).toBe(0);
      expect(out).toMatch(/^ +Keel +etcd +ratio\nputs\/s +[1-9][\d,]* +[1-9][\d,]* +\d+\.\d\dx\n/);
      expect(out).toMatch(/95 % interval of the ratio +verdict\nputs\/s +[\d.]+ to [\d.]+ +(better|worse|none)\n/);
      expect(out).toMatch(/^99 %, ms +too few samples +none$/m);
      expect(readdirSync(dir)).toEqual([]);
    },
  );

  test('compares the reads and puts of Keel and etcd, also with a baseline', needs('etcd-3.7'), async () => {
    const flags = [...SHORT, '--work=mixed', '--keys=5', '--value-size=100KB', `--etcd=${findProgram('etcd-3.7')}`];
    const baseline = join(dir, 'old.json');
    writeFileSync(baseline, (await bench(...flags, '--json')).out);
    const { code, out, err } = await bench(...flags, `--baseline=${baseline}`);
    expect(code, err).toBe(0);
    // The stores are compared with each other, and each with its baseline.
    for (const label of ['reads/s', 'puts/s', 'reads 99 %, ms', 'puts 99 %, ms'])
      expect(out.match(new RegExp(`^${label} +[\\d,.]+ +[\\d,.]+ +[\\d.]+x$`, 'gm')), label).toHaveLength(3);
    expect(await bench(`--baseline=${baseline}`)).toMatchObject({
      code: 2,
      err: expect.stringContaining('it has measured --work mixed'),
    });
  });

  test('holds the traffic of Kubernetes to --p99', async () => {
    const member = await startTestMember();
    onTestFinished(() => member.stop());
    const flags = [...KUBERNETES, `--endpoints=${member.endpoints}`, '--writes=20', '--rate=40', '--p99=1us'];
    expect(await bench(...flags)).toMatchObject({ code: 1, err: expect.stringContaining('--p99 0.001ms was missed') });
  });

  test('logs in at endpoints, stays within their quota, and removes its own keys alone, also after Ctrl-C', async () => {
    const flags = ['--quota-backend-bytes=4000000', '--bcrypt-cost=4'];
    await withCluster({ kind: 'keel', size: 1, flags }, async ({ endpoints }) => {
      const open = new KeelClient({ endpoints });
      await open.put('keel-bench/of a user', '');
      await open.auth.userAdd('root', 'a:b');
      await open.auth.userGrantRole('root', 'root');
      await open.auth.enable();
      await open.close();
      const to = ['--endpoints', `${endpoints}`, '--user', 'root:a:b'];
      const child = spawn(process.execPath, [KEEL_PROGRAM, 'bench', ...to, '--clients=1', '--duration=1h']);
      child.stderr.on('data', (text) => `${text}`.includes('writing at most') && child.kill('SIGINT'));
      expect((await once(child, 'exit'))[0]).toBe(1);
      const { code, err } = await bench(...to, '--clients=4', '--value-size=10KiB', '--duration=1h');
      expect([code, err]).toEqual([0, expect.stringContaining('ended early')]);
      expect((await bench(...to, '--clients=1000', '--value-size=10KiB')).err).toContain('too little room');
      expect((await bench('--endpoints', `${endpoints}`, ...SHORT)).err).toContain(
        'Error: etcdserver: user name is empty',
      );
      const root = new KeelClient({ endpoints, auth: { name: 'root', password: 'a:b' } });
      expect((await root.get('', { prefix: true })).kvs.map(({ key }) => `${key}`)).toEqual(['keel-bench/of a user']);
      expect((await root.maintenance.status()).errors).toEqual([]);
      await root.close();
    });
  });

  test('sends the traffic of Kubernetes to all three members of Keel and of etcd', needs('etcd-3.7'), async () => {
    const { code, out, err } = await bench(
      ...KUBERNETES,
      '--writes=200',
      '--dir',
      dir,
      '--etcd',
      findProgram('etcd-3.7')!,
    );
    expect(code, err).toBe(0);
    expect(out).toMatch(/^ +Keel +etcd +ratio\nwrites\/s +[1-9].*x\n(.*\n){5}events 99 %, ms .*x\n/);
    for (const name of ['Keel', 'etcd']) {
      expect(err).toContain(`${name}: compacting`);
      expect(err).toContain(`${name}: the watchers got all 600 events`);
    }
    expect(readdirSync(dir)).toEqual([]);
  });

  test('leaves a running cluster no key or lease of Kubernetes, and compacts it only with --compact', async () => {
    const member = await startTestMember({ flags: { 'quota-backend-bytes': 40_000_000 } });
    onTestFinished(() => member.stop());
    const { client } = member;
    const { revision } = (await client.put('of a user', 'old')).header;
    await client.put('of a user', 'new');
    const to = [...KUBERNETES, `--endpoints=${member.endpoints}`];
    expect(await bench(...to)).toMatchObject({ code: 1, err: expect.stringContaining('use fewer --pods') });
    expect(await bench(...to, '--writes=100')).toMatchObject({
      code: 0,
      err: expect.stringContaining('--compact adds'),
    });
    expect((await client.get('of a user', { revision })).kvs.map(({ value }) => `${value}`)).toEqual(['old']);
    expect((await bench(...to, '--writes=100', '--compact')).code).toBe(0);
    await expect(client.get('of a user', { revision })).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
    expect((await client.get('', { prefix: true })).kvs.map(({ key }) => `${key}`)).toEqual(['of a user']);
    expect((await client.lease.leases()).leases).toEqual([]);
  });

  test.each([
    [
      'without figures',
      'another client writes below its prefix',
      /^$/,
      /Error: the watch of leases at \S+ got a change that the benchmark has not/,
    ],
    ['with partial figures', 'the user presses Ctrl-C', /^Partial figures.*\n.*\nwrites\/s +[1-9]/, /\nStopping\.\n/],
  ])('ends the traffic of Kubernetes %s and removes its keys if %s', async (_, cause, figures, message) => {
    const member = await startTestMember();
    onTestFinished(() => member.stop());
    const args = ['bench', ...KUBERNETES, `--endpoints=${member.endpoints}`, '--writes=200000', '--clients=2'];
    const child = spawn(process.execPath, [KEEL_PROGRAM, ...args]);
    onTestFinished(() => void child.kill('SIGKILL'));
    const said = stderrOf(child);
    const ended = Promise.all([once(child, 'close'), textOf(child.stdout)]);
    await expect.poll(said, { timeout: 90_000 }).toMatch(/ [1-9][\d,]* writes\/s/);
    if (cause.includes('Ctrl-C')) child.kill('SIGINT');
    else await member.client.put(`${/keel-bench\/\w+\//.exec(said())}leases/kube-node-lease/foreign`, 'value');
    expect(await ended).toEqual([[1, null], expect.stringMatching(figures)]);
    expect(said()).toMatch(message);
    expect((await member.client.get('', { prefix: true })).kvs).toEqual([]);
  });

  test('refuses a fault that etcd cannot be given', needs('etcd-3.7'), async () => {
    const { code, err } = await bench('--fault=cut:leader@1', `--etcd=${findProgram('etcd-3.7')}`);
    expect([code, err]).toEqual([2, expect.stringContaining('can only be killed or paused')]);
  });

  test('says why an etcd exits, and shows what it has', async () => {
    const etcd = join(dir, 'etcd');
    writeFileSync(etcd, '#!/bin/sh\necho "etcd Version: 2.3.8"', { mode: 0o755 });
    const { code, out, err } = await bench(...SHORT, '--value-size=2MiB', '--dir', dir, '--etcd', etcd);
    expect([code, err]).toEqual([1, expect.stringMatching(/Error: member m. has ended: etcd Version/)]);
    expect(out).toMatch(/^ +Keel\nputs\/s/);
    expect(readdirSync(dir)).toEqual(['etcd']);
  });

  /** Presses Ctrl-C when the progress matches `moment`. A terminal sends the signal to the members too. */
  async function interrupt(flags: string[], moment: RegExp, { closesPipes = false } = {}) {
    const args = [KEEL_PROGRAM, 'bench', '--dir', dir, '--clients=1', '--duration=1h', ...flags];
    const child = spawn(process.execPath, args, { detached: true });
    const said = stderrOf(child);
    let out = '';
    child.stdout.on('data', (chunk) => (out += chunk));
    await expect.poll(said, { timeout: 90_000 }).toMatch(moment);
    if (closesPipes) for (const pipe of [child.stdout, child.stderr]) pipe.destroy();
    process.kill(-child.pid!, 'SIGINT');
    expect((await once(child, 'close'))[0]).toBe(1);
    return { out, err: said() };
  }

  test('ends at Ctrl-C while its members start, and leaves nothing', async () => {
    const { out, err } = await interrupt([], /starting three members/);
    expect([out, err]).toEqual(['', expect.stringMatching(/\nStopping\.\n.*there are no figures\.\n$/)]);
    expect(readdirSync(dir)).toEqual([]);
  });

  test('prints the figures so far at Ctrl-C, with the fault that still lasts', async () => {
    const flags = ['--json', '--rate=20', '--fault=pause:follower@0s', '--fault=kill:leader@50m'];
    const { out, err } = await interrupt(flags, /fault at.* [1-9]\d* puts\/s/s);
    // At this rate, the ten seconds of the warm-up would have only 200 puts.
    expect(Number(/warmed up with ([\d,]+) puts in [\d.]+ s/.exec(err)![1]!.replace(',', ''))).toBeGreaterThan(200);
    const { isPartial, errors, stores } = JSON.parse(out);
    expect([isPartial, errors]).toEqual([true, [expect.stringContaining('interrupted')]]);
    const { figures, seconds, faults } = stores[0];
    expect(figures).toMatchObject({ missing: null });
    expect(figures.acknowledged).toBeGreaterThan(0);
    // The rate counts the time until Ctrl-C, and not the hour that was planned.
    expect(figures.acknowledged / figures.perSecond).toBeLessThan(seconds.length + 1);
    expect(faults).toMatchObject([{ label: expect.stringContaining('pause follower') }]);
  });

  test('writes its report and removes its data at Ctrl-C, even if nobody reads its output', async () => {
    const report = join(dir, 'report.html');
    await interrupt(['--members=1', `--report=${report}`], / [1-9][\d,]* puts\/s/, { closesPipes: true });
    expect(readdirSync(dir)).toEqual(['report.html']);
    expect(readFileSync(report, 'utf8')).toMatch(/Partial result: Keel handled [1-9]/);
  });

  test('does not wait for a frozen endpoint after Ctrl-C, and says how to remove its keys', async () => {
    const member = await startTestMember();
    onTestFinished(() => member.stop());
    const args = ['bench', `--endpoints=${member.endpoints}`, '--clients=1', '--duration=1h'];
    const child = spawn(process.execPath, [KEEL_PROGRAM, ...args]);
    const said = stderrOf(child);
    await expect.poll(said, { timeout: 90_000 }).toContain('puts/s');
    await member.pause();
    child.kill('SIGINT');
    // The time limit is the subject here: the program must not use the 30 s that it otherwise waits for an answer.
    expect(await awakeMs(once(child, 'close'))).toBeLessThan(20_000);
    expect(said()).toContain('run keelctl del --prefix keel-bench/');
  });

  test.each([
    ['--value-size big', '--value-size big: write 256'],
    ['--clients 0', '--clients 0: write a whole number'],
    ['--duration soon', '--duration soon: write 30s'],
    ['--user a:b', '--user has no effect without --endpoints'],
    ['--etcd no-such-program', '--etcd no-such-program: cannot run it (ENOENT)'],
    ['--etcd true', '--etcd true: that is not the program etcd'],
    ['--dir no-such-folder', '--dir no-such-folder: name a directory that exists'],
    ['--dir package.json', '--dir package.json: name a directory that exists'],
    ['--endpoints 127.0.0.1:1,localhost', 'endpoint "localhost" has no port'],
    ['--endpoints unix:socket', 'keel bench needs a TCP port'],
    ['--endpoints 127.0.0.1:1 --cert package.json', '--cert and --key go together'],
    ['--endpoints 127.0.0.1:1 --cert LICENSE --key LICENSE', 'are no certificate with its key'],
    ['--work gets', '--work gets: write puts, reads, mixed, kubernetes or ordinary'],
    ['--read-percent 50', '--read-percent has no effect without --work mixed'],
    ['--work reads --read-percent 50', '--read-percent has no effect without --work mixed'],
    ['--work kubernetes --read-percent 50', '--read-percent has no effect with --work kubernetes'],
    ['--work mixed --read-percent 100', '--read-percent 100: write a whole number from 1 to 99'],
    ['--work reads --endpoints 127.0.0.1:1 --compact', '--compact has no effect with --work reads'],
    ['--work kubernetes --p99 5ms', '--p99 has no effect without --rate'],
    ['--pods 5', '--pods has no effect without --work kubernetes'],
    ['--work kubernetes --duration 5s', '--duration has no effect with --work kubernetes'],
    ['--work kubernetes --compact', '--compact has no effect without --endpoints'],
    ['--work kubernetes --writes many', '--writes many: write a whole number'],
    ['--work kubernetes --pod-size 3', '--pod-size 3: write 6000'],
    ['--work kubernetes --nodes 5 --clients 6', '--clients 6: no two clients write the same object'],
    ['--sweep --rate 5', '--rate has no effect with --sweep'],
    ['--p99 5ms', '--p99 has no effect without --rate or --sweep'],
    ['--fault kill', '--fault kill: write kill:leader@3s'],
    ['--fault kill:leader@9', 'use a longer --duration'],
    ['--fault kill:leader@1 --endpoints 127.0.0.1:1', 'only on members that the benchmark has started'],
    ['--fault cut:leader@1 --members 1', 'a single member has no peers'],
    ['--baseline package.json', 'name a file with the output of keel bench --json'],
    ['--report no-such-folder/a.html', 'name a directory that exists'],
    ['--work ordinary --rate 0', '--rate 0: write a whole number'],
    ['--speed 5', 'unknown flag: --speed'],
  ])('refuses %s before it starts', async (line, text) => {
    expect(await bench(...line.split(' '))).toMatchObject({ code: 2, err: expect.stringContaining(text) });
  });
});
