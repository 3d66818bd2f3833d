import { expect, test } from 'vitest';
import { ctl, useMembers } from '../../store/embed/members.js';
import { until } from '../time/until.js';
import { runKeelctl } from './ctl.js';

const { start } = useMembers();

test('a keelctl that a test has interrupted in its own process does not go on watching', async () => {
  const member = await start('a');
  const url = member.clientUrls[0]!;
  await ctl(member, 'put', 'k', 'v');
  const { code } = await runKeelctl({ args: ['--endpoints', url, 'watch', 'k', '--rev=1'], interrupt: /v\n/ });
  expect(code).toBe(128);
  const metrics = async () => (await fetch(`${url}/metrics`)).text();
  await until(async () => /^etcd_debugging_mvcc_watcher_total 0$/m.test(await metrics()));
});
