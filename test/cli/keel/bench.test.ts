// @module-tag extended
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { findProgram, KEEL_PROGRAM } from '../../support/binaries.js';
import { withCluster } from '../../support/cluster.js';
import { needs } from '../../support/tiers.js';

const SHORT = ['--duration', '300ms', '--clients', '4'];

function bench(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [KEEL_PROGRAM, 'bench', ...args], (failure, out, err) =>
      resolve({ code: Number(failure?.code ?? 0), out, err }),
    ),
  );
}

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-bench-test-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

describe('keel bench', { timeout: 120_000 }, () => {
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
      expect(readdirSync(dir)).toEqual([]);
    },
  );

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

  test('says why an etcd does not run, and shows what it has', async () => {
    const { code, out, err } = await bench(...SHORT, '--dir', dir, '--etcd', join(dir, 'none'));
    expect([code, err]).toEqual([1, expect.stringContaining(`Error: cannot run ${join(dir, 'none')}`)]);
    expect(out).toMatch(/^ +Keel\nputs\/s/);
    expect(readdirSync(dir)).toEqual([]);
  });

  test.each([
    ['--value-size big', '--value-size big: write 256'],
    ['--clients 0', '--clients 0: write a whole number'],
    ['--duration soon', '--duration soon: write 30s'],
    ['--user a:b', '--user has no effect without --endpoints'],
    ['--rate 5', "Unknown option '--rate'"],
  ])('refuses %s', async (line, text) => {
    expect(await bench(...line.split(' '))).toMatchObject({ code: 2, err: expect.stringContaining(text) });
  });
});
