import { describe, expect, test } from 'vitest';
import { HttpReader, httpMessage } from '../../../../src/store/peer/etcd/http.js';
import { CONNECTIONS_MAX, HttpClient } from '../../../../src/store/peer/etcd/http-client.js';
import { PeerRig } from '../../../faults/fuzz/store/peer-rig.js';

/** Reads `bytes` in chunks of `size`. @returns first line and body of each message */
function read(text: string, size: number, closes = false): string[] {
  const found: string[] = [];
  let body = '';
  const reader = new HttpReader({
    onHead: ({ line }) => {
      body = `${line.join(' ')}: `;
    },
    onBody: (chunk) => {
      body += chunk;
    },
    onEnd: () => found.push(body),
  });
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += size) reader.push(bytes.subarray(at, at + size));
  if (closes) reader.closed();
  return found;
}

describe.each([1, 5, 1000])('HTTP in chunks of %i bytes', (size) => {
  test('the peer HTTP reader accepts bodies with a length, chunked bodies and no body', () => {
    const requests = [
      'POST /raft HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc',
      'GET /members HTTP/1.1\r\nHost: x\r\n\r\n',
      'POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3;x=y\r\nabc\r\nA\r\n0123456789\r\n0\r\nTrailer: 1\r\n\r\n',
    ];
    expect(read(requests.join(''), size)).toEqual([
      'POST /raft HTTP/1.1: abc',
      'GET /members HTTP/1.1: ',
      'POST /a HTTP/1.1: abc0123456789',
    ]);
  });

  test('the peer HTTP reader accepts responses that end with the connection', () => {
    const responses = 'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\nHTTP/1.1 200 OK\r\n\r\nstream';
    expect(read(responses, size)).toEqual(['HTTP/1.1 204 No Content: ']);
    expect(read(responses, size, true)[1]).toBe('HTTP/1.1 200 OK: stream');
  });

  test.each([
    ['no HTTP', 'hello\r\n\r\n'],
    ['a length that is none', 'POST / HTTP/1.1\r\nContent-Length: -1\r\n\r\n'],
    ['a chunk that is longer than its size', 'POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nab\r\n'],
    ['endless headers', `GET / HTTP/1.1\r\n${'A: b\r\n'.repeat(20_000)}`],
  ])('refuses %s', (_name, text) => {
    expect(() => read(text, size)).toThrow(RangeError);
  });
});

test('the peer HTTP reader reads what the writer wrote', () => {
  const bytes = Buffer.concat(httpMessage('GET / HTTP/1.1', { Host: 'x' }, Buffer.from('body'))).toString();
  expect(read(bytes, 3)).toEqual(['GET / HTTP/1.1: body']);
});

test('a burst of calls to an etcd shares a bounded number of connections, and each call gets its outcome', () => {
  const rig = new PeerRig();
  const client = new HttpClient(rig.env, () => ['a:1']);
  const outcomes: unknown[] = [];
  for (let i = 0; i < CONNECTIONS_MAX + 5; i++) {
    const request = { method: 'POST', path: '/leases', headers: {}, body: null } as const;
    client.call(request, 1000, (err, answer) => outcomes.push(err?.code ?? answer?.status));
  }
  expect(client.openCalls).toBe(CONNECTIONS_MAX);
  const response = Buffer.concat(httpMessage('HTTP/1.1 200 OK', {}, Buffer.from('ok')));
  rig.answer(response).receive(response);
  expect([outcomes, client.openCalls]).toEqual([[200, 200], CONNECTIONS_MAX]);
  rig.time.advance(1500);
  expect(outcomes.slice(2)).toEqual(new Array(CONNECTIONS_MAX + 3).fill('ERR_PEER_TIMEOUT'));
});
