// @module-tag extended
/** `keelctl limit` and --client-limits on real members. limiter.test.ts has the rates and times. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Etcd3 } from 'etcd3';
import { expect, onTestFinished, test } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { Rpc } from '../../../src/base/wire/index.js';
import {
  Auth,
  CompareResult,
  Election,
  Health,
  Keel,
  KV,
  Lease,
  Lock,
  PermissionType,
  RPCS,
  shortNameOf,
  Watch,
  WatchCreateRequest,
  WatchKind,
} from '../../../src/base/wire/index.js';
import type { RunningMember, StartOptions } from '../../../src/index.js';
import { H2Client } from '../../support/clients/h2-client.js';
import type { Access } from '../../support/clients/raw-client.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { freePorts } from '../../support/network/ports.js';
import { findProgram } from '../../support/programs/binaries.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { Cluster } from '../../support/servers/cluster.js';
import { Members } from '../../support/servers/members.js';
import { Authority } from '../../support/tls/certificates.js';
import { needs } from '../../support/vitest/tiers.js';
import { perm, put, range } from '../auth/support/story.js';
import { compare, opDel } from '../mvcc/support/requests.js';

const TOO_MANY = '2 etcdserver: too many requests';
const REFUSED = { ok: false, text: TOO_MANY };
const ROOT = '--user=root:root';

function useMembers(): Members {
  const members = new Members();
  onTestFinished(() => members.dispose());
  return members;
}

async function start(options: StartOptions = {}, members = useMembers()): Promise<RunningMember> {
  const member = await members.start({ ...options, config: { bcryptCost: 4, ...options.config } });
  await member.ready;
  return member;
}

function connect(url: string, credentials?: Access): RawClient {
  const caller = new RawClient(new URL(url).host, credentials);
  onTestFinished(() => caller.close());
  return caller;
}

const urlOf = ({ clientUrls }: RunningMember): string => clientUrls[0] as string;
const ctl = (url: string, ...args: string[]) =>
  runKeelctl({ args: ['--endpoints', url, '--command-timeout=30s', ...args] });
const watchOf = (key: string) => ({ kind: WatchKind.CREATE, request: WatchCreateRequest.make({ key }) });

/** Turns authentication on, and logs the users in. They may use all keys, and the password of each is its name. */
async function addUsers(caller: RawClient, names: string[]): Promise<void> {
  await caller.ask(Auth.RoleAdd, { name: 'all' });
  await caller.ask(Auth.RoleGrantPermission, { name: 'all', perm: perm(PermissionType.READWRITE, '\0', '\0') });
  for (const name of ['root', ...names]) {
    await caller.ask(Auth.UserAdd, { name, password: name });
    await caller.ask(Auth.UserGrantRole, { user: name, role: name === 'root' ? 'root' : 'all' });
  }
  await caller.ask(Auth.AuthEnable, {});
  for (const name of ['root', ...names]) await caller.login(name, name);
}

