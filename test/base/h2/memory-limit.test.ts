import { expect, test } from 'vitest';
import type { UnaryCall } from '../../../src/base/h2/index.js';
import type { TestClient } from './support/dial.js';
import { TestServer } from './support/dial.js';
import { call, data, E, headers, message, request, settings, windowUpdate } from './support/wire.js';

// Many connections, each within its bounds, that together exceed them.

const LOOK_MS = 1000;
/** Time after which a client that has taken nothing is known to be stalled. */
const STALL_MS = 4000;
/** Sends a request that the test answers, in frames of allowed size. */
function hold(id: number, body: string): Buffer {
  const bytes = message(body);
  const frames = [headers(id, request({ ':path': '/t.T/Hold' }))];
  for (let at = 0; at < bytes.length; at += 16_000) {
    frames.push(data(id, bytes.subarray(at, at + 16_000), at + 16_000 >= bytes.length));
  }
  return Buffer.concat(frames);
}
const big = (id: number, bytes: number) => call(id, String(bytes), { ':path': '/t.T/Big' });

function connect(clients: number, limits: ConstructorParameters<typeof TestServer>[0]): [TestClient[], TestServer] {
  const server = new TestServer({ keepaliveIntervalMs: 1e9, ...limits });
  return [Array.from({ length: clients }, () => server.dial([4, 0])), server];
}

const goaways = (clients: readonly TestClient[]) => clients.map((client) => client.goaway !== null);
const resets = (clients: readonly TestClient[]) => clients.map((client) => client.resetOf(1) !== null);

test('unanswered requests above the total bound close the connections with the most, until the rest fits', () => {
  const [clients, server] = connect(3, { serverBytesMax: 300_000 });
  const [a, b, c] = clients as [TestClient, TestClient, TestClient];
  a.send(hold(1, 'x'.repeat(100_000)));
  b.send(hold(1, 'x'.repeat(150_000)));
  server.time.advance(LOOK_MS);
  expect(goaways(clients)).toEqual([false, false, false]);
  c.send(hold(1, 'x'.repeat(60_000)));
  server.time.advance(LOOK_MS);
  expect(goaways(clients)).toEqual([false, true, false]);
  expect(b.goaway).toBe(E.ENHANCE_YOUR_CALM);
  expect(b.goawayText).toMatch(/too much memory/);
  // Memory of a closed connection is released, and answered requests no longer count.
  for (const one of server.held) one.reply(Buffer.from('ok'));
  server.time.advance(LOOK_MS);
  for (const client of [a, c]) client.send(settings([4, 1000]));
  server.time.advance(LOOK_MS);
  a.send(hold(3, 'x'.repeat(140_000)));
  c.send(hold(3, 'x'.repeat(140_000)));
  server.time.advance(LOOK_MS);
  expect(goaways(clients)).toEqual([false, true, false]);
});

test('incomplete messages and endless streams count towards the total bound', () => {
  const [clients, server] = connect(2, { serverBytesMax: 300_000 });
  const [parts, streams] = clients as [TestClient, TestClient];
  for (let id = 1; id < 40; id += 2) {
    parts.send(headers(id, request({ ':path': '/t.T/Echo' })), data(id, message('x'.repeat(20_000)).subarray(0, 9000)));
  }
  server.time.advance(LOOK_MS);
  expect(goaways(clients)).toEqual([false, false]);
  for (let id = 1; id < 2 * 400; id += 2) streams.send(headers(id));
  server.time.advance(LOOK_MS);
  expect(goaways(clients)).toEqual([false, true]);
});

test('unread responses above the total bound spare clients that read', () => {
  const [clients, server] = connect(4, { serverBytesMax: 300_000 });
  const [reader, ...others] = clients as [TestClient, ...TestClient[]];
  reader.send(big(1, 200_000));
  for (const client of others) client.send(big(1, 60_000));
  reader.send(windowUpdate(1, 20_000));
  server.time.advance(STALL_MS);
  expect(resets(clients)).toEqual([false, true, true, false]);
});

