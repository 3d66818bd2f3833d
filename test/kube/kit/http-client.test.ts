import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CONFIG_MAPS, HttpApiClient } from '../../../src/kube/kit/index.js';

/** One that closes its connections when the second request comes: it had just given them up as idle. */
let server: Server;
let client: HttpApiClient;
const asked: string[] = [];
beforeAll(async () => {
  const known = new WeakSet<Socket>();
  server = createServer((request, response) => {
    asked.push(request.method ?? '');
    if (known.has(request.socket)) return void request.socket.destroy();
    known.add(request.socket);
    response.end('{"metadata":{}}');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  client = new HttpApiClient({ server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
});
afterAll(() => {
  client?.close();
  server?.close();
});

test('a connection closed while idle makes the client retry a read, but not a write', async () => {
  const maps = client.resource(CONFIG_MAPS);
  for (let i = 0; i < 3; i++) await maps.get('default', 'a');
  expect(asked).toEqual(['GET', 'GET', 'GET', 'GET', 'GET']);
  await expect(maps.create('default', { apiVersion: 'v1', kind: 'ConfigMap', metadata: {} })).rejects.toThrow(
    'hang up',
  );
  expect(asked.slice(5)).toEqual(['POST']);
});