test('a limit holds at all members, also at one that was down or was restarted', async () => {
  const members = useMembers();
  const urls = (await freePorts(3)).map((port) => [`http://127.0.0.1:${port}`]);
  const initialCluster = urls.map((peerUrls, i) => ({ name: `m${i}`, peerUrls }));
  const startOne = (i: number) =>
    start(
      { config: { name: `m${i}`, initialCluster, listenPeerUrls: urls[i]!, advertisePeerUrls: urls[i]! } },
      members,
    );
  const all = await Promise.all([startOne(0), startOne(1), startOne(2)]);
  const first = urlOf(all[0]);
  await expect.poll(async () => (await ctl(first, 'limit', 'list')).out.match(/no limits/g)).toHaveLength(3);
  expect((await ctl(first, 'limit', 'set', 'address:127.0.0.1=0', '--for=10m')).code).toBe(0);
  for (const member of all) expect(await connect(urlOf(member)).ask(KV.Put, put('a'))).toEqual(REFUSED);
  await all[2].stop();
  expect(await ctl(first, 'limit', 'set', 'user:ann=5')).toMatchObject({
    code: 1,
    err: expect.stringMatching(
      /^Warning: user ann does not exist.*\nError: m2 has not confirmed the change: it does not respond\n$/,
    ),
  });
  await startOne(2);
  await expect.poll(async () => (await ctl(first, 'limit', 'list')).err).toBe('');
  const limits = [
    { client: 'user:ann', calls_per_second: 5, refused: 0 },
    { client: 'address:127.0.0.1', calls_per_second: 0, refused: 1 },
  ];
  expect(JSON.parse((await ctl(first, 'limit', 'list', '-w', 'json')).out)).toMatchObject({
    members: [{ name: 'm0', limits }, { limits }, { name: 'm2', limits: limits.map(({ client }) => ({ client })) }],
  });
  expect((await ctl(first, 'top')).out).toMatch(/\n +m1 +0 +\d+m\d+s +1 +address:127\.0\.0\.1\n/);
  await ctl(first, 'limit', 'remove', 'address:127.0.0.1');
  expect(await connect(urlOf(all[1])).ask(KV.Put, put('a'))).toMatchObject({ ok: true });
});

test('a limit of 0 refuses every rpc, as gRPC and as JSON, except revokes, renewals, probes and the calls of the operator', async () => {
  const member = await start({ clientLimits: 'address:127.0.0.1=0' });
  const url = urlOf(member);
  const caller = connect(url);
  const passes = async (rpc: Rpc): Promise<boolean> => {
    const request = rpc === Watch.Watch ? watchOf('a') : { key: 'a', action: 1 };
    const outcome = await caller.first(rpc, request, null);
    const isRefused = !outcome.ok && outcome.text === TOO_MANY;
    for (const path of rpc === Auth.Authenticate ? [] : rpc.gateway) {
      const response = await fetch(url + path, { method: 'POST', body: '{"action": 1}' });
      expect([path, (await response.text()).includes('too many requests')]).toEqual([path, isRefused]);
    }
    return !isRefused;
  };
  const passed = await Promise.all(RPCS.map(passes));
  const exempt = [
    Lease.LeaseRevoke,
    Lease.LeaseKeepAlive,
    Auth.Authenticate,
    ...Object.values(Health),
    // The calls inside of it are refused: see batch.test.ts.
    Keel.Batch,
    Keel.Top,
    Keel.Limit,
    Keel.Quota,
  ];
  expect(RPCS.filter((_, i) => passed[i]).map(shortNameOf)).toEqual(exempt.map(shortNameOf));
  expect((await ctl(url, 'endpoint', 'health')).code).toBe(0);
  for (const key of ['/registry/health', '/kubernetes.io/health', '/health'])
    expect(await caller.ask(KV.Range, range(key))).toMatchObject({ ok: true });
  expect(await caller.ask(KV.Range, range('health', '\0'))).toEqual(REFUSED);
  for (const path of ['/health', '/livez', '/readyz']) expect((await fetch(url + path)).status).toBe(200);
  expect(await (await fetch(`${url}/metrics`)).text()).toMatch(
    /^keel_client_limits 1$[\s\S]*^keel_client_limit_refused_calls_total [1-9]\d+$/m,
  );
});

