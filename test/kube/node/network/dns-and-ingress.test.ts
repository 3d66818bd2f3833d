// @module-tag extended
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import type { IncomingMessage, OutgoingHttpHeaders, RequestListener } from 'node:http';
import { Agent, createServer, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { PATIENCE_MS, untilPasses } from '../../../support/time/until.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';

const NETWORKING = '/apis/networking.k8s.io/v1';

let plane: Plane;
let api: ApiClient;
let httpUrl: URL;
let httpsUrl: URL;
const agent = new Agent({ keepAlive: true });
const closing: (() => void)[] = [];

takeAddresses('127.1.2.0');

beforeAll(async () => {
  plane = await Plane.start('embedded', {
    serviceCidr: '127.96.0.0/12',
    ingressHttpPorts: [0],
    ingressHttpsPorts: [0],
  });
  api = new ApiClient(plane);
  [httpUrl, httpsUrl] = plane.kube.ingress.map((url) => new URL(url)) as [URL, URL];
  await Promise.all([pod('a'), pod('b')].map(async (one) => backends.push(await one)));
});

const backends: Pod[] = [];

afterAll(async () => {
  agent.destroy();
  for (const end of closing) end();
  api?.close();
  await plane?.stop();
});

interface Pod {
  readonly ip: string;
  readonly port: number;
  readonly name: string;
}

let pods = 0;

/** A server that stands for a pod; by itself it says its name and what it was asked. */
async function pod(name: string, listener?: RequestListener): Promise<Pod> {
  const ip = `127.1.2.${++pods}`;
  const server = createServer(
    listener ??
      ((request, response) => {
        const chunks: Buffer[] = [];
        request.on('data', (chunk) => chunks.push(chunk));
        request.on('end', () => {
          const { method, url, headers } = request;
          response.end(JSON.stringify({ name, method, url, headers, body: Buffer.concat(chunks).toString() }));
        });
      }),
  );
  server.on('upgrade', (request, socket) => {
    socket.on('error', () => {});
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nUpgrade: ${request.headers.upgrade}\r\nConnection: Upgrade\r\n\r\n`,
    );
    socket.pipe(socket);
  });
  await new Promise<void>((resolve) => void server.listen(0, ip, resolve));
  closing.push(() => {
    server.closeAllConnections();
    server.close();
  });
  return { name, ip, port: (server.address() as AddressInfo).port };
}

async function create(path: string, body: object): Promise<any> {
  const answer = await api.call(`POST ${path}`, { body });
  expect(answer.status, answer.text).toBe(201);
  return answer.json;
}

/** A Service with slices written by hand: one a pod, as each has a port of its own. */
async function service(name: string, pods: readonly Pod[], spec: object = {}): Promise<void> {
  await create('/api/v1/namespaces/default/services', {
    metadata: { name },
    spec: { ports: [{ name: 'http', port: 80 }], ...spec },
  });
  for (const one of pods) await slice(name, one);
}

let slices = 0;

async function slice(name: string, { ip, port }: Pick<Pod, 'ip' | 'port'>): Promise<void> {
  const pod = `pod-${++slices}`;
  await create('/api/v1/namespaces/default/pods', {
    metadata: { name: pod },
    spec: { containers: [{ name: 'c', image: 'x' }] },
  });
  const body = { status: { podIP: ip, podIPs: [{ ip }] } };
  const headers = { 'content-type': 'application/merge-patch+json' };
  await api.call(`PATCH /api/v1/namespaces/default/pods/${pod}/status`, { body, headers });
  await bareSlice(name, { ip, port }, { targetRef: { kind: 'Pod', namespace: 'default', name: pod } });
}

async function bareSlice(name: string, { ip, port }: Pick<Pod, 'ip' | 'port'>, more: object = {}): Promise<void> {
  await create('/apis/discovery.k8s.io/v1/namespaces/default/endpointslices', {
    metadata: { generateName: `${name}-`, labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    endpoints: [{ addresses: [ip], conditions: { ready: true }, hostname: `${name}-0`, ...more }],
    ports: [{ name: 'http', port, protocol: 'TCP' }],
  });
}

async function ingress(name: string, spec: object, metadata: object = {}): Promise<any> {
  return await create(`${NETWORKING}/namespaces/default/ingresses`, { metadata: { name, ...metadata }, spec });
}

function rule(host: string, name: string, port: object = { name: 'http' }): object {
  return { host, http: { paths: [{ path: '/', pathType: 'Prefix', backend: { service: { name, port } } }] } };
}

interface Seen {
  readonly status: number;
  readonly text: string;
  readonly headers: IncomingMessage['headers'];
  readonly json: any;
}

function ask(
  host: string,
  path = '/',
  options: { method?: string; headers?: object; body?: string } = {},
): Promise<Seen> {
  return new Promise((resolve, reject) => {
    const headers = { host, ...options.headers } as OutgoingHttpHeaders;
    const where = { host: httpUrl.hostname, port: httpUrl.port, path, agent, method: options.method ?? 'GET', headers };
    const outgoing = httpRequest(where, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk) => {
        text += chunk;
      });
      response.on('error', reject);
      response.on('end', () => {
        const json = () => JSON.parse(text);
        resolve({ status: response.statusCode ?? 0, text, headers: response.headers, json: text[0] === '{' && json() });
      });
    });
    outgoing.on('error', reject);
    outgoing.end(options.body);
  });
}

/** Changes take a moment from the API to the doors. */
async function answersWith(host: string, status: number): Promise<Seen> {
  return await untilPasses(async () => {
    const seen = await ask(host);
    expect(seen.status).toBe(status);
    return seen;
  });
}

describe('cluster DNS', () => {
  test('the Service kube-dns has the server as its endpoint', async () => {
    const found = await untilPasses(async () => {
      const answer = await api.call('GET /api/v1/namespaces/kube-system/services/kube-dns');
      expect(answer.status).toBe(200);
      return answer.json;
    });
    expect(found.spec.clusterIP).toBe('127.96.0.10');
    expect(found.metadata.labels).toMatchObject({ 'k8s-app': 'kube-dns', 'kubernetes.io/cluster-service': 'true' });
    const list = '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices/kube-dns';
    const { ports, endpoints } = await untilPasses(async () => {
      const answer = await api.call(`GET ${list}`);
      expect(answer.status).toBe(200);
      return answer.json;
    });
    const port = (name: string) => ports.find((one: { name: string }) => one.name === name).port;
    expect(`${endpoints[0].addresses[0]}:${port('dns')}`).toBe(plane.kube.dns);

    const resolver = new Resolver({ timeout: PATIENCE_MS });
    resolver.setServers([plane.kube.dns as string]);
    expect(await resolver.resolve4('kubernetes.default.svc.cluster.local')).toEqual(['127.96.0.1']);
    expect(await resolver.reverse('127.96.0.1')).toEqual(['kubernetes.default.svc.cluster.local']);
    await service('db', [], { clusterIP: 'None' });
    await slice('db', { ip: '127.9.9.9', port: 5432 });
    const name = 'db-0.db.default.svc.cluster.local';
    await untilPasses(async () => expect(await resolver.resolve4(name)).toEqual(['127.9.9.9']));
    expect(await resolver.reverse('127.9.9.9')).toEqual([name]);

    const metrics = await fetch(`http://${endpoints[0].addresses[0]}:${port('metrics')}/metrics`);
    expect(await metrics.text()).toMatch(/coredns_dns_responses_total\{proto="udp",rcode="NOERROR"\} [1-9]/);
  });
});

