// @module-tag extended
import { createHmac, generateKeyPairSync } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hashSync } from 'bcryptjs';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import type { WatchRequest } from '../../../src/base/wire/index.js';
import { Auth, KV, Maintenance, Watch, WatchCreateRequest, WatchKind } from '../../../src/base/wire/index.js';
import type { MemberConfig } from '../../../src/index.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { needsSystem } from '../../support/vitest/systems.js';
import type { TestMember } from '../rpc/support/member.js';
import { startTestMember } from '../rpc/support/member.js';
import { perm, put, READ, READWRITE, range, WRITE } from './support/story.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-auth-'));
const open: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
  rmSync(dir, { recursive: true, force: true });
});

/** A member with root (r) and alice (a), who may read from a to c, and auth on. */
async function start(config: Partial<MemberConfig> = {}): Promise<{ member: TestMember; caller: RawClient }> {
  const member = await startTestMember({ bcryptCost: 4, ...config });
  const caller = new RawClient(member.endpoint);
  open.push(
    () => member.stop(),
    () => caller.close(),
  );
  await caller.ask(Auth.UserAdd, { name: 'root', password: 'r' });
  await caller.ask(Auth.UserGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.UserAdd, { name: 'alice', password: 'a' });
  await caller.ask(Auth.RoleAdd, { name: 'reader' });
  await caller.ask(Auth.RoleGrantPermission, { name: 'reader', perm: perm(READ, 'a', 'c') });
  await caller.ask(Auth.UserGrantRole, { user: 'alice', role: 'reader' });
  expect((await caller.ask(Auth.AuthEnable, {})).ok).toBe(true);
  for (const [user, password] of [
    ['root', 'r'],
    ['alice', 'a'],
  ] as const) {
    expect(await caller.login(user, password)).toBe('OK');
  }
  return { member, caller };
}

const watch = (key: string): WatchRequest => ({
  kind: WatchKind.CREATE,
  request: WatchCreateRequest.make({ key }),
});

describe('an empty password', () => {
  it('does not log in, even if its hash is stored', async () => {
    mkdirSync(dir, { recursive: true });
    writeFileSync(join(dir, 'hash'), hashSync('', 4));
    const member = await startTestMember({ initialRootPasswordFile: join(dir, 'hash') });
    const caller = new RawClient(member.endpoint);
    open.push(
      () => member.stop(),
      () => caller.close(),
    );
    for (const password of ['', '\0', `${'\0'.repeat(72)}ignored`])
      expect(await caller.login('root', password), JSON.stringify(password)).toContain('authentication failed');
  });

  it('is refused for root, whom it would lock out', async () => {
    const { caller } = await start();
    for (const method of [Auth.UserChangePassword, Auth.UserAdd]) {
      const result = await caller.ask(method as typeof Auth.UserAdd, { name: 'root', password: '' }, 'root');
      expect(result.ok ? 'accepted' : result.text).toContain('password of root is empty');
    }
  });

  it('gives a new user no hash, so that an etcd or an earlier release accepts no login either', async () => {
    const { caller } = await start();
    expect((await caller.ask(Auth.UserAdd, { name: 'bob', password: '' }, 'root')).ok).toBe(true);
    const tap = caller.stream(Maintenance.Snapshot, 'root');
    tap.send({});
    let snapshot = '';
    for (let isLast = false; !isLast; ) {
      const { blob, remainingBytes } = (await tap.next())!;
      snapshot += Buffer.from(blob).toString('latin1');
      isLast = Number(remainingBytes) === 0;
    }
    // Only root and alice have one.
    expect(new Set(snapshot.match(/\$2a\$04\$.{53}/g)).size).toBe(2);
    await caller.ask(Auth.UserChangePassword, { name: 'bob', password: 'b' }, 'root');
    expect(await caller.login('bob', 'b')).toBe('OK');
  });
});

