// @module-tag extended
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import { constants, createDeflate, createInflate } from 'node:zlib';
import fc from 'fast-check';
import { afterEach, describe, expect, test } from 'vitest';
import { forwardOverSpdy } from '../../../../src/kube/apiserver/http/streaming/forward-port.js';
import type { SpdyStream } from '../../../../src/kube/apiserver/http/streaming/spdy/connection.js';
import { SpdyConnection } from '../../../../src/kube/apiserver/http/streaming/spdy/connection.js';
import { DICTIONARY } from '../../../../src/kube/apiserver/http/streaming/spdy/dictionary.js';
import type { ControlFrame, DataPiece } from '../../../../src/kube/apiserver/http/streaming/spdy/frames.js';
import {
  controlFrame,
  dataFrame,
  FLAG_FIN,
  FrameReader,
  PING,
  RST_STREAM,
  SYN_REPLY,
  SYN_STREAM,
  uint32,
} from '../../../../src/kube/apiserver/http/streaming/spdy/frames.js';
import { until } from '../../../support/time/until.js';
import { check } from '../../../support/vitest/fc.js';
import { settled, uncaughtWithin } from '../../support/server.js';

const text = (...words: string[]): Buffer =>
  Buffer.concat(words.flatMap((word) => [uint32(word.length), Buffer.from(word)]));

/** A client as simple as can be: it sends what it is told to and keeps every frame it gets. */
class Client {
  readonly frames: (ControlFrame | DataPiece)[] = [];
  readonly socket: Socket;
  readonly #deflate = createDeflate({ dictionary: DICTIONARY });

  constructor(socket: Socket) {
    this.socket = socket;
    const reader = new FrameReader();
    socket.on('data', (chunk) => void this.frames.push(...reader.read(chunk)));
    socket.on('error', () => {});
  }