test('a limit of 0 ends the streams of a user, also of a deleted one, and leaves those of others', async () => {
  const members = useMembers();
  const auditLogPath = members.path('audit');
  const member = await start({ auditLogPath }, members);
  const url = urlOf(member);
  const caller = connect(url);
  await addUsers(caller, ['ann', 'bob']);
  for (const id of [1n, 2n]) await caller.ask(Lease.LeaseGrant, { id, ttl: 600 }, 'root');
  await caller.ask(Election.Campaign, { name: 'post', lease: 1n, value: Buffer.from('bob') }, 'bob');
  const waiting = caller.first(Lock.Lock, { name: 'post', lease: 2n }, 'ann');
  const observer = caller.stream(Election.Observe, 'ann');
  observer.send({ name: 'post' });
  expect((await observer.next())?.kv?.value.toString()).toBe('bob');
  const streams = [caller.stream(Watch.Watch, 'ann'), caller.stream(Watch.Watch, 'bob')] as const;
  for (const stream of streams) {
    stream.send(watchOf('a'));
    await stream.next();
  }
  await expect.poll(() => member.member.watch.watcherCount).toBe(4);
  await caller.ask(Auth.UserDelete, { name: 'ann' }, 'root');
  expect((await ctl(url, ROOT, 'limit', 'set', 'user:ann=0')).code).toBe(0);
  expect(member.member.watch.watcherCount).toBe(1);
  expect(await waiting).toEqual(REFUSED);
  await expect(observer.next()).rejects.toThrow(new Error(TOO_MANY));
  await caller.ask(KV.Put, put('a'), 'bob');
  expect((await streams[1].next())?.events).toHaveLength(1);
  const lines = () =>
    readFileSync(auditLogPath, 'utf8')
      .split('\n')
      .filter((line) => line.includes('user:ann=0'))
      .map((line) => JSON.parse(line));
  await expect.poll(lines).toHaveLength(4);
  expect(lines()).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ user: 'root', rpc: 'Keel.Limit', set: ['user:ann=0'], seconds: 3600 }),
      expect.objectContaining({ user: 'ann', rpc: 'Watch.Watch', code: 2, client_limit: 'user:ann=0' }),
    ]),
  );
});

test('a limit of 0 ends the watches of a client that has stopped reading', async () => {
  const member = await start();
  const frozen = new H2Client(new URL(urlOf(member)).host, { pace: 'frozen' });
  onTestFinished(() => frozen.close());
  frozen.stream(Watch.Watch.path).send(Watch.Watch.request.encode(watchOf('a')));
  await expect.poll(() => member.member.watch.watcherCount).toBe(1);
  const caller = connect(urlOf(member));
  await caller.ask(KV.Put, put('a', { value: Buffer.alloc(1_000_000) }));
  await caller.ask(Keel.Limit, { set: ['address:127.0.0.1=0'] });
  expect(member.member.watch.watcherCount).toBe(0);
});

test('a client that is cut off can give back its leases and its places in locks and elections, and nothing else', async () => {
  const caller = connect(urlOf(await start()));
  for (const id of [0xabn, 7n]) await caller.ask(Lease.LeaseGrant, { id, ttl: 600 });
  const held = ['delete/ab', 'decimal/171', 'txn/ab', 'unlock/ab', 'resign/ab'];
  for (const key of [...held, 'name', 'other/7']) await caller.ask(KV.Put, put(key, { lease: 0xabn }));
  await caller.ask(KV.Put, put('unleased/0'));
  await caller.ask(Keel.Limit, { set: ['address:127.0.0.1=0'] });
  const guarded = { compare: [compare({ key: 'txn/ab', result: CompareResult.GREATER })], success: [opDel('txn/ab')] };
  const refused = await Promise.all([
    ...['name', 'other/7', 'unleased/0', 'missing/ab'].map((key) => caller.ask(KV.DeleteRange, { key })),
    caller.ask(KV.DeleteRange, { key: 'delete/ab', rangeEnd: 'z' }),
    caller.ask(KV.Txn, { ...guarded, failure: [opDel('name')] }),
    caller.ask(KV.Txn, { success: [opDel('txn/ab'), opDel('name')] }),
    caller.ask(KV.Txn, { ...guarded, compare: [compare({ key: 'a', rangeEnd: 'z' })] }),
  ]);
  expect(refused).toEqual(refused.map(() => REFUSED));
  const passed = [
    await caller.ask(KV.DeleteRange, { key: 'delete/ab' }),
    await caller.ask(KV.DeleteRange, { key: 'decimal/171' }),
    await caller.ask(KV.Txn, guarded),
    await caller.ask(Lock.Unlock, { key: 'unlock/ab' }),
    await caller.ask(Election.Resign, { leader: { name: 'resign', key: 'resign/ab', rev: 6, lease: 0xabn } }),
    await caller.ask(Lease.LeaseRevoke, { id: 7n }),
  ];
  expect(passed).toMatchObject(passed.map(() => ({ ok: true })));
  expect(await caller.ask(Lease.LeaseRevoke, { id: 7n })).toMatchObject({
    text: expect.stringContaining('not found'),
  });
});

