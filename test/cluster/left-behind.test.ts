// @module-tag extended
import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';

let dir: string;
let up: ChildProcess;
let exited: Promise<unknown>;
let clientPort: number;

function isServed(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.once('error', () => resolve(false));
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
  });
}

/** `keel cluster up` with one member that serves. */
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'keel-left-'));
  const [client, peer] = (await freePorts(2)) as [number, number];
  clientPort = client;
  const member = {
    name: 'm',
    listenClientUrls: `http://127.0.0.1:${client}`,
    listenPeerUrls: `http://127.0.0.1:${peer}`,
  };
  writeFileSync(join(dir, 'cluster.config.json'), JSON.stringify({ dataDir: 'data', members: [member] }));
  up = spawn(process.execPath, [KEEL_PROGRAM, 'cluster', 'up'], { cwd: dir, stdio: ['ignore', 'pipe', 'inherit'] });
  exited = once(up, 'exit');
  for await (const line of createInterface({ input: up.stdout! })) if (line.startsWith('keel: leader m')) break;
});

afterEach(async () => {
  up.kill('SIGTERM');
  await exited;
  rmSync(dir, { recursive: true, force: true });
});

test('members stop when their cluster process is killed', async () => {
  expect(await isServed(clientPort)).toBe(true);
  up.kill('SIGKILL');
  await exited;
  await expect.poll(() => isServed(clientPort)).toBe(false);
});

test('a cluster keeps running when the reader of its output has gone', async () => {
  const cluster = (...words: string[]) =>
    promisify(execFile)(process.execPath, [KEEL_PROGRAM, 'cluster', ...words], { cwd: dir });
  up.stdout!.destroy();
  // The cluster reports that the member has ended, and so writes to the closed pipe.
  await cluster('kill', 'm');
  await cluster('restart', 'm');
  await expect.poll(() => isServed(clientPort)).toBe(true);
  expect(up.exitCode).toBeNull();
});
