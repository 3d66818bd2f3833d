// @module-tag extended
/** `keelctl top` and the rpc Keel.Top behind it, on members in this process. */
import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  Auth,
  FilterType,
  Keel,
  KV,
  Lease,
  PermissionType,
  SortOrder,
  SortTarget,
  Watch,
  WatchCreateRequest,
  WatchKind,
} from '../../../src/base/wire/index.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { freePorts } from '../../support/network/ports.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { Cluster } from '../../support/servers/cluster.js';
import { extended, needs } from '../../support/vitest/tiers.js';
import { perm, put, putOp, range, txn } from '../auth/support/story.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

const NO_OPTIONS = { metadata: null, timeoutMs: 0 };

type Row = { name: string; keys_read: number };

async function start(config: Parameters<typeof startTestMember>[0] = {}): Promise<TestMember> {
  const member = await startTestMember({ bcryptCost: 4, ...config });
  onTestFinished(() => member.stop());
  return member;
}

function connect({ endpoint }: TestMember): RawClient {
  const caller = new RawClient(endpoint);
  onTestFinished(() => caller.close());
  return caller;
}

const top = ({ endpoint }: { endpoint: string }, ...args: string[]) =>
  runKeelctl({ args: ['--endpoints', endpoint, '--command-timeout=30s', 'top', ...args] });
const figures = async (member: TestMember, ...args: string[]) =>
  JSON.parse((await top(member, '-w', 'json', ...args)).out);
const watchOf = (key: string, rangeEnd = '') => ({
  kind: WatchKind.CREATE,
  request: WatchCreateRequest.make({ key, rangeEnd }),
});

async function fill(caller: RawClient, prefix: string, keys: number, lease = 0n): Promise<void> {
  for (let at = 0; at < keys; at += 100) {
    const puts = Array.from({ length: 100 }, (_, i) => putOp(put(`${prefix}${at + i}`, { lease })));
    await caller.ask(KV.Txn, txn(puts));
  }
}

/** Turns authentication on. All users may use all keys, and the password of each is its name. */
async function addUsers(caller: RawClient, names: string[]): Promise<void> {
  await caller.ask(Auth.RoleAdd, { name: 'all' });
  await caller.ask(Auth.RoleGrantPermission, { name: 'all', perm: perm(PermissionType.READWRITE, '\0', '\0') });
  for (const name of ['root', ...names]) {
    await caller.ask(Auth.UserAdd, { name, password: name });
    await caller.ask(Auth.UserGrantRole, { user: name, role: name === 'root' ? 'root' : 'all' });
  }
  await caller.ask(Auth.AuthEnable, {});
}

test('top adds up all members, and names a member that it cannot count', async () => {
  const urls = (await freePorts(3)).map((port) => [`http://127.0.0.1:${port}`]);
  const initialCluster = urls.map((peerUrls, i) => ({ name: `m${i}`, peerUrls }));
  const members = await Promise.all(
    initialCluster.map(({ name, peerUrls }) =>
      start({ name, initialCluster, listenPeerUrls: peerUrls, advertisePeerUrls: peerUrls }),
    ),
  );
  const [first, , last] = members as [TestMember, TestMember, TestMember];
  for (const [i, member] of members.entries()) {
    const caller = connect(member);
    await caller.ask(KV.Put, put(`/shop/orders/${i}`, { value: Buffer.from('a secret') }));
    await caller.ask(KV.Txn, txn([putOp(put('/shop/orders/x', { lease: 404n }))]));
    await caller.ask(KV.Range, range('/shop/orders/', '/shop/orders0'));
  }
  const sum = { name: '/shop/orders/', calls: 9, keys_read: 1 + 2 + 3, errors: 3, estimated: false };
  await expect.poll(async () => (await figures(first)).prefixes).toMatchObject([sum]);
  await last.keel.stop();
  await expect
    .poll(async () => (await top(first)).out)
    .toMatch(/^Last \d+ s of m0, m1\n.*\nm2 is not counted: it does not respond\n/);
  const { out } = await top(first, '--sort=keys', '--limit=1');
  expect(out).toMatch(
    /\nLOAD +CALLS +IN +OUT +KEYS READ +ERRORS +WATCHES +BACKLOG +CALL\n +\d+% +\d+ +\d+ B +\d+ B +3 +\d+ +0 +0 +KV.Range\n\n/,
  );
  expect(out).not.toContain('secret');
});

