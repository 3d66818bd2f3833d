import { describe, expect, test } from 'vitest';
import type { TestClient } from './support/dial.js';
import { TestServer } from './support/dial.js';
import { call, data, E, frame, headers, message, request, reset, settings, T, windowUpdate } from './support/wire.js';

const big = (id: number, bytes: number) => call(id, String(bytes), { ':path': '/t.T/Big' });
const stream = (id: number) => headers(id, request({ ':path': '/t.T/Stream' }));

/** Counts the DATA bytes of the whole connection. */
const sent = (client: TestClient): number =>
  client.log.of(T.DATA).reduce((sum, { payload }) => sum + payload.length, 0);

describe('flow control of sent data (RFC 9113 5.2 and 6.9)', () => {
  test("stays within the stream's window, and continues as it is renewed", () => {
    const client = new TestServer().dial();
    client.send(windowUpdate(0, 1 << 20), big(1, 100_000));
    expect(client.body(1)).toHaveLength(65_535);
    client.send(windowUpdate(1, 10));
    expect(client.body(1)).toHaveLength(65_545);
    client.send(windowUpdate(1, 100_000));
    expect(client.body(1)).toHaveLength(100_005);
    expect(client.answer(1).code).toBe('0');
    expect(
      client
        .body(1)
        .subarray(5)
        .every((byte) => byte === 7),
    ).toBe(true);
  });

  test("stays within the connection's window over all streams", () => {
    const client = new TestServer().dial([4, 1 << 20]);
    client.send(big(1, 50_000), big(3, 50_000));
    expect(sent(client)).toBe(65_535);
    client.send(windowUpdate(0, 1 << 20));
    expect([1, 3].map((id) => client.answer(id).code)).toEqual(['0', '0']);
    expect(sent(client)).toBe(100_010);
  });

  test('does not apply to header frames', () => {
    const client = new TestServer().dial();
    client.send(big(1, 65_530));
    expect(sent(client)).toBe(65_535);
    client.send(call(3, 'x', { ':path': '/t.T/Fail' }));
    expect(client.answer(3)).toMatchObject({ code: '5', message: 'x' });
    client.send(big(5, 0));
    expect(client.answer(5)).toMatchObject({ http: '200', code: undefined });
  });

  test('sends byte by byte with an initial window of 0 and updates of 1', () => {
    const client = new TestServer().dial([4, 0]);
    client.send(call(1, 'ab'));
    expect(client.body(1)).toHaveLength(0);
    for (let i = 1; i <= 7; i++) {
      client.send(windowUpdate(1, 1));
      expect(client.body(1)).toHaveLength(i);
    }
    expect(client.body(1).equals(message('ab'))).toBe(true);
    expect(client.answer(1).code).toBe('0');
  });

  test('6.9.2: waits until a window that SETTINGS made negative is positive again', () => {
    const client = new TestServer().dial();
    client.send(big(1, 80_000), windowUpdate(0, 100_000));
    expect(client.body(1)).toHaveLength(65_535);
    client.send(settings([4, 100]));
    client.send(windowUpdate(1, 65_435));
    expect(client.body(1)).toHaveLength(65_535);
    client.send(windowUpdate(1, 1));
    expect(client.body(1)).toHaveLength(65_536);
    client.send(settings([4, 65_535]));
    expect(client.answer(1).code).toBe('0');
  });

  test('drops what is queued when its stream is cancelled', () => {
    const client = new TestServer().dial();
    client.send(big(1, 1 << 20), reset(1), windowUpdate(0, 1 << 20));
    const before = sent(client);
    client.send(windowUpdate(0, 1 << 20), call(3));
    expect(client.answer(3).code).toBe('0');
    expect(sent(client) - before).toBe(6);
  });
});

