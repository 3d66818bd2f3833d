// @module-tag extended
/** `keelctl quota` and `keelctl limit` on real members. test/store/server/rules/ has the races and the clocks. */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { KV } from '../../src/base/wire/index.js';
import type { StartOptions } from '../../src/index.js';
import { del, opDel, opPut, opRange, put } from '../store/mvcc/support/requests.js';
import { RawClient } from '../support/clients/raw-client.js';
import { keelctlProgram, runKeelctl, runProgram } from '../support/programs/ctl.js';
import { addMember } from '../support/servers/cluster/membership.js';
import type { ClusterOptions } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import { Members } from '../support/servers/members.js';
import { PATIENCE_MS } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const STORED = 'The change is stored in the cluster.\n';
const KEY = '__keel/quotas//t/*/';
const SLOW = { timeout: PATIENCE_MS };

const ctl = (endpoint: string, ...args: string[]) =>
  runKeelctl({ args: ['--endpoints', endpoint, '--command-timeout=30s', ...args] });
const reservedKeys = async (endpoint: string): Promise<string[]> =>
  (await ctl(endpoint, 'get', '__keel/', '--prefix', '--keys-only')).out.split('\n').filter((line) => line !== '');

async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.start(options);
  onTestFinished(() => cluster.dispose());
  return cluster;
}

function useMembers(): Members {
  const members = new Members();
  onTestFinished(() => members.dispose());
  return members;
}

async function startAlone(members = useMembers(), options: StartOptions = {}, folder?: string): Promise<string> {
  const member = await members.start(options, folder);
  await member.ready;
  return member.clientUrls[0] as string;
}

/** Expects that a member rejects a second key of a tenant, and has the limit on ann. */
async function expectRules(endpoint: string): Promise<void> {
  expect((await ctl(endpoint, 'put', '/t/a/2', 'v')).err).toMatch(/quota/);
  expect((await ctl(endpoint, 'limit', 'list')).out).not.toContain('no limits');
}

test('limits and quotas outlast a crash of all members, and hold at a new member and after a restore', async () => {
  const cluster = await startCluster({ snapshotCount: 2, flags: ['--snapshot-catchup-entries=1'] });
  const [first, second] = cluster.endpoints as [string, string];
  expect(await ctl(first, 'quota', 'set', '/t/*/', '--keys=1', '--bytes=1.5MB')).toMatchObject({
    code: 0,
    out: `Set the quota of /t/*/: 1.5 MB, 1 key, any rate.\n${STORED}`,
  });
  expect((await ctl(second, 'limit', 'set', 'user:ann=0', '--for=24h')).out).toContain(STORED);
  await ctl(first, 'put', '/t/a/1', 'v');
  for (const endpoint of cluster.endpoints) await expectRules(endpoint);
  expect((await ctl(first, 'quota', 'list')).out).toMatch(
    / 1\.5 MB +1 +1 +- +3 +\/t\/a\/\n +1\.5 MB +1 +- +\/t\/\*\/\n$/,
  );

  for (const name of cluster.names) await cluster.kill9(name);
  await cluster.restart(...cluster.names);
  for (const endpoint of cluster.endpoints) await expectRules(endpoint);
  await expectRules((await addMember(cluster, 'm4', 'keel')).endpoint);

  const members = useMembers();
  const [file, restored] = [members.path('snapshot.db'), members.path('restored')];
  expect((await ctl(first, 'snapshot', 'save', file)).code).toBe(0);
  const args = [keelctlProgram.replace(/ctl\.js$/, 'utl.js'), 'snapshot', 'restore', file, `--data-dir=${restored}`];
  expect((await runProgram(process.execPath, { args })).code).toBe(0);
  await expectRules(await startAlone(members, {}, 'restored'));
});

test('without a leader, a quota acts at once, and the command says that it is not stored yet', async () => {
  const cluster = await startCluster({});
  const { endpoint } = cluster.member('m1');
  for (const name of ['m2', 'm3']) await cluster.kill9(name);
  expect(await ctl(endpoint, 'quota', 'set', '/t/*/', '--keys=0')).toMatchObject({
    code: 1,
    out: expect.stringMatching(/\nThe change is not stored: .*as soon as the cluster takes writes/),
    err: expect.stringMatching(/m2 has not confirmed the change: it does not respond; m3 /),
  });
  expect((await ctl(endpoint, 'quota', 'list')).err).toContain('Warning: a change is not stored');
  await cluster.restart('m2', 'm3');
  await expect.poll(() => reservedKeys(endpoint), SLOW).toEqual([KEY]);
  expect((await ctl(cluster.member('m3').endpoint, 'put', '/t/a/1', 'v')).err).toMatch(/quota/);
});

