import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { MessageChannel } from 'node:worker_threads';
import { beforeEach, expect, test } from 'vitest';
import { PortSocket } from '../../../src/kube/app/port-socket.js';

let here: Duplex;
let there: Duplex;
beforeEach(() => {
  const { port1, port2 } = new MessageChannel();
  [here, there] = [new PortSocket(port1), new PortSocket(port2)];
});

test('a port socket delivers all bytes in order, then ends', async () => {
  const parts = Array.from({ length: 40 }, (_, i) => Buffer.alloc(i * 3000, i));
  const got = buffer(there);
  for (const part of parts) here.write(part);
  here.end('end');
  expect((await got).equals(Buffer.concat([...parts, Buffer.from('end')]))).toBe(true);
  await Promise.all([here, there].map((end) => end.destroyed || once(end, 'close')));
});

test('a port socket blocks the writer until the other end has read', async () => {
  let written = 0;
  for (let i = 0; i < 8; i++) here.write(Buffer.alloc(200_000), () => written++);
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(written).toBeLessThan(3);
  there.resume();
  await expect.poll(() => written).toBe(8);
  here.destroy();
});

test('closing a port socket closes its other end', async () => {
  there.resume();
  here.destroy();
  await once(there, 'close');
});
