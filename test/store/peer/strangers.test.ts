import { describe, expect, test } from 'vitest';
import { KEEL_VERSION } from '../../../src/base/release/versions.js';
import { askEtcd } from '../../../src/store/peer/etcd/ask-etcd.js';
import { Decoding } from '../../../src/store/peer/etcd/byte-queue.js';
import { HttpReader, httpMessage } from '../../../src/store/peer/etcd/http.js';
import { HttpClient } from '../../../src/store/peer/etcd/http-client.js';
import { streamDecoder } from '../../../src/store/peer/etcd/streams.js';
import { packr, unpack } from '../../../src/store/peer/frames/envelope.js';
import { FrameType, frameHeader } from '../../../src/store/peer/frames/frame.js';
import { addressOf } from '../../../src/store/peer/identity/address.js';
import { decodeHello, decodeWelcome, encodeHello, encodeWelcome } from '../../../src/store/peer/identity/handshake.js';
import { frame as h2Frame, PREFACE } from '../../base/h2/support/wire.js';
import { PEER, PeerRig, US } from '../../faults/fuzz/store/peer-rig.js';

const frame = (type: number, payload: Buffer = Buffer.alloc(0)) =>
  Buffer.concat([frameHeader(type, payload.length), payload]);
const hello = (purpose: 'ask' | 'link') => frame(FrameType.Hello, encodeHello(PEER, US.memberId, purpose));

describe('a non-member at the peer port', () => {
  test('cannot announce a frame of 2 MiB, before or after its hello, but a member can', () => {
    const large = frameHeader(FrameType.Request, 2 << 20);
    const closes = (...bytes: Buffer[]) => new PeerRig().connect(Buffer.concat(bytes)).isClosed;
    expect([closes(large), closes(hello('ask'), large), closes(hello('link'), large)]).toEqual([true, true, false]);
  });

  test.each([
    ['frames', hello('ask'), frame(FrameType.Ping)],
    ['HTTP/1.1', Buffer.from('GET /version HTTP/1.1\r\n\r\n'), Buffer.from('GET /version HTTP/1.1\r\n\r\n')],
    ['gRPC', PREFACE, h2Frame(1, 4, 1)],
  ])('is cut off if it asks in %s and reads no responses', (_protocol, first, again) => {
    const conn = new PeerRig().connect(first);
    conn.receive(again);
    expect(conn.isClosed).toBe(false);
    conn.pendingBytes = 32 << 20;
    conn.receive(again);
    expect(conn.isClosed).toBe(true);
  });

  test('gets one refusal for a connection, however many frames it sends', () => {
    expect(new PeerRig().connect(Buffer.alloc(500, frame(FrameType.Ping))).writes).toBe(1);
  });

  test('is not counted as traffic of the member that it names', () => {
    const rig = new PeerRig();
    rig.connect(hello('ask')).receive(frame(FrameType.Ping));
    rig.hub.setPeers([{ id: PEER.memberId, urls: [] }], []);
    expect(rig.hub.metrics()[0]?.receivedBytes).toBe(0);
  });
});

test('a hello and a welcome tell the version of Keel, and are accepted without it', () => {
  const [hello, welcome] = [encodeHello(PEER, US.memberId, 'link'), encodeWelcome(PEER)];
  expect([decodeHello(hello)?.keelVersion, decodeWelcome(welcome)?.keelVersion]).toEqual([KEEL_VERSION, KEEL_VERSION]);
  const untold = (payload: Buffer) =>
    Buffer.from(packr.pack((unpack(payload) as unknown[]).filter((field) => field !== KEEL_VERSION)));
  expect(decodeHello(untold(hello))).toEqual({ ...decodeHello(hello), keelVersion: '' });
  expect(decodeWelcome(untold(welcome))).toEqual({ ...decodeWelcome(welcome), keelVersion: '' });
});

