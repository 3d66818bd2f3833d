// @module-tag extended
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server } from 'node:https';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { noteAddresses, UNVERIFIED_ADDRESSES } from '../../../../src/kube/apiserver/admission/node-addresses.js';
import { TargetPolicy } from '../../../../src/kube/apiserver/http/index.js';
import type { AdmissionRequest } from '../../../../src/kube/apiserver/rest/admission.js';
import { until } from '../../../support/time/until.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';

const PODS = '/api/v1/namespaces/default/pods';
const NODES = '/api/v1/nodes';
const [OWN, OTHER] = ['203.0.113.1', '203.0.113.2'];
const MERGE = { 'content-type': 'application/merge-patch+json' };
const authority = makeCertificate({ commonName: 'kubelets', isCa: true });

let kubelet: Server;
/** Requests that the stand-in for all kubelets got, and the client certificates of its connections. */
let asked: string[];
let clients: (string | undefined)[];
let answer: (request: IncomingMessage, response: ServerResponse) => void;
let upgrade: (request: IncomingMessage, socket: Duplex) => void;
let plane: Plane;
let api: ApiClient;

function present(commonName: string, isTrusted = false): void {
  kubelet.setSecureContext(
    makeCertificate({ commonName, hosts: [OWN, OTHER], ...(isTrusted && { issuer: authority }) }),
  );
}

const asNode = (name: string) => ({ 'impersonate-user': `system:node:${name}`, 'impersonate-group': 'system:nodes' });
const statusAt = (address: string) => ({
  addresses: [{ type: 'InternalIP', address }],
  daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
});

/** Creates a node, and a pod of the same name on it. */
async function addNode(name: string, address: string, headers = {}): Promise<void> {
  const pod = {
    metadata: { name, labels: { app: name } },
    spec: { nodeName: name, containers: [{ name: 'c', image: 'i' }] },
  };
  expect(
    (await api.call(`POST ${NODES}`, { headers, body: { metadata: { name }, status: statusAt(address) } })).status,
  ).toBe(201);
  expect((await api.call(`POST ${PODS}`, { body: pod })).status).toBe(201);
}

function usePlane(options: Parameters<typeof Plane.start>[1]): void {
  beforeAll(async () => {
    plane = await Plane.start('embedded', { controllers: [], disableAdmission: ['ServiceAccount'], ...options });
    api = new ApiClient(plane);
    await addNode('far', OWN);
  });
  afterAll(async () => {
    api?.close();
    await plane?.stop();
  });
}