describe('streams of one connection take fair turns', () => {
  test('and a small response overtakes a large one', () => {
    const server = new TestServer();
    const client = server.dial([4, 16 << 20]);
    client.send(windowUpdate(0, 16 << 20));
    client.sendOnly(big(1, 8 << 20));
    client.sendOnly(call(3, 'small'));
    server.time.settle();
    const order = client.log.of(T.DATA).map(({ id }) => id);
    expect(order.indexOf(3)).toBeLessThan(3);
    expect(client.answer(1).code).toBe('0');
    expect(client.body(1)).toHaveLength((8 << 20) + 5);
  });

  test('and large responses share the bandwidth evenly', () => {
    const client = new TestServer().dial([4, 16 << 20]);
    client.sendOnly(windowUpdate(0, 1 << 20));
    client.send(big(1, 1 << 20), big(3, 1 << 20), big(5, 1 << 20));
    const shares = [1, 3, 5].map((id) => client.body(id).length);
    expect(Math.max(...shares) - Math.min(...shares)).toBeLessThanOrEqual(2 * 16_384);
  });

  test('and while the socket is full nothing is written, so that a watch event waits only for written bytes', () => {
    const server = new TestServer();
    const client = server.dial([4, 64 << 20]);
    client.send(windowUpdate(0, 64 << 20), stream(1));
    client.socket.jamAfter = 100_000;
    client.send(big(3, 16 << 20));
    const jammed = client.socket.bytes;
    expect(jammed).toBeGreaterThan(100_000);
    expect(jammed).toBeLessThan(1 << 20);
    server.streams[0]!.call.send(Buffer.from('event'));
    server.time.settle();
    expect(client.socket.bytes).toBe(jammed);
    client.socket.jamAfter = Number.POSITIVE_INFINITY;
    client.socket.full = false;
    client.socket.listener.onDrain();
    server.time.settle();
    const frames = client.log.of(T.DATA);
    const event = frames.findIndex(({ id }) => id === 1);
    const before = frames.slice(0, event).reduce((sum, { payload }) => sum + payload.length, 0);
    expect(before).toBeLessThan(jammed + (64 << 10));
    expect(client.answer(3).code).toBe('0');
  });

  test('and all responses of a turn are one write', () => {
    const server = new TestServer();
    const client = server.dial();
    const before = client.socket.writes;
    for (let id = 1; id < 100; id += 2) client.sendOnly(call(id));
    server.time.settle();
    expect(client.socket.writes - before).toBe(1);
    expect(client.log.of(T.DATA)).toHaveLength(50);
  });
});

