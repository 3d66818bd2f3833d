import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { RealNet } from '../../../src/base/env/real-net.js';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { localAddressOf } from '../../../src/store/embed/local-address.js';
import { memberDefaults } from '../../../src/store/server/config.js';
import { needsSystem } from '../../support/vitest/systems.js';

test.each([
  [['a.test', '127.0.0.2', '0.0.0.0', '192.0.2.1', '192.0.2.2'], '192.0.2.1'],
  [['[::1]', '[::]', '[2001:db8::1]'], '2001:db8::1'],
  [['localhost'], ''],
])('with SetMemberLocalAddr, a member that advertises %j chooses the source address %j', (hosts, expected) => {
  const config = { ...memberDefaults(), advertisePeerUrls: hosts.map((host) => `https://${host}:2380`) };
  expect(localAddressOf({ ...config, setMemberLocalAddr: true }, nullLogger)).toBe(expected);
  expect(localAddressOf(config, nullLogger)).toBe('');
});

test.for(['127.0.0.1', 'localhost', 'tls://localhost'])(
  'a dial of %s has the source address',
  needsSystem('loopback'),
  async (host) => {
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const net = new RealNet();
    net.dialFrom('127.0.0.2');
    net.dial(`${host}:${(server.address() as AddressInfo).port}`);
    const [socket] = await once(server, 'connection');
    onTestFinished(() => void socket.destroy());
    expect(socket.remoteAddress).toBe('127.0.0.2');
  },
);
