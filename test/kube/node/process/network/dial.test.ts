import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { dialInside } from '../../../../../src/kube/node/process/network/dial.js';

afterEach(() => vi.unstubAllEnvs());

test.runIf(process.platform === 'linux')(
  'a pod whose network cannot be entered is an error of the caller',
  async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    vi.stubEnv('PATH', '/nowhere');
    const { port } = server.address() as AddressInfo;
    await expect(dialInside(process.pid, '127.0.0.9', port)).rejects.toThrow('spawn nsenter ENOENT');
    server.close();
  },
);
