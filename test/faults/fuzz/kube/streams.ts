/** Frames of exec, attach and port-forward (SPDY, channels of a WebSocket), and DNS messages. */
import assert from 'node:assert';
import { EventEmitter } from 'node:events';
import { Duplex } from 'node:stream';
import { constants, deflateRawSync } from 'node:zlib';
import { encode } from 'dns-packet';
import type { WebSocket } from 'ws';
import { ChannelSocket } from '../../../../src/kube/apiserver/http/streaming/channel-socket.js';
import { SpdyConnection } from '../../../../src/kube/apiserver/http/streaming/spdy/connection.js';
import {
  controlFrame,
  dataFrame,
  SpdyError,
  uint32,
} from '../../../../src/kube/apiserver/http/streaming/spdy/frames.js';
import { FrameReader, frame } from '../../../../src/kube/node/network/dns/frames.js';
import { readQuery, writeReply } from '../../../../src/kube/node/network/dns/message.js';
import type { FuzzTarget } from '../target.js';
import type { Draw } from './draw.js';
import { declared, drawn } from './draw.js';

export function spdyFrames(draw: Draw): Buffer {
  let id = -1;
  const text = (value: string) => Buffer.concat([uint32(Buffer.byteLength(value)), Buffer.from(value)]);
  const open = (): Buffer => {
    const type = draw.pick(['error', 'stdin', 'stdout', 'resize', 'data']);
    const headers = ['streamType', type, ...draw.some(2, () => [draw.name(), draw.text()]).flat()];
    const block = Buffer.concat([uint32(headers.length / 2), ...headers.map(text)]);
    // The blocks of a connection are one zlib stream, whose header comes with the first.
    const zlibHead = Buffer.from(id < 0 ? [0x78, 0x01] : []);
    id += 2;
    const packed = deflateRawSync(block, { finishFlush: constants.Z_SYNC_FLUSH });
    return controlFrame(1, draw.below(2), uint32(id, 0), Buffer.alloc(2), zlibHead, packed);
  };
  const some = () => draw.pick([1, 3, Math.max(id, 0), 2 ** 31 - 1]);
  const next = () =>
    draw.either(
      open,
      () => dataFrame(some(), draw.below(2), Buffer.from(draw.oneIn(2) ? draw.text() : '{"Width":1,"Height":1}')),
      () => controlFrame(draw.pick([3, 6, 7, 4, 8, 9]), 0, uint32(some(), ...draw.some(1, () => 5))),
    );
  return Buffer.concat([open(), ...Array.from({ length: draw.times(3000) + draw.below(9) }, next)]);
}

const spdy: FuzzTarget = {
  name: 'kube-spdy',
  inputs: drawn(spdyFrames),
  // Each block of headers is a job for zlib's threads.
  costFactor: 3,
  async run(input) {
    const transport = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
    const size = Math.max(1 + (input.length % 97), input.length >> 6);
    const running = new SpdyConnection(transport, (stream) => void stream.pipe(stream)).run();
    for (let at = 0; at < input.length; at += size) transport.push(input.subarray(at, at + size));
    transport.push(null);
    return running.then(
      () => true,
      (err) => declared(err, SpdyError),
    );
  },
};

/** Messages are framed as DNS over TCP frames them: `ws` reads the frames of a real WebSocket. */
const channels: FuzzTarget = {
  name: 'kube-channels',
  inputs: drawn((draw) => {
    const message = () =>
      Buffer.from([draw.pick([0, 1, 4, 9, 48, 255]), ...Buffer.from(draw.text()).subarray(0, 60_000)]);
    return Buffer.concat(draw.some(9, () => frame(message())));
  }),
  async run(input) {
    const quiet = { pause() {}, resume() {}, close() {}, send: (_: unknown, __: unknown, done: () => void) => done() };
    const socket = Object.assign(new EventEmitter(), quiet);
    const all = new ChannelSocket(socket as unknown as WebSocket, input.length % 2 ? 'base64' : 'v5', 5);
    let delivered = 0;
    for (let i = 0; i < 5; i++) all.channel(i).on('data', (data) => (delivered += data.length));
    new FrameReader((message) => socket.emit('message', message)).push(input);
    await new Promise(setImmediate);
    socket.emit('close');
    assert(delivered <= input.length);
    return delivered > 0;
  },
};

export function dnsQuery(draw: Draw): Buffer {
  const labels = () =>
    draw.some(3, () => draw.pick(['web', 'fuzz', '*', '_tcp', 'constructor', 'a'.repeat(63), '1-2-3-4']));
  const name = () =>
    [...labels(), draw.pick(['svc.cluster.local', 'pod.cluster.local', 'in-addr.arpa', 'example'])].join('.');
  const questions = [{ name: name(), type: draw.pick(['A', 'AAAA', 'SRV', 'PTR', 'SOA', 'ANY', 'AXFR'] as 'A'[]) }];
  const edns = { type: 'OPT', name: '.', udpPayloadSize: draw.pick([0, 1232, 65535]), ednsVersion: draw.below(2) };
  const record = () => draw.pick<never>([edns, { type: 'CNAME', name: name(), data: name() }] as never[]);
  return encode({
    type: 'query',
    id: 1,
    flags: draw.pick([0, 0x100, 0x800]),
    questions,
    additionals: draw.some(2, record),
  });
}

const dns: FuzzTarget = {
  name: 'kube-dns',
  inputs: drawn(dnsQuery),
  run(input) {
    const query = readQuery(input.subarray(0, 65535));
    if (query === undefined || 'refusal' in query) return false;
    const answers = new Array(40).fill({ type: 'A', name: query.name, data: '10.0.0.1' });
    assert(writeReply(query, { rcode: 'NOERROR', answers }, query.sizeMax).length <= query.sizeMax);
    return true;
  },
};

export const streamTargets: readonly FuzzTarget[] = [spdy, channels, dns];