test(
  'beside etcd and Keel 0.12.0, the command names them, all hashes stay equal, and their deletes end no quota',
  needs('etcd', 'keel-previous'),
  async () => {
    const cluster = await startCluster({ kinds: ['etcd', 'keel-previous', 'keel'] });
    const [etcd, previous, keel] = cluster.endpoints as [string, string, string];
    expect(await ctl(previous, 'quota', 'list')).toMatchObject({
      code: 4,
      err: expect.stringContaining('Keel before 0.13.0'),
    });
    await expect
      .poll(() => ctl(cluster.endpoints.join(), 'quota', 'set', '/t/*/', '--keys=1'), SLOW)
      .toMatchObject({
        code: 1,
        out: expect.stringContaining(STORED),
        err: 'Error: m1 has not confirmed the change: it runs etcd, and enforces no quota; m2 has not confirmed the change: it runs an older Keel, and enforces no quota\n',
      });
    for (const endpoint of cluster.endpoints) {
      for (const key of ['A', 'z']) await ctl(endpoint, 'put', key, 'v');
      expect((await ctl(endpoint, 'del', '', '--prefix')).out).toBe(endpoint === keel ? '2\n' : '3\n');
      await expect.poll(() => reservedKeys(etcd), SLOW).toEqual([KEY]);
    }
    await ctl(keel, 'put', '/t/a/1', 'v');
    expect((await ctl(keel, 'put', '/t/a/2', 'v')).err).toMatch(/quota/);
    // A limit that is set at the older member is stored by the newer one.
    await ctl(previous, 'limit', 'set', 'user:ann=1');
    await expect.poll(() => reservedKeys(etcd), SLOW).toEqual(['__keel/limits/user:ann', KEY]);
    await ctl(previous, 'limit', 'remove', 'user:ann');
    expect((await ctl(keel, 'quota', 'remove', '/t/*/')).out).toContain(STORED);
    await expect.poll(() => reservedKeys(etcd), SLOW).toEqual([]);
    await cluster.converged();
    const { out } = await ctl(cluster.endpoints.join(), 'endpoint', 'hashkv', '-w=json');
    const hashes = (JSON.parse(out) as { HashKV: { hash: number } }[]).map(({ HashKV }) => HashKV.hash);
    expect(hashes).toEqual(Array(3).fill(hashes[0]));
  },
);

test('a delete around the reserved keys returns all previous values, also if they are sent in chunks', async () => {
  const url = await startAlone();
  const caller = new RawClient(new URL(url).host);
  onTestFinished(() => caller.close());
  await ctl(url, 'quota', 'set', '/t/*/', '--keys=1');
  const keys = ['A1', 'A2', 'A3', 'z1', 'z2', 'z3'];
  const rows = keys.map((key) => ({ key, value: expect.objectContaining({ length: 400_000 }) }));
  const fill = () => Promise.all(keys.map((key) => caller.ask(KV.Put, put(key, key.repeat(200_000)))));
  await fill();
  expect(await caller.ask(KV.DeleteRange, del('\0', '\0', true))).toMatchObject({
    value: { deleted: 6, prevKvs: rows },
  });
  await fill();
  const success = [
    opRange({ key: 'z', rangeEnd: 'z2' }),
    opDel('\0', '\0', true),
    opRange({ key: '\0', rangeEnd: '\0' }),
  ];
  const responses = [{ kvs: [rows[3]] }, { deleted: 6, prevKvs: rows }, { kvs: [{ key: KEY }] }];
  expect(await caller.ask(KV.Txn, { success })).toMatchObject({
    value: { responses: responses.map((response) => ({ response })) },
  });
});

test('export, make-mirror and undo leave the keys of limits and quotas alone', async () => {
  const members = useMembers();
  const [from, to] = [await startAlone(members, {}, 'from'), await startAlone(members, {}, 'to')];
  await ctl(from, 'put', 'a', 'old');
  await ctl(from, 'quota', 'set', '/t/*/', '--keys=1');
  await ctl(from, 'put', 'a', 'new');
  expect((await ctl(from, 'export', '')).out).not.toContain('__keel');
  expect((await ctl(from, 'export', '__keel/')).out).toContain(KEY);
  expect(await ctl(from, 'undo', '2..4', '--yes')).toMatchObject({ code: 0 });
  expect(JSON.parse((await ctl(from, 'get', '', '--prefix', '-w=json')).out).kvs).toMatchObject([
    { mod_revision: 3 },
    { value: btoa('old') },
  ]);

  const stop = new AbortController();
  spawn(process.execPath, [keelctlProgram, '--endpoints', from, 'make-mirror', to], { signal: stop.signal }).on(
    'error',
    () => {},
  );
  onTestFinished(() => stop.abort());
  await expect.poll(async () => (await ctl(to, 'get', 'a')).out, SLOW).toBe('a\nold\n');
  await ctl(from, 'limit', 'set', 'user:ann=1');
  await ctl(from, 'put', 'a', 'last');
  await expect.poll(async () => (await ctl(to, 'get', 'a')).out, SLOW).toBe('a\nlast\n');
  expect(await reservedKeys(to)).toEqual([]);
});

