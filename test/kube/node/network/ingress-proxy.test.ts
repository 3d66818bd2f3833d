import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createServer as createTcpServer } from 'node:net';
import { expect, test } from 'vitest';
import { IngressProxy } from '../../../../src/kube/node/network/ingress/ingress-proxy.js';

const HOST = '127.0.0.1';

test.each(['HTTP/1.1 099 x', 'HTTP/1.1 200 a\x01b'])(
  'the Ingress proxy treats the response %j as a bad backend, and keeps running',
  async (line) => {
    const pod = createTcpServer((socket) => {
      socket.on('error', () => {}).once('data', () => socket.end(`${line}\r\ncontent-length: 0\r\n\r\n`));
    });
    pod.listen(0, HOST);
    await once(pod, 'listening');
    const proxy = new IngressProxy(() => [{ host: HOST, port: (pod.address() as AddressInfo).port, secure: false }]);
    const door = createServer((request, response) => void proxy.handle({ request, response, secure: false }));
    door.listen(0, HOST);
    await once(door, 'listening');
    const asked = get({ host: HOST, port: (door.address() as AddressInfo).port, agent: false });
    try {
      const [answer] = (await once(asked, 'response')) as [IncomingMessage];
      expect(answer.statusCode).toBe(502);
      answer.resume();
    } finally {
      proxy.close();
      door.closeAllConnections();
      door.close();
      pod.close();
    }
  },
);
