// @module-tag extended
import { expect, test } from 'vitest';
import { ctl, useMembers } from '../store/embed/members.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { runKeelutl } from '../support/programs/utl.js';

const { path, start } = useMembers();

test('keelctl takes an endpoint without a host for this machine', async () => {
  const member = await start('a');
  await ctl(member, 'put', 'k', 'v');
  const { port } = new URL(member.clientUrls[0]!);
  for (const endpoint of [`:${port}`, `http://:${port}`]) {
    expect((await runKeelctl({ args: ['--endpoints', endpoint, 'get', 'k'] })).out).toBe('k\nv\n');
  }
});

test('keelctl --auth-jwt-token sends the token with calls and streams, and reports a refused one', async () => {
  const member = await start('a', { config: { bcryptCost: 4 } });
  await ctl(member, 'user', 'add', 'root:pw');
  await ctl(member, 'auth', 'enable');
  const url = member.clientUrls[0]!;
  const login = await fetch(`${url}/v3/auth/authenticate`, { method: 'POST', body: '{"name":"root","password":"pw"}' });
  const { token } = (await login.json()) as { token: string };
  expect(await ctl(member, '--auth-jwt-token', token, '--user', 'ignored', 'put', 'k', 'v')).toBe('OK\n');
  const args = ['--endpoints', url, '--auth-jwt-token'];
  const watched = await runKeelctl({ args: [...args, token, 'watch', 'k', '--rev=1'], interrupt: /v\n/ });
  expect(watched.out).toBe('PUT\nk\nv\n');
  expect(await runKeelctl({ args: [...args, 'wrong.1', 'get', 'k'] })).toMatchObject({
    code: 1,
    err: 'Error: etcdserver: invalid auth token\n',
  });
});

test('keelctl snapshot save chooses a running member from ETCDCTL_ENDPOINTS, but not between two clusters', async () => {
  const [a, b] = [await start('a'), await start('b', { config: { initialClusterToken: 'other' } })];
  const env = { ETCDCTL_ENDPOINTS: `${a.clientUrls[0]},${b.clientUrls[0]}` };
  const args = ['snapshot', 'save', path('s.db')];
  await ctl(b, 'put', 'k', 'v');
  expect((await runKeelctl({ args, env })).err).toContain('one selected node');
  await a.stop();
  expect((await runKeelctl({ args: [...args, '--endpoints', env.ETCDCTL_ENDPOINTS] })).err).toContain(
    'one selected node',
  );
  expect(await runKeelctl({ args, env })).toMatchObject({ code: 0 });
  expect((await runKeelutl(['snapshot', 'status', path('s.db'), '-w', 'json'])).out).toContain('"revision":2');
});

test('keelutl waits for a running member to stop, up to --timeout', async () => {
  const member = await start('a');
  await ctl(member, 'put', 'k', 'v');
  const waiting = runKeelutl(['--timeout=0', 'hashkv', path('a')]);
  expect((await runKeelutl(['--timeout=1ms', 'hashkv', path('a')])).err).toContain('another process has it open');
  await member.stop();
  expect(await waiting).toMatchObject({ code: 0, err: '' });
});

test('saving and restoring a snapshot show progress on a terminal only, and erase it', async () => {
  const member = await start('a');
  await ctl(member, 'put', 'k', 'v');
  const save = (isTerminal: boolean) =>
    runKeelctl({ args: ['--endpoints', member.clientUrls[0]!, 'snapshot', 'save', path('s.db')], isTerminal });
  const restore = (isTerminal: boolean) =>
    runKeelutl(['snapshot', 'restore', path('s.db'), '--data-dir', path(`to-${isTerminal}`)], isTerminal);
  expect((await save(false)).err + (await restore(false)).err).not.toContain('\r');
  expect((await save(true)).err).toMatch(/\rSaving \[[= ]{20}\] \d+% .* kB *\r +\r\{.*fetched snapshot/s);
  expect((await restore(true)).err).toMatch(/\rChecking \[.*\rRestoring \[.*\r +\r.*restored snapshot/s);
  await member.stop();
  const offline = await runKeelutl(['snapshot', 'save', path('t.db'), '--data-dir', path('a')], true);
  expect(offline.err).toMatch(/^\rSaving \[.*\r +\r/s);
});
