/**
 * A whole `keel kube`. The first byte of an input says where the rest goes: as bytes to one of its ports, or as a story
 * of one object that the administrator creates, changes and reads. Objects stay a while, for controllers and nodes.
 */
import assert from 'node:assert';
import { randomUUID } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { jsonText, parseWhole } from '../../../../src/kube/api/encoding/whole-json.js';
import { isJsonObject } from '../../../../src/kube/api/json-value.js';
import type { Loose } from '../../../../src/kube/api/object.js';
import { frame } from '../../../../src/kube/node/network/dns/frames.js';
import { POD } from '../../../kube/apiserver/kinds/samples.js';
import type { FuzzTarget } from '../target.js';
import { JSON_WORDS } from './bodies.js';
import { definitionOf, thingOf, versionAndSpec } from './definitions.js';
import type { Draw } from './draw.js';
import { drawn } from './draw.js';
import { changed, kindFor, kindNamedBy, objectFor } from './objects.js';
import { patchFor } from './patches.js';
import { ADDRESSES, EXPECTED_500, RunningKube, TENANT_TOKEN } from './running-kube.js';
import { dnsQuery, spdyFrames } from './streams.js';

const PATCH_TYPES = new Map([
  ['json', 'application/json-patch+json'],
  ['merge', 'application/merge-patch+json'],
  ['strategic', 'application/strategic-merge-patch+json'],
  ['apply', 'application/apply-patch+yaml'],
]);
const TABLE = 'application/json;as=Table;g=meta.k8s.io;v=v1';
const ACCEPTS = [TABLE, 'application/yaml', 'application/vnd.kubernetes.protobuf', '*/*'];
const FUZZ = '/api/v1/namespaces/fuzz';
const DEFINITION = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
/** Objects that stay; the oldest is deleted then. */
const KEPT_MAX = 30;
/** Kinds that would refuse the requests of later inputs. */
const OBSTACLES = /Webhook|Admission|APIService|ResourceQuota|LimitRange/;
/** No input can guess it. */
const VAULT = `/api/v1/namespaces/vault-${randomUUID()}`;

let kube: RunningKube;
let vault: string;
let inputs = 0;
const kept = new Set<string>();

function pathOf(object: Loose): string {
  const { group, version, namespaced, plural } = kindNamedBy(object);
  return `${group === '' ? '/api' : `/apis/${group}`}/${version}${namespaced ? '/namespaces/fuzz' : ''}/${plural}`;
}

function objectStory(draw: Draw): Loose[] {
  const kind = kindFor(draw);
  const object = objectFor(draw, kind);
  const status = kind.schema.properties?.().get('status');
  const step = (): Loose[] => {
    const type = draw.pick([...PATCH_TYPES.keys()]);
    const subresource = draw.pick(['', '', ...(kind.subresources ?? []).map(({ name }) => name)]);
    if (status !== undefined && draw.oneIn(2)) return ['merge', 'status', { status: changed(draw, status, {}, true) }];
    return [type, subresource, patchFor(draw, kind, object, type)];
  };
  return [object, ...draw.some(3, step)];
}

