// @module-tag extended
import type { Socket } from 'node:net';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { freePorts } from '../../support/network/ports.js';

test('clients that are closed just before their server comes back leave no connection open', async () => {
  const [port] = await freePorts(1);
  const clients = Array.from({ length: 10 }, () => new KeelClient({ endpoints: `127.0.0.1:${port}` }));
  const calls = Promise.allSettled(clients.map((client) => client.get('k')));
  await sleep(1000);
  await Promise.all([calls, ...clients.map((client) => client.close())]);

  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket.resume());
    socket.on('error', () => {}).on('close', () => open.delete(socket));
  }).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  // This is longer than the back-off between two dials.
  await sleep(1500);
  await expect.poll(() => open.size).toBe(0);
});
