import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { PeerNet } from '../support/network/peer-net.js';
import { until } from '../support/time/until.js';

const PROBE = 'GET /raft/probing HTTP/1.1\r\nHost: b\r\n\r\n';
const MESSAGE = 'POST /raft HTTP/1.1\r\nHost: b\r\nX-Server-From: a1\r\nContent-Length: 0\r\n\r\n';

test('a cut breaks the connection of an etcd that names itself only in a later request', async () => {
  let received = '';
  const server = createServer((socket) => socket.on('data', (chunk) => (received += chunk)).on('error', () => {}));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const net = await PeerNet.start(new Map(Object.entries({ a: port, b: port })));
  onTestFinished(() => net.close().then(() => void server.close()));
  net.introduce('a', '0xa1');
  net.introduce('b', '0xb1');

  const socket = connect(net.port('b'), '127.0.0.1').on('error', () => {});
  socket.resume().write(PROBE);
  await until(() => received === PROBE);
  net.cut('a', 'b');
  socket.write(MESSAGE);
  await until(() => socket.closed || received !== PROBE);
  expect(received).toBe(PROBE);
});
