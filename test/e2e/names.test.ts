// @module-tag extended
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import type { RunningMember } from '../../src/index.js';
import { freePorts } from '../support/network/ports.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { Members } from '../support/servers/members.js';

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));

const members = new Members();
afterEach(() => members.dispose());

async function start(folder: string, name: string, peerUrl: string): Promise<RunningMember> {
  const config = { name, advertisePeerUrls: [peerUrl], initialCluster: [{ name, peerUrls: [peerUrl] }] };
  const member = await members.start({ config }, folder);
  await member.ready;
  return member;
}

async function using<T>(member: RunningMember, use: (client: KeelClient) => Promise<T>): Promise<T> {
  const client = new KeelClient({ endpoints: member.clientUrls });
  return use(client).finally(() => client.close());
}

const nameOf = (member: RunningMember) =>
  using(member, async ({ cluster }) => (await cluster.memberList()).members[0]?.name);

test('0.0.0.0 listens on both families, for clients, peers and metrics', async () => {
  const ports = await freePorts(3);
  const [client, peer, metrics] = ports.map((port) => [`http://0.0.0.0:${port}`]) as [string[], string[], string[]];
  await members.start({ listenClientUrls: client, listenMetricsUrls: metrics, config: { listenPeerUrls: peer } });
  for (const host of hasIpv6 ? ['127.0.0.1', '::1'] : ['127.0.0.1']) {
    for (const port of ports) {
      const socket = connect(port, host);
      await once(socket, 'connect');
      expect(socket.remoteAddress).toBe(host);
      socket.destroy();
    }
  }
});

test('a folder that was restored without a name starts with the usual flags, and takes their name', async () => {
  const first = await start('first', 'control-plane', 'http://127.0.0.1:1');
  const backup = members.path('backup.db');
  await using(first, async (client) => {
    await client.put('precious', 'kept');
    const chunks: Buffer[] = [];
    for await (const { blob } of client.maintenance.snapshot(first.clientUrls[0]!)) chunks.push(blob);
    writeFileSync(backup, Buffer.concat(chunks));
  });
  const restore = ['snapshot', 'restore', backup, '--data-dir', members.path('restored')];
  await promisify(execFile)(process.execPath, [join(REPO_ROOT, 'dist', 'cli', 'keelutl.js'), ...restore]);
  const restored = await start('restored', 'control-plane', 'http://127.0.0.1:1');
  expect(await nameOf(restored)).toBe('control-plane');
  expect(await using(restored, async (client) => String((await client.get('precious')).kvs[0]?.value))).toBe('kept');
});

test('a cluster of one member may change its name and its peer URL', async () => {
  await (await start('data', 'old', 'http://[::1]:1')).stop();
  expect(await nameOf(await start('data', 'new', 'http://[::1]:2'))).toBe('new');
});

test("a member is not added at another spelling of a member's address", async () => {
  const member = await start('data', 'only', 'http://[::1]:1');
  const added = using(member, ({ cluster }) => cluster.memberAdd(['http://[0::01]:1'], { isLearner: true }));
  await expect(added).rejects.toThrow('etcdserver: Peer URLs already exists');
});