describe('flow control of received data', () => {
  const limits = { streamWindowBytes: 100_000, connectionWindowBytes: 200_000, unreadBytesMax: 150_000 };
  const chunk = Buffer.alloc(10_000);

  test("announces the server's windows in its first frames", () => {
    const client = new TestServer(limits).dialRaw();
    client.send();
    const [first, second] = client.log.all;
    expect(first!.payload.includes(Buffer.from('0004000186a0', 'hex'))).toBe(true);
    expect(second).toMatchObject({ type: T.WINDOW_UPDATE, id: 0 });
    expect(second!.payload.readUInt32BE(0)).toBe(200_000 - 65_535);
  });

  test("answers data above the stream's window with a stream error FLOW_CONTROL_ERROR", () => {
    const client = new TestServer(limits).dial();
    client.send(stream(1));
    for (let i = 0; i < 10; i++) client.send(data(1, chunk));
    expect(client.resetOf(1)).toBe(null);
    client.send(data(1, '00'));
    expect(client.resetOf(1)).toBe(E.FLOW_CONTROL_ERROR);
    client.send(call(3));
    expect(client.answer(3).code).toBe('0');
  });

  test("answers data above the connection's window with a stream error FLOW_CONTROL_ERROR", () => {
    const client = new TestServer({ ...limits, unreadBytesMax: 0 }).dial();
    client.send(stream(1), stream(3), stream(5));
    for (let i = 0; i < 20; i++) client.send(data([1, 3, 5][i % 3]!, chunk));
    expect(client.resetOf(1)).toBe(null);
    expect(client.send(data(1, '00')).resetOf(1)).toBe(E.FLOW_CONTROL_ERROR);
    expect([client.resetOf(3), client.goaway]).toEqual([null, null]);
  });

  test('6.9.1: counts padding', () => {
    const client = new TestServer({ ...limits, streamWindowBytes: 10 }).dial();
    client.send(stream(1), frame(T.DATA, 8, 1, `09${'00'.repeat(10)}`));
    expect(client.resetOf(1)).toBe(E.FLOW_CONTROL_ERROR);
  });

  test('renews the window of a stream only as it is read', () => {
    const server = new TestServer(limits);
    const client = server.dial();
    client.send(stream(1));
    const whole = message(Buffer.alloc(24_995));
    for (let i = 0; i < 4; i++) client.send(data(1, whole.subarray(0, 12_500)), data(1, whole.subarray(12_500)));
    expect(client.log.of(T.WINDOW_UPDATE, 1)).toHaveLength(0);
    const { call: held, messages } = server.streams[0]!;
    held.read();
    server.time.settle();
    expect(messages).toHaveLength(1);
    expect(client.log.of(T.WINDOW_UPDATE, 1)).toHaveLength(0);
    held.read();
    server.time.settle();
    const [update] = client.log.of(T.WINDOW_UPDATE, 1);
    expect(update!.payload.readUInt32BE(0)).toBe(50_000);
  });

  test('delivers one message at a time, in order, however it is split into frames', () => {
    const server = new TestServer(limits);
    const client = server.dial();
    client.send(stream(1));
    const all = Buffer.concat([message('one'), message(''), message('three'), message('four')]);
    for (const byte of all) client.send(data(1, Buffer.from([byte])));
    const { call: held, messages, events } = server.streams[0]!;
    for (let i = 1; i <= 4; i++) {
      held.read();
      held.read();
      server.time.settle();
      expect(messages).toHaveLength(i);
    }
    expect(messages).toEqual(['one', '', 'three', 'four']);
    client.send(data(1, '', true));
    expect(events).toEqual([]);
    held.read();
    server.time.settle();
    expect(events).toEqual(['half-close']);
  });

  test("lets unread streams stop the others only above a bound, by the connection's window", () => {
    const server = new TestServer(limits);
    const client = server.dial();
    const renewed = () =>
      client.log
        .of(T.WINDOW_UPDATE, 0)
        .slice(1)
        .reduce((sum, { payload }) => sum + payload.readUInt32BE(0), 0);
    client.send(stream(1), stream(3));
    for (let i = 0; i < 10; i++) client.send(data(1, chunk));
    expect(renewed()).toBe(100_000);
    for (let i = 0; i < 10; i++) client.send(data(3, chunk));
    expect(renewed()).toBe(100_000);
    client.send(reset(1));
    client.send(call(5));
    expect(renewed()).toBeGreaterThanOrEqual(200_000);
  });

  test('accepts a message larger than the window while it is requested', () => {
    const server = new TestServer(limits);
    const client = server.dial();
    const body = message(Buffer.alloc(1_000_000, 3));
    client.send(headers(1));
    let window = 100_000;
    let pos = 0;
    let updates = 0;
    while (pos < body.length) {
      const to = Math.min(pos + Math.min(window, 16_384), body.length);
      expect(to).toBeGreaterThan(pos);
      client.send(data(1, body.subarray(pos, to), to === body.length));
      window -= to - pos;
      pos = to;
      const all = client.log.of(T.WINDOW_UPDATE, 1);
      for (; updates < all.length; updates++) window += all[updates]!.payload.readUInt32BE(0);
    }
    expect(server.calls[0]).toHaveLength(1_000_000);
  });

  test('gives back to the connection what a refused or cancelled stream still sends', () => {
    const client = new TestServer(limits).dial();
    client.send(headers(1, request({ ':path': '/no' })));
    for (let i = 0; i < 40; i++) client.send(data(1, chunk));
    expect(client.goaway).toBe(null);
  });
});

