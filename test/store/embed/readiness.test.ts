// @module-tag extended
import { expect, test } from 'vitest';
import { freePorts } from '../../support/ports.js';
import { until } from '../../support/until.js';
import { ctl, useMembers } from './members.js';

const { start } = useMembers();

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
  const statusOf = async (path: string) => (await fetch(`${second.metricsUrls[0]}${path}`)).status;
  const probe = () => Promise.all(['/readyz', '/readyz/non_learner'].map(statusOf));

  // The first probe arrives before the log has told the member of its role.
  expect(await probe()).toEqual([503, 503]);
  await second.ready;
  expect(await probe()).toEqual([503, 503]);
  await ctl(first, 'member', 'promote', /Member +(\w+) added/.exec(added)![1]!);
  await until(async () => (await probe()).every((status) => status === 200), 'the voter is ready');
});