beforeAll(async () => {
  kubelet = createServer({ requestCert: true, rejectUnauthorized: false }, (request, response) => {
    asked.push(request.url ?? '');
    answer(request, response);
  });
  kubelet.on('secureConnection', (socket: TLSSocket) => clients.push(socket.getPeerX509Certificate()?.subject));
  kubelet.on('upgrade', (request, socket) => {
    asked.push(request.url ?? '');
    socket.on('error', () => {});
    upgrade(request, socket);
  });
  await once(kubelet.listen(0, '127.0.0.1'), 'listening');
  // The policy judges the made-up addresses; what it allows is then dialed on loopback.
  const judge = TargetPolicy.prototype.node;
  vi.spyOn(TargetPolicy.prototype, 'node').mockImplementation(function (this: TargetPolicy, ...args) {
    judge.apply(this, args);
    return { host: '127.0.0.1', port: (kubelet.address() as AddressInfo).port };
  });
});
afterAll(() => {
  vi.restoreAllMocks();
  kubelet.close().closeAllConnections();
});
beforeEach(() => {
  [asked, clients] = [[], []];
  answer = (_, response) => response.end('text');
  upgrade = (request, socket) => {
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${request.headers.upgrade}\r\n\r\n`,
    );
    socket.pipe(socket);
  };
  present('self-signed');
});

const SPDY = { connection: 'Upgrade', upgrade: 'SPDY/3.1', 'x-stream-protocol-version': 'v4.channel.k8s.io' };

async function upgraded(line: string): Promise<Duplex> {
  const [, socket, head] = await once(api.open(line, { headers: SPDY }), 'upgrade');
  socket.unshift(head);
  return socket;
}

describe('a kubelet on another machine', () => {
  usePlane({});

  test("is asked for logs with the client's options, and with a certificate that is no administrator's", async () => {
    const { text } = await api.call(`GET ${PODS}/far/log?tailLines=3&follow=1&sinceSeconds=5&timestamps=false&other=x`);
    expect([text, asked]).toEqual(['text', ['/containerLogs/default/far/c?follow=true&sinceSeconds=5&tailLines=3']]);
    expect(clients).toEqual(['CN=kube-apiserver-kubelet-client']);
  });

  test.each([
    [400, 400, 'not started'],
    [404, 404, 'not started'],
    [401, 500, 'status 401: not started'],
    [302, 500, 'status 302'],
  ])('that answers %i gives the client a Status %i', async (sent, code, message) => {
    answer = (_, response) => response.writeHead(sent, { location: 'https://elsewhere.test/' }).end('not started\n');
    const { json, headers } = await api.call(`GET ${PODS}/far/log`);
    expect(json).toMatchObject({ code, message: expect.stringContaining(message) });
    expect(headers.location).toBeUndefined();
  });

  test('loses the request for a followed log when the client leaves', async () => {
    const closed = new Promise((resolve) => {
      answer = (_, response) => response.once('close', resolve).write('line\n');
    });
    const [response] = await once(api.open(`GET ${PODS}/far/log?follow=true`), 'response');
    expect(String((await once(response, 'data'))[0])).toBe('line\n');
    response.destroy();
    await closed;
  });

  test.each([
    [
      'exec?command=ls&command=a+b&stdin=true&stdout=true&stderr=false',
      '/exec/default/far/c?command=ls&command=a+b&input=1&output=1',
    ],
    ['attach?stdout=true&stderr=true&tty=true', '/attach/default/far/c?output=1&tty=1'],
    ['portforward', '/portForward/default/far'],
  ])('gets the stream of %s', async (sent, path) => {
    const socket = await upgraded(`POST ${PODS}/far/${sent}`);
    socket.write('echo');
    expect([String((await once(socket, 'data'))[0]), asked]).toEqual(['echo', [path]]);
    socket.destroy();
  });

  test('that closes a stream after much output loses none of it', async () => {
    const size = 8 * 1024 * 1024;
    upgrade = (_, socket) => {
      socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n');
      socket.resume().end(Buffer.alloc(size));
    };
    let got = 0;
    for await (const chunk of await upgraded(`POST ${PODS}/far/exec?command=cat&stdout=true`)) got += chunk.length;
    expect(got).toBe(size);
  });

  test('gets plain SPDY for a port-forward that is tunnelled through a WebSocket', async () => {
    const pki = (name: string) => readFileSync(join(plane.dir, 'data', 'pki', name));
    const socket = new WebSocket(`${plane.kube.url}${PODS}/far/portforward`, {
      ...{ ca: pki('ca.crt'), cert: pki('admin.crt'), key: pki('admin.key') },
      headers: { 'sec-websocket-protocol': 'SPDY/3.1+portforward.k8s.io' },
    });
    // The library cannot ask for a protocol with a slash in its name, so it must not see the answer.
    socket.once('upgrade', (response) => delete response.headers['sec-websocket-protocol']);
    await once(socket, 'open');
    socket.send(Buffer.from('frame'));
    expect([String((await once(socket, 'message'))[0]), asked]).toEqual(['frame', ['/portForward/default/far']]);
    socket.terminate();
  });

  test("is reached by the node proxy, which keeps our certificate from the node's other ports", async () => {
    for (const name of ['far', 'far:10250', 'https:far:9100']) {
      expect((await api.call(`GET ${NODES}/${name}/proxy/metrics?a=b`)).text).toBe('text');
    }
    expect(asked).toEqual(Array(3).fill('/metrics?a=b'));
    expect(clients.map(Boolean)).toEqual([true, true, false]);
  });

  test.each([
    ['https://elsewhere.test/', 503],
    ['//elsewhere.test/', 503],
    ['/../../other/proxy/pods', 503],
    ['/logs/', 301],
  ])('that redirects the node proxy to %s gives %i', async (location, status) => {
    answer = (_, response) => response.writeHead(301, { location }).end();
    expect((await api.call(`GET ${NODES}/far/proxy/logs`)).status).toBe(status);
  });

  test.each(['system:node:another', 'kube-apiserver'])('is not asked if it has the certificate of %s', async (name) => {
    present(name);
    expect((await api.call(`GET ${PODS}/far/log`)).json.message).toContain(`has the certificate of "${name}"`);
    expect(asked).toEqual([]);
  });

  test('reports the usage of its node and its pods, but not of pods elsewhere', async () => {
    await api.call(`POST ${PODS}`, {
      body: { metadata: { name: 'elsewhere' }, spec: { nodeName: 'x', containers: [{ name: 'c', image: 'i' }] } },
    });
    const stats = { name: 'c', cpu: { usageNanoCores: 250e6 }, memory: { workingSetBytes: 2048 } };
    const pods = ['far', 'elsewhere'].map((name) => ({ podRef: { namespace: 'default', name }, containers: [stats] }));
    answer = (_, response) => response.end(JSON.stringify({ node: stats, pods }));
    const metrics = (path: string) => api.call(`GET /apis/metrics.k8s.io/v1beta1/${path}`);
    await until(async () => (await metrics('nodes/far')).status === 200, 'the node is known');
    const usage = { cpu: '250m', memory: '2Ki' };
    expect((await metrics('nodes')).json.items).toMatchObject([{ metadata: { name: 'far' }, usage }]);
    expect((await metrics('pods')).json.items).toMatchObject([
      { metadata: { labels: { app: 'far' } }, containers: [{ name: 'c', usage }] },
    ]);
  });

  test.each([
    ['same', OWN, 'does not connect from there'],
    ['third', OTHER, 'does not connect from there'],
    ['loop', '127.0.0.1', 'this machine itself'],
    ['service', '10.96.0.1', "the cluster's own range"],
  ])('cannot steer requests: node %s reports %s', async (name, address, why) => {
    await addNode(name, address, asNode(name));
    const body = JSON.stringify({ metadata: { annotations: { [UNVERIFIED_ADDRESSES]: null } } });
    await api.call(`PATCH ${NODES}/${name}/status`, { headers: { ...asNode(name), ...MERGE }, body });
    for (const path of [`${PODS}/${name}/log`, `${NODES}/${name}/proxy/pods`, `${NODES}/${name}:80/proxy/`]) {
      expect((await api.call(`GET ${path}`)).json.message).toContain(why);
    }
    expect(clients).toEqual([]);
  });

  test('is called at a reported address once an administrator vouches for it', async () => {
    await addNode('behind-nat', OTHER, asNode('behind-nat'));
    await api.call(`PATCH ${NODES}/behind-nat`, {
      headers: MERGE,
      body: `{"metadata":{"annotations":{"${UNVERIFIED_ADDRESSES}":null}}}`,
    });
    const body = JSON.stringify({ status: statusAt(OTHER) });
    await api.call(`PATCH ${NODES}/behind-nat/status`, { headers: { ...asNode('behind-nat'), ...MERGE }, body });
    expect((await api.call(`GET ${PODS}/behind-nat/log`)).text).toBe('text');
  });

  test('cannot name another API server for its node', async () => {
    const body = '{"metadata":{"annotations":{"node.keel/server":"https://127.0.0.1:1"}}}';
    const { json } = await api.call(`PATCH ${NODES}/far`, { headers: { ...asNode('far'), ...MERGE }, body });
    expect(json.message).toContain('not allowed to modify the annotation node.keel/server');
  });
});

describe('with --kubelet-certificate-authority and a client certificate of its own, a kubelet', () => {
  const own = makeCertificate({ commonName: 'given' });
  usePlane({ kubeletCa: authority.cert, kubeletCert: own.cert, kubeletKey: own.key });

  test('needs a certificate of that authority, unless the client waives it for a log', async () => {
    expect((await api.call(`GET ${PODS}/far/log`)).json.message).toMatch(
      /error dialing backend: .*signed by unknown authority/,
    );
    expect((await api.call(`GET ${PODS}/far/log?insecureSkipTLSVerifyBackend=true`)).text).toBe('text');
    present('any', true);
    expect((await api.call(`GET ${PODS}/far/log`)).text).toBe('text');
    expect(clients.at(-1)).toBe(new X509Certificate(own.cert).subject);
  });

  test("proves an address by a certificate in its node's name", async () => {
    await addNode('proven', OTHER, asNode('proven'));
    present('any', true);
    expect((await api.call(`GET ${PODS}/proven/log`)).json.message).toContain('not of node "proven"');
    expect([asked, clients.filter(Boolean)]).toEqual([[], []]);
    present('system:node:proven', true);
    expect((await api.call(`GET ${PODS}/proven/log`)).text).toBe('text');
  });
});

test('the address that a node connects from is its own, and stays so', async () => {
  const objects = { get: async () => null, list: async () => [] };
  const write = async (sourceAddress: string, oldObject: KubeObject | null, ...hosts: string[]) => {
    const object: KubeObject = {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: {},
      status: { addresses: hosts.map((address) => ({ address })) },
    };
    const subresource = oldObject === null ? '' : 'status';
    await noteAddresses({ object, oldObject, sourceAddress, subresource } as AdmissionRequest, objects);
    return object;
  };
  const first = await write(`::ffff:${OWN}`, null, OWN, OTHER, 'Name');
  expect(first.metadata.annotations).toEqual({ [UNVERIFIED_ADDRESSES]: `${OTHER},name` });
  expect((await write(OTHER, first, OWN, OTHER)).metadata.annotations).toBeUndefined();
});