describe('an open watch after its user lost the permission', () => {
  it('stays open with --auth-recheck-watches=false, as in etcd', async () => {
    const { caller } = await start({ authRecheckWatches: false });
    const tap = caller.stream(Watch.Watch, 'alice');
    tap.send(watch('a'));
    expect(await tap.next()).toMatchObject({ created: true, canceled: false });
    await caller.ask(Auth.UserDelete, { name: 'alice' }, 'root');
    await caller.ask(KV.Put, put('a'), 'root');
    expect((await tap.next())?.events.length).toBe(1);
    tap.close();
  });

  const [role, key, rangeEnd] = ['reader', 'a', 'c'];
  it.each<[string, (caller: RawClient) => Promise<unknown>, string[]]>([
    ['loses its role', (caller) => caller.ask(Auth.UserRevokeRole, { name: 'alice', role }, 'root'), ['x']],
    ['has its role deleted', (caller) => caller.ask(Auth.RoleDelete, { role }, 'root'), ['x']],
    ['loses a range', (caller) => caller.ask(Auth.RoleRevokePermission, { role, key, rangeEnd }, 'root'), ['x']],
    [
      'may only write',
      (caller) => caller.ask(Auth.RoleGrantPermission, { name: role, perm: perm(WRITE, key, rangeEnd) }, 'root'),
      ['x'],
    ],
  ])('ends on every stream, however many watches it has, if the user %s', async (_, revoke, stillReadable) => {
    const { caller } = await start();
    await caller.ask(Auth.RoleAdd, { name: 'other' }, 'root');
    await caller.ask(Auth.RoleGrantPermission, { name: 'other', perm: perm(READ, 'x') }, 'root');
    await caller.ask(Auth.UserGrantRole, { user: 'alice', role: 'other' }, 'root');
    const keys = ['a', 'x', 'b', 'b/1'];
    const taps = [caller.stream(Watch.Watch, 'alice'), caller.stream(Watch.Watch, 'alice')];
    for (const tap of taps) {
      for (const watched of keys) {
        tap.send(watch(watched));
        expect(await tap.next()).toMatchObject({ created: true, canceled: false });
      }
    }
    await revoke(caller);
    for (const written of keys) await caller.ask(KV.Put, put(written), 'root');
    for (const tap of taps) {
      // Each watch gets one response, which is either its cancellation or the event of its key.
      const received: string[] = [];
      for (const _ of keys) received.push(...(await tap.next())!.events.map(({ kv }) => kv!.key));
      expect(received).toEqual(stillReadable);
      tap.close();
    }
  });
});

it('keeps an open watch without a gap while its permission goes from readwrite to read', async () => {
  const { caller } = await start();
  const grant = (type: number) =>
    caller.ask(Auth.RoleGrantPermission, { name: 'reader', perm: perm(type, 'a', 'c') }, 'root');
  await grant(READWRITE);
  const tap = caller.stream(Watch.Watch, 'alice');
  tap.send(watch('a'));
  expect(await tap.next()).toMatchObject({ created: true, canceled: false });
  expect(await grant(READ)).toMatchObject({ ok: true });
  expect(await caller.ask(KV.Put, put('a'), 'alice')).toMatchObject({ text: '7 etcdserver: permission denied' });
  await caller.ask(KV.Put, put('a'), 'root');
  expect((await tap.next())?.events.length).toBe(1);
  tap.close();
});

