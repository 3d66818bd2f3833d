import { createSocket, Socket } from 'node:dgram';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { REAL_CLOCK } from '../../../../src/kube/kit/index.js';
import { DnsServer } from '../../../../src/kube/node/network/dns/dns-server.js';
import { UdpRelay } from '../../../../src/kube/node/network/proxy/udp-relay.js';
import type { Backend } from '../../../../src/kube/node/network/service-table.js';
import { needsSystem } from '../../../support/vitest/systems.js';

const HOST = '127.0.0.1';
const TRIES = 50;

let other: Socket;
beforeAll(async () => {
  other = createSocket('udp4');
  other.bind(0, HOST);
  await once(other, 'listening');
});
afterAll(() => void other.close());

const relay = (port: number, backends: readonly Backend[] = []) =>
  new UdpRelay(REAL_CLOCK, { backends: () => backends, allows: () => true, chose: () => {} }).listen(HOST, port);
const dns = new DnsServer(
  async () => undefined,
  () => {},
);

test.each<[string, (port: number) => Promise<unknown>]>([
  ['a Service', (port) => relay(port)],
  ['the DNS server', (port) => dns.listen([{ address: HOST, port }])],
])('a UDP port in use can be retried by %s indefinitely', needsSystem('linux'), async (_, listen) => {
  const open = (): number => readdirSync('/proc/self/fd').length;
  const before = open();
  for (let i = 0; i < TRIES; i++) await expect(listen(other.address().port)).rejects.toThrow('EADDRINUSE');
  // Others in this process open and close some.
  expect(open() - before).toBeLessThan(TRIES / 2);
});

test('a datagram from port 0 is not forwarded', async () => {
  const backend = createSocket('udp4').bind(0, HOST);
  await once(backend, 'listening');
  const heard: string[] = [];
  backend.on('message', (text, { port, address }) => {
    heard.push(String(text));
    backend.send(text, port, address);
  });
  const backends = [{ ip: HOST, port: backend.address().port, node: '', pod: '' }];
  const bind = vi.spyOn(Socket.prototype, 'bind');
  const opened = await relay(0, backends);
  const [front] = bind.mock.contexts as [Socket];
  bind.mockRestore();
  // Only root can send such a datagram.
  front.emit('message', Buffer.from('odd'), { address: HOST, family: 'IPv4', port: 0, size: 3 });
  const client = createSocket('udp4');
  client.send('good', front.address().port, HOST);
  await once(client, 'message');
  expect(heard).toEqual(['good']);
  client.close();
  backend.close();
  opened.close();
});