describe('MessagePack of a peer', () => {
  test('has no references, with which a few hundred bytes stand for gigabytes', () => {
    // Extension 0x69 names the next value, and 0x70 repeats it.
    const named = 'd66900000001' + 'a161';
    expect(() => unpack(Buffer.from(`92${named}d67000000001`, 'hex'))).toThrow(RangeError);
    const fields = encodeHello(PEER, US.memberId, 'ask').toString('hex');
    expect(decodeHello(Buffer.from(fields.replace(/a10a$/, named), 'hex'))).toBeNull();
  });

  test('has every type that members send', () => {
    const texts = [0, 31, 32, 256, 70_000].flatMap((n) => ['\xd6'.repeat(n), Buffer.alloc(n, 0xd6)]);
    const numbers = [0, 214, 0xd6d6, 0xd6d6d6d6, 2 ** 53 - 1, -1, -42, -10_538, -(2 ** 31), 0.5];
    const value = { texts, numbers, none: undefined, flags: [true, false, null], long: new Array(70_000).fill(1) };
    expect(unpack(Buffer.from(packr.pack(value)))).toStrictEqual(value);
  });
});

describe("a peer's response of the wrong shape", () => {
  test.each([
    ['members', 'null'],
    ['members', '[null]'],
    ['member-promote', '[{"id":1,"name":{"toString":1}}]'],
    ['hash-kv', 'null'],
    ['hash-kv', '{"hash":"1"}'],
  ])('fails the request %s to an etcd that answers %s', (kind, json) => {
    const rig = new PeerRig();
    const errors: unknown[] = [];
    askEtcd(new HttpClient(rig.env, () => ['a:1']), {}, { kind: kind as never, body: {}, timeoutMs: 9 }, (err) =>
      errors.push(err),
    );
    const response = Buffer.concat(httpMessage('HTTP/1.1 200 OK', {}, Buffer.from(json)));
    rig.answer(response).receive(response);
    expect(errors).toMatchObject([{ code: 'ERR_PEER_UNREACHABLE' }]);
  });

  test('fails a snapshot whose result is no text', () => {
    const rig = new PeerRig();
    const errors: unknown[] = [];
    rig.hub.sendSnapshot(PEER.memberId, { next: (cb) => cb(null, null), close() {} }, (err) => errors.push(err));
    const result = frame(FrameType.ChunkDone, Buffer.from(packr.pack({ toString: 1 })));
    rig.answer(Buffer.concat([frame(FrameType.Welcome, encodeWelcome(PEER)), result]));
    expect(errors).toMatchObject([{ code: 'ERR_PEER_SNAPSHOT' }]);
  });

  test('ends a stream of appends whose commit index is beyond 2^53', () => {
    const decoding = new Decoding(streamDecoder('msgapp', new PeerRig().hub.codec, { from: 2n, to: 1n }, () => {}));
    expect(() => decoding.push(Buffer.from(`01${'00'.repeat(8)}${'ff'.repeat(8)}`, 'hex'))).toThrow(RangeError);
  });
});

describe('HTTP/1.1 of a peer', () => {
  const read = (text: string) => new HttpReader({ onHead() {}, onBody() {}, onEnd() {} }).push(Buffer.from(text));

  test('has no Content-Length with letters', () => {
    expect(() => read('POST / HTTP/1.1\r\nContent-Length: 1f\r\n\r\n')).toThrow('a body of 1f bytes');
  });

  test('is refused in linear time if a long first line has a carriage return', () => {
    const before = process.cpuUsage();
    for (let i = 0; i < 4; i++) expect(() => read(`GET /${'a'.repeat(65_000)}\r\r\n`)).toThrow('no HTTP/1.1');
    // Quadratic time is ten seconds.
    expect(process.cpuUsage(before).user).toBeLessThan(2e6);
  });
});

test('a peer URL with a port above 65535 has no address to dial', () => {
  expect(['http://a:65535', 'http://a:65536'].map(addressOf)).toEqual(['a:65535', null]);
});