test('unread streams above the total bound are reset, the largest first, and their connection goes on', () => {
  const [clients, server] = connect(1, { serverBytesMax: 300_000 });
  const [client] = clients as [TestClient];
  client.send(...[1, 3, 5].map((id) => headers(id, request({ ':path': '/t.T/Stream' }))));
  for (const [i, bytes] of [100_000, 250_000, 10].entries()) server.streams[i]!.call.send(Buffer.alloc(bytes));
  server.time.settle();
  server.time.advance(STALL_MS);
  expect([1, 3, 5].map((id) => client.resetOf(id))).toEqual([null, E.INTERNAL_ERROR, null]);
  expect(client.goaway).toBe(null);
});

test('above twice the total bound, the client that has been idle longest loses its call before it is known to be stalled', () => {
  const [clients, server] = connect(4, { serverBytesMax: 300_000 });
  for (const [i, client] of clients.entries()) {
    client.send(big(1, 220_000 + i), windowUpdate(1, 40_000));
    server.time.advance(LOOK_MS);
  }
  expect(resets(clients)).toEqual([true, false, false, false]);
});

test('a single response may exceed twice the total bound while its client reads', () => {
  const [clients, server] = connect(1, { serverBytesMax: 300_000 });
  clients[0]!.send(big(1, 900_000), windowUpdate(1, 40_000));
  server.time.advance(STALL_MS);
  expect(resets(clients)).toEqual([false]);
  server.time.advance(10_000);
  expect(resets(clients)).toEqual([true]);
});

test.each([true, false])(
  'unread messages count as waiting responses only if they are chunks of a response: %s',
  (isChunked) => {
    const [clients, server] = connect(1, {});
    for (const client of clients) client.send(headers(1, request({ ':path': '/t.T/Stream' })));
    const [unread] = server.streams.map(({ call }) => call);
    unread!.isChunkedResponse = isChunked;
    unread!.send(Buffer.alloc(200_000));
    server.time.settle();
    expect(server.server.monitor.responseBytes > 0).toBe(isChunked);
    unread!.reset();
    server.time.settle();
    expect(server.server.monitor.responseBytes).toBe(0);
  },
);

test('a reply in several chunks is one message', () => {
  const server = new TestServer();
  const client = server.dial();
  client.send(hold(1, 'x'));
  const [one] = server.held as unknown as [UnaryCall];
  const reply = one.replyInParts(20_003, { onDrain: () => {}, onClose: () => {} });
  for (const part of ['ab', '', 'c'.repeat(20_000), 'd']) reply.write(Buffer.from(part));
  reply.end();
  server.time.settle();
  expect(client.body(1).equals(message(`ab${'c'.repeat(20_000)}d`))).toBe(true);
  expect(client.answer(1).code).toBe('0');
});

test.each([true, false])('unread bytes count once for all the streams that share them: %s', (isShared) => {
  const [clients, server] = connect(10, { serverBytesMax: 300_000 });
  for (const client of clients) client.send(headers(1, request({ ':path': '/t.T/Stream' })));
  const event = Buffer.alloc(200_000);
  for (const { call } of server.streams) {
    call.beginMessage(event.length);
    call.sendPart(isShared ? event.subarray() : Buffer.from(event));
  }
  server.time.settle();
  server.time.advance(STALL_MS);
  expect(clients.filter((client) => client.resetOf(1) === null)).toHaveLength(isShared ? 10 : 1);
});

test('unread bytes count in full if streams hold different parts of the same memory', () => {
  const [clients, server] = connect(10, { serverBytesMax: 300_000 });
  for (const client of clients) client.send(headers(1, request({ ':path': '/t.T/Stream' })));
  const memory = Buffer.alloc(10 * 200_000);
  for (const [i, { call }] of server.streams.entries()) call.send(memory.subarray(i * 200_000, (i + 1) * 200_000));
  server.time.settle();
  server.time.advance(STALL_MS);
  expect(clients.filter((client) => client.resetOf(1) === null)).toHaveLength(1);
});

test('a message in parts keeps its place among the whole messages of its stream', () => {
  const server = new TestServer();
  const client = server.dial();
  client.send(headers(1, request({ ':path': '/t.T/Stream' })));
  const { call } = server.streams[0]!;
  call.send(Buffer.from('first'));
  call.beginMessage(20_003);
  for (const part of ['ab', '', 'c'.repeat(20_000), 'd']) call.sendPart(Buffer.from(part));
  call.send(Buffer.from('last'));
  server.time.settle();
  const wanted = ['first', `ab${'c'.repeat(20_000)}d`, 'last'].map((text) => message(text));
  expect(client.body(1).equals(Buffer.concat(wanted))).toBe(true);
});
