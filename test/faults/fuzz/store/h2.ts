import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import { gzip, gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { TestServer } from '../../../base/h2/support/dial.js';
import { block, call, F, frame, message, PREFACE, request, T, u32 } from '../../../base/h2/support/wire.js';
import type { FuzzTarget } from '../target.js';
import { anyOf, bytes, chunksOf, joinParts, mostly, part, RAW, SEPARATOR, splitParts } from './parts.js';

/** Parts are `type, flags, stream, payload`, or one of these. */
const WAIT = 0xfe;
const JAM = 0xfd;

const LIMITS = { messageBytesMax: 100_000, streamWindowBytes: 66_000, connectionWindowBytes: 200_000 };
const INTERNAL_ERROR = 2;

const headerBlock = (paths: readonly string[]) =>
  fc
    .record(
      {
        ':path': anyOf(paths),
        'grpc-timeout': anyOf(['5S', '1n', '99999999H', '0m', '1']),
        'grpc-encoding': anyOf(['gzip', 'gzip', 'identity', 'constructor']),
        'content-type': mostly(fc.constant('application/grpc+proto'), fc.constant('text/plain'), 3),
        'content-length': anyOf(['5', '0', '-1', undefined, undefined, undefined]),
        host: anyOf(['here', undefined, undefined]),
        'x-b-bin': anyOf(['AAEC', 'AA==', 'AA', 'A']),
      },
      { requiredKeys: [':path'] },
    )
    .map((fields) => block(request(fields)));

const body = mostly(bytes(), fc.constant(Buffer.alloc(15_000)));
const grpcMessage = fc.oneof(
  body.map((plain) => message(plain)),
  mostly(body, fc.constant(Buffer.alloc(200_000))).map((plain) => message(gzipSync(plain), 1)),
);
const window = mostly(fc.nat(70_000), anyOf([0, 2 ** 31 - 1, 2 ** 31]));

/** Frames for a stream that is open, and for the connection. */
function framesAfterHeaders(id: number): fc.Arbitrary<Buffer> {
  const other = fc.oneof(
    grpcMessage.map((data) => part([T.DATA, F.PADDED, id, 3], data, '\0\0\0')),
    fc.constant(part([T.RST_STREAM, 0, id], u32(8))),
    fc.constant(part([T.PRIORITY, 0, id], u32(0), '\x10')),
    anyOf([0, 0, F.ACK]).map((flags) => part([T.PING, flags, 0], '12345678')),
    fc.constant(part([T.SETTINGS, F.ACK, 0])),
    fc.constant(part([T.HEADERS, F.END_HEADERS | F.END_STREAM, id], block([['trailer', 'x']]))),
    fc.tuple(anyOf([0, id]), window).map(([to, by]) => part([T.WINDOW_UPDATE, 0, to], u32(by))),
    fc.tuple(anyOf([1, 3, 4, 4, 5, 6]), window).map(([key, value]) => part([T.SETTINGS, 0, 0, 0, key], u32(value))),
    fc.nat(255).map((n) => part([WAIT, n])),
    fc.nat(1).map((n) => part([JAM, n])),
    fc.tuple(fc.nat(12), fc.nat(255), anyOf([0, id]), bytes(9)).map(([a, b, c, rest]) => part([a, b, c], rest)),
  );
  return fc.oneof(
    other,
    fc.tuple(anyOf([0, 0, F.END_STREAM]), grpcMessage).map(([flags, data]) => part([T.DATA, flags, id], data)),
  );
}

function stream(id: number, paths: readonly string[]): fc.Arbitrary<Buffer[]> {
  const head = fc.tuple(headerBlock(paths), fc.nat(2), fc.nat(60)).map(([fields, form, cut]) => {
    if (form === 0) return [part([T.HEADERS, F.END_HEADERS, id], fields)];
    if (form === 1)
      return [part([T.HEADERS, F.END_HEADERS | F.PADDED | F.PRIORITY, id, 1], u32(0), '\0', fields, '\0')];
    return [part([T.HEADERS, 0, id], fields.subarray(0, cut)), part([T.CONTINUATION, 4, id], fields.subarray(cut))];
  });
  return fc.tuple(head, fc.array(framesAfterHeaders(id), { maxLength: 4 })).map((lists) => lists.flat());
}

/** Frames of up to four calls to these paths. */
export function h2Parts(paths: readonly string[]): fc.Arbitrary<Buffer[]> {
  return fc
    .tuple(fc.nat(3), ...[1, 3, 5, 7].map((id) => stream(id, paths)))
    .map(([last, ...streams]) => streams.slice(0, last + 1).flat());
}

export function frameOf(one: Buffer): Buffer {
  return one[0] === RAW ? one.subarray(1) : frame(one[0] ?? 0, one[1] ?? 0, one[2] ?? 0, one.subarray(3));
}

const PATHS = ['Echo', 'Echo', 'EchoStream', 'EchoStream', 'Stream', 'Hold', 'Fail', 'Meta', 'None'];

export const h2: FuzzTarget = {
  name: 'h2',
  inputs: h2Parts(PATHS.map((name) => `/t.T/${name}`)).map((parts) =>
    joinParts([part(RAW, PREFACE), part([T.SETTINGS, 0, 0]), ...parts]),
  ),
  words: [SEPARATOR, ':status', ':method', 'CONNECT', 'connection', 'host', '%', 'constructor'],
  costFactor: 2,
  async run(input) {
    const server = new TestServer(LIMITS, true);
    const client = server.dialRaw();
    const { socket } = client;
    const jam = (full: boolean): void => {
      socket.full = full;
      if (!full && !socket.destroyed) socket.listener.onDrain();
    };
    for (const one of splitParts(input)) {
      if (one[0] === WAIT) server.time.advance(100 * (one[1] ?? 0));
      else if (one[0] === JAM) jam(one[1] === 1);
      else for (const chunk of chunksOf(frameOf(one))) client.sendOnly(chunk);
      if (one.length % 2 === 0) server.time.settle();
    }
    // Messages are inflated and deflated in Node's threads, most likely before these are.
    for (let turns = input.includes('gzip') ? 3 : 0; turns > 0; turns--) await promisify(gzip)('');
    jam(false);
    for (const { request } of server.http) request.read();
    for (const held of server.held) held.reply(Buffer.alloc(10));
    server.time.settle();
    const { goaway } = client;
    assert.notEqual(goaway, INTERNAL_ERROR, client.goawayText);

    socket.destroy();
    server.time.advance(1000);
    for (const { events } of [...server.streams, ...server.http])
      assert.equal(events.indexOf('close'), events.length - 1);
    assert.equal(server.dial().send(call(1)).answer(1).code, '0');
    return goaway === null;
  },
};
