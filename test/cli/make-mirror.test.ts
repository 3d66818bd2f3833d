// @module-tag extended
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient, Op } from '../../src/client/index.js';
import { ctl, useMembers } from '../store/embed/members.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { until, untilPasses } from '../support/time/until.js';

const { start } = useMembers();

async function store(name: string, keys: readonly string[]) {
  const member = await start(name);
  await member.ready;
  const endpoint = member.clientUrls[0]!;
  const client = new KeelClient({ endpoints: [endpoint], requestTimeoutMs: 60_000 });
  onTestFinished(() => client.close());
  for (let at = 0; at < keys.length; at += 100) {
    await client.txn({ success: keys.slice(at, at + 100).map((key) => Op.put(key, name)) });
  }
  return { member, endpoint, client };
}

type Store = Awaited<ReturnType<typeof store>>;

/** Runs the mirror until it follows changes. @returns its stderr */
async function mirror(from: Store, to: Store, prefix: string, destPrefix: string, flags: string[]): Promise<string> {
  const arrives = async (value: string) => {
    await from.client.put(`${prefix}last`, value);
    await until(async () => (await to.client.get(`${destPrefix}last`)).kvs[0]?.value.toString() === value);
  };
  const interrupt = arrives('copied').then(() => arrives('followed'));
  const args = ['--endpoints', from.endpoint, 'make-mirror', `--prefix=${prefix}`, ...flags, to.endpoint];
  const { err } = await runKeelctl({ args, interrupt });
  await interrupt;
  return err;
}

test.each([
  ['', '', []],
  ['app/', 'app/', []],
  ['app/', 'copy/', ['--dest-prefix=copy/']],
  ['', 'copy/', ['--dest-prefix=copy/']],
  ['app/', '', ['--no-dest-prefix']],
])('a mirror from %j to %j names the keys that only the destination has', async (prefix, destPrefix, flags) => {
  const extra = ['!', 'b\n', 'z'].map((key) => destPrefix + key);
  const outside = destPrefix === '' ? [] : ['aaa', 'zzz'];
  const from = await store('from', [`${prefix}a`, `${prefix}c`]);
  const to = await store('to', [...extra, ...outside, `${destPrefix}a`]);
  const list = extra.map((key) => JSON.stringify(key)).join(', ');
  expect(await mirror(from, to, prefix, destPrefix, flags)).toBe(
    `Warning: the destination has 3 keys that the source lacks, which make-mirror does not delete: ${list}\n`,
  );
  for (const key of extra) expect((await to.client.get(key)).count).toBe(1);
});

test('a mirror copies the keys of its prefix, and follows their puts, deletes and transactions', async () => {
  const keys = Array.from({ length: 1001 }, (_, i) => `app/${i}`);
  const from = await store('from', [...keys, 'app', 'app0']);
  const to = await store('to', []);
  await from.client.put(Buffer.from('app/\xff\0', 'latin1'), Buffer.from([0, 0xc3, 0xff]));
  const contentsOf = async ({ client }: Store, prefix: string) => {
    const { kvs } = await client.get(prefix, { prefix: true });
    return kvs.map(({ key, value }) => `${key.toString('latin1', prefix.length)}=${value.toString('hex')}`);
  };
  const mirrored = () =>
    untilPasses(async () => expect(await contentsOf(to, 'copy/')).toEqual(await contentsOf(from, 'app/')), {
      interval: 200,
    });
  const change = async () => {
    // The first change comes while the initial copy is under way.
    await until(async () => (await to.client.get('copy/0')).count === 1);
    await from.client.put('app/0', 'changed');
    await mirrored();
    await from.client.delete('app/1');
    await from.client.put('app0', 'outside');
    await from.client.txn({ success: [Op.put('app/pair-a', ''), Op.delete('app/2'), Op.put('app/pair-b', '')] });
    await mirrored();
  };
  const interrupt = change();
  const args = ['--endpoints', from.endpoint, 'make-mirror', '--prefix=app/', '--dest-prefix=copy/', to.endpoint];
  await Promise.all([runKeelctl({ args, interrupt }), interrupt]);

  expect(await contentsOf(to, '')).toHaveLength((await contentsOf(from, 'app/')).length);
  const [a, b] = (await to.client.get('copy/pair-', { prefix: true })).kvs;
  expect(a!.modRevision).toBe(b!.modRevision);
});

test('a mirror counts such keys over many pages, and names only the first ten', async () => {
  const keys = Array.from({ length: 2400 }, (_, i) => `k/${String(i).padStart(4, '0')}`);
  const from = await store(
    'from',
    keys.filter((_, i) => i % 2 === 0),
  );
  const to = await store('to', keys);
  expect(await mirror(from, to, 'k/', 'k/', [])).toMatch(/has 1200 keys .*: "k\/0001", .*"k\/0019", \.\.\.\n$/);
});

test('a mirror whose user may only write says that it could not search, and copies', async () => {
  const from = await store('from', ['k/a']);
  const to = await store('to', []);
  for (const line of [
    'user add root:secret',
    'user grant-role root root',
    'user add writer:secret',
    'role add writer',
    'role grant-permission writer write k/ --prefix',
    'user grant-role writer writer',
    'auth enable',
  ]) {
    await ctl(to.member, ...line.split(' '));
  }
  await using client = new KeelClient({ endpoints: [to.endpoint], auth: { name: 'root', password: 'secret' } });
  const err = await mirror(from, { ...to, client }, 'k/', 'k/', ['--dest-user=writer:secret']);
  expect(err).toMatch(/^Warning: the destination could not be searched .*permission denied\)\n$/);
});
