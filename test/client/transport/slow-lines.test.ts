// @module-tag extended
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { KeelClientOptions } from '../../../src/client/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { TcpProxy } from '../../../src/testing/tcp-proxy.js';
import type { TestMember } from '../../store/rpc/support/member.js';
import { startTestMember } from '../../store/rpc/support/member.js';

let member: TestMember;
let port: number;
const open: { close(): unknown }[] = [];
beforeAll(async () => {
  member = await startTestMember({ listenPeerUrls: ['http://127.0.0.1:0'] });
  port = Number(member.endpoint.split(':')[1]);
});
afterEach(async () => {
  vi.restoreAllMocks();
  for (const one of open.splice(0).reverse()) await one.close();
});
afterAll(() => member?.stop());

function clientOf(at: number, options: Partial<KeelClientOptions> = {}): KeelClient {
  const client = new KeelClient({ endpoints: `127.0.0.1:${at}`, requestTimeoutMs: 0, ...options });
  open.push(client);
  return client;
}

/** @returns the port of a line to the member, whose answers `carry` passes on */
async function line(carry: (from: Socket, to: Socket) => void): Promise<number> {
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1').on('error', () => near.destroy());
    near.on('error', () => {}).on('close', () => far.destroy());
    near.pipe(far);
    carry(far, near);
  });
  open.push({ close: () => server.close() });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

test('a large response arrives over a low-bandwidth link, although pings wait behind it (C5)', async () => {
  await clientOf(port).put('large', Buffer.alloc(600_000));
  let connections = 0;
  const thin = await line((from, to) => {
    connections++;
    let queue = Buffer.alloc(0);
    from.on('data', (chunk) => (queue = Buffer.concat([queue, chunk])));
    const timer = setInterval(() => {
      to.write(queue.subarray(0, 5000));
      queue = queue.subarray(5000);
    }, 20);
    to.on('close', () => clearInterval(timer));
  });
  const { kvs } = await clientOf(thin, { keepaliveTimeMs: 1000, keepaliveTimeoutMs: 500 }).get('large');
  expect([kvs[0]?.value.length, connections]).toEqual([600_000, 1]);
});

test('a call to a member that has vanished ends after the keepalive times (C5)', async () => {
  const proxy = await TcpProxy.start(port);
  open.push(proxy);
  const client = clientOf(proxy.port, { keepaliveTimeMs: 500, keepaliveTimeoutMs: 500 });
  await client.get('a');
  proxy.spoil(null, { held: ['in', 'out'] });
  await expect(client.put('a', 'b')).rejects.toMatchObject({ grpcCode: 14, mayHaveHappened: true });
});

test('a connection that hangs in its handshake is redialed after 20 s', async () => {
  let connections = 0;
  const hanging = await line((from, to) => connections++ > 0 && from.pipe(to));
  // An endpoint that is only named in a call gets no health checks, which would open further connections.
  const answer = clientOf(port, { dialTimeoutMs: 100 }).maintenance.status(`127.0.0.1:${hanging}`);
  await expect.poll(() => connections).toBe(1);
  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + 20_000);
  await answer;
  expect(connections).toBe(2);
});