test('top shows open watches, the bytes of their events, and the backlog of a client that does not read', async () => {
  const member = await start();
  const { dialer } = member.keel;
  const { path, request } = Watch.Watch;
  const stream = dialer.dial('local').stream(path, { metadata: null, timeoutMs: 0 }, { message() {}, end() {} });
  for (const key of ['/stuck/a', '/quiet/a', '/quiet/b']) stream.send(request.encode(watchOf(key)));
  stream.pause();
  const byWatches = async () => (await figures(member, '--sort=watches')).prefixes;
  await expect.poll(byWatches).toMatchObject([{ name: '/quiet/', watches: 2 }, { watches: 1 }]);
  const caller = connect(member);
  for (let i = 0; i < 5; i++) await caller.ask(KV.Put, put('/stuck/a', { value: Buffer.alloc(1_100_000) }));
  const { prefixes, clients } = await figures(member, '--sort=backlog');
  expect(prefixes[0]).toMatchObject({ name: '/stuck/', watches: 1, backlog: 4 });
  expect(prefixes[0].bytes_out).toBeGreaterThan(1_100_000);
  expect(clients[0]).toMatchObject({ name: 'in-process', watches: 3, backlog: 4 });
  stream.cancel();
  expect((await figures(member)).total.watches).toBe(0);
});

test('top counts the keys that a range looks at, also if it returns few of them', async () => {
  const member = await start();
  const caller = connect(member);
  const reads = {
    '/all/': {},
    '/counted/': { countOnly: true },
    '/sorted/': { limit: 1, sortOrder: SortOrder.DESCEND },
    '/page/': { limit: 10 },
  };
  for (const [prefix, fields] of Object.entries(reads)) {
    await fill(caller, prefix, 1200);
    await caller.ask(KV.Range, { ...range(prefix, `${prefix}~`), ...fields });
  }
  const { prefixes } = await figures(member);
  const keysRead = Object.fromEntries(prefixes.map((row: Row) => [row.name, row.keys_read]));
  // One key beyond the limit tells whether there are more.
  expect(keysRead).toEqual({ '/all/': 1200, '/counted/': 1200, '/sorted/': 1200, '/page/': 11 });
});

describe('work that leads to a small response, or to none, ranks above a hundred small reads', () => {
  const KEYS = 8000;
  const [key, rangeEnd] = ['/pods/', '/pods0'];
  const WORK: Record<string, (member: TestMember, caller: RawClient) => Promise<unknown>> = {
    'a list that its client gives up': async ({ keel }) => {
      const request = KV.Range.request.encode({ key, rangeEnd, limit: 1, sortTarget: SortTarget.VALUE, sortOrder: 1 });
      const outcomes: unknown[] = [];
      for (let i = 0; i < 10; i++) {
        const call = keel.dialer
          .dial('local')
          .unary(KV.Range.path, request, NO_OPTIONS, (status) => outcomes.push(status));
        // The list needs a turn for each thousand keys.
        for (let turn = 0; turn < 5; turn++) await setImmediate();
        call.cancel();
      }
      expect(outcomes).toEqual([]);
    },
    'a large delete': (_, caller) => caller.ask(KV.DeleteRange, { key, rangeEnd }),
    'the revocation of a lease with many keys': (_, caller) => caller.ask(Lease.LeaseRevoke, { id: 7n }),
    'a replay whose events are all filtered out': async (member, caller) => {
      const stream = caller.stream(Watch.Watch);
      onTestFinished(() => stream.close());
      const request = WatchCreateRequest.make({ key, rangeEnd, startRevision: 1, filters: [FilterType.NOPUT] });
      for (let i = 0; i < 10; i++) stream.send({ kind: WatchKind.CREATE, request });
      for (let i = 0; i < 10; i++) await stream.next();
      await expect.poll(() => member.keel.member.watch.unsyncedCount).toBe(0);
    },
  };

  test.each(Object.entries(WORK))('%s', async (_, work) => {
    const first = await start();
    const filler = connect(first);
    await filler.ask(Lease.LeaseGrant, { id: 7n, ttl: 6000 });
    await fill(filler, key, KEYS, 7n);
    // A restart forgets the work of filling.
    const member = await first.restart();
    const polite = connect(member);
    for (let i = 0; i < 100; i++) await polite.ask(KV.Range, range('/config'));
    await work(member, connect(member));
    const { connections } = await figures(member);
    expect(connections[0].calls).toBeLessThan(100);
    expect(connections[1].calls).toBe(100);
  });
});

test('in an idle cluster nobody has a load, not even with open watches', async () => {
  const member = await start();
  const stream = connect(member).stream(Watch.Watch);
  onTestFinished(() => stream.close());
  stream.send(watchOf('/idle/a'));
  await stream.next();
  const { out } = await top(member);
  expect(new Set(out.match(/\d+%/g))).toEqual(new Set(['0%']));
});