test('the package etcd3 opens all its watches under a limit, and they continue after a limit of 0', async () => {
  const url = urlOf(await start({ clientLimits: 'address:127.0.0.1=4' }));
  const client = new Etcd3({ hosts: url });
  onTestFinished(() => client.close());
  const watchers = await Promise.all(Array.from({ length: 8 }, () => client.watch().key('a').create()));
  const events = Promise.all(watchers.map((watcher) => once(watcher, 'put')));
  for (const rate of [0, 1000]) await ctl(url, 'limit', 'set', `address:127.0.0.1=${rate}`);
  await client.put('a').value('1');
  expect(await events).toHaveLength(8);
});

test('etcdctl renews and revokes a lease with a password under a limit of 0', needs('etcdctl'), async () => {
  const url = urlOf(await start());
  const caller = connect(url);
  await addUsers(caller, ['ann']);
  await caller.ask(Lease.LeaseGrant, { id: 1n, ttl: 600 }, 'ann');
  expect((await ctl(url, ROOT, 'limit', 'set', 'user:ann=0')).err).toBe('');
  const flags = ['--endpoints', url, '--user=ann:ann', '--dial-timeout=30s', '--command-timeout=30s'];
  const lease = (...args: string[]) => promisify(execFile)(findProgram('etcdctl')!, [...flags, 'lease', ...args]);
  expect((await lease('keep-alive', '--once', '1')).stdout).toContain('keepalived');
  expect((await lease('revoke', '1')).stdout).toContain('revoked');
});

test('a member warns of a configured limit on a user that does not exist', async () => {
  const lines: LogLine[] = [];
  await start({ clientLimits: 'user:ann=1,address:10.0.0.7=1', logger: memoryLogger(lines) });
  expect(JSON.stringify(lines).match(/--client-limits: user \S+ does not exist/g)).toEqual([
    '--client-limits: user ann does not exist',
  ]);
});