describe('Ingresses', () => {
  test('an Ingress forwards to ready pods, and has its address in its status', async () => {
    expect((await ask('web.test')).status).toBe(404);
    expect((await ask('web.test')).text).toBe('default backend - 404');
    await service('web', []);
    const made = await ingress('web', { rules: [rule('web.test', 'web')] });
    expect(made.spec.ingressClassName).toBe('keel');
    await answersWith('web.test', 503);
    for (const one of backends) await slice('web', one);
    await answersWith('web.test', 200);
    await untilPasses(async () => {
      const names = [await ask('web.test'), await ask('web.test')].map((seen) => seen.json.name);
      expect(names.sort()).toEqual(['a', 'b']);
    });
    await untilPasses(async () => {
      const { status } = (await api.call(`GET ${NETWORKING}/namespaces/default/ingresses/web`)).json;
      const ports = [httpUrl, httpsUrl].map((url) => ({ port: Number(url.port), protocol: 'TCP' }));
      expect(status).toEqual({ loadBalancer: { ingress: [{ ip: '127.0.0.1', ports }] } });
    });
  });

  test('an Ingress exposes no other port of the machine', async () => {
    let calls = 0;
    const server = createServer((_, response) => void response.end(String(calls++))).listen(0, '127.0.0.1');
    closing.push(() => void server.close());
    await once(server, 'listening');
    const secret = { ip: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const ports = [{ name: 'http', port: secret.port }];
    await service('written', []);
    await bareSlice('written', secret);
    await service('forged', []);
    await bareSlice('forged', secret, { targetRef: { kind: 'Pod', namespace: 'default', name: 'nobody' } });
    await service('named', [], { type: 'ExternalName', externalName: 'localhost', ports });
    await service('numbered', [], { type: 'ExternalName', externalName: secret.ip, ports });
    const names = ['written', 'forged', 'named', 'numbered'];
    await ingress('inward', {
      rules: names.map((name) =>
        rule(`${name}.inward`, name, name.startsWith('n') ? { number: secret.port } : undefined),
      ),
    });
    for (const name of names) {
      await untilPasses(async () => expect((await ask(`${name}.inward`, '/')).status).toBeGreaterThan(500));
    }
    expect(calls).toBe(0);
  });

  test("requests arrive unchanged, with the client's address", async () => {
    const seen = await ask('web.test', '/a/b?x=%2F', {
      method: 'DELETE',
      headers: {
        'transfer-encoding': 'chunked',
        'x-forwarded-for': '192.0.2.9',
        expect: '100-continue',
        authorization: 'Bearer x',
        te: 'trailers',
      },
      body: 'hello',
    });
    expect(seen.json).toMatchObject({ method: 'DELETE', url: '/a/b?x=%2F', body: 'hello' });
    expect(seen.json.headers).toMatchObject({
      host: 'web.test',
      authorization: 'Bearer x',
      'x-forwarded-for': '127.0.0.1',
      'x-forwarded-host': 'web.test',
      'x-forwarded-proto': 'http',
      'x-forwarded-port': httpUrl.port,
    });
    expect(Object.keys(seen.json.headers)).not.toContain('te');
    expect(Object.keys(seen.json.headers)).not.toContain('expect');
  });

  test('a missing pod is skipped, even for requests with a body', async () => {
    const gone = await pod('gone');
    closing.pop()?.();
    await service('half', [gone, backends[0]!]);
    await ingress('half', { rules: [rule('half.test', 'half', { number: 80 })] });
    await answersWith('half.test', 200);
    for (let i = 0; i < 6; i++) {
      const seen = await ask('half.test', '/', { method: 'POST', body: 'x'.repeat(100_000) });
      expect([seen.json.name, seen.json.body.length]).toEqual(['a', 100_000]);
    }
    await service('none', [gone]);
    await ingress('none', { rules: [rule('none.test', 'none')] });
    await answersWith('none.test', 502);
  });

  test('answers are streamed, and the end of either side is passed on', async () => {
    let closed = false;
    const stream = await pod('stream', (request, response) => {
      if (request.url === '/cut')
        return void response.writeHead(200, { 'content-length': 9 }).write('half', () => response.destroy());
      response.writeHead(200, { 'set-cookie': ['a=1', 'b=2'] }).flushHeaders();
      response.on('close', () => {
        closed = true;
      });
      request.on('data', (chunk) => response.write(chunk));
    });
    await service('stream', [stream]);
    await ingress('stream', { rules: [rule('stream.test', 'stream')] });
    await untilPasses(async () => await expect(ask('stream.test', '/cut')).rejects.toThrow());
    const where = { host: httpUrl.hostname, port: httpUrl.port, headers: { host: 'stream.test' }, method: 'POST' };
    const outgoing = httpRequest(where);
    outgoing.flushHeaders();
    const response = await new Promise<IncomingMessage>((resolve) => void outgoing.on('response', resolve));
    expect(response.headers['set-cookie']).toEqual(['a=1', 'b=2']);
    for (const word of ['one', 'two']) {
      outgoing.write(word);
      const [chunk] = await new Promise<Buffer[]>((resolve) => response.once('data', (data) => resolve([data])));
      expect(String(chunk)).toBe(word);
    }
    outgoing.on('error', () => {});
    response.on('error', () => {});
    outgoing.destroy();
    await untilPasses(() => expect(closed).toBe(true));
  });

  test('upgrades to other protocols are forwarded', async () => {
    const socket = connect(Number(httpUrl.port), httpUrl.hostname);
    const heard: string[] = [];
    socket.on('data', (chunk) => heard.push(String(chunk)));
    socket.write('GET /chat HTTP/1.1\r\nHost: web.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    await untilPasses(() => expect(heard.join('')).toMatch(/^HTTP\/1.1 101 .*\r\n\r\n$/s));
    socket.write('ping');
    await untilPasses(() => expect(heard.join('')).toMatch(/\r\n\r\nping$/));
    socket.destroy();
    // Where there is no such host the answer is a plain one.
    const lost = connect(Number(httpUrl.port), httpUrl.hostname);
    let text = '';
    lost.on('data', (chunk) => {
      text += chunk;
    });
    lost.write('GET / HTTP/1.1\r\nHost: lost.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    await new Promise((resolve) => lost.on('close', resolve));
    expect(text).toMatch(/^HTTP\/1.1 404 /);
  });

  test("a host has the certificate of its Secret, else one of the cluster's authority", async () => {
    const subject = (host: string): Promise<string> =>
      new Promise((resolve, reject) => {
        const where = {
          host: httpsUrl.hostname,
          port: httpsUrl.port,
          servername: host,
          headers: { host },
          agent: false,
        };
        const outgoing = httpsRequest({ ...where, rejectUnauthorized: false, ca: api.ca.toString() }, (response) => {
          const socket = response.socket as TLSSocket;
          resolve(`${socket.getPeerCertificate().subject.CN} ${socket.authorized} ${response.statusCode}`);
          response.resume();
        });
        outgoing.on('error', reject);
        outgoing.end();
      });
    const data = (commonName: string, other = commonName) => {
      const [{ cert }, { key }] = [
        makeCertificate({ commonName, hosts: ['tls.test'] }),
        makeCertificate({ commonName: other }),
      ];
      const own = makeCertificate({ commonName, hosts: ['tls.test'] });
      return other === commonName
        ? { 'tls.crt': btoa(own.cert), 'tls.key': btoa(own.key) }
        : { 'tls.crt': btoa(cert), 'tls.key': btoa(key) };
    };
    expect(await subject('web.test')).toBe('keel-ingress true 200');
    await ingress('tls', { tls: [{ hosts: ['tls.test'], secretName: 'tls' }], rules: [rule('tls.test', 'web')] });
    await untilPasses(async () => expect(await subject('tls.test')).toBe('keel-ingress true 200'));
    await create('/api/v1/namespaces/default/secrets', {
      metadata: { name: 'tls' },
      type: 'kubernetes.io/tls',
      data: data('first'),
    });
    await untilPasses(async () => expect(await subject('tls.test')).toBe('first false 200'));
    const patch = async (body: object) => {
      const headers = { 'content-type': 'application/merge-patch+json' };
      expect((await api.call('PATCH /api/v1/namespaces/default/secrets/tls', { headers, body })).status).toBe(200);
    };
    await patch({ data: data('second') });
    await untilPasses(async () => expect(await subject('tls.test')).toBe('second false 200'));
    await patch({ data: data('third', 'stranger') });
    await untilPasses(async () => expect(await subject('tls.test')).toBe('keel-ingress true 200'));
  });

  test('rules without a backend are reported as events', async () => {
    // Of the same second, the first by name counts as the older.
    await ingress('wrong', {
      tls: [{ hosts: ['bad.test'], secretName: 'missing' }],
      defaultBackend: { resource: { apiGroup: 'x.io', kind: 'Bucket', name: 'static' } },
      rules: [rule('bad.test', 'missing'), rule('bad2.test', 'web', { number: 81 }), rule('web.test', 'web')],
    });
    await answersWith('bad.test', 503);
    await untilPasses(async () => {
      const { items } = (await api.call('GET /api/v1/namespaces/default/events')).json;
      const told = items
        .filter((one: any) => one.involvedObject.name === 'wrong')
        .map((one: any) => `${one.reason}: ${one.message}`);
      expect(told.sort()).toEqual([
        'BackendNotSupported: Bucket/static: only Services can be backends',
        'PortNotFound: Service "default/web" has no port 81',
        'RuleIgnored: web.test/: an older rule has it',
        'SecretNotUsable: Secret "default/missing" not found',
        'ServiceNotFound: Service "default/missing" not found',
      ]);
    });
  });

  test('Ingresses of other classes are ignored; the old annotation works', async () => {
    await create(`${NETWORKING}/ingressclasses`, { metadata: { name: 'other' }, spec: { controller: 'x.io/other' } });
    await ingress('other', { ingressClassName: 'other', rules: [rule('other.test', 'web')] });
    const annotations = { 'kubernetes.io/ingress.class': 'keel' };
    await ingress('old', { rules: [rule('old.test', 'web')] }, { annotations });
    await answersWith('old.test', 200);
    expect((await ask('other.test')).status).toBe(404);
    expect((await api.call(`GET ${NETWORKING}/namespaces/default/ingresses/other`)).json.status).toEqual({
      loadBalancer: {},
    });
    await api.call(`DELETE ${NETWORKING}/namespaces/default/ingresses/old`);
    await answersWith('old.test', 404);
  });
});