describe('back-pressure on handlers', () => {
  const limits = { streamPendingBytesMax: 1_000, connectionPendingBytesMax: 5_000 };

  test('makes send return false above the bound, and calls onDrain when most bytes were sent', () => {
    const server = new TestServer(limits);
    const client = server.dial([4, 100]);
    client.send(stream(1));
    const [held] = server.streams;
    expect(held!.call.send(Buffer.alloc(500))).toBe(true);
    expect(held!.call.send(Buffer.alloc(500))).toBe(false);
    server.time.settle();
    expect(held!.events).toEqual([]);
    client.send(windowUpdate(1, 600));
    expect(held!.events).toEqual([]);
    client.send(windowUpdate(1, 200));
    expect(held!.events).toEqual(['drain']);
    expect(held!.call.send(Buffer.alloc(10))).toBe(true);
  });

  test('applies to many streams together', () => {
    const server = new TestServer(limits);
    const client = server.dial([4, 0]);
    const answers: boolean[] = [];
    for (let i = 0; i < 8; i++) {
      client.send(stream(2 * i + 1));
      answers.push(server.streams[i]!.call.send(Buffer.alloc(900)));
    }
    expect(answers).toEqual([true, true, true, true, true, false, false, false]);
    client.send(settings([4, 10_000]));
    expect(server.streams.map(({ events }) => events.length)).toEqual([0, 0, 0, 0, 0, 1, 1, 1]);
  });

  test('holds back a stream that is not read, and neither the streams nor the calls beside it', () => {
    const server = new TestServer({ ...limits, holdCallsBytes: 10_000 });
    const client = server.dial([4, 2_000]);
    client.send(stream(1), stream(3));
    const [unread, read] = server.streams;
    expect(unread!.call.send(Buffer.alloc(50_000))).toBe(false);
    expect(read!.call.send(Buffer.alloc(20))).toBe(true);
    expect(read!.call.send(Buffer.alloc(1_500))).toBe(false);
    client.send(call(5, 'beside'));
    expect([unread!.events, read!.events, client.answer(5).code]).toEqual([[], ['drain'], '0']);
    server.time.advance(60_000);
    expect(client.goaway).toBe(null);
  });

  test('calls onDrain again for a handler that fills up at once', () => {
    const server = new TestServer(limits);
    const client = server.dial([4, 1 << 20]);
    client.send(stream(1), windowUpdate(0, 1 << 20));
    const [held] = server.streams;
    let left = 200;
    held!.onDrain = () => {
      while (left-- > 0 && held!.call.send(Buffer.alloc(400)));
    };
    held!.onDrain();
    server.time.settle();
    expect(client.body(1)).toHaveLength(200 * 405);
  });
});

test('many control frames in one turn all keep their payloads, although their buffer grows meanwhile', () => {
  const ids = Array.from({ length: 200 }, (_, i) => 2 * i + 1);
  const holding = (id: number) => headers(id, request({ ':path': '/t.T/Hold' }));
  const client = new TestServer({ streamWindowBytes: 100 }).dial();
  client.send(...ids.flatMap((id) => [holding(id), data(id, message('x'.repeat(55)))]));
  const updates = ids.map((id) => client.log.of(T.WINDOW_UPDATE, id).map(({ payload }) => payload.readUInt32BE(0)));
  expect(updates).toEqual(ids.map(() => [60]));
  const other = new TestServer().dial();
  other.send(...ids.flatMap((id) => [holding(id), windowUpdate(id, 0)]));
  expect(ids.map((id) => other.resetOf(id))).toEqual(ids.map(() => E.PROTOCOL_ERROR));
});
