// @module-tag extended
import { once } from 'node:events';
import type { IncomingHttpHeaders, Server } from 'node:http';
import { createServer } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { createServer as createTcpServer } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { KeelClient } from '../../../../src/client/index.js';
import { until } from '../../../support/time/until.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';
import { ProcessAgent } from '../../support/process-agent.js';

let plane: Plane;
let api: ApiClient;
const servers: Server[] = [];
beforeAll(async () => {
  plane = await Plane.start('embedded', { agents: new ProcessAgent() });
  api = new ApiClient(plane);
});
afterEach(() => {
  for (const server of servers.splice(0)) {
    server.close();
    server.closeAllConnections();
  }
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

async function listening(server: Server): Promise<number> {
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
}

const POD_IP = '127.0.0.9';

/** A Service, and the pod behind it, whose ports are those of this machine. */
async function service(name: string, port: number, servicePort = 80): Promise<void> {
  await api.call('POST /api/v1/namespaces/default/services', {
    body: {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name },
      spec: { ports: [{ port: servicePort, targetPort: port }] },
    },
  });
  const spec = { nodeName: 'here', containers: [{ name: 'c', image: 'x', ports: [{ containerPort: port }] }] };
  await stored('v1 Pod pods', name, { spec, status: { phase: 'Running', podIP: POD_IP, podIPs: [{ ip: POD_IP }] } });
  await endpoint(name, port, { addresses: [POD_IP], targetRef: { kind: 'Pod', namespace: 'default', name } });
}

/** Written beside the rules: who may write one by hand chooses freely. */
async function endpoint(service: string, port: number, one: object): Promise<void> {
  await stored('discovery.k8s.io/v1 EndpointSlice endpointslices', service, {
    labels: { 'kubernetes.io/service-name': service },
    addressType: 'IPv4',
    endpoints: [one],
    ports: [{ name: '', port, protocol: 'TCP' }],
  });
}

async function stored(what: string, name: string, { labels, ...rest }: Record<string, unknown>): Promise<void> {
  const [apiVersion, kind, dir] = what.split(' ');
  const metadata = { name, namespace: 'default', labels, uid: name, creationTimestamp: '2026-01-01T00:00:00Z' };
  const client = new KeelClient({ endpoints: plane.store.endpoints });
  await client.put(`/registry/${dir}/default/${name}`, JSON.stringify({ apiVersion, kind, metadata, ...rest }));
  await client.close();
}

describe('the proxy subresource', () => {
  test('forwards method, path, query, body and response of a Service, but no credentials', async () => {
    const port = await listening(
      createServer((request, response) => {
        const chunks: Buffer[] = [];
        request.on('data', (chunk) => chunks.push(chunk));
        request.on('end', () => {
          response.writeHead(
            request.url === '/moved' ? 302 : 207,
            request.url === '/moved' ? { location: '/there' } : { 'x-from': 'pod' },
          );
          const { authorization } = request.headers;
          response.end(
            JSON.stringify({
              method: request.method,
              url: request.url,
              body: Buffer.concat(chunks).toString(),
              authorization,
            }),
          );
        });
      }),
    );
    await service('echo', port);
    const path = '/api/v1/namespaces/default/services/echo/proxy';
    const answer = await api
      .call(`POST ${path}/a%20b/?x=1&y=2`, { body: 'hello', headers: { authorization: 'Bearer secret' } })
      .catch(String);
    expect(answer).toMatchObject({ status: 207, json: { method: 'POST', url: '/a%20b/?x=1&y=2', body: 'hello' } });
    expect((answer as any).json.authorization).toBeUndefined();
    expect((answer as any).headers['x-from']).toBe('pod');
    expect((await api.call(`PUT ${path}`)).json.url).toBe('/');
    expect(await api.call(`GET ${path}?x=?`)).toMatchObject({ status: 301, headers: { location: `${path}/?x=?` } });
    expect((await api.call(`GET ${path}/moved`)).headers.location).toBe(`${path}/there`);
    expect((await api.call('GET /api/v1/namespaces/default/services/http:echo:80/proxy/')).json.url).toBe('/');
  });

  test('rewrites the links of a page to go through the proxy', async () => {
    const page = '<a class=x href="/a/b">/c</a><img src=/d.png><a href="//other/e"></a><a href="f"></a><p';
    const port = await listening(
      createServer((_, response) => {
        response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' });
        response.write(page.slice(0, 15));
        setImmediate(() => response.end(page.slice(15)));
      }),
    );
    await service('pages', port);
    const path = '/api/v1/namespaces/default/services/pages/proxy';
    expect((await api.call(`GET ${path}/`)).text).toBe(
      page.replace('/a/b', `${path}/a/b`).replace('/d.png', `${path}/d.png`),
    );
  });

  test('strips client credentials, also a token in WebSocket subprotocols', async () => {
    const heard: IncomingHttpHeaders[] = [];
    const port = await listening(
      createServer((request, response) => void response.end(String(heard.push(request.headers)))).on(
        'upgrade',
        (request, socket) => {
          heard.push(request.headers);
          socket.end('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
        },
      ),
    );
    await service('curious', port);
    const token = Buffer.from('a.secret').toString('base64url');
    const headers = {
      authorization: 'Bearer a.secret',
      'x-remote-user': 'root',
      'x-remote-group': 'system:masters',
      'impersonate-user': 'kubernetes-admin',
      'impersonate-group': 'system:masters',
      'sec-websocket-protocol': `base64url.bearer.authorization.k8s.io.${token}, chat`,
    };
    const within = '/api/v1/namespaces/default';
    for (const path of [`${within}/services/curious/proxy/`, `${within}/pods/curious:${port}/proxy/`]) {
      await api.call(`GET ${path}`, { headers });
      const asked = api.open(`GET ${path}`, {
        headers: { ...headers, upgrade: 'websocket', connection: 'Upgrade' },
      });
      const [, socket] = await once(asked, 'upgrade');
      (socket as Socket).destroy();
    }
    expect(heard).toHaveLength(4);
    for (const one of heard) {
      expect(JSON.stringify(one)).not.toMatch(/secret|masters|root|kubernetes-admin/);
      expect(JSON.stringify(one)).not.toContain(token);
      expect(one['sec-websocket-protocol']).toBe('chat');
    }
  });

  test('returns 503 for a response that cannot be forwarded, and the server keeps running', async () => {
    const strange = createTcpServer((socket) => {
      socket.on('error', () => {}).once('data', () => socket.end('HTTP/1.1 099 x\r\ncontent-length: 0\r\n\r\n'));
    });
    await new Promise<void>((resolve) => strange.listen(0, '127.0.0.1', resolve));
    await service('strange', (strange.address() as AddressInfo).port);
    const answer = await api.call('GET /api/v1/namespaces/default/services/strange/proxy/');
    strange.close();
    expect(answer.json).toMatchObject({ code: 503, reason: 'ServiceUnavailable' });
  });

  test('returns 503 without a backend or for an unknown port, and 404 for an unknown Service', async () => {
    await service('gone', 1);
    const proxy = (name: string) => api.call(`GET /api/v1/namespaces/default/services/${name}/proxy/`);
    expect((await proxy('gone')).json).toMatchObject({ code: 503, reason: 'ServiceUnavailable' });
    expect((await proxy('nope')).json).toMatchObject({ code: 404, message: 'services "nope" not found' });
    expect((await proxy('gone:9')).json).toMatchObject({
      code: 503,
      message: 'no service port "9" found for service "gone"',
    });
    expect((await api.call('GET /api/v1/nodes/nope/proxy/metrics')).json).toMatchObject({ code: 404 });
    expect((await api.call('GET /api/v1/namespaces/default/services/gone/proxy/', { as: 'nobody' })).status).toBe(403);
  });
});

describe('allowed targets of a Service', () => {
  const path = (name: string) => `GET /api/v1/namespaces/default/services/${name}/proxy/`;
  const make = (name: string, spec: object) =>
    api.call('POST /api/v1/namespaces/default/services', {
      body: { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec },
    });

  test('its proxy reaches only its pods, not external names or addresses written by users', async () => {
    let calls = 0;
    const port = await listening(createServer((_, response) => void response.end(String(calls++))));
    const ports = [{ port }];
    await make('named', { type: 'ExternalName', externalName: 'localhost', ports });
    for (const name of ['written', 'not-its-pod', 'others-pod']) await make(name, { ports });
    await endpoint('written', port, { addresses: ['127.0.0.1'] });
    await service('real', port);
    const pod = { kind: 'Pod', namespace: 'default', name: 'real' };
    await endpoint('not-its-pod', port, { addresses: ['127.0.0.1'], targetRef: pod });
    await endpoint('others-pod', port, { addresses: [POD_IP], targetRef: { ...pod, namespace: 'kube-system' } });
    for (const name of ['named', 'written', 'not-its-pod', 'others-pod']) {
      const message = `no endpoints available for service "${name}"`;
      expect((await api.call(path(name))).json).toMatchObject({ code: 503, message });
    }
    expect(calls).toBe(0);
    expect((await api.call(path('real'))).text).toBe('0');
  });

  test('an APIService may point at other machines, but not at this one under any name', async () => {
    let calls = 0;
    const port = await listening(createServer().on('connection', () => void calls++));
    const ports = [{ port }];
    const hosts = { loopback: 'localhost', number: '2130706433', wild: '127.0.0.2' };
    const spec = (name: string) => ({
      group: `${name}.example.com`,
      version: 'v1',
      groupPriorityMinimum: 1,
      versionPriority: 1,
      insecureSkipTLSVerify: true,
      service: { namespace: 'default', name, port },
    });
    for (const [name, externalName] of Object.entries(hosts)) {
      const status = (await make(name, { type: 'ExternalName', externalName, ports })).status;
      if (status !== 201)
        await stored('v1 Service services/specs', name, { spec: { type: 'ExternalName', externalName, ports } });
    }
    await make('mapped', { ports });
    await endpoint('mapped', port, { addresses: ['::ffff:127.0.0.1'] });
    for (const name of [...Object.keys(hosts), 'mapped']) {
      const kind = { apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService' };
      const body = { ...kind, metadata: { name: `v1.${name}.example.com` }, spec: spec(name) };
      expect((await api.call('POST /apis/apiregistration.k8s.io/v1/apiservices', { body })).status).toBe(201);
      const condition = async () =>
        (await api.call(`GET /apis/apiregistration.k8s.io/v1/apiservices/v1.${name}.example.com`)).json.status
          ?.conditions?.[0]?.message;
      await expect.poll(condition).toContain('is this machine itself: address not allowed');
    }
    expect(calls).toBe(0);
  });
});

describe('aggregation', () => {
  test('an aggregated server is discovered, trusts the front proxy, and is marked unavailable when it stops', async () => {
    const ca = makeCertificate({ commonName: 'ext-ca', isCa: true });
    const own = makeCertificate({ commonName: 'ext', hosts: ['ext.default.svc'], issuer: ca, usages: ['server'] });
    const server = createSecureServer({ ...own, requestCert: true, rejectUnauthorized: false }, (request, response) => {
      const peer = (request.socket as import('node:tls').TLSSocket).getPeerCertificate();
      response.setHeader('content-type', 'application/json');
      if (request.url === '/apis/ext.example.com/v1') {
        const resources = [
          { name: 'things', singularName: 'thing', namespaced: true, kind: 'Thing', verbs: ['get', 'list'] },
          // What cannot be understood is left out, and costs nobody else his group.
          null,
          { name: 7 },
        ];
        response.end(
          JSON.stringify({ kind: 'APIResourceList', apiVersion: 'v1', groupVersion: 'ext.example.com/v1', resources }),
        );
      } else {
        const { 'x-remote-user': user, 'x-remote-group': group } = request.headers;
        response.end(JSON.stringify({ user, group, peer: peer.subject?.CN, url: request.url }));
      }
    });
    const port = await listening(server as unknown as Server);
    await service('ext', port, 443);
    const made = await api.call('POST /apis/apiregistration.k8s.io/v1/apiservices', {
      body: {
        apiVersion: 'apiregistration.k8s.io/v1',
        kind: 'APIService',
        metadata: { name: 'v1.ext.example.com' },
        spec: {
          group: 'ext.example.com',
          version: 'v1',
          groupPriorityMinimum: 100,
          versionPriority: 10,
          service: { namespace: 'default', name: 'ext' },
          caBundle: Buffer.from(ca.cert).toString('base64'),
        },
      },
    });
    expect(made.status).toBe(201);
    const condition = async () =>
      (await api.call('GET /apis/apiregistration.k8s.io/v1/apiservices/v1.ext.example.com')).json.status
        ?.conditions?.[0];
    await expect.poll(condition).toMatchObject({ type: 'Available', status: 'True', reason: 'Passed' });
    // Its condition is what the store has; who sends requests on hears of it a moment later.
    await until(async () => (await api.call('GET /apis/ext.example.com/v1/things')).status === 200, 'it is answered');
    const headers = { 'x-remote-user': 'forged' };
    const { json } = await api.call('GET /apis/ext.example.com/v1/things?a=b', { headers });
    expect(json).toEqual({
      user: 'kubernetes-admin',
      group: 'system:masters, system:authenticated',
      peer: 'front-proxy-client',
      url: '/apis/ext.example.com/v1/things?a=b',
    });
    const groups = async () => (await api.call('GET /apis')).json.groups.map((one: any) => one.name);
    await until(async () => (await groups()).includes('ext.example.com'), 'its group is told');
    const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
    const all = (await api.call('GET /apis', { headers: { accept } })).json;
    expect(all.items.find((one: any) => one.metadata.name === 'ext.example.com').versions[0].resources).toHaveLength(1);
    expect((await api.call('GET /apis/ext.example.com/v1/things', { as: 'nobody' })).status).toBe(403);
    server.close();
    server.closeAllConnections();
    expect((await api.call('GET /apis/ext.example.com/v1/things')).status).toBe(503);
  });

  test('an APIService without its Service has a failed condition, and requests are 503', async () => {
    const body = {
      apiVersion: 'apiregistration.k8s.io/v1',
      kind: 'APIService',
      metadata: { name: 'v1.lost.example.com' },
      spec: {
        group: 'lost.example.com',
        version: 'v1',
        groupPriorityMinimum: 1,
        versionPriority: 1,
        service: { namespace: 'default', name: 'lost' },
      },
    };
    await api.call('POST /apis/apiregistration.k8s.io/v1/apiservices', { body });
    const reason = async () =>
      (await api.call('GET /apis/apiregistration.k8s.io/v1/apiservices/v1.lost.example.com')).json.status
        ?.conditions?.[0]?.reason;
    await expect.poll(reason).toBe('ServiceNotFound');
    expect((await api.call('GET /apis/lost.example.com/v1/things')).json).toMatchObject({
      code: 503,
      message: 'service unavailable',
    });
  });
});