test('with authentication only root may see the figures, and names stay text on a terminal', async () => {
  const member = await start();
  const caller = connect(member);
  const name = 'é\x1b[2J\u009b';
  await addUsers(caller, [name]);
  await caller.login(name, name);
  await caller.ask(KV.Put, put('/\x1b]0;x\x07\xff/a'), name);
  expect(await caller.ask(Keel.Top, {}, name)).toEqual({ ok: false, text: '7 etcdserver: permission denied' });
  expect(await top(member)).toMatchObject({ code: 1, err: 'Error: etcdserver: user name is empty\n' });
  for (const format of ['simple', 'table', 'json']) {
    const text = Buffer.from((await top(member, '--user=root:root', '-w', format)).out, 'latin1').toString();
    expect(text).toMatch(/é\\(x1b|u001b)\[2J\\u009b/);
    expect(text.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  }
});

test('on a terminal top fills the screen, and refreshes until it is interrupted', extended, async () => {
  const member = await start();
  const caller = connect(member);
  for (let i = 0; i < 30; i++) await caller.ask(KV.Put, put(`/${'long'.repeat(20)}${i}/a`));
  const args = ['--endpoints', member.endpoint, 'top'];
  const { code, out } = await runKeelctl({ args, screen: { rows: 30, columns: 90 }, interrupt: /Keel.Top/ });
  const frames = out.split('\x1b[H\x1b[J').slice(1);
  expect([code, frames.length]).toEqual([0, 2]);
  for (const frame of frames) expect(frame).toMatch(/^(.{0,90}\n){29}$/);
});

test.each([
  [['--sort=size'], '--sort must be one of load, calls, in, out, keys, errors, watches, backlog'],
  [['--limit=101'], '--limit must be between 1 and 100'],
  [['/registry'], 'unexpected argument "/registry". Usage: top [options]'],
])('top refuses %j', async (args, text) => {
  expect(await top({ endpoint: '127.0.0.1:1' }, ...args)).toMatchObject({ code: 128, err: `Error: ${text}\n` });
});

test('top says that it needs Keel, and counts the Keels of a mixed cluster', needs('etcd'), async () => {
  const cluster = await Cluster.start({ kind: 'keel', kinds: ['etcd', 'keel'], size: 2 });
  onTestFinished(() => cluster.dispose());
  await cluster.leader();
  expect(await top(cluster.member('m1'))).toMatchObject({ code: 4, err: expect.stringContaining('top needs Keel') });
  const both = { endpoint: cluster.endpoints.join(',') };
  await expect.poll(async () => (await top(both)).out).toContain('m1 is not counted: it runs etcd');
});

describe('beside ordinary traffic on 3,000 other prefixes, top names first', extended, () => {
  /** Calls `one` so many times, 50 at a time. */
  async function repeat(count: number, one: (i: number) => Promise<unknown>): Promise<void> {
    for (let at = 0; at < count; at += 50)
      await Promise.all(Array.from({ length: Math.min(50, count - at) }, (_, i) => one(at + i)));
  }
  const CULPRITS: Record<string, (caller: RawClient, user: string, prefix: string) => Promise<unknown>> = {
    'a list loop': (caller, user, prefix) =>
      repeat(150, () => caller.ask(KV.Range, { ...range(prefix, `${prefix}~`), keysOnly: true }, user)),
    'a flood of writes': (caller, user, prefix) => repeat(2000, (i) => caller.ask(KV.Put, put(`${prefix}${i}`), user)),
    'thousands of watches': async (caller, user, prefix) => {
      const stream = caller.stream(Watch.Watch, user);
      onTestFinished(() => stream.close());
      for (let i = 0; i < 3000; i++) stream.send(watchOf(`${prefix}${i}`));
      for (let i = 0; i < 3000; i++) await stream.next();
    },
    'a flood of logins': (caller, user) => repeat(2000, () => caller.login(user, user)),
  };

  test.each(Object.entries(CULPRITS))('the user of %s', async (kind, misbehave) => {
    const member = await start();
    const users = Array.from({ length: 11 }, (_, i) => `app${i}`);
    const drawn = Math.floor(Math.random() * users.length);
    const [culprit, prefix] = [users[drawn] as string, `/tenants/${drawn}x/`];
    const setUp = connect(member);
    await fill(setUp, prefix, 1000);
    await addUsers(setUp, users);
    await Promise.all(
      users.map(async (user, u) => {
        const caller = connect(member);
        await caller.login(user, user);
        const ordinary = (i: number) => {
          const key = `/tenants/${u * 1000 + i}/state`;
          return i % 10 === 0 ? caller.ask(KV.Put, put(key), user) : caller.ask(KV.Range, range(key), user);
        };
        if (user !== culprit) return repeat(300, ordinary);
        // It begins when the tables are full.
        await expect.poll(() => member.keel.member.revision).toBeGreaterThan(100);
        await misbehave(caller, user, prefix);
      }),
    );
    const found = await figures(member, '--user=root:root');
    expect(found.users[0].name).toBe(culprit);
    expect(found.connections[0].load).toBe(found.users[0].load);
    if (kind === 'a flood of logins') expect(found.calls[0].name).toBe('Auth.Authenticate');
    else expect(found.prefixes[0].name).toBe(prefix);
  });
});
