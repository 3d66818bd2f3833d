// @module-tag extended
import { expect, test } from 'vitest';
import { freePorts } from '../../support/network/ports.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { ctl, useMembers } from './members.js';

const { start } = useMembers();
const SOCKET = 'unix://peer.sock';

test('a member with a Unix socket as its peer URL serves alone, and gets a peer only after it has moved to TCP', async () => {
  const lone = await start('a', { listenPeerUrls: [SOCKET] });
  expect(await ctl(lone, 'member', 'list')).toContain(SOCKET);
  const [own, other] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
  const add = ['member', 'add', 'b', '--learner', `--peer-urls=${other}`];
  const { code, err } = await runKeelctl({ args: ['--endpoints', lone.clientUrls[0]!, ...add] });
  expect([code, err]).toEqual([1, expect.stringContaining('peers are reached by TCP only')]);

  await ctl(lone, 'member', 'update', lone.member.memberId.toString(16), `--peer-urls=${own}`);
  await lone.stop();
  const moved = await start('a', { listenPeerUrls: [own] });
  await ctl(moved, ...add);
  await moved.stop();
  await expect(start('a', { listenPeerUrls: [SOCKET] })).rejects.toThrow('peers are reached by TCP only');
});

test('a member with a Unix socket as its peer URL does not bootstrap a cluster of several', async () => {
  const initialCluster = [
    { name: 'a', peerUrls: [SOCKET] },
    { name: 'b', peerUrls: ['unix://other.sock'] },
  ];
  const started = start('a', { listenPeerUrls: [SOCKET], config: { initialCluster } });
  await expect(started).rejects.toThrow('peers are reached by TCP only');
});