test('only root sets limits, also while it is cut off, and a client that is cut off can log in and renew', async () => {
  const url = urlOf(await start());
  const caller = connect(url);
  await addUsers(caller, ['ann']);
  await caller.ask(Lease.LeaseGrant, { id: 1n, ttl: 600 }, 'ann');
  expect((await ctl(url, '--user=ann:ann', 'limit', 'list')).err).toBe('Error: etcdserver: permission denied\n');
  const name = 'é\x1b[2J\u009b';
  await ctl(url, ROOT, 'limit', 'set', 'user:root=0', 'user:ann=0', 'address:127.0.0.1=0', `user:${name}=1`);
  const logins = await Promise.all(Array.from({ length: 40 }, () => caller.login('ann', 'ann')));
  expect(new Set(logins)).toEqual(new Set(['OK', TOO_MANY]));
  expect(await caller.first(Lease.LeaseKeepAlive, { id: 1n }, 'ann')).toMatchObject({ value: { ttl: 600 } });
  expect((await ctl(url, ROOT, 'get', 'a')).err).toContain('too many requests');
  for (const args of [['limit', 'list'], ['limit', 'list', '-w=table'], ['limit', 'list', '-w=json'], ['top']]) {
    const text = Buffer.from((await ctl(url, ROOT, ...args)).out, 'latin1').toString();
    expect(text).toMatch(/user:é\\(x1b|u001b)\[2J\\u009b/);
    expect(text.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  }
  await ctl(url, ROOT, 'limit', 'remove', 'user:root', 'address:127.0.0.1');
  expect((await ctl(url, ROOT, 'get', 'a')).code).toBe(0);
});

test('the name in a certificate is the same user to limits, top and the audit log, with or without authentication', async () => {
  const ca = Authority.make();
  onTestFinished(() => ca.remove());
  const server = ca.issue('server', { commonName: 'server', hosts: ['127.0.0.1'] });
  const members = useMembers();
  const auditLogPath = members.path('audit');
  const clientTls = { certFile: server.cert, keyFile: server.key, trustedCaFile: ca.caFile, clientCertAuth: true };
  const listenClientUrls = ['https://127.0.0.1:0', 'http://127.0.0.1:0'];
  const { clientUrls } = await start(
    { listenClientUrls, clientTls, auditLogPath, clientLimits: 'user:ann=0' },
    members,
  );
  const { cert, key } = ca.issue('ann', { commonName: 'ann' });
  const credentials = { ca: readFileSync(ca.caFile), key: readFileSync(key), cert: readFileSync(cert) };
  const ann = connect(clientUrls[0]!, credentials);
  expect(await ann.ask(KV.Put, put('a'))).toEqual(REFUSED);
  await addUsers(connect(clientUrls[1]!), ['ann']);
  expect(await ann.ask(KV.Put, put('a'))).toEqual(REFUSED);
  const { users } = JSON.parse((await ctl(clientUrls[1]!, ROOT, 'top', '-w=json', '--sort=errors')).out);
  expect(users[0]).toMatchObject({ name: 'ann', errors: 2 });
  await expect.poll(() => readFileSync(auditLogPath, 'utf8').match(/"user":"ann","rpc":"KV.Put"/g)).toHaveLength(2);
});

test.each([
  [['set'], 'limit set needs a limit'],
  [['set', 'ann=5'], 'invalid client "ann": write user:NAME or address:IP'],
  [['set', 'user:ann=5', '--for=0'], '--for must be above 0'],
  [['remove', 'address:10.0.0.7:2379'], 'give one IP address, without a port'],
  [['list', 'user:ann'], 'unexpected argument "user:ann"'],
])('limit refuses %j', async (args, text) => {
  expect(await ctl('127.0.0.1:1', 'limit', ...args)).toMatchObject({ code: 128, err: expect.stringContaining(text) });
});

test('a member refuses an invalid limit, in a request and at its start', async () => {
  const caller = connect(urlOf(await start()));
  expect(await caller.ask(Keel.Limit, { set: ['user:ann=1', 'bob=1'] })).toMatchObject({
    text: '3 keel: invalid client "bob": write user:NAME or address:IP',
  });
  expect(await caller.ask(Keel.Limit, {})).toMatchObject({ value: { members: [{ limits: [] }] } });
  await expect(start({ clientLimits: 'user:ann' })).rejects.toThrow('--client-limits: invalid limit "user:ann"');
});

test('limit names the members that run etcd', needs('etcd', 'keel-previous'), async () => {
  const cluster = await Cluster.start({ kinds: ['etcd', 'keel-previous', 'keel'] });
  onTestFinished(() => cluster.dispose());
  const { code, err } = await ctl(cluster.member('m1').endpoint, 'limit', 'list');
  expect([code, err]).toEqual([4, expect.stringContaining('limit needs Keel, and this server is etcd')]);
  const set = () => ctl(cluster.endpoints.join(','), 'limit', 'set', 'user:ann=5');
  await expect.poll(set).toMatchObject({
    code: 1,
    out: expect.stringMatching(/m2 +5 .*user:ann\n.*m3 +5 .*user:ann\nThe change is stored in the cluster.\n$/),
    err: expect.stringMatching(/m2 runs an older Keel, which forgets .*\n.*m1 .*: it runs etcd\n$/),
  });
});