describe('JSON Web Tokens', () => {
  it.each(['RS256', 'PS384', 'ES256', 'EdDSA', 'HS512'])(
    '%s tokens are issued, verified, and invalidated by a new password',
    async (method) => {
      const [file, secret] = keyFile(method);
      const { caller } = await start({ authToken: `jwt,sign-method=${method},priv-key=${file},ttl=1m` });
      expect((await caller.ask(KV.Range, range('a'), 'alice')).ok).toBe(true);
      const token = caller.tokenOf('alice')!;
      const [head, body, signature] = token.split('.') as [string, string, string];
      expect(JSON.parse(Buffer.from(head, 'base64url').toString())).toEqual({ alg: method, typ: 'JWT' });
      const claims = JSON.parse(Buffer.from(body, 'base64url').toString());
      expect(claims).toMatchObject({ username: 'alice', revision: 7 });

      const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
      const asRoot = encoded({ ...claims, username: 'root' });
      const hmac = (text: string): string => createHmac('sha256', readFileSync(file)).update(text).digest('base64url');
      const bytes = [...Buffer.from(signature, 'base64url')];
      const signedWith = (other: number[]): string => `${head}.${body}.${Buffer.from(other).toString('base64url')}`;
      const tricks = {
        'another body': `${head}.${asRoot}.${signature}`,
        'an empty signature': `${head}.${asRoot}.`,
        'the start of its signature': `${head}.${body}.${signature.slice(0, 8)}`,
        'no signature': `${encoded({ alg: 'none', typ: 'JWT' })}.${asRoot}.`,
        'the key as a secret': `${encoded({ alg: 'HS256' })}.${asRoot}.${hmac(`${encoded({ alg: 'HS256' })}.${asRoot}`)}`,
        'no token': 'a.b.c',
        'two parts': `${head}.${body}`,
        'a signature without its last byte': signedWith(bytes.slice(0, -1)),
        'a signature with one more byte': signedWith([...bytes, 0]),
        'another first byte': signedWith([bytes[0]! ^ 1, ...bytes.slice(1)]),
        'another last byte': signedWith([...bytes.slice(0, -1), bytes.at(-1)! ^ 1]),
      };
      for (const [trick, forged] of Object.entries(tricks)) {
        const outcome = await caller.ask(KV.Range, range('a'), `token:${forged}`);
        expect(outcome, trick).toEqual({ ok: false, text: '16 etcdserver: invalid auth token' });
      }
      if (secret !== null) {
        const sign = (claim: object): string => {
          const text = `${head}.${encoded(claim)}`;
          return `${text}.${createHmac('sha512', secret).update(text).digest('base64url')}`;
        };
        const ask = async (claim: object) => (await caller.ask(KV.Range, range('a'), `token:${sign(claim)}`)).ok;
        expect(await ask(claims)).toBe(true);
        expect(await ask({ ...claims, exp: Math.floor(Date.now() / 1000) - 1 })).toBe(false);
        expect(await ask({ username: 'alice', revision: 7 })).toBe(true);
        expect(await ask({ exp: claims.exp, revision: 7 })).toBe(false);
        expect(await ask({ exp: claims.exp, username: 'alice' })).toBe(false);
      }
      await caller.ask(Auth.RoleAdd, { name: 'new' }, 'root');
      expect((await caller.ask(KV.Range, range('a'), 'alice')).ok).toBe(true);
      await caller.ask(Auth.UserChangePassword, { name: 'alice', password: 'a' }, 'root');
      expect(await caller.ask(KV.Range, range('a'), 'alice')).toEqual({
        ok: false,
        text: '16 etcdserver: invalid auth token',
      });
      expect(await caller.login('alice', 'a')).toBe('OK');
      expect((await caller.ask(KV.Range, range('a'), 'alice')).ok).toBe(true);
    },
  );

  it('prevent the start of a member with invalid keys', async () => {
    const [file] = keyFile('ES256');
    for (const [authToken, why] of [
      [`jwt,sign-method=RS256,priv-key=${file}`, /RS256 does not support this type of key/],
      [`jwt,sign-method=RS256,priv-key=${join(dir, 'none')}`, /no key file/],
      ['jwt,sign-method=none,priv-key=x', /invalid auth options/],
    ] as const) {
      await expect(startTestMember({ authToken })).rejects.toThrow(why);
    }
  });
});