function httpRequest(draw: Draw): Buffer {
  const object = objectFor(draw, kindFor(draw));
  const subresource = () =>
    draw.pick(['', 'status', 'log', 'exec', 'attach', 'portforward', 'proxy/a', 'eviction', 'binding']);
  const path = draw.either(
    () => pathOf(object),
    () => `${pathOf(object)}/web/${draw.pick(['', 'status', 'scale', 'token', 'proxy'])}`,
    () => `${FUZZ}/pods/target/${subresource()}`,
    () =>
      draw.pick(['/', '/apis', '/openapi/v2', '/openapi/v3/api/v1', '/healthz/etcd', '/ui/..', '/metrics', '*', '/a']),
    () => `/${draw.pick(['api', 'apis', 'ui', 'openapi/v3', 'readyz'])}/${draw.name().slice(0, 9000)}`,
  );
  const parameters =
    'watch limit continue labelSelector fieldSelector resourceVersion dryRun timeoutSeconds gracePeriodSeconds'
      .concat(' fieldManager force pretty tailLines limitBytes sinceSeconds sinceTime ports container includeObject')
      .split(' ');
  const value = () =>
    encodeURIComponent(String(Buffer.from(draw.oneIn(2) ? draw.text().slice(0, 3000) : `${draw.integer(64)}`)));
  const query = draw.some(2, () => `&${draw.pick(parameters)}=${value()}`).join('');
  const upgrade = draw.oneIn(5) ? draw.pick(['SPDY/3.1', 'websocket', 'h2c']) : undefined;
  const isPacked = draw.oneIn(9);
  const text = Buffer.from(jsonText(draw.oneIn(4) ? draw.json() : object));
  const body = upgrade === undefined ? (isPacked ? gzipSync(text) : text) : spdyFrames(draw);
  const names = ['Impersonate-User', 'Impersonate-Extra-%', 'X-Remote-User', 'Authorization', 'Expect', 'constructor'];
  const lines = [
    `${draw.pick(['GET', 'GET', 'POST', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD', 'OPTIONS', 'CONNECT'])} ${path}?command=echo&stdin=1&stdout=1${query} HTTP/1.1`,
    `Host: ${draw.pick(['example.com', 'constructor', '[', ''])}`,
    ...(draw.oneIn(4) ? [] : [`Authorization: Bearer ${draw.oneIn(9) ? 'e30.bnVsbA.' : TENANT_TOKEN}`]),
    `Accept: ${draw.pick(ACCEPTS)}`,
    `Content-Type: ${draw.pick(['application/json', ...ACCEPTS, ...PATCH_TYPES.values()])}`,
    ...(isPacked ? ['Content-Encoding: gzip'] : []),
    ...(upgrade === undefined
      ? [`Content-Length: ${body.length}`, 'Connection: close']
      : [
          `Upgrade: ${upgrade}`,
          'Connection: Upgrade',
          'Sec-WebSocket-Version: 13',
          `Sec-WebSocket-Key: ${'A'.repeat(22)}==`,
        ]),
    ...['X-Stream-Protocol-Version', 'Sec-WebSocket-Protocol'].map(
      (name) => `${name}: ${draw.pick(['v4.channel.k8s.io', 'v5.channel.k8s.io', 'portforward.k8s.io'])}`,
    ),
    ...(draw.oneIn(5) ? [`${draw.pick(names)}: ${draw.name().slice(0, 9000)}`] : []),
  ];
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`), body]);
}

/** The preface and a request for a path of HPACK's static table. Node's own parser reads them. */
const http2Request = (draw: Draw): Buffer =>
  Buffer.concat([
    Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
    Buffer.from(`000000040000000000000006010${draw.pick([4, 5])}000000018${draw.pick([2, 3])}8784410161`, 'hex'),
  ]);

async function send(socket: Socket, bytes: Buffer): Promise<boolean> {
  let answer = '';
  socket.on('error', () => {}).on('data', (chunk) => (answer = (answer + chunk).slice(0, 1000)));
  socket.setTimeout(60, () => socket.destroy()).write(bytes);
  const late = setTimeout(() => socket.destroy(), 1000);
  await new Promise((resolve) => socket.on('close', resolve));
  clearTimeout(late);
  if (/^HTTP\/1.1 500.*message/s.test(answer) && !EXPECTED_500.test(answer))
    throw `500 for ${String(bytes.subarray(0, 200)).split('\r')[0]}: ${answer}`;
  return answer !== '';
}

async function sendDatagram(bytes: Buffer): Promise<boolean> {
  const socket = createSocket('udp4');
  socket.send(bytes.subarray(0, 60_000), ADDRESSES.dns.port, ADDRESSES.dns.host, () => socket.close());
  await once(socket, 'close');
  return true;
}

async function remove(path: string): Promise<void> {
  kept.delete(path);
  await kube.call('DELETE', `${path}?gracePeriodSeconds=0`);
  await kube.call('PATCH', path, { metadata: { finalizers: null } }, { 'content-type': PATCH_TYPES.get('merge')! });
}

function parsed(bytes: Buffer): Loose[] {
  try {
    const value = parseWhole(String(bytes));
    jsonText(value);
    return Array.isArray(value) ? value : [];
  } catch {
    return [];
  }
}

async function tellObject(bytes: Buffer): Promise<boolean> {
  const [object = null, ...steps] = parsed(bytes);
  const { ok, text } = await kube.call('POST', pathOf(object), object);
  const name = ok ? parseWhole(text).metadata?.name : undefined;
  if (!name) return ok;
  const path = `${pathOf(object)}/${encodeURIComponent(name)}`;
  kept.add(path);
  try {
    for (const [type, subresource, body] of steps.filter(Array.isArray)) {
      const below = typeof subresource === 'string' && /^\w+$/.test(subresource) ? `/${subresource}` : '';
      await kube.call('PATCH', `${path}${below}?fieldManager=a`, body, {
        'content-type': PATCH_TYPES.get(type) ?? 'a/b',
      });
    }
    for (const accept of ACCEPTS) await kube.call('GET', path, undefined, { accept });
    await kube.call('POST', `${FUZZ}/pods?dryRun=All`, { metadata: { name: 'a', labels: { app: 'web' } }, ...POD });
  } finally {
    if (OBSTACLES.test(kindNamedBy(object).kind)) await remove(path);
    if (kept.size > KEPT_MAX) await remove([...kept][0]!);
  }
  return true;
}

async function tellDefinition(bytes: Buffer): Promise<boolean> {
  const [version = null, spec = null] = parsed(bytes);
  if (!isJsonObject(version) || !(await kube.call('POST', DEFINITION, definitionOf(version))).ok) return false;
  try {
    const things = '/apis/a.example/v1/things';
    for (let tries = 0; tries < 20 && (await kube.call('POST', things, thingOf(spec))).status === 404; tries++);
    for (const accept of ACCEPTS) await kube.call('GET', things, undefined, { accept });
    await kube.call('GET', '/openapi/v3/apis/a.example/v1');
  } finally {
    await kube.call('DELETE', `${DEFINITION}/things.a.example`);
  }
  return true;
}

const tls = (address: object, protocol: string) =>
  connectTls({ ...address, ALPNProtocols: [protocol], rejectUnauthorized: false });
const json = (make: (draw: Draw) => Loose) => (draw: Draw) => Buffer.from(jsonText(make(draw)));

/** A generator and a way to the server; repeated by how much is behind it. */
const WAYS: readonly (readonly [make: (draw: Draw) => Buffer, run: (bytes: Buffer) => Promise<boolean>])[] = [
  ...new Array(16).fill([json(objectStory), tellObject]),
  ...new Array(6).fill([httpRequest, (bytes: Buffer) => send(tls(ADDRESSES.api, 'http/1.1'), bytes)]),
  [json(versionAndSpec), tellDefinition],
  [http2Request, (bytes) => send(tls(ADDRESSES.api, 'h2'), bytes)],
  [
    httpRequest,
    (bytes) => send(connect([ADDRESSES.api, ADDRESSES.ingress, ADDRESSES.dnsMetrics][bytes.length % 3]!), bytes),
  ],
  [httpRequest, (bytes) => send(tls(ADDRESSES.ingressTls, 'http/1.1'), bytes)],
  [(draw) => frame(dnsQuery(draw)), (bytes) => send(connect(ADDRESSES.dns), bytes)],
  [dnsQuery, sendDatagram],
];

/** Checks that the thread of the controllers works: it restores a deleted ServiceAccount. */
async function controllersAnswer(): Promise<void> {
  await kube.until('DELETE', `${VAULT}/serviceaccounts/default`);
  await kube.until('GET', `${VAULT}/serviceaccounts/default`);
}

export const server: FuzzTarget = {
  name: 'kube-server',
  loopbackOnly: true,
  inputs: drawn((draw) => {
    const way = draw.below(WAYS.length);
    return Buffer.concat([Buffer.from([way]), WAYS[way]![0](draw)]);
  }),
  words: JSON_WORDS,
  costFactor: 10,
  async open() {
    kube = new RunningKube();
    await kube.started();
    for (const path of [FUZZ, VAULT])
      await kube.until('POST', '/api/v1/namespaces', { metadata: { name: path.split('/').at(-1) } });
    vault = await kube.until('POST', `${VAULT}/secrets`, { metadata: { name: 'a' }, stringData: { a: randomUUID() } });
    // Controllers create as many pods as an object asks for, as in Kubernetes.
    const hard = { 'count/pods': '40', 'count/jobs.batch': '20', 'count/persistentvolumeclaims': '20' };
    await kube.until('POST', `${FUZZ}/resourcequotas`, { metadata: { name: 'limit' }, spec: { hard } });
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' };
    const binding = { metadata: { name: 'tenant' }, roleRef, subjects: [{ kind: 'User', name: 'tenant' }] };
    await kube.until('POST', '/apis/rbac.authorization.k8s.io/v1/namespaces/fuzz/rolebindings', binding);
    await kube.until('POST', `${FUZZ}/pods`, { metadata: { name: 'target' }, ...POD });
  },
  async run(input) {
    const accepted = await WAYS[(input[0] ?? 0) % WAYS.length]![1](input.subarray(1));
    assert((await kube.call('GET', '/livez')).ok, 'the server is not live');
    if (++inputs % 200 === 0) {
      await controllersAnswer();
      await kube.call('POST', `${FUZZ}/pods`, { metadata: { name: 'target' }, ...POD });
    }
    kube.mustBeWell();
    return accepted;
  },
  async close() {
    try {
      await controllersAnswer();
      assert.equal(await kube.until('GET', `${VAULT}/secrets/a`), vault, 'an object has changed that no input names');
      let load = 1;
      for (let tries = 0; tries < 10 && load > 0.3; tries++) load = await kube.load(2);
      assert(load <= 0.3, `keel kube keeps using ${Math.round(load * 100)}% of a core for ${[...kept]}`);
      kube.mustBeWell();
    } finally {
      await kube.stop();
    }
  },
};
