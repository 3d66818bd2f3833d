// @module-tag extended
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http2';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { oneMember } from '../one-member.js';

const { cluster } = oneMember('keel');

test("a client looks its name up again, and leaves the name's first address if nobody answers there (C10)", async () => {
  const { clientPort } = cluster().member('m1');
  const silent = createServer().on('stream', (stream) => stream.on('error', () => {}));
  await once(silent.listen(clientPort, '127.0.0.2'), 'listening');
  const addresses = ['127.0.0.2', '127.0.0.1'].map((address) => ({ address, family: 4 }));
  const lookup = vi.spyOn(dns.promises, 'lookup').mockResolvedValue(addresses as never);
  onTestFinished(() => {
    lookup.mockRestore();
    silent.close();
  });
  await using client = new KeelClient({ endpoints: `store.example:${clientPort}`, requestTimeoutMs: 0 });
  expect((await client.get('a')).count).toBe(0);
  expect(lookup.mock.calls.length).toBeGreaterThan(1);
});