function keyFile(method: string): [string, Buffer | null] {
  const again = mkdtempSync(join(tmpdir(), 'keel-key-'));
  open.push(() => rmSync(again, { recursive: true, force: true }));
  const file = join(again, 'key');
  if (method.startsWith('HS')) {
    const secret = Buffer.from('a secret that nobody knows');
    writeFileSync(file, secret);
    return [file, secret];
  }
  const { privateKey } =
    method === 'EdDSA'
      ? generateKeyPairSync('ed25519')
      : method.startsWith('ES')
        ? generateKeyPairSync('ec', { namedCurve: 'P-256' })
        : generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(file, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  return [file, null];
}

describe('a member with auth enabled', () => {
  it('keeps its users and loses simple tokens at a restart', async () => {
    const { member, caller } = await start();
    caller.close();
    const again = await member.restart();
    open.splice(0, 1, () => again.stop());
    const after = new RawClient(again.endpoint);
    open.push(() => after.close());
    const token = caller.tokenOf('alice')!;
    expect(await after.ask(KV.Range, range('a'), `token:${token}`)).toEqual({
      ok: false,
      text: '16 etcdserver: invalid auth token',
    });
    expect(await after.login('alice', 'a')).toBe('OK');
    expect((await after.ask(KV.Range, range('a'), 'alice')).ok).toBe(true);
    expect(await after.ask(KV.Put, put('a'), 'alice')).toMatchObject({ ok: false });
  });

  it('delays logins after repeated wrong passwords', async () => {
    const { caller } = await start();
    const answers: string[] = [];
    // From the eleventh attempt on the delay doubles, so one of them comes too early.
    while (answers.at(-1) !== '2 etcdserver: too many requests') {
      answers.push(await caller.login('alice', `guess ${answers.length}`));
    }
    expect(answers.length).toBeGreaterThan(10);
    expect(new Set(answers.slice(0, -1))).toEqual(
      new Set(['3 etcdserver: authentication failed, invalid user ID or password']),
    );
    expect(await caller.login('root', 'r')).toBe('OK');
  });

  it('lets a user log in during a flood of logins of another', async () => {
    const { member } = await start();
    const logIn = (name: string, password: string) =>
      new Promise<string>((done) => {
        const ctx = { deadline: 0, remote: '127.0.0.1:1' };
        member.keel.member.auth.authenticate(name, password, ctx, {
          ok: () => done('OK'),
          fail: ({ code }) => done(code),
        });
      });
    const flood = Array.from({ length: 100 }, () => logIn('root', 'r'));
    const own = Array.from({ length: 17 }, () => logIn('alice', 'a'));
    expect(new Set(await Promise.all(own))).toEqual(new Set(['OK']));
    expect(new Set(await Promise.all(flood))).toEqual(new Set(['OK']));
  });

  it('writes callers and requests to the audit log, without secrets', needsSystem('posix'), async () => {
    const folder = mkdtempSync(join(tmpdir(), 'keel-audit-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'audit.jsonl');
    const { member, caller } = await start({ auditLogPath: file });
    await caller.ask(KV.Put, put('b/ü', { value: Buffer.from('a value') }), 'alice');
    await caller.ask(KV.Range, range('a', 'c'), 'alice');
    await caller.ask(Auth.UserChangePassword, { name: 'alice', password: 'a password' }, 'root');
    // The file is complete once the member has stopped.
    await member.keel.stop();
    const text = readFileSync(file, 'utf8');
    const lines = text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    const [denied, allowed, changed] = lines.slice(-3);
    expect(denied).toMatchObject({ user: 'alice', rpc: 'KV.Put', code: 7, message: 'etcdserver: permission denied' });
    expect(denied.remote).toMatch(/^127\.0\.0\.1:\d+$/);
    expect(allowed).toMatchObject({ user: 'alice', rpc: 'KV.Range', key: 'a', range_end: 'c', code: 0 });
    expect(changed).toMatchObject({ user: 'root', rpc: 'Auth.UserChangePassword', name: 'alice', code: 0 });
    expect(text).not.toMatch(/a value|a password|\$2a\$/);
    for (const user of ['root', 'alice']) expect(text).not.toContain(caller.tokenOf(user));
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });
});
