import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClusterConfig, ClusterMember } from '../../src/cluster/index.js';
import { readRunFile, Supervisor, sendControl } from '../../src/cluster/index.js';
import { freePorts } from '../support/network/ports.js';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-supervisor-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

/** A cluster of one whose member is a few lines of sh, and what the supervisor wrote. */
function supervised(script: string, more: Partial<ClusterMember> = {}) {
  const member = { name: 'a', dataDir: join(dir, 'a'), clientUrls: [], peerUrls: [], flags: {}, ...more };
  const config: ClusterConfig = { file: '', dataDir: dir, members: [member] };
  const lines: string[] = [];
  const supervisor = new Supervisor(config, {
    command: ['sh', '-c', script],
    write: (line) => void lines.push(line),
  });
  return { supervisor, lines };
}

/** This member stops slowly, and exits by itself in the end, so that a failed test leaves no process. */
const SLOW = 'trap "echo asked; sleep 0.2; exit" TERM; echo begun; for i in $(seq 100); do sleep 0.05; done';

test('a restart of a member does not start it again if the cluster is stopped meanwhile', async () => {
  const { supervisor, lines } = supervised(SLOW);
  await supervisor.start();
  await expect.poll(() => lines).toContain('a | begun');
  const restarted = sendControl((await readRunFile(dir))!, { command: 'restart', member: 'a' });
  await expect.poll(() => lines).toContain('a | asked');
  await supervisor.stop();
  expect(await restarted).toEqual({ ok: false, message: 'the cluster is being stopped' });
});

test('a cluster that is stopped during its start starts no member', async () => {
  const { supervisor, lines } = supervised(SLOW);
  const started = supervisor.start();
  await supervisor.stop();
  expect(await started).toBe(false);
  expect(await readRunFile(dir)).toBeNull();
  expect(lines).toEqual([]);
});

test('a stale run file of a killed cluster does not prevent a start, even if another process has its process id', async () => {
  const [port] = await freePorts(1);
  writeFileSync(join(dir, 'cluster.run.json'), JSON.stringify({ pid: process.pid, port, token: '' }));
  const { supervisor } = supervised(SLOW);
  expect(await supervisor.start()).toBe(true);
  await supervisor.stop();
});

test('a cluster fails and names the member if one stops before it serves', async () => {
  const { supervisor, lines } = supervised('echo broken; exit 3');
  await supervisor.start();
  expect(await supervisor.ended).toBe(true);
  expect(lines).toContain('keel: a failed to start: status 3; see its last lines above. Stopping the others');
});

test('a cluster names ports that are in use, and the member that needs them, before any member starts', async () => {
  const other = createServer().listen(0, '127.0.0.1');
  await once(other, 'listening');
  const address = `127.0.0.1:${(other.address() as AddressInfo).port}`;
  try {
    const peer = supervised(SLOW, { peerUrls: [`http://${address}`] });
    await expect(peer.supervisor.start()).rejects.toThrow(`in use by another program: ${address} (a)`);
    const metrics = supervised(SLOW, { flags: { 'listen-metrics-urls': `http://${address}` } });
    await expect(metrics.supervisor.start()).rejects.toThrow(`${address} (a)`);
    expect([...peer.lines, ...metrics.lines]).toEqual([]);
    expect(await readRunFile(dir)).toBeNull();
  } finally {
    other.close();
  }
});
