import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { dialInside } from '../../../../../src/kube/node/process/network/dial.js';
import { needsSystem } from '../../../../support/vitest/systems.js';

afterEach(() => vi.unstubAllEnvs());

test('a pod whose network cannot be entered is an error of the caller', needsSystem('linux'), async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  vi.stubEnv('PATH', '/nowhere');
  const { port } = server.address() as AddressInfo;
  await expect(dialInside(process.pid, '127.0.0.9', port)).rejects.toThrow('spawn nsenter ENOENT');
  server.close();
});
