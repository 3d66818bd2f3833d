import { expect, test } from 'vitest';
import { H2Server } from '../../../src/base/h2/index.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import { FakeSocket, TestServer } from './support/dial.js';
import { call, frame, PREFACE, settings, T, windowUpdate } from './support/wire.js';

const big = (id: number, bytes: number) => call(id, String(bytes), { ':path': '/t.T/Big' });
const WIDE: [number, number] = [4, 0x7fff_0000];

/** Connects a client with wide windows whose socket is full after every write. */
function thin(limits: ConstructorParameters<typeof TestServer>[0] = {}) {
  const server = new TestServer(limits);
  const client = server.dial(WIDE);
  client.send(windowUpdate(0, 0x7000_0000));
  const { socket } = client;
  socket.jamAfter = 0;
  /** Lets the line take the last write within `ms`. @returns the bytes of the next write */
  const carry = (ms: number): number => {
    server.time.advance(ms);
    const before = socket.bytes;
    socket.full = false;
    socket.listener.onDrain();
    server.time.settle();
    return socket.bytes - before;
  };
  return { server, client, socket, carry };
}

test('writes shrink on a low-bandwidth link, so that pings and small responses wait little, and grow again on a fast one', () => {
  const { client, carry } = thin();
  client.send(big(1, 5_000_000));
  expect(carry(500)).toBeLessThan(50_000);
  expect([carry(1), carry(1), carry(1)].at(-1)).toBeGreaterThan(250_000);
});

test('a client that keeps reading a large response counts as alive without answering a ping', () => {
  const { server, client, socket, carry } = thin({ keepaliveIntervalMs: 2000, keepaliveTimeoutMs: 3000 });
  client.send(big(1, 5_000_000));
  for (let i = 0; i < 30; i++) carry(2500);
  expect(socket.destroyed).toBe(false);
  server.time.advance(8000);
  expect(socket.destroyed).toBe(true);
});

test('a single answer above the total memory bound is sent over a slow link while it makes progress', () => {
  const { server, client, carry } = thin({ serverBytesMax: 300_000 });
  client.send(big(1, 50_000_000));
  for (let i = 0; i < 20; i++) carry(2000);
  expect(server.cutOffs).toEqual([]);
  server.time.advance(310_000);
  expect(server.cutOffs.map(({ reason }) => reason)).toEqual(['unread']);
});

test('a ping that measures the bandwidth is answered at once after a large response', () => {
  const server = new TestServer();
  const client = server.dial(WIDE);
  client.send(big(1, 60_000));
  client.send(frame(T.PING, 0, 0, Buffer.from('02041010090e0707', 'hex')));
  expect(client.socket.log.of(T.PING)).toHaveLength(1);
});

test('an exception closes only its own HTTP/2 connection, and is reported', () => {
  const { clock, timers } = new VirtualTime().env();
  const errors: string[] = [];
  const lookup = (): never => {
    throw new TypeError('oops');
  };
  const server = new H2Server({ handlers: { lookup }, clock, timers, onError: (err) => errors.push(err.message) });
  const sockets = [new FakeSocket(), new FakeSocket()];
  for (const socket of sockets) server.accept(socket, Buffer.concat([PREFACE, settings()]));
  sockets[0]!.listener.onData(call(1, 'x'));
  expect([errors, sockets.map(({ destroyed }) => destroyed), server.connectionCount]).toEqual([
    ['oops'],
    [true, false],
    1,
  ]);
});