  async block(plain: Buffer): Promise<Buffer> {
    const pieces: Buffer[] = [];
    const keep = (piece: Buffer): void => void pieces.push(piece);
    this.#deflate.on('data', keep).write(plain);
    await new Promise<void>((resolve) => this.#deflate.flush(constants.Z_SYNC_FLUSH, resolve));
    await new Promise((resolve) => setImmediate(resolve));
    this.#deflate.off('data', keep);
    return Buffer.concat(pieces);
  }

  async open(id: number, headers: Record<string, string>, flags = 0): Promise<void> {
    const words = Object.entries(headers).flat();
    const block = await this.block(Buffer.concat([uint32(words.length / 2), text(...words)]));
    this.socket.write(controlFrame(SYN_STREAM, flags, uint32(id, 0), Buffer.alloc(2), block));
  }

  data(id: number): string {
    const pieces = this.frames.filter((one): one is DataPiece => 'stream' in one && one.stream === id);
    return Buffer.concat(pieces.map((one) => one.bytes)).toString() + (pieces.some((one) => one.fin) ? '|' : '');
  }

  control(type: number): ControlFrame[] {
    return this.frames.filter((one): one is ControlFrame => 'type' in one && one.type === type);
  }
}

const open: Socket[] = [];
afterEach(() => {
  for (const socket of open.splice(0)) socket.destroy();
});

async function sockets(): Promise<[Socket, Client]> {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const near = connect((server.address() as { port: number }).port, '127.0.0.1');
  const [far] = (await once(server, 'connection')) as [Socket];
  server.close();
  open.push(near, far);
  return [far.on('error', () => {}), new Client(near)];
}

/** A server that keeps its streams; `ended` is how its connection came to its end. */
async function serve(): Promise<{ client: Client; streams: SpdyStream[]; ended: Promise<string> }> {
  const [socket, client] = await sockets();
  const streams: SpdyStream[] = [];
  const ended = new SpdyConnection(socket, (stream) => void streams.push(stream)).run().then(
    () => 'ended',
    (err: Error) => err.message,
  );
  return { client, streams, ended };
}

test('SPDY frames parse the same however their bytes are split', () => {
  const bytes = Buffer.concat([
    dataFrame(1, 0, Buffer.from('hello')),
    controlFrame(PING, 0, uint32(7)),
    dataFrame(3, FLAG_FIN, Buffer.alloc(0)),
    dataFrame(1, FLAG_FIN, Buffer.from(' world')),
    controlFrame(99, 1),
  ]);
  const read = (chunks: readonly Buffer[]): string[] => {
    const reader = new FrameReader();
    const seen: string[] = [];
    let said = '';
    for (const frame of chunks.flatMap((chunk) => [...reader.read(chunk)])) {
      if ('type' in frame) seen.push(`${frame.type} ${frame.flags} ${frame.body.toString('hex')}`);
      else if (frame.stream === 1) said += frame.bytes.toString() + (frame.fin ? '|' : '');
      else seen.push(`${frame.stream} ${frame.bytes} ${frame.fin}`);
    }
    return [...seen, said];
  };
  const whole = ['6 0 00000007', '3  true', '99 1 ', 'hello world|'];
  expect(read([bytes])).toEqual(whole);
  check(
    fc.property(fc.array(fc.nat(bytes.length)), (cuts) => {
      const at = [0, ...cuts.toSorted((a, b) => a - b), bytes.length];
      expect(read(at.slice(1).map((end, i) => bytes.subarray(at[i], end)))).toEqual(whole);
    }),
  );
});

test('writing to a disconnected SPDY client is harmless', async () => {
  const [socket, client] = await sockets();
  const streams: SpdyStream[] = [];
  const ended = new SpdyConnection(socket, (stream) => void streams.push(stream)).run();
  await client.open(1, { streamtype: 'error' });
  await until(() => streams.length === 1, 'a stream');
  const uncaught = await uncaughtWithin(async () => {
    socket.end();
    streams[0]!.end('the outcome');
    await until(() => streams[0]!.destroyed, 'the stream is over');
  });
  expect(uncaught).toEqual([]);
  client.socket.end();
  await ended;
});

test('the SPDY header dictionary matches the specification', async () => {
  expect(DICTIONARY).toHaveLength(1423);
  // A zlib stream names the dictionary by its checksum.
  const block = await new Client((await sockets())[0]).block(Buffer.alloc(4));
  expect(block.subarray(2, 6).toString('hex')).toBe('e3c6a7c2');
});

test('a SPDY stream carries headers and bytes both ways, and each direction closes separately', async () => {
  const { client, streams } = await serve();
  await client.open(1, { streamtype: 'data', port: '80' });
  await client.open(3, { StreamType: 'error', port: '80' }, FLAG_FIN);
  await until(() => streams.length === 2, 'streams');
  expect(Object.fromEntries(streams[0]!.headers)).toEqual({ streamtype: 'data', port: '80' });
  expect(Object.fromEntries(streams[1]!.headers)).toEqual({ streamtype: 'error', port: '80' });
  const [stream, other] = streams as [SpdyStream, SpdyStream];
  stream.end('answer');
  await until(() => client.data(1) === 'answer|', 'the answer');
  client.socket.write(
    Buffer.concat([dataFrame(1, 0, Buffer.from('que')), dataFrame(1, FLAG_FIN, Buffer.from('stion'))]),
  );
  expect(String(Buffer.concat(await stream.toArray()))).toBe('question');
  expect(await other.toArray()).toEqual([]);

  // Answers have headers of their own compressed text, which holds none.
  const inflate = createInflate();
  const plain: Buffer[] = [];
  inflate.on('data', (piece) => void plain.push(piece));
  for (const { body } of client.control(SYN_REPLY)) inflate.write(body.subarray(4));
  await until(() => plain.length === 2, 'headers');
  expect(Buffer.concat(plain)).toEqual(Buffer.alloc(8));
});

test('a SPDY reset from either side ends a stream, pings are answered, unknown frames are skipped', async () => {
  const { client, streams } = await serve();
  await client.open(1, {});
  await client.open(3, {});
  await until(() => streams.length === 2, 'streams');
  client.socket.write(controlFrame(RST_STREAM, 0, uint32(1, 5)));
  await until(() => streams[0]!.destroyed, 'reset');
  streams[1]!.destroy();
  client.socket.write(controlFrame(77, 0, Buffer.from('whatever')));
  client.socket.write(dataFrame(1, 0, Buffer.from('late')));
  client.socket.write(controlFrame(PING, 0, uint32(9)));
  await until(() => client.control(PING).length === 1, 'a ping');
  expect(client.control(RST_STREAM).map(({ body }) => body.readUInt32BE(0))).toEqual([3]);
});

test('SPDY streams beyond the limit are refused', async () => {
  const { client, streams } = await serve();
  for (let i = 0; i < 2500; i++) await client.open(2 * i + 1, { port: '80' });
  await until(() => client.control(RST_STREAM).length === 500, 'refusals');
  expect(streams).toHaveLength(2000);
  expect(client.control(SYN_REPLY)).toHaveLength(2000);
  streams[7]!.destroy();
  await client.open(5001, {});
  await until(() => streams.length === 2001, 'a place for another');
});

test('an unread SPDY stream applies backpressure to the connection', async () => {
  const { client, streams } = await serve();
  await client.open(1, {});
  const block = dataFrame(1, 0, Buffer.alloc(1_000_000));
  for (let i = 0; i < 40; i++) client.socket.write(block);
  await until(() => (streams[0]?.readableLength ?? 0) > 200_000, 'some of it');
  expect(streams[0]!.readableLength).toBeLessThan(1_000_000);
  expect(client.socket.writableLength).toBeGreaterThan(10_000_000);
  let size = 0;
  streams[0]!.on('data', (piece) => {
    size += piece.length;
  });
  await until(() => size === 40_000_000, 'all of it');
});

test('a SPDY client that disconnects while a stream is full closes all its streams', async () => {
  const { client, streams, ended } = await serve();
  await client.open(1, {});
  for (let i = 0; i < 20; i++) client.socket.write(dataFrame(1, 0, Buffer.alloc(1_000_000)));
  await until(() => (streams[0]?.readableLength ?? 0) > 200_000, 'some of it');
  client.socket.destroy();
  await until(() => streams[0]!.destroyed, 'its end');
  await ended;
});

test('a SPDY client that pings without reading gets backpressure', async () => {
  const { client } = await serve();
  client.socket.pause();
  const pings = Buffer.concat(Array.from({ length: 100_000 }, () => controlFrame(PING, 0, uint32(1))));
  for (let i = 0; i < 30; i++) client.socket.write(pings);
  expect(await settled(() => client.socket.writableLength)).toBeGreaterThan(10_000_000);
});

describe('malformed SPDY input ends the connection', () => {
  const syn = (id: number, block: Buffer) => controlFrame(SYN_STREAM, 0, uint32(id, 0), Buffer.alloc(2), block);
  const headers = (plain: Buffer) => async (client: Client) => syn(1, await client.block(plain));
  test.each<[string, (client: Client) => Buffer | Promise<Buffer>, RegExp]>([
    ['a control frame of 16 MB', () => Buffer.from('800300010cffffff', 'hex'), /a control frame of 16777215 bytes/],
    ['another version', () => Buffer.from('8002000100000000', 'hex'), /another version/],
    ['no headers', () => controlFrame(SYN_STREAM, 0, uint32(1)), /without headers/],
    ['no zlib', () => syn(1, Buffer.from('nonsense')), /cannot be read/],
    ['an empty block', headers(Buffer.alloc(1)), /ends too soon/],
    ['a million headers', headers(uint32(1_000_000)), /1000000 headers/],
    ['a name of 4 GB', headers(uint32(1, 0xffffffff)), /ends too soon/],
    ['a bomb', headers(Buffer.alloc(4_000_000)), /too large/],
    ['a stream of the server', async (client) => syn(2, await client.block(uint32(0))), /stream 2 is out of order/],
    ['a reset of nothing', () => controlFrame(RST_STREAM, 0), /without a stream/],
  ])('%s', async (_, make, why) => {
    const { client, ended } = await serve();
    client.socket.write(await make(client));
    expect(await ended).toMatch(why);
  });
});

test('port-forward uses pairs of SPDY streams, and resets unpaired ones', async () => {
  const [socket, client] = await sockets();
  const dialled: number[] = [];
  const over = forwardOverSpdy(socket, async (port) => {
    dialled.push(port);
    throw new Error('connect ECONNREFUSED');
  });
  await client.open(1, { streamtype: 'error', port: '80', requestid: '0' }, FLAG_FIN);
  await client.open(3, { streamtype: 'error', port: '80', requestid: '0' });
  await client.open(5, { streamtype: 'data', port: 'http', requestid: '1' });
  await client.open(7, { streamtype: 'data', port: '80', requestid: '0' });
  await until(() => client.data(1).endsWith('|') && client.data(7).endsWith('|'), 'the refusal');
  expect(client.data(1)).toBe('error forwarding port 80: connect ECONNREFUSED|');
  expect(client.control(RST_STREAM).map(({ body }) => body.readUInt32BE(0))).toEqual([3, 5]);
  expect(dialled).toEqual([80]);
  client.socket.end();
  await over;
});
