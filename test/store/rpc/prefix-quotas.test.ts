/** What clients see of a quota. test/store/server/prefix-quotas/ has the rules themselves. */
import { Etcd3, isRecoverableError } from 'etcd3';
import { expect, onTestFinished, test } from 'vitest';
import type { QuotaRule } from '../../../src/base/store/quota-rules.js';
import { Election, KV, Lock } from '../../../src/base/wire/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { storeError } from '../../../src/kube/apiserver/registry/store-error.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { Members } from '../../support/servers/members.js';
import { put } from '../auth/support/story.js';
import { rule } from '../server/prefix-quotas/support.js';

const FULL =
  'keel: quota exceeded: "t/a/" has a quota of 1 keys; delete keys, or have it raised with `keelctl quota set`';

/** Starts a member on which `t/a/` is full. */
async function start(...more: QuotaRule[]) {
  const members = new Members();
  const running = await members.start({ config: { bcryptCost: 4 } });
  await running.ready;
  running.member.quotas.setRules([rule('t/*/', { keys: 1 }), ...more]);
  const url = running.clientUrls[0]!;
  const client = new KeelClient({ endpoints: url });
  const caller = new RawClient(new URL(url).host);
  onTestFinished(async () => {
    caller.close();
    await client.close();
    await members.dispose();
  });
  await client.put('t/a/1', '');
  return { url, client, caller };
}

test('a put, a Lock and a Campaign beyond a quota get the same status, which names the prefix and its quota', async () => {
  const { url, caller } = await start();
  const rejected = { ok: false, text: `9 ${FULL}` };
  expect(await caller.ask(KV.Put, put('t/a/2'))).toEqual(rejected);
  expect(await caller.ask(Lock.Lock, { name: 't/a/lock' })).toEqual(rejected);
  expect(await caller.ask(Election.Campaign, { name: 't/a/post' })).toEqual(rejected);
  const response = await fetch(`${url}/v3/kv/put`, { method: 'POST', body: JSON.stringify({ key: btoa('t/a/2') }) });
  expect([response.status, await response.json()]).toMatchObject([400, { code: 9, message: FULL }]);
});

test("keel/client reports a quota at once and as certain, and keel kube's API as Forbidden", async () => {
  const { client } = await start();
  const rejected = { code: 'ERR_QUOTA_EXCEEDED', message: FULL, mayHaveHappened: false };
  const err = await client.put('t/a/2', '').catch((thrown) => thrown);
  expect(err).toMatchObject(rejected);
  expect(storeError(err)).toMatchObject({ code: 403, message: FULL });
  await expect(client.withLock('t/a/lock', () => {})).rejects.toMatchObject(rejected);
  await expect(client.register('t/a/service', '')).rejects.toMatchObject(rejected);
  await expect(client.text().putAll([['t/a/2', '']])).rejects.toMatchObject({
    code: rejected.code,
    written: 0,
    inDoubt: 0,
  });
});

test("npm's etcd3 does not take the member for broken", async () => {
  const { url } = await start();
  const etcd3 = new Etcd3({ hosts: url });
  onTestFinished(() => etcd3.close());
  for (let i = 0; i < 10; i++) {
    const err = await etcd3
      .put('t/a/2')
      .value('')
      .exec()
      .catch((thrown) => thrown);
    expect([err.message, isRecoverableError(err)]).toEqual([expect.stringContaining(FULL), false]);
  }
  expect(await etcd3.get('t/a/1').string()).toBe('');
});

test('a user without the permission learns nothing of a quota', async () => {
  const { client, caller } = await start();
  for (const name of ['root', 'a', 'b']) {
    await client.auth.userAdd(name, name);
    await client.auth.roleAdd(name);
    await client.auth.userGrantRole(name, name);
    await client.auth.roleGrantPermission(name, 'readwrite', `t/${name}/`, { prefix: true });
  }
  await client.auth.enable();
  for (const name of ['a', 'b']) await caller.login(name, name);
  expect(await caller.ask(KV.Put, put('t/a/2'), 'b')).toEqual({ ok: false, text: '7 etcdserver: permission denied' });
  expect(await caller.ask(KV.Put, put('t/a/2'))).toEqual({ ok: false, text: '3 etcdserver: user name is empty' });
  expect(await caller.ask(KV.Put, put('t/a/2'), 'a')).toEqual({ ok: false, text: `9 ${FULL}` });
  expect(await caller.ask(KV.Put, put('t/b/1'), 'b')).toMatchObject({ ok: true });
});

test('the metrics have the use and the rejections of each rule, however many prefixes it has', async () => {
  const { url, client } = await start(rule('"\xff\n', { bytesPerSecond: 5 }));
  for (const key of ['t/a/2', 't/b/1', 't/b/2', 't/c/1']) await client.put(key, '').catch(() => {});
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n');
  expect(lines.filter((line) => /^keel_prefix_quota.*t\//.test(line))).toEqual([
    'keel_prefix_quota_limit{pattern="t/*/",resource="keys"} 1',
    'keel_prefix_quota_used{pattern="t/*/",resource="bytes"} 46',
    'keel_prefix_quota_used{pattern="t/*/",resource="keys"} 1',
    'keel_prefix_quota_rejected_total{pattern="t/*/",resource="keys"} 2',
  ]);
  expect(lines).toContain(
    String.raw`keel_prefix_quota_limit{pattern="\"\\\"\\xff\\n\"",resource="bytes_per_second"} 5`,
  );
});
