// @module-tag extended
import { expect, test } from 'vitest';
import { KeelClient, Op } from '../../src/client/index.js';
import { ctl, useMembers } from '../store/embed/members.js';
import { runKeelctl } from '../support/programs/ctl.js';

const { start } = useMembers();

test('a delete that does not fit the memory budget names --in-parts, which deletes just that range', async () => {
  const member = await start('a', { config: { memoryBudget: 96 << 20 } });
  const endpoints = member.clientUrls[0]!;
  await ctl(member, 'put', 'k', 'before');
  await ctl(member, 'put', 'k0', 'behind');
  const client = new KeelClient({ endpoints: [endpoints], requestTimeoutMs: 60_000 });
  // The keys are so long that the usual part is too large as well.
  for (let from = 0; from < 3000; from += 100)
    await client.txn({ success: Array.from({ length: 100 }, (_, i) => Op.put(`k/${from + i}`.padEnd(4000, '-'), '')) });
  await client.close();
  const args = ['--endpoints', endpoints, '--command-timeout=60s', 'del', '--prefix', 'k/'];
  expect((await runKeelctl({ args })).err).toMatch(/keelctl del --in-parts.*not atomic/);
  const { code, out, err } = await runKeelctl({ args: [...args, '--in-parts'], isTerminal: true });
  expect({ code, out }).toEqual({ code: 0, out: '3000\n' });
  expect(err).toMatch(/^\rDeleting keys \[.* \/ 3000.*\r +\r$/s);
  expect(await ctl(member, 'get', '--prefix', '')).toBe('k\nbefore\nk0\nbehind\n');
});

test('--in-parts prints what a plain delete prints, also for a single key and for none', async () => {
  const member = await start('a');
  for (const key of ['a', 'b', 'c']) await ctl(member, 'put', key, 'v');
  expect(await ctl(member, 'del', '--in-parts', 'a')).toBe('1\n');
  expect(await ctl(member, 'del', '--in-parts', '--prev-kv', '--from-key', 'a')).toBe('2\nb\nv\nc\nv\n');
  expect(await ctl(member, 'del', '--in-parts', '--prefix', '')).toBe('0\n');
});