test('import rejects a file with the key of a quota, since members would restore the newer change', async () => {
  const members = useMembers();
  const url = await startAlone(members, {});
  const file = members.path('quotas');
  await ctl(url, 'quota', 'set', '/t/*/', '--keys=1');
  writeFileSync(file, (await ctl(url, 'export', '__keel/')).out);
  await ctl(url, 'quota', 'remove', '/t/*/');
  expect(await ctl(url, 'import', file)).toMatchObject({ code: 1, err: expect.stringContaining('keelctl quota set') });
  expect(await reservedKeys(url)).toEqual([]);
});

test('the JSON gateway sets and lists quotas, the audit log has the change, and the list is bounded', async () => {
  const members = useMembers();
  const auditLogPath = members.path('audit');
  const url = await startAlone(members, { auditLogPath });
  const post = async (body: object) =>
    (await fetch(`${url}/v3/keel/quota`, { method: 'POST', body: JSON.stringify(body) })).json();
  const pattern = btoa('/t/*/');
  expect(await post({ set: [{ pattern, keys: { max: 10 } }] })).toMatchObject({
    stored: true,
    quotas: [{ pattern, keys: { max: '10' } }],
  });
  for (const [quota, text] of [
    [{ pattern }, 'give a bound'],
    [{ pattern, bytes: { max: -1 } }, 'a bound must not be negative'],
    [{ pattern: btoa('/t*'), keys: {} }, 'a * stands for a whole segment'],
  ] as const)
    expect(await post({ set: [quota] })).toMatchObject({ code: 3, message: expect.stringContaining(text) });
  await expect
    .poll(() => readFileSync(auditLogPath, 'utf8'))
    .toContain('"rpc":"Keel.Quota","set":[{"pattern":"/t/*/","keys":10}]');

  const caller = new RawClient(new URL(url).host);
  onTestFinished(() => caller.close());
  for (let i = 0; i < 10_000; i += 100) {
    const success = Array.from({ length: 100 }, (_, j) => opPut(`/t/${i + j}/key`));
    await caller.ask(KV.Txn, { success });
  }
  await ctl(url, 'put', '/t/4711/more', 'v');
  const lines = (await ctl(url, 'quota', 'list')).out.trimEnd().split('\n');
  expect([lines.length, lines[1], lines[21]?.trim()]).toEqual([
    23,
    expect.stringMatching(/ 2 +10 .*\/t\/4711\/$/),
    '(9980 more)',
  ]);
  expect(JSON.parse((await ctl(url, 'quota', 'list', '--limit=1', '-w=json')).out)).toMatchObject({
    quotas: [{ pattern, bytes: null, keys: 10, bytes_per_second: null }],
    uses: [{ prefix: btoa('/t/4711/'), pattern, keys: 2, rejected: 0 }],
    prefixes: 10_000,
    stored: true,
  });
  expect((await ctl(url, 'quota', 'remove', '/t/')).err).toContain('/t/ had no quota');
});

test.each([
  [['set', '/a/'], 'at least one of --bytes, --keys and --bytes-per-second'],
  [['set', '/a/', '/b/', '--keys=1'], 'quota set needs one prefix'],
  [['set', '/a/', '--bytes=ten'], '--bytes must be a size, such as 100MB'],
  [['set', '/a/', '--bytes=99999TiB'], '--bytes must be a size'],
  [['set', '/a/', '--keys=-1'], '--keys must be a whole number'],
  [['set', '', '--keys=1'], 'the prefix is empty'],
  [['remove', '/a/*'], 'a * stands for a whole segment'],
  [['list', '--limit=0'], '--limit must be between 1 and 10000'],
])('quota refuses %j', async (args, text) => {
  expect(await ctl(await startAlone(), 'quota', ...args)).toMatchObject({
    code: 128,
    err: expect.stringContaining(text),
  });
});
