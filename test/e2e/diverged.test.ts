// @module-tag extended
/** Real clients beside a member that has diverged and may not be rebuilt. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import type { RunningMember } from '../../src/index.js';
import { freePorts } from '../support/network/ports.js';
import { findProgram } from '../support/programs/binaries.js';
import { runProgram } from '../support/programs/run-program.js';
import { runKeelutl } from '../support/programs/utl.js';
import { diverge } from '../support/servers/cluster/diverge.js';
import { Cluster } from '../support/servers/cluster.js';
import { Members } from '../support/servers/members.js';
import { until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

async function startThree(): Promise<RunningMember[]> {
  const members = new Members();
  onTestFinished(() => members.dispose());
  const ports = await freePorts(3);
  const initialCluster = ports.map((port, i) => ({ name: `m${i}`, peerUrls: [`http://127.0.0.1:${port}`] }));
  const running = await Promise.all(
    initialCluster.map(({ name, peerUrls }) =>
      members.start({ listenPeerUrls: peerUrls, config: { name, initialCluster, onDiskDamage: 'stop' } }),
    ),
  );
  await Promise.all(running.map(({ ready }) => ready));
  return running;
}

/** Makes a member apply its next put twice. */
function skew({ member }: RunningMember): void {
  const { mvcc } = member.inside;
  const applyPut = mvcc.applyPut.bind(mvcc);
  mvcc.applyPut = (request) => {
    mvcc.applyPut = applyPut;
    applyPut(request);
    return applyPut(request);
  };
}

test('a diverged member rejects all clients, which go on at the other members', needs('etcdctl'), async () => {
  const running = await startThree();
  const [diverged, sound] = running as [RunningMember, RunningMember];
  const endpoints = running.flatMap(({ clientUrls }) => clientUrls);
  const page = (path: string, body?: object) =>
    fetch(`${endpoints[0]}${path}`, body && { method: 'POST', body: JSON.stringify(body) });
  const etcdctl = (at: string[], ...args: string[]) =>
    runProgram(findProgram('etcdctl') as string, { args: [`--endpoints=${at}`, '--command-timeout=60s', ...args] });
  const watch = await page('/v3/watch', { create_request: { key: 'dw==' } });
  await using writer = new KeelClient({ endpoints: [...sound.clientUrls] });
  await using client = new KeelClient({ endpoints });
  await client.get('key');

  skew(diverged);
  for (let i = 0; i < 70; i++) await writer.put('key', 'value');
  await until(() => diverged.member.isDiverged);

  expect(await watch.text()).toContain('has diverged from the majority');
  for (const path of ['kv/range', 'kv/put', 'maintenance/snapshot', 'maintenance/status'])
    expect(await (await page(`/v3/${path}`, { key: 'aw==' })).text()).toContain('has diverged from the majority');
  const statuses = await Promise.all(['/health', '/readyz', '/livez'].map(async (path) => (await page(path)).status));
  expect(statuses).toEqual([503, 503, 200]);
  expect(await (await page('/metrics')).text()).toContain('\nkeel_state_diverged 1\n');

  for (let i = 0; i < 6; i++) {
    expect(await etcdctl(endpoints, 'put', 'key', `${i}`)).toMatchObject({ code: 0 });
    expect(await etcdctl(endpoints, 'get', 'key')).toMatchObject({ code: 0, out: `key\n${i}\n` });
    await client.put('other', 'value');
  }
  expect(await etcdctl(endpoints, 'alarm', 'list')).toMatchObject({ code: 0, out: '' });
});

test('a diverged last survivor serves under CORRUPT until etcdctl disarms it', needs('etcdctl'), async () => {
  await using cluster = await Cluster.start({ flags: ['--on-disk-damage=stop'] });
  await diverge(cluster, 'm1');
  for (const name of cluster.names) await cluster.kill9(name);
  const { dataDir, endpoint, process: member } = cluster.member('m1');

  const saved = await runKeelutl(['snapshot', 'save', join(cluster.dir, 'saved.db'), '--data-dir', dataDir]);
  expect(saved).toMatchObject({
    code: 1,
    err: expect.stringMatching(/has diverged from the majority.*--skip-damaged/),
  });
  expect(existsSync(join(cluster.dir, 'saved.db'))).toBe(false);
  const rescue = async (file: string) =>
    (await runKeelutl(['snapshot', 'save', join(cluster.dir, file), '--data-dir', dataDir, '--skip-damaged'])).out;
  expect(await rescue('rescued.db')).toContain('Cannot tell whether the keys are right');

  const logged = member.log().length;
  member.spec.flags.push('--force-new-cluster');
  member.start();
  const etcdctl = (...args: string[]) =>
    runProgram(findProgram('etcdctl') as string, {
      args: [`--endpoints=${endpoint}`, '--command-timeout=60s', ...args],
    });
  await until(async () => (await etcdctl('get', 'k')).code === 0, 'the member serves');
  expect((await etcdctl('alarm', 'list')).out).toContain('alarm:CORRUPT');
  expect((await etcdctl('put', 'k', 'v')).err).toContain('corrupt cluster');
  expect((await fetch(`http://${endpoint}/health`)).status).toBe(503);
  expect(member.log()).toContain('keelctl alarm disarm');
  expect(member.log().slice(logged)).not.toContain('restart it');

  await cluster.stop('m1');
  expect(await rescue('forced.db')).toContain('Cannot tell whether the keys are right');
  member.start();
  await until(async () => (await etcdctl('get', 'k')).code === 0, 'the member serves again');

  await etcdctl('alarm', 'disarm');
  expect(await etcdctl('put', 'k', 'v')).toMatchObject({ code: 0 });
  expect((await fetch(`http://${endpoint}/health`)).status).toBe(200);
});
