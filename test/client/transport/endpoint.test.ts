// @module-tag extended
import dns from 'node:dns';
import { connect, createServer } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { parseEndpoint } from '../../../src/client/transport/endpoint.js';
import { TcpProxy } from '../../../src/testing/tcp-proxy.js';
import type { TestMember } from '../../store/rpc/support/member.js';
import { startTestMember } from '../../store/rpc/support/member.js';
import { needsSystem } from '../../support/vitest/systems.js';

test.each([
  ['127.0.0.1:2379', 'dns:127.0.0.1:2379', null],
  [' http://a.example:2379', 'dns:a.example:2379', false],
  ['http://a:2379\r\n', 'dns:a:2379', false],
  ['HTTP://a:2379/', 'dns:a:2379', false],
  ['Https://a:2379/v3?x', 'dns:a:2379', true],
  ['https://etcd.example', 'dns:etcd.example', true],
  ['http://user:password@a:2379', 'dns:a:2379', false],
  ['[::1]:2379', 'dns:[::1]:2379', null],
  ['unix:a.sock', 'unix:a.sock', null],
  ['unix:///run/a.sock', 'unix:/run/a.sock', null],
  ['unixs:///run/a.sock', 'unix:/run/a.sock', true],
])('the endpoint %j is accepted and normalized', (endpoint, target, secure) => {
  expect(parseEndpoint(endpoint)).toEqual({ target, secure });
});

const HOW = 'write http://host:port, https://host:port or host:port';
test.each([
  ['localhost', 'endpoint "localhost" has no port: write localhost:2379'],
  ['http://a', 'endpoint "http://a" has no port: write http://a:2379'],
  ['htp://a:1', `"htp://a:1" is no endpoint: ${HOW}`],
  ['http:/a:1', `"http:/a:1" is no endpoint: ${HOW}`],
  ['a:1;b:1', `"a:1;b:1" is no endpoint: ${HOW}`],
  ['a:99999', `"a:99999" is no endpoint: ${HOW}`],
  ['::1:2379', `"::1:2379" is no endpoint: ${HOW}`],
  ['', `"" is no endpoint: ${HOW}`],
])('a client with only the invalid endpoint %j is refused with the expected form', (endpoint, message) => {
  expect(() => new KeelClient({ endpoints: endpoint })).toThrow(message);
});

describe('connecting to a member', () => {
  let member: TestMember;
  let client: KeelClient;
  beforeAll(async () => {
    member = await startTestMember({ listenPeerUrls: ['http://127.0.0.1:0'] });
  });
  afterEach(() => client.close());
  afterAll(() => member?.stop());

  test('works with a space before the endpoint', async () => {
    client = new KeelClient({ endpoints: [` http://${member.endpoint}`] });
    await client.put('a', 'b');
  });

  test('works with an invalid endpoint beside a valid one', async () => {
    client = new KeelClient({ endpoints: ['htp://a', member.endpoint], balance: 'pinned' });
    await client.put('a', 'b');
  });

  test('over TLS fails with the advice to write http:// if the member uses none', async () => {
    const endpoint = `https://${member.endpoint}`;
    client = new KeelClient({ endpoints: endpoint, requestTimeoutMs: 2000 });
    await expect(client.get('a')).rejects.toThrow(
      new RegExp(`^context deadline exceeded: no connection to ${endpoint}: .*, the endpoint begins with http://$`),
    );
  });

  test('works again after its host name changed to another address', needsSystem('loopback'), async () => {
    const { port } = new URL(`http://${member.endpoint}`);
    let address = '127.0.0.1';
    const lookup = vi.spyOn(dns.promises, 'lookup').mockImplementation((async () => [{ address, family: 4 }]) as never);
    const proxy = await TcpProxy.start(Number(port));
    client = new KeelClient({ endpoints: `http://pod-0.test:${proxy.port}` });
    await client.put('a', 'b');
    // The old address refuses; the new one is another interface of the same port.
    address = '127.0.0.2';
    const { port: old } = proxy;
    await proxy.close();
    const moved = createServer((socket) => {
      const far = connect(Number(port), '127.0.0.1').on('error', () => socket.destroy());
      socket.on('error', () => far.destroy()).on('close', () => far.destroy());
      socket.pipe(far).pipe(socket);
    });
    await new Promise<void>((done) => moved.listen(old, '127.0.0.2', done));
    expect(`${(await client.get('a')).kvs[0]?.value}`).toBe('b');
    lookup.mockRestore();
    moved.close();
  });
});
