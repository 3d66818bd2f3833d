// @module-tag extended
/** The built programs keep secrets out of their logs, and their files from the other users of the machine. */
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Auth, KV, Lease } from '../../../src/base/wire/index.js';
import { put, putOp, txn } from '../../store/auth/support/story.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { runKeelctlProgram, runProgram } from '../../support/programs/ctl.js';
import { Authority } from '../../support/tls/certificates.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { Kube } from './support/kube.js';
import type { Server } from './support/server.js';
import { startServer } from './support/server.js';

const ca = Authority.make();
afterAll(() => ca.remove());

const modeOf = (...path: string[]): string => (statSync(join(...path)).mode & 0o777).toString(8);

describe('a member that logs every request', needsSystem('posix'), () => {
  const SECRETS = ['first-password', 'second-password', 'third-password', 'wrong-password', 'hidden-value'];
  const [FIRST, SECOND, THIRD, WRONG, VALUE] = SECRETS as [string, string, string, string, string];
  let member: Server;
  let token: string;
  let printed: string;

  beforeAll(async () => {
    writeFileSync(join(ca.dir, 'password'), FIRST);
    member = await startServer({
      hasTls: true,
      flags: [
        ...['--auto-tls', '--peer-auto-tls', `--initial-root-password-file=${join(ca.dir, 'password')}`],
        ...['--log-level=debug', '--warning-unary-request-duration=1ns', '--warning-apply-duration=1ns'],
        ...['--log-outputs=stderr,{dir}/own.log', '--audit-log-path={dir}/audit.log'],
        '--backup-url=file://{dir}/backup',
      ],
    });
    const { client, ports, dir } = member;
    await client.login('root', WRONG);
    expect(await client.login('root', FIRST)).toBe('OK');
    token = client.tokenOf('root')!;
    const write = put('shown-key', { value: Buffer.from(VALUE) });
    const outcomes = [
      await client.ask(Auth.UserAdd, { name: 'ann', password: SECOND }, 'root'),
      await client.ask(Auth.UserChangePassword, { name: 'ann', password: THIRD }, 'root'),
      await client.ask(Lease.LeaseGrant, { ttl: 60 }, 'root'),
      await client.ask(KV.Put, write, 'root'),
      await client.ask(KV.Txn, txn([putOp({ ...write, prevKv: true })]), 'root'),
      await client.ask(KV.Range, { key: write.key }, 'root'),
    ];
    expect(outcomes.filter(({ ok }) => !ok)).toEqual([]);
    // Requests that fail are logged in other places.
    await client.ask(KV.Put, write, `token:${token}0000x`);
    await client.ask(Auth.UserAdd, { name: 'ann', password: SECOND }, 'root');
    const body = JSON.stringify({ name: 'ann', password: THIRD });
    await fetch(`http://127.0.0.1:${ports.plain}/v3/auth/authenticate`, { method: 'POST', body });

    const asRoot = [`--endpoints=127.0.0.1:${ports.plain}`, `--user=root:${FIRST}`, '--command-timeout=60s'];
    const snapshot = join(dir, 'snapshot.db');
    const restore = [join(REPO_ROOT, 'dist/cli/keelutl.js'), 'snapshot', 'restore', snapshot];
    const runs = [
      await runKeelctlProgram({ args: [...asRoot, '--dial-timeout=60s', 'snapshot', 'save', snapshot] }),
      await runKeelctlProgram({ args: [...asRoot, '--dial-timeout=60s', 'backup', 'now'] }),
      await runProgram(process.execPath, { args: [...restore, `--data-dir=${join(dir, 'restored')}`] }),
    ];
    expect(runs.filter(({ code }) => code !== 0)).toEqual([]);
    printed = runs.map(({ out, err }) => out + err).join('');
    // The logs are complete once the member has stopped.
    await member.process.stop();
  });
  afterAll(() => member?.[Symbol.asyncDispose]());

  test('writes no password, hash, token, private key or value to its log or its audit log', () => {
    const logs = ['own.log', 'audit.log'].map((name) => readFileSync(join(member.dir, name), 'utf8'));
    for (const log of logs) expect(log).toContain('shown-key');
    const encoded = (['base64', 'hex'] as const).flatMap((encoding) =>
      SECRETS.map((secret) => Buffer.from(secret).toString(encoding)),
    );
    const forbidden = [...SECRETS, ...encoded, token.split('.')[0]!, '$2a$', btoa('$2a$04'), 'PRIVATE KEY'];
    const lines = [...logs, printed].join('\n').split('\n');
    expect(lines.filter((line) => forbidden.some((secret) => line.includes(secret)))).toEqual([]);
  });

  test('keeps its data, keys, logs, backup, snapshots and restored data from other users', () => {
    const { dir } = member;
    const directories = ['data', 'data/member', 'restored', 'backup'];
    const files = ['data/fixtures/client/key.pem', 'data/fixtures/peer/key.pem', 'own.log', 'audit.log', 'snapshot.db'];
    expect(directories.filter((name) => modeOf(dir, name) !== '700')).toEqual([]);
    expect(files.filter((name) => modeOf(dir, name) !== '600')).toEqual([]);
    const inBackup = readdirSync(join(dir, 'backup'), { recursive: true, encoding: 'utf8' });
    expect(new Set(inBackup.map((name) => modeOf(dir, 'backup', name)))).toEqual(new Set(['700', '600']));
  });
});

test('keel kube keeps its keys, its kubeconfig and its store from other users', needsSystem('posix'), async () => {
  await using kube = await Kube.start(['--embedded-client-url=https://127.0.0.1:0']);
  const data = join(kube.dir, 'data');
  const all = readdirSync(data, { recursive: true, encoding: 'utf8' });
  const secret = all.filter((name) => /\.key$|kubeconfig$/.test(name));
  expect(secret.map((name) => basename(name))).toEqual(expect.arrayContaining(['ca.key', 'admin.kubeconfig']));
  expect(secret.filter((name) => modeOf(data, name) !== '600')).toEqual([]);
  expect([modeOf(data), modeOf(data, 'etcd')]).toEqual(['700', '700']);
});
