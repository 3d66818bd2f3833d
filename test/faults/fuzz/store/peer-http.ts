import fc from 'fast-check';
import { LeaseInternalRequest, LeaseInternalResponse, LeaseKeepAliveRequest } from '../../../../src/base/wire/index.js';
import { askEtcd } from '../../../../src/store/peer/etcd/ask-etcd.js';
import { identityHeaders } from '../../../../src/store/peer/etcd/headers.js';
import { httpMessage } from '../../../../src/store/peer/etcd/http.js';
import { HttpClient } from '../../../../src/store/peer/etcd/http-client.js';
import { StreamIn } from '../../../../src/store/peer/etcd/stream-in.js';
import { framed } from '../../../../src/store/peer/etcd/streams.js';
import type { PeerIdentity } from '../../../../src/store/peer/identity/peer-identity.js';
import type { FuzzTarget } from '../target.js';
import { CODEC, raftpb } from './etcd-streams.js';
import { JSON_WORDS } from './json.js';
import { asProtobuf, oddMessage } from './messages.js';
import { anyOf, bytes, mostly } from './parts.js';
import { PEER, PeerRig, raftMessage, US } from './peer-rig.js';

export const HTTP_WORDS = [
  ...['\r\n', '\r', '\n', ' ', ':', '%', '/', '?', ';', '0\r\n\r\n', 'HTTP/1.1', 'HTTP/1.1 100 Continue\r\n\r\n'],
  ...['Content-Length: 1', 'Transfer-Encoding: chunked', 'Origin: x', 'Connection: close', 'Expect: 100-continue'].map(
    (header) => `\r\n${header}`,
  ),
];

const KINDS = ['members', 'lease-renew', 'lease-ttl', 'member-promote', 'hash-kv'];

const json = mostly(
  anyOf([
    '[{"id":18446744073709551615,"peerURLs":["http://127.0.0.1:1"],"name":"a","isLearner":true}]',
    '{"revision":1,"header":{"revision":2},"hash":3,"etcdcluster":"3.6.0"}',
  ]),
  fc.oneof(fc.json(), anyOf(['null', '[null]', '[{"id":1,"name":{"toString":1}}]', '{"etcdcluster":{"toString":1}}'])),
  2,
).map((text) => Buffer.from(text));

const snapshot = fc.tuple(raftMessage, bytes()).map(([message, database]) => {
  const meta = { index: 5, term: 1, confState: { voters: [1n, 2n], learners: [] } };
  return Buffer.concat([...framed(CODEC.encodeSnapshot(message, meta, '')), database]);
});
const none = fc.constant(Buffer.alloc(0));

/** Writes a message with a length, or in chunks. */
export function httpMessages(
  line: fc.Arbitrary<string>,
  headers: Record<string, string>,
  body: fc.Arbitrary<Buffer>,
): fc.Arbitrary<Buffer> {
  return fc.tuple(line, body, fc.boolean()).map(([first, content, isChunked]) => {
    if (!isChunked) return Buffer.concat(httpMessage(first, headers, content));
    const head = httpMessage(first, { ...headers, 'Transfer-Encoding': 'chunked' }, null);
    const chunk = content.length === 0 ? [] : [`${content.length.toString(16)}\r\n`, content, '\r\n'];
    return Buffer.concat([...head, ...chunk, '0\r\nTrailer: x\r\n\r\n'].map((one) => Buffer.from(one)));
  });
}

/** Requests of an etcd member to a peer port. */
export function peerRequests(sender: PeerIdentity): fc.Arbitrary<Buffer> {
  const headers = { ...identityHeaders(sender), 'X-Raft-To': '1' };
  const to = (body: fc.Arbitrary<Buffer>, ...targets: string[]) =>
    httpMessages(anyOf(targets.map((target) => `${target} HTTP/1.1`)), headers, body);
  const one = fc.oneof(
    to(none, 'GET /members', 'GET /version', 'GET /downgrade/enabled', 'GET /raft/probing', 'POST /members/promote/2'),
    to(none, 'GET /raft/stream/message/2', 'GET /raft/stream/msgapp/2', 'PUT /members', 'GET /constructor'),
    to(json, 'GET /members/hashkv'),
    to(oddMessage(LeaseKeepAliveRequest).map(asProtobuf), 'POST /leases'),
    to(oddMessage(LeaseInternalRequest).map(asProtobuf), 'POST /leases/internal'),
    to(raftpb, 'POST /raft'),
    to(snapshot, 'POST /raft/snapshot'),
  );
  return fc.array(one, { minLength: 1, maxLength: 3 }).map((list) => Buffer.concat(list));
}

const responses = httpMessages(
  mostly(fc.constant('200 OK'), anyOf(['204 No Content', '404 Not Found', '412 '])).map((text) => `HTTP/1.1 ${text}`),
  identityHeaders(PEER),
  fc.oneof(
    json,
    oddMessage(LeaseInternalResponse).map(asProtobuf),
    raftpb.map((message) => Buffer.concat(framed(message))),
  ),
);

/** The bytes go to the peer port, and are an etcd's answer to each of our requests and to the dial of a stream. */
export const peerHttp: FuzzTarget = {
  name: 'peer-http',
  inputs: fc.oneof(peerRequests(PEER), responses),
  words: [...HTTP_WORDS, ...JSON_WORDS],
  costFactor: 3,
  run(input) {
    const rig = new PeerRig();
    const addresses = ['127.0.0.1:1'];
    rig.connect(input).onClose?.(null);

    for (const kind of KINDS) {
      const client = new HttpClient(rig.env, () => addresses);
      askEtcd(client, {}, { kind: kind as never, body: {}, timeoutMs: 1000 }, rig.answered);
      const conn = rig.answer(input);
      // The members are asked for in two requests.
      if (kind === 'members') conn.receive(input);
      conn.onClose?.(null);
      client.close();
    }

    const traffic = { sentBytes: 0, receivedBytes: 0 };
    const stream = new StreamIn(
      rig.env,
      addresses,
      { id: 2n, identity: US, type: 'message', codec: rig.hub.codec, traffic, silenceMs: 1000, framesRefused: false },
      {
        onAnswered() {},
        onOpen() {},
        onReceived: (received) => rig.hub.onEtcdMessage(received),
        onClosingSoon() {},
        onClose() {},
      },
    );
    rig.answer(input);
    stream.close();
    return rig.close();
  },
};
