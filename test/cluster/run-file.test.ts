import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { OwnRunFile, readRunFile, runFilePath } from '../../src/cluster/run-file.js';
import { freePorts } from '../support/network/ports.js';

/** Makes a data directory, and the content of a run file whose control port listens. */
async function prepare() {
  const dir = mkdtempSync(join(tmpdir(), 'keel-run-file-'));
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.close();
    rmSync(dir, { recursive: true, force: true });
  });
  await once(server, 'listening');
  const { dev, ino } = statSync(dir, { bigint: true });
  const { port } = server.address() as AddressInfo;
  const start = { file: join(dir, 'cluster.config.json'), isDetached: false, hasLog: false };
  return { dir, run: { pid: process.pid, port, token: 'running', ...start, directoryId: `${dev}:${ino}` } };
}

test('a run file that another start has created is read once that start has written it', async () => {
  const { dir, run } = await prepare();
  writeFileSync(runFilePath(dir), '');
  const reading = readRunFile(dir);
  writeFileSync(runFilePath(dir), JSON.stringify(run));
  expect(await reading).toEqual(run);
});

test('a run file that stays empty does not count as a stopped cluster', async () => {
  const { dir } = await prepare();
  writeFileSync(runFilePath(dir), '');
  await expect(readRunFile(dir)).rejects.toThrow('cannot tell whether a cluster is running');
});

test('of two starts that find a stale run file, the second leaves the file of the first in place', async () => {
  const { dir, run } = await prepare();
  const [port] = await freePorts(1);
  writeFileSync(runFilePath(dir), JSON.stringify({ ...run, port, token: 'stale' }));
  const results = await Promise.allSettled([OwnRunFile.create(dir, run), OwnRunFile.create(dir, run)]);
  const created = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []));
  expect(errors).toEqual([expect.stringContaining('a cluster is already running')]);
  expect(created.map((file) => file.isInPlace)).toEqual([true]);
  for (const file of created) file.remove();
});

test('a run file is lost when an old copy overwrites it, but not while it is restored from a current copy', async () => {
  const { dir, run } = await prepare();
  const file = await OwnRunFile.create(dir, run);
  onTestFinished(() => file.remove());
  const current = readFileSync(runFilePath(dir), 'utf8');
  const isLostWith = (text: string): boolean => {
    writeFileSync(runFilePath(dir), text);
    return file.isLost;
  };
  // cp empties its target before it writes.
  expect(isLostWith('')).toBe(false);
  expect(isLostWith(current)).toBe(false);
  expect(isLostWith(JSON.stringify({ ...JSON.parse(current), token: 'stale' }))).toBe(true);
});
