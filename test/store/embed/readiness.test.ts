// @module-tag extended
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { freePorts } from '../../support/network/ports.js';
import { until } from '../../support/time/until.js';
import { ctl, useMembers } from './members.js';

const { path, start } = useMembers();

test('a member that joins as a learner is not ready before it is promoted', async () => {
  const [one, two] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
  const first = await start('one', {
    listenPeerUrls: [one],
    config: { advertisePeerUrls: [one], initialCluster: [{ name: 'one', peerUrls: [one] }] },
  });
  const added = await ctl(first, 'member', 'add', 'two', '--learner', '--peer-urls', two);
  const initialCluster = [
    { name: 'one', peerUrls: [one] },
    { name: 'two', peerUrls: [two] },
  ];
  const second = await start('two', {
    listenPeerUrls: [two],
    listenMetricsUrls: ['http://127.0.0.1:0'],
    config: { advertisePeerUrls: [two], initialCluster, initialClusterState: 'existing' },
  });
  const statusOf = async (page: string) => (await fetch(`${second.metricsUrls[0]}${page}`)).status;
  const probe = () => Promise.all(['/readyz', '/readyz/non_learner'].map(statusOf));

  // The first probe arrives before the log has told the member of its role.
  expect(await probe()).toEqual([503, 503]);
  await second.ready;
  expect(await probe()).toEqual([503, 503]);
  await ctl(first, 'member', 'promote', /Member +(\w+) added/.exec(added)![1]!);
  await until(async () => (await probe()).every((status) => status === 200), 'the voter is ready');
});

test('a new pod that waits for peer TLS is ready only for the probe that allows it, and then joins', async () => {
  const [one, two, metrics] = await freePorts(3);
  const membersFile = path('members');
  const startPod = (name: string, url: string, listenMetricsUrls: string[] = []) =>
    start(name, {
      listenPeerUrls: [url],
      listenMetricsUrls,
      peerTls: { auto: url.startsWith('https:') },
      config: { advertisePeerUrls: [url], membersFile, statefulSet: true, heartbeatMs: 50, electionMs: 2000 },
    });
  const statusOf = async (page: string) => (await fetch(`http://127.0.0.1:${metrics}${page}`)).status;
  writeFileSync(membersFile, `one=http://127.0.0.1:${one}`);
  const old = await startPod('one', `http://127.0.0.1:${one}`);
  await old.ready;

  writeFileSync(membersFile, `one=https://127.0.0.1:${one},two=https://127.0.0.1:${two}`);
  const added = startPod('two', `https://127.0.0.1:${two}`, [`http://127.0.0.1:${metrics}`]);
  const allows = () => statusOf('/readyz?allow=tls-wait').catch(() => 0);
  await until(async () => (await allows()) === 200, 'the new pod lets the update go on');
  expect(await Promise.all(['/livez', '/readyz'].map(statusOf))).toEqual([200, 503]);

  await old.stop();
  await startPod('one', `https://127.0.0.1:${one}`);
  const joined = await added;
  await until(async () => (await statusOf('/readyz')) === 200, 'the new pod is a voter');
  expect(await allows()).toBe(200);

  // The second of two pods goes on voting for three minutes, unless it is removed.
  writeFileSync(membersFile, `one=https://127.0.0.1:${one}`);
  await joined.stop();
});
