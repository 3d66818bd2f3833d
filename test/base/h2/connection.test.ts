import { beforeEach, describe, expect, test } from 'vitest';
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
  u32,
  windowUpdate,
} from './support/wire.js';

let server: TestServer;
let client: TestClient;
beforeEach(() => {
  server = new TestServer();
  client = server.dial();
});

/** Asserts that the connection still answers a call. */
function lives(id = 101): void {
  client.send(call(id, 'alive'));
  expect(client.answer(id)).toMatchObject({ http: '200', code: '0' });
  expect(client.goaway).toBe(null);
}

const OPEN = () => headers(1, request({ ':path': '/t.T/Stream' }));
const GRPC = block(GRPC_HEADERS);

describe('the start of a connection (RFC 9113 3.4)', () => {
  test('has SETTINGS from the server first, which then acknowledges those of the client', () => {
    const [first] = client.log.all;
    expect(first).toMatchObject({ type: T.SETTINGS, flags: 0, id: 0 });
    expect(client.log.of(T.SETTINGS).map(({ flags }) => flags)).toEqual([0, F.ACK]);
  });

  test('does not make the server wait for the client', () => {
    const early = server.dialRaw();
    server.time.settle();
    expect(early.log.of(T.SETTINGS)).toHaveLength(1);
  });

  test('with a wrong preface is a connection error', () => {
    const other = server.dialRaw().send(Buffer.from('PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n'));
    expect(other.goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('may have a preface in several chunks', () => {
    const other = server.dialRaw();
    for (const byte of Buffer.concat([PREFACE, settings(), call(1)])) other.send(Buffer.from([byte]));
    expect(other.answer(1)).toMatchObject({ code: '0' });
  });

  test('without SETTINGS as the first frame is a connection error', () => {
    expect(server.dialRaw().send(PREFACE, ping()).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('may have SETTINGS with ACK as the first frame, as in Go', () => {
    client = server.dialRaw().send(PREFACE, settingsAck);
    lives();
  });
});

describe('frames (RFC 9113 4.1 and 4.2)', () => {
  test('of unknown types are ignored', () => {
    client.send(frame(0xfa, 0xff, 0, '0102'), frame(0xfb, 0, 77, '01'));
    lives();
  });

  test('with undefined flags or the reserved bit are accepted', () => {
    client.send(frame(T.PING, 0xfe, 0x8000_0000, '0102030405060708'));
    expect(client.log.of(T.PING).map(({ payload }) => payload.toString('hex'))).toEqual(['0102030405060708']);
    lives();
  });

  test("longer than the 1 MiB of Go's HTTP/2 server are a connection error", () => {
    client.send(OPEN());
    client.send(frame(T.DATA, 0, 1, Buffer.alloc((1 << 20) + 1)));
    expect(client.goaway).toBe(E.FRAME_SIZE_ERROR);
  });

  test('that are incomplete count against the memory of the server', () => {
    server = new TestServer({ serverBytesMax: 500_000 });
    client = server.dial().send(data(1, Buffer.alloc(1 << 20)).subarray(0, 600_000));
    server.time.advance(2_000);
    expect(server.cutOffs.map(({ reason }) => reason)).toContain('memory');
  });

  test('of exactly 1 MiB are accepted', () => {
    const body = message(Buffer.alloc((1 << 20) - 5, 7));
    client.send(settings([4, 1 << 20]), windowUpdate(0, 1 << 21), headers(1), data(1, body, true));
    expect(client.body(1).equals(body)).toBe(true);
    lives();
  });
});

describe('header blocks (RFC 9113 4.3)', () => {
  test('that cannot be decoded are a connection error COMPRESSION_ERROR', () => {
    client.send(frame(T.HEADERS, F.END_HEADERS, 1, '80'));
    expect(client.goaway).toBe(E.COMPRESSION_ERROR);
  });

  test('with another frame inside are a connection error', () => {
    client.send(frame(T.HEADERS, 0, 1, GRPC.subarray(0, 10)), ping());
    expect(client.goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('with a frame of another stream inside are a connection error', () => {
    client.send(
      frame(T.HEADERS, 0, 1, GRPC.subarray(0, 10)),
      frame(T.CONTINUATION, F.END_HEADERS, 3, GRPC.subarray(10)),
    );
    expect(client.goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('with an unknown frame inside are a connection error', () => {
    client.send(frame(T.HEADERS, 0, 1, GRPC.subarray(0, 10)), frame(0x77, 0, 1));
    expect(client.goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('of refused or reset streams still update the table', () => {
    // A refused request adds "x-a: b" to the table, and the next one uses it.
    const adds = Buffer.concat([block(GRPC_HEADERS), Buffer.from('4003782d610162', 'hex'), block([[':late', 'x']])]);
    client.send(frame(T.HEADERS, F.END_HEADERS, 1, adds));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
    const uses = Buffer.concat([block(request({ ':path': '/t.T/Meta' })), Buffer.from('be', 'hex')]);
    client.send(frame(T.HEADERS, F.END_HEADERS, 3, uses), data(3, message(''), true));
    expect(client.body(3).toString('latin1', 5)).toBe('b|undefined|0');
  });

  test('that repeat mean the same request only while the table is the same', () => {
    const add = (path: string) =>
      Buffer.concat([Buffer.from('44', 'hex'), Buffer.from([path.length]), Buffer.from(path)]);
    const rest = block(GRPC_HEADERS.filter(([name]) => !name.startsWith(':')));
    const common = block(GRPC_HEADERS.filter(([name]) => name.startsWith(':') && name !== ':path'));
    const send = (id: number, path: Buffer) => {
      client.send(
        frame(T.HEADERS, F.END_HEADERS, id, Buffer.concat([common, path, rest])),
        data(id, message('m'), true),
      );
      return client.answer(id).message;
    };
    const newest = Buffer.from('be', 'hex');
    expect(send(1, add('/one'))).toBe('unknown /one');
    expect(send(3, newest)).toBe('unknown /one');
    expect(send(5, newest)).toBe('unknown /one');
    expect(send(7, add('/two'))).toBe('unknown /two');
    expect(send(9, newest)).toBe('unknown /two');
  });
});

describe('stream states (RFC 9113 5.1)', () => {
  test.each([
    ['DATA', data(1, '')],
    ['RST_STREAM', reset(1)],
    ['WINDOW_UPDATE', windowUpdate(1, 1)],
  ])('idle: %s is ignored, and the stream can still be opened', (_, bytes) => {
    client.send(bytes);
    lives(1);
  });

  test('idle: PRIORITY is allowed', () => {
    client.send(frame(T.PRIORITY, 0, 1, '0000000310'));
    lives();
  });

  test.each([
    ['DATA', data(1, '00')],
    ['HEADERS', headers(1, [['x-a', 'b']], true)],
  ])('half-closed (remote): %s is a stream error STREAM_CLOSED', (_, bytes) => {
    client.send(headers(1, request({ ':path': '/t.T/Stream' }), true));
    client.send(bytes);
    expect(client.resetOf(1)).toBe(E.STREAM_CLOSED);
    lives();
  });

  test('half-closed (remote): WINDOW_UPDATE, PRIORITY and RST_STREAM are allowed', () => {
    client.send(headers(1, request({ ':path': '/t.T/Stream' }), true));
    client.send(windowUpdate(1, 100), frame(T.PRIORITY, 0, 1, '0000000010'), reset(1));
    expect(server.streams[0]!.events).toEqual(['close']);
    lives();
  });

  describe.each([
    ['END_STREAM of both', call(1)],
    ['the RST_STREAM of the client', Buffer.concat([OPEN(), reset(1)])],
  ])('closed by %s', (_, closing) => {
    test('DATA and trailers are ignored', () => {
      client.send(closing).send(data(1, '00'), headers(1, [['x-a', 'b']], true));
      expect(client.resetOf(1)).toBe(null);
      lives();
    });

    test('a second request is a stream error STREAM_CLOSED, and is not served', () => {
      client.send(closing).send(call(1, 'again'));
      expect(client.resetOf(1)).toBe(E.STREAM_CLOSED);
      expect(server.calls).not.toContain('again');
      lives();
    });
  });

  test('closed: WINDOW_UPDATE, RST_STREAM and PRIORITY may have been in flight', () => {
    client.send(call(1));
    client.send(windowUpdate(1, 5), reset(1), frame(T.PRIORITY, 0, 1, '0000000010'));
    lives();
  });

  test('closed by our RST_STREAM: frames in flight are discarded', () => {
    client.send(OPEN());
    client.send(windowUpdate(1, 0));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
    client.send(data(1, 'ffff'), windowUpdate(1, 9), headers(1, [['x-a', 'b']], true));
    lives();
  });

  test('the client gets RST_STREAM NO_ERROR after a response to an unfinished request', () => {
    client.send(headers(1), data(1, message('early')));
    expect(client.ended(1)).toBe(true);
    expect(client.resetOf(1)).toBe(E.NO_ERROR);
    client.send(data(1, 'ff', true));
    lives();
  });
});

describe('a stream id (RFC 9113 5.1.1)', () => {
  test('that is even is a connection error', () => {
    expect(client.send(headers(2)).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('that was skipped cannot be used later', () => {
    client.send(headers(5));
    expect(client.send(headers(3)).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('is not used up by a malformed request', () => {
    client.send(headers(9, [['X', 'y']]));
    expect(client.resetOf(9)).toBe(E.PROTOCOL_ERROR);
    lives(3);
  });

  test('may skip others', () => {
    client.send(call(1), call(1001));
    expect(client.answer(1001).code).toBe('0');
    expect(client.send(headers(999)).goaway).toBe(E.PROTOCOL_ERROR);
  });
});

test('streams beyond SETTINGS_MAX_CONCURRENT_STREAMS are refused (RFC 9113 5.1.2)', () => {
  server = new TestServer({ concurrentStreamsMax: 2 });
  client = server.dial();
  expect(client.log.all[0]!.payload.includes(Buffer.from('000300000002', 'hex'))).toBe(true);
  for (const id of [1, 3, 5]) client.send(headers(id, request({ ':path': '/t.T/Stream' })));
  expect(client.resetOf(5)).toBe(E.REFUSED_STREAM);
  client.send(reset(1));
  client.send(call(7));
  expect(client.answer(7).code).toBe('0');
});

describe('DATA (RFC 9113 6.1)', () => {
  test('on stream 0 is a connection error', () => {
    expect(client.send(data(0, '00')).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('with padding as long as the frame is a connection error', () => {
    client.send(OPEN());
    expect(client.send(frame(T.DATA, F.PADDED, 1, '0200')).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('without room for the pad length is a connection error', () => {
    client.send(OPEN());
    expect(client.send(frame(T.DATA, F.PADDED, 1)).goaway).toBe(E.FRAME_SIZE_ERROR);
  });

  test('is delivered without its padding', () => {
    const padded = Buffer.concat([Buffer.from([3]), message('padded'), Buffer.alloc(3)]);
    client.send(headers(1), frame(T.DATA, F.PADDED | F.END_STREAM, 1, padded));
    expect(client.body(1).equals(message('padded'))).toBe(true);
  });
});

describe('HEADERS (RFC 9113 6.2)', () => {
  test('on stream 0 is a connection error', () => {
    expect(client.send(headers(0)).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('with padding beyond the frame is a stream error', () => {
    client.send(frame(T.HEADERS, F.PADDED, 1, 'ff82'), frame(T.CONTINUATION, F.END_HEADERS, 1, '80'));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
    lives();
  });

  test('too short for its priority is a connection error', () => {
    expect(client.send(frame(T.HEADERS, F.PRIORITY | F.END_HEADERS, 1, '0000')).goaway).toBe(E.FRAME_SIZE_ERROR);
  });

  test('is decoded without padding and priority', () => {
    const payload = Buffer.concat([Buffer.from([2]), Buffer.alloc(5), GRPC, Buffer.alloc(2)]);
    client.send(frame(T.HEADERS, F.PADDED | F.PRIORITY | F.END_HEADERS, 1, payload), data(1, message('p'), true));
    expect(client.answer(1).code).toBe('0');
  });
});

describe('PRIORITY (RFC 9113 6.3)', () => {
  test('on stream 0 is a connection error', () => {
    expect(client.send(frame(T.PRIORITY, 0, 0, '0000000010')).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('of another size is a stream error', () => {
    client.send(OPEN());
    client.send(frame(T.PRIORITY, 0, 1, '00000000'));
    expect(client.resetOf(1)).toBe(E.FRAME_SIZE_ERROR);
    lives();
  });
});

describe('RST_STREAM (RFC 9113 6.4)', () => {
  test('on stream 0 is a connection error', () => {
    expect(client.send(reset(0)).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('of another size is a connection error', () => {
    client.send(OPEN());
    expect(client.send(frame(T.RST_STREAM, 0, 1, '000000')).goaway).toBe(E.FRAME_SIZE_ERROR);
  });

  test('ends the call, and nothing more is sent on it', () => {
    client.send(OPEN());
    server.streams[0]!.call.send(Buffer.from('one'));
    client.send(reset(1));
    server.streams[0]!.call.send(Buffer.from('two'));
    server.streams[0]!.call.end({ code: 0, message: '' });
    server.time.settle();
    expect(server.streams[0]!.events).toEqual(['close']);
    expect(client.log.of(T.DATA, 1)).toHaveLength(0);
    expect(client.log.of(T.HEADERS, 1)).toHaveLength(0);
    lives();
  });
});

describe('SETTINGS (RFC 9113 6.5)', () => {
  test('on a stream is a connection error', () => {
    expect(client.send(frame(T.SETTINGS, 0, 1)).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('of a length that is not a multiple of six is a connection error', () => {
    expect(client.send(frame(T.SETTINGS, 0, 0, '000300')).goaway).toBe(E.FRAME_SIZE_ERROR);
  });

  test('with ACK and a payload is a connection error', () => {
    expect(client.send(frame(T.SETTINGS, F.ACK, 0, '000300000001')).goaway).toBe(E.FRAME_SIZE_ERROR);
  });

  test('6.5.2: with INITIAL_WINDOW_SIZE 2^31 is a connection error', () => {
    expect(client.send(settings([4, 0x8000_0000])).goaway).toBe(E.FLOW_CONTROL_ERROR);
  });

  test.each([
    ['ENABLE_PUSH 2', 2, 2],
    ['MAX_FRAME_SIZE 0', 5, 0],
    ['MAX_FRAME_SIZE 2^24', 5, 1 << 24],
  ])('6.5.2: with %s has no effect', (_, id, value) => {
    client.send(settings([id, value]));
    lives();
  });

  test('6.5.2: with unknown ids is accepted', () => {
    client.send(settings([0x99, 1], [3, 0]));
    lives();
  });

  test('6.5.3: is acknowledged and applies from then on', () => {
    client.send(settings([4, 10]));
    expect(client.log.of(T.SETTINGS).filter(({ flags }) => flags === F.ACK)).toHaveLength(2);
    client.send(call(1, 'more than ten bytes'));
    expect(client.body(1)).toHaveLength(10);
  });

  test('6.5.3: of the server without an acknowledgement ends the connection', () => {
    const other = server.dialRaw().send(PREFACE, settings());
    server.time.advance(9_000);
    expect(other.goaway).toBe(null);
    server.time.advance(2_000);
    expect(other.goaway).toBe(E.SETTINGS_TIMEOUT);
  });

  test('6.5.3: of the server needs no acknowledgement from a client that makes calls', () => {
    client = server.dialRaw().send(PREFACE, settings(), OPEN());
    server.time.advance(60_000);
    lives();
  });

  test('with a smaller HEADER_TABLE_SIZE is confirmed in the next block before it applies', () => {
    client.send(call(1));
    client.send(settings([1, 0]));
    client.send(call(3), call(5));
    expect([3, 5].map((id) => client.answer(id).code)).toEqual(['0', '0']);
    const [first] = client.log.of(T.HEADERS, 3);
    expect(first!.payload[0]).toBe(0x20);
    client.send(settings([1, 4096]));
    client.send(call(7), call(9));
    expect(client.answer(9)).toMatchObject({ http: '200', code: '0' });
  });

  test('with MAX_FRAME_SIZE bounds all sent frames, including header blocks', () => {
    client.send(settings([5, 16_384], [4, 1 << 20]), windowUpdate(0, 1 << 20));
    client.send(call(1, '40000', { ':path': '/t.T/Big' }));
    expect(client.body(1)).toHaveLength(40_005);
    expect(Math.max(...client.log.all.map(({ payload }) => payload.length))).toBe(16_384);
    client.send(call(3, '%'.repeat(16_000), { ':path': '/t.T/Fail' }));
    expect(client.log.of(T.CONTINUATION, 3).length).toBeGreaterThan(0);
    expect(client.answer(3)).toMatchObject({ code: '5', message: '%25'.repeat(16_000) });
    expect(Math.max(...client.log.all.map(({ payload }) => payload.length))).toBe(16_384);
  });
});

test('PUSH_PROMISE from a client is ignored', () => {
  client.send(OPEN());
  client.send(frame(T.PUSH_PROMISE, F.END_HEADERS, 1, '00000002'));
  lives();
});

describe('PING (RFC 9113 6.7)', () => {
  test('is answered with its payload', () => {
    client.send(ping('0001020304050607'));
    expect(client.log.of(T.PING)).toMatchObject([{ flags: F.ACK, id: 0 }]);
    expect(client.log.of(T.PING)[0]!.payload.toString('hex')).toBe('0001020304050607');
  });

  test('is answered in one write with a call that is being processed', () => {
    client.send(call(1, 'x', { ':path': '/t.T/Hold' }));
    const { writes } = client.socket;
    client.send(ping('0001020304050607'));
    server.time.advance(50);
    expect(client.socket.writes).toBe(writes);
    server.held[0]!.reply(Buffer.from('y'));
    server.time.settle();
    expect(client.log.of(T.PING)).toHaveLength(1);
    expect(client.log.of(T.DATA)).toHaveLength(1);
    expect(client.socket.writes).toBe(writes + 1);
  });

  test('that measures bandwidth is answered with the next call or after a second; a keepalive ping is not delayed', () => {
    const probe = '02041010090e0707';
    client.send(ping(probe));
    server.time.advance(500);
    expect(client.log.of(T.PING)).toHaveLength(0);
    const { writes } = client.socket;
    client.send(call(1));
    expect(client.log.of(T.PING)[0]!.payload.toString('hex')).toBe(probe);
    expect(client.socket.writes).toBe(writes + 1);
    client.send(ping(probe));
    server.time.advance(1100);
    expect(client.log.of(T.PING)).toHaveLength(2);
    client.send(ping(probe), ping('0000000000000000'));
    expect(client.log.of(T.PING)).toHaveLength(4);
  });

  test('that measures bandwidth is answered after some small responses, but with a large one', () => {
    client.send(ping('02041010090e0707'));
    for (const id of [1, 3, 5]) {
      server.time.advance(100);
      client.send(call(id));
    }
    expect(client.log.of(T.DATA)).toHaveLength(3);
    expect(client.log.of(T.PING)).toHaveLength(0);
    client.send(call(7, 'x', { ':path': '/t.T/Hold' }));
    server.held[0]!.reply(Buffer.alloc(10_000));
    server.time.settle();
    expect(client.log.of(T.PING)).toHaveLength(1);
    client.send(ping('02041010090e0707'));
    server.time.advance(600);
    client.send(call(9));
    expect(client.log.of(T.PING)).toHaveLength(2);
  });

  test('for keepalive is answered together with one that measures bandwidth', () => {
    client.send(call(1, 'x', { ':path': '/t.T/Hold' }), ping('02041010090e0707'));
    client.send(ping('0000000000000000'));
    server.time.advance(350);
    expect(client.log.of(T.PING)).toHaveLength(2);
  });

  test('is answered alone if the call takes long or is cancelled', () => {
    for (const id of [1, 3]) client.send(call(id, 'x', { ':path': '/t.T/Hold' }));
    client.send(ping('0001020304050607'));
    server.time.advance(350);
    expect(client.log.of(T.PING)).toHaveLength(1);
    client.send(ping('0001020304050607'));
    for (const id of [1, 3]) client.send(frame(T.RST_STREAM, 0, id, '00000008'));
    server.time.advance(350);
    expect(client.log.of(T.PING)).toHaveLength(2);
    server.time.advance(10_000);
    expect(client.log.of(T.PING)).toHaveLength(2);
  });

  test('with ACK is not answered', () => {
    client.send(frame(T.PING, F.ACK, 0, '0001020304050607'));
    expect(client.log.of(T.PING)).toHaveLength(0);
  });

  test('on a stream is a connection error', () => {
    expect(client.send(frame(T.PING, 0, 1, '0000000000000000')).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('of another size is a connection error', () => {
    expect(client.send(frame(T.PING, 0, 0, '00000000000000')).goaway).toBe(E.FRAME_SIZE_ERROR);
  });
});

describe('GOAWAY (RFC 9113 6.8)', () => {
  test('on a stream is a connection error', () => {
    expect(client.send(frame(T.GOAWAY, 0, 1, '0000000000000000')).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('that is too short is a connection error', () => {
    expect(client.send(frame(T.GOAWAY, 0, 0, '00000000')).goaway).toBe(E.FRAME_SIZE_ERROR);
  });

  test('from the client lets open calls finish, and leaves the connection open', () => {
    client.send(headers(1, request({ ':path': '/t.T/Hold' })), data(1, message('x'), true));
    client.send(frame(T.GOAWAY, 0, 0, '0000000000000000'));
    expect(client.socket.ended).toBe(false);
    server.held[0]!.reply(Buffer.from('late'));
    server.time.settle();
    expect(client.answer(1).code).toBe('0');
    lives();
  });

  test('from the server names the last stream that was opened', () => {
    client.send(call(1), call(7));
    client.send(data(0, ''));
    expect(client.log.of(T.GOAWAY)[0]!.payload.readUInt32BE(0)).toBe(7);
  });

  test('after a connection error nothing is read, and the connection is closed (RFC 9113 5.4.1)', () => {
    client.send(data(0, ''), call(1));
    expect(server.calls).toEqual([]);
    expect(client.socket.ended).toBe(true);
    server.time.advance(3_000);
    expect(client.socket.destroyed).toBe(true);
  });
});

describe('WINDOW_UPDATE (RFC 9113 6.9)', () => {
  test('of another size is a connection error', () => {
    expect(client.send(frame(T.WINDOW_UPDATE, 0, 0, '000001')).goaway).toBe(E.FRAME_SIZE_ERROR);
  });

  test('by 0 on the connection is a connection error', () => {
    expect(client.send(windowUpdate(0, 0)).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('by 0 on a stream is a stream error', () => {
    client.send(OPEN());
    client.send(windowUpdate(1, 0));
    expect(client.resetOf(1)).toBe(E.PROTOCOL_ERROR);
    lives();
  });

  test('6.9.1: beyond 2^31-1 is accepted, also when SETTINGS add to it', () => {
    client.send(OPEN(), windowUpdate(0, 0x7fff_ffff), windowUpdate(1, 0x7fff_ffff), settings([4, 0x7fff_ffff]));
    server.streams[0]!.call.send(Buffer.from('event'));
    server.time.settle();
    expect(client.body(1)).toEqual(message('event'));
    lives();
  });

  test('by 2^31-1 on the connection, a thousand times, is a connection error', () => {
    for (let i = 0; i < 1000; i++) client.send(windowUpdate(0, 0x7fff_ffff));
    expect(client.goaway).toBe(E.FLOW_CONTROL_ERROR);
  });

  test('is read without its reserved bit', () => {
    client.send(frame(T.WINDOW_UPDATE, 0, 0, u32(0x8000_0100)));
    lives();
  });
});

describe('CONTINUATION (RFC 9113 6.10)', () => {
  test('without a header block is a connection error', () => {
    expect(client.send(frame(T.CONTINUATION, F.END_HEADERS, 1, GRPC)).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('after the end of its block is a connection error', () => {
    client.send(OPEN());
    expect(client.send(frame(T.CONTINUATION, F.END_HEADERS, 1)).goaway).toBe(E.PROTOCOL_ERROR);
  });

  test('may split a block into three frames', () => {
    client.send(
      frame(T.HEADERS, 0, 1, GRPC.subarray(0, 7)),
      frame(T.CONTINUATION, 0, 1, GRPC.subarray(7, 8)),
      frame(T.CONTINUATION, F.END_HEADERS, 1, GRPC.subarray(8)),
      data(1, message('cut'), true),
    );
    expect(client.answer(1)).toMatchObject({ code: '0' });
  });
});
