// @module-tag extended
import { describe, expect, test } from 'vitest';
import type { Limits } from '../../../src/base/h2/index.js';
import type { TestClient } from './support/dial.js';
import { TestServer } from './support/dial.js';
import {
  block,
  call,
  data,
  E,
  F,
  frame,
  GRPC_HEADERS,
  headers,
  message,
  PREFACE,
  ping,
  request,
  reset,
  settings,
  settingsAck,
  T,
  windowUpdate,
} from './support/wire.js';

const STREAM = request({ ':path': '/t.T/Stream' });

function dial(limits: Partial<Limits> = {}): [TestClient, TestServer] {
  const server = new TestServer(limits);
  return [server.dial(), server];
}

describe('the server ends a flood with ENHANCE_YOUR_CALM (RFC 9113 10.5)', () => {
  const limits = { idleFramesMax: 50, idleFramesPerSecond: 10 };

  test.each([
    ['SETTINGS', settings()],
    ['SETTINGS ACK', settingsAck],
    ['PRIORITY', frame(T.PRIORITY, 0, 9, '0000000010')],
    ['unknown frames', frame(0x42, 0, 0, '00')],
    ['PING ACK', frame(T.PING, F.ACK, 0, '0000000000000000')],
    ['windows opened by a byte', windowUpdate(0, 1)],
    ['empty DATA', data(1, '')],
    ['RST_STREAM of closed streams', reset(3)],
    ['RST_STREAM of idle streams', reset(9)],
    ['WINDOW_UPDATE of idle streams', windowUpdate(9, 1)],
    ['DATA on closed streams', data(3, '00')],
    ['DATA on idle streams', data(9, '00')],
    ['trailers on closed streams', headers(3, [['x-a', 'b']], true)],
    ['requests on closed streams', headers(3)],
    ['malformed requests', headers(9, [['X', 'y']])],
    ['HEADERS with too much padding', frame(T.HEADERS, F.PADDED | F.END_HEADERS, 9, 'ff')],
    ['PRIORITY of the wrong size', frame(T.PRIORITY, 0, 9, '00')],
    ['PUSH_PROMISE', frame(T.PUSH_PROMISE, F.END_HEADERS, 1, '00000002')],
    ['GOAWAY', frame(T.GOAWAY, 0, 0, Buffer.alloc(8))],
  ])('of %s', (_, bytes) => {
    const [client] = dial(limits);
    client.send(headers(1, STREAM), headers(3, STREAM), reset(3));
    for (let i = 0; i < 45; i++) client.send(bytes);
    expect(client.goaway).toBe(null);
    for (let i = 0; i < 10; i++) client.send(bytes);
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('of large DATA on a closed stream, beyond the window that it had', () => {
    const [client] = dial({ ...limits, streamWindowBytes: 100 * 2000 });
    client.send(headers(1, STREAM), reset(1));
    for (let i = 0; i < 100 + 45; i++) client.send(data(1, Buffer.alloc(2000)));
    expect(client.goaway).toBe(null);
    for (let i = 0; i < 10; i++) client.send(data(1, Buffer.alloc(2000)));
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('but accepts the same frames spread over time', () => {
    const [client, server] = dial(limits);
    for (let i = 0; i < 200; i++) {
      client.send(settings());
      server.time.advance(110);
    }
    expect(client.goaway).toBe(null);
  });

  test('of CONTINUATION frames, by bytes', () => {
    const [client] = dial({ headerBlockBytesMax: 30_000 });
    client.send(frame(T.HEADERS, 0, 1, block(GRPC_HEADERS)), frame(T.CONTINUATION, 0, 1, Buffer.alloc(16_000)));
    expect(client.goaway).toBe(null);
    expect(client.send(frame(T.CONTINUATION, 0, 1, Buffer.alloc(16_000))).goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('of CONTINUATION frames, by number', () => {
    const [client] = dial();
    client.send(frame(T.HEADERS, 0, 1));
    for (let i = 0; i < 30; i++) client.send(frame(T.CONTINUATION, 0, 1));
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('of CONTINUATION frames, by time', () => {
    const [client, server] = dial();
    client.send(frame(T.HEADERS, 0, 1));
    server.time.advance(8_000);
    expect(client.goaway).toBe(null);
    server.time.advance(5_000);
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('of silence: a client that never sends its preface', () => {
    const server = new TestServer();
    const client = server.dialRaw().send(PREFACE.subarray(0, 5));
    server.time.advance(15_000);
    expect(client.socket.ended).toBe(true);
    server.time.advance(3_000);
    expect(client.socket.destroyed).toBe(true);
    expect(server.server.connectionCount).toBe(0);
  });

  test('of streams that are opened and cancelled (rapid reset)', () => {
    const [client] = dial({ resetsMax: 20, resetsPerSecond: 1 });
    for (let id = 1; id < 100 && client.goaway === null; id += 2) client.send(headers(id, STREAM), reset(id));
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
    expect(client.log.of(T.GOAWAY)[0]!.payload.readUInt32BE(0)).toBe(41);
  });

  test('of streams that the server must reset for errors (rapid reset)', () => {
    const [client] = dial({ resetsMax: 20, resetsPerSecond: 1 });
    for (let id = 1; id < 100 && client.goaway === null; id += 2) client.send(headers(id, STREAM), windowUpdate(id, 0));
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('but lets a client cancel every second call', () => {
    const [client] = dial({ resetsMax: 20, resetsPerSecond: 0 });
    for (let id = 1; id < 1000; id += 4) client.send(headers(id, STREAM), reset(id), call(id + 2));
    expect(client.goaway).toBe(null);
  });

  test('of streams beyond the limit', () => {
    const [client] = dial({ concurrentStreamsMax: 1, resetsMax: 20, resetsPerSecond: 1 });
    for (let id = 1; id < 100 && client.goaway === null; id += 2) client.send(headers(id, STREAM));
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('of pings whose responses are never read', () => {
    const [client, server] = dial({ pingMinIdleMs: 0, idleFramesMax: 1e9, controlBytesMax: 1_000 });
    client.socket.full = true;
    for (let i = 0; i < 50; i++) client.send(ping());
    expect(client.goaway).toBe(null);
    for (let i = 0; i < 20; i++) client.send(ping());
    server.time.settle();
    expect(client.socket.bytes).toBeLessThan(200);
    client.socket.full = false;
    client.socket.listener.onDrain();
    server.time.settle();
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('of settings in one frame', () => {
    const [client] = dial(limits);
    client.send(settings(...Array.from({ length: 5000 }, (): [number, number] => [1, 4096])));
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });
});

describe('frames that a client sends in reply to answers are no flood', () => {
  // Budgets do not recover with time here, so that each call has to pay for its own frames.
  const limits = { idleFramesMax: 100, idleFramesPerSecond: 0, resetsMax: 20, resetsPerSecond: 0 };
  const idOf = (n: number) => 2 * n + 1;

  test("such as the small window updates of gRPC's C library for each call", () => {
    const [client] = dial(limits);
    for (let n = 0; n < 1000; n++) client.send(call(idOf(n)), windowUpdate(idOf(n), 5), windowUpdate(0, 13));
    expect(client.goaway).toBe(null);
  });

  test('such as a window update and a ping after each response', () => {
    const [client] = dial(limits);
    for (let n = 0; n < 1000; n++) {
      client.send(call(idOf(n), '2000', { ':path': '/t.T/Big' }));
      client.send(windowUpdate(0, 8192), ping());
    }
    expect(client.goaway).toBe(null);
  });

  test('such as the window updates during a response of a megabyte', () => {
    const [client] = dial(limits);
    for (let n = 0; n < 20; n++) {
      client.send(call(idOf(n), '100000', { ':path': '/t.T/Big' }));
      while (!client.ended(idOf(n)) && client.goaway === null) {
        client.send(windowUpdate(0, 16_384), windowUpdate(idOf(n), 16_384), ping());
      }
    }
    expect(client.goaway).toBe(null);
  });

  test('such as cancelling a stream after its first response, like KeepAliveOnce of the Go client', () => {
    const [client] = dial(limits);
    for (let n = 0; n < 1000; n++) {
      client.send(headers(idOf(n), request({ ':path': '/t.T/EchoStream' })), data(idOf(n), message('renew')));
      expect(client.body(idOf(n))).toEqual(message('renew'));
      client.send(reset(idOf(n)));
    }
    expect(client.goaway).toBe(null);
  });

  test('such as the cancellations when a thousand calls time out at once', () => {
    const [client, server] = dial({ ...limits, idleFramesMax: 1000 });
    const hold = (n: number) => call(idOf(n), '', { ':path': '/t.T/Hold' });
    for (let round = 0; round < 5; round++) {
      for (let n = 0; n < 1000; n++) client.send(hold(1000 * round + n));
      server.time.advance(100);
      for (let n = 0; n < 1000; n++) client.send(reset(idOf(1000 * round + n)));
    }
    expect(client.goaway).toBe(null);
  });

  test('such as the rest of a request that was refused half-way', () => {
    const [client] = dial({ ...limits, messageBytesMax: 1000 });
    for (let n = 0; n < 100; n++) {
      client.send(headers(idOf(n), GRPC_HEADERS), data(idOf(n), message(Buffer.alloc(2000)).subarray(0, 1500)));
      expect(client.answer(idOf(n)).code).toBe('8');
      for (let i = 0; i < 60; i++) client.send(data(idOf(n), Buffer.alloc(16_384)));
    }
    expect(client.goaway).toBe(null);
  });
});

describe('a flood with calls between its frames is still a flood', () => {
  const flood = (one: Buffer) => Buffer.concat(Array.from({ length: 100 }, () => one));

  test.each([
    ['SETTINGS', () => flood(settings())],
    ['PRIORITY', () => flood(frame(T.PRIORITY, 0, 9, '0000000010'))],
    ['unknown', () => flood(frame(0x42, 0, 0, '00'))],
    ['PING', () => flood(ping())],
    ['WINDOW_UPDATE', () => flood(windowUpdate(0, 1))],
    ['empty DATA', () => flood(data(1, ''))],
    ['RST_STREAM', (id: number) => flood(reset(id))],
  ])('such as %s', (name, bytes) => {
    const [client, server] = dial();
    client.send(headers(1, STREAM));
    for (let id = 3; id < 2003 && client.goaway === null; id += 2) {
      client.send(call(id));
      client.send(bytes(id));
    }
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
    const isPing = name === 'PING';
    expect(server.cutOffs).toEqual([
      {
        remote: '',
        reason: isPing ? 'pings' : 'frames',
        text: isPing ? 'too_many_pings' : `too many ${name} frames that no call asks for`,
      },
    ]);
  });

  test('such as a response that is fetched byte by byte', () => {
    const [client] = dial({ idleFramesMax: 100, idleFramesPerSecond: 0 });
    client.send(settings([4, 0]), call(1, '2000', { ':path': '/t.T/Big' }));
    for (let n = 0; n < 2000 && client.goaway === null; n++) client.send(windowUpdate(1, 1));
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });

  test('such as streams cancelled as soon as they are open, with one in ten answered', () => {
    const [client, server] = dial({ resetsMax: 20, resetsPerSecond: 0 });
    for (let id = 1; id < 1000 && client.goaway === null; id += 2) {
      if (id % 20 === 1) client.send(call(id));
      else client.send(headers(id, STREAM), reset(id));
    }
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
    expect(server.cutOffs.map(({ reason }) => reason)).toEqual(['cancellations']);
  });

  test('such as SETTINGS that change the windows of many streams', () => {
    const [client] = dial({ idleFramesMax: 1000, idleFramesPerSecond: 0 });
    for (let n = 0; n < 6400; n++) client.send(headers(2 * n + 1, STREAM));
    for (let n = 0; n < 20; n++) client.send(settings([4, 1000 + n]));
    expect(client.goaway).toBe(E.ENHANCE_YOUR_CALM);
  });
});

describe('a header list that is too long', () => {
  test('is answered with 431, and the connection stays open', () => {
    const [client] = dial({ headerListBytesMax: 1_000 });
    client.send(headers(1, [...GRPC_HEADERS, ['x-long', 'x'.repeat(1_000)]], true));
    expect(client.answer(1)).toMatchObject({ http: '431', code: '8' });
    client.send(call(3));
    expect(client.answer(3).code).toBe('0');
  });

  test('is detected even if it comes from a small block through the table', () => {
    const [client] = dial({ headerListBytesMax: 10_000 });
    const adds = Buffer.concat([block(GRPC_HEADERS), Buffer.from('4001787fa11e', 'hex'), Buffer.alloc(4000, 'x')]);
    client.send(frame(T.HEADERS, F.END_HEADERS | F.END_STREAM, 1, adds));
    client.send(
      frame(
        T.HEADERS,
        F.END_HEADERS | F.END_STREAM,
        3,
        Buffer.concat([block(GRPC_HEADERS), Buffer.alloc(10_000, 0xbe)]),
      ),
    );
    expect(client.answer(3)).toMatchObject({ http: '431' });
    expect(client.goaway).toBe(null);
  });
});

describe('a client that does not read its responses', () => {
  const limits = { holdCallsBytes: 10_000 };
  const big = (id: number) => call(id, '8000', { ':path': '/t.T/Big' });

  test('has its calls wait before their handlers see them, until there is room', () => {
    const [client, server] = dial(limits);
    client.send(settings([4, 0]), big(1), big(3), call(5, 'waits'));
    expect(server.calls).toEqual([]);
    client.send(windowUpdate(1, 10_000));
    expect(server.calls).toEqual(['waits']);
    client.send(settings([4, 1000]), windowUpdate(3, 10_000));
    expect(client.answer(5).code).toBe('0');
  });

  test('may cancel a waiting call', () => {
    const [client, server] = dial(limits);
    client.send(settings([4, 0]), big(1), big(3), call(5, 'gone'), call(7, 'stays'), reset(5));
    client.send(windowUpdate(1, 10_000));
    expect(server.calls).toEqual(['stays']);
  });

  test('is not closed if it reads a little now and then', () => {
    const [client, server] = dial(limits);
    client.send(settings([4, 0]), big(1), big(3), big(5));
    for (let i = 0; i < 10; i++) {
      server.time.advance(20_000);
      client.send(windowUpdate(1, 100));
    }
    expect(client.goaway).toBe(null);
  });
});

describe('pings of a client, with the limits of gRPC for Go', () => {
  const TOO_MANY = { code: E.ENHANCE_YOUR_CALM, text: 'too_many_pings' };
  const ended = (client: TestClient) => ({ code: client.goaway, text: client.goawayText });

  test('may come every two hours without a call; the first is free, and two strikes have no consequences', () => {
    const [client, server] = dial();
    for (let i = 0; i < 3; i++) {
      client.send(ping());
      server.time.advance(60_000);
    }
    expect(client.goaway).toBe(null);
    client.send(ping());
    expect(ended(client)).toEqual(TOO_MANY);
  });

  test('may come every five seconds with an open call', () => {
    const [client, server] = dial();
    client.send(headers(1, STREAM));
    for (let i = 0; i < 10; i++) {
      client.send(ping());
      server.time.advance(5_001);
    }
    expect(client.goaway).toBe(null);
    for (let i = 0; i < 3; i++) client.send(ping());
    expect(client.goaway).toBe(null);
    client.send(ping());
    expect(ended(client)).toEqual(TOO_MANY);
  });

  test('are free again after HEADERS or DATA from the server', () => {
    const [client, server] = dial();
    client.send(headers(1, STREAM));
    for (let i = 0; i < 50; i++) {
      client.send(ping(), ping());
      server.streams[0]!.call.send(Buffer.from('event'));
      server.time.settle();
    }
    expect(client.goaway).toBe(null);
  });

  test('are all answered, including the last one', () => {
    const [client] = dial();
    for (let i = 0; i < 4; i++) client.send(ping());
    expect(client.log.of(T.PING)).toHaveLength(4);
    expect(ended(client)).toEqual(TOO_MANY);
  });
});

describe('pings of the server', () => {
  const limits = { keepaliveIntervalMs: 10_000, keepaliveTimeoutMs: 3_000 };

  test('go to a silent client, which is closed if it does not answer', () => {
    const [client, server] = dial(limits);
    server.time.advance(12_000);
    expect(client.log.of(T.PING)).toHaveLength(1);
    server.time.advance(1_500);
    expect(client.socket.destroyed).toBe(false);
    server.time.advance(3_000);
    expect(client.socket.destroyed).toBe(true);
  });

  test('accept any byte as a sign of life', () => {
    const [client, server] = dial(limits);
    for (let i = 0; i < 10; i++) {
      server.time.advance(12_000);
      client.send(frame(T.PING, F.ACK, 0, client.log.of(T.PING).at(-1)!.payload));
    }
    expect(client.log.of(T.PING)).toHaveLength(10);
    expect(client.socket.destroyed).toBe(false);
  });

  test('are not sent to an active client', () => {
    const [client, server] = dial(limits);
    for (let id = 1; id < 20; id += 2) {
      server.time.advance(5_000);
      client.send(call(id));
    }
    expect(client.log.of(T.PING)).toHaveLength(0);
  });
});

describe('the end of a connection', () => {
  const pong = (client: TestClient) => client.send(frame(T.PING, F.ACK, 0, client.log.of(T.PING).at(-1)!.payload));
  const lastIds = (client: TestClient) => client.log.of(T.GOAWAY).map(({ payload }) => payload.readUInt32BE(0));

  test('is graceful: two GOAWAYs, calls in between are served, and all calls finish', () => {
    const [client, server] = dial();
    let closed = false;
    client.send(call(1, 'x', { ':path': '/t.T/Hold' }));
    server.server.close(60_000, () => {
      closed = true;
    });
    server.time.settle();
    expect(lastIds(client)).toEqual([0x7fff_ffff]);
    client.send(call(3));
    pong(client);
    expect(lastIds(client)).toEqual([0x7fff_ffff, 3]);
    expect(client.answer(3).code).toBe('0');
    client.send(call(5));
    expect(client.answer(5).code).toBe(undefined);
    expect(client.socket.ended).toBe(false);
    server.held[0]!.reply(Buffer.from('done'));
    server.time.settle();
    expect(client.answer(1).code).toBe('0');
    expect(client.socket.ended).toBe(true);
    client.socket.listener.onEnd();
    server.time.settle();
    expect(closed).toBe(true);
    expect(server.time.waiting).toBe(0);
  });

  test('does not wait for a client that neither answers the ping nor closes', () => {
    const [client, server] = dial();
    let closed = false;
    server.server.close(60_000, () => {
      closed = true;
    });
    server.time.advance(3_000);
    expect(lastIds(client)).toEqual([0x7fff_ffff, 0]);
    server.time.advance(3_000);
    expect(client.socket.destroyed).toBe(true);
    expect(closed).toBe(true);
  });

  test('cuts open calls when the grace period is over', () => {
    const [client, server] = dial();
    let closed = false;
    client.send(headers(1, STREAM));
    server.server.close(5_000, () => {
      closed = true;
    });
    server.time.advance(4_900);
    expect(client.socket.destroyed).toBe(false);
    server.time.advance(200);
    expect(client.socket.destroyed).toBe(true);
    expect(server.streams[0]!.events).toEqual(['close']);
    expect(closed).toBe(true);
    expect(server.time.waiting).toBe(0);
  });

  test('is announced to a connection that arrives meanwhile', () => {
    const server = new TestServer();
    const first = server.dial();
    first.send(headers(1, STREAM));
    server.server.close(60_000, () => {});
    const late = server.dial();
    expect(lastIds(late)).toEqual([0x7fff_ffff]);
  });

  test('comes at once on a server without connections', () => {
    const server = new TestServer();
    let closed = false;
    server.server.close(1_000, () => {
      closed = true;
    });
    expect(closed).toBe(false);
    server.time.settle();
    expect(closed).toBe(true);
    expect(server.time.waiting).toBe(0);
  });

  test('follows idleness, if a limit is set', () => {
    const [client, server] = dial({ idleMs: 10_000 });
    server.time.advance(8_000);
    client.send(call(1));
    server.time.advance(8_000);
    expect(lastIds(client)).toEqual([]);
    server.time.advance(10_000);
    expect(lastIds(client)).toEqual([0x7fff_ffff, 1]);
    server.time.advance(3_000);
    expect(client.socket.destroyed).toBe(true);
  });

  test('by the client ends its calls, and late responses are harmless', () => {
    const [client, server] = dial();
    client.send(headers(1, STREAM), call(3, 'x', { ':path': '/t.T/Hold', 'grpc-timeout': '10S' }));
    client.socket.destroy();
    server.held[0]!.reply(Buffer.from('late'));
    server.streams[0]!.call.send(Buffer.from('late'));
    server.streams[0]!.call.end({ code: 0, message: '' });
    server.time.advance(20_000);
    expect(server.streams[0]!.events).toEqual(['close']);
    expect(server.server.connectionCount).toBe(0);
    expect(server.time.waiting).toBe(0);
  });
});
