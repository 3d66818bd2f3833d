// @module-tag extended
import { createHash, randomBytes } from 'node:crypto';
import type { AddressInfo, Server, Socket } from 'node:net';
import { createServer } from 'node:net';
import { PassThrough, Readable, Writable } from 'node:stream';
import type { KubeConfig, V1Status } from '@kubernetes/client-node';
import {
  Attach,
  CoreV1Api,
  Exec,
  PatchStrategy,
  PortForward,
  RbacAuthorizationV1Api,
  setHeaderOptions,
} from '@kubernetes/client-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import WebSocket from 'ws';
import { until } from '../../../support/time/until.js';
import { configOf } from '../../client-node/config.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';
import { ProcessAgent } from '../../support/process-agent.js';
import { settled, uncaughtWithin } from '../../support/server.js';
import { WebhookServer } from '../../support/webhook-server.js';

const agent = new ProcessAgent();
const namespace = 'default';
let plane: Plane;
let config: KubeConfig;
let echo: Server;
let port: number;

beforeAll(async () => {
  plane = await Plane.start('embedded', { agents: agent });
  config = configOf(plane.kube);
  const core = config.makeApiClient(CoreV1Api);
  for (const [name, phase] of [
    ['p', 'Running'],
    ['done', 'Succeeded'],
  ] as const) {
    const body = { metadata: { name }, spec: { nodeName: 'here', containers: [{ name: 'c', image: 'x' }] } };
    await core.createNamespacedPod({ namespace, body });
    const merge = setHeaderOptions('Content-Type', PatchStrategy.MergePatch);
    await core.patchNamespacedPodStatus({ name, namespace, body: { status: { phase } } }, merge);
  }
  echo = createServer({ allowHalfOpen: true }, (socket) => void socket.pipe(socket)).listen(0, '127.0.0.1');
  await new Promise((resolve) => echo.once('listening', resolve));
  port = (echo.address() as AddressInfo).port;
});
afterAll(async () => {
  echo?.close();
  await plane?.stop();
});

interface Ended {
  readonly status: V1Status;
  readonly stdout: Buffer;
  readonly stderr: Buffer;
}

/** Runs a shell's script by the client library. */
function shell(script: string, stdin: Readable | null = null): Promise<Ended> {
  const [stdout, stderr] = [sink(), sink()];
  return new Promise((resolve, reject) => {
    const done = (status: V1Status) => resolve({ status, stdout: stdout.bytes(), stderr: stderr.bytes() });
    new Exec(config).exec(namespace, 'p', 'c', ['sh', '-c', script], stdout, stderr, stdin, false, done).catch(reject);
  });
}

function sink(): Writable & { bytes(): Buffer } {
  const pieces: Buffer[] = [];
  const write = (piece: Buffer, _: string, done: () => void): void => {
    pieces.push(Buffer.from(piece));
    done();
  };
  return Object.assign(new Writable({ write }), { bytes: () => Buffer.concat(pieces) });
}

interface Raw {
  readonly socket: WebSocket;
  /** Of each channel: what has come. */
  readonly heard: Map<number, Buffer>;
  readonly closed: Promise<{ code: number; reason: string }>;
}

/** A connection without a library above it. @throws Error: the server's refusal */
async function open(path: string, subprotocols = ['v5.channel.k8s.io'], headers = {}): Promise<Raw> {
  const options = {};
  await config.applyToHTTPSOptions(options);
  const url = `${plane.kube.url.replace('https', 'wss')}/api/v1/namespaces/default/pods/${path}`;
  const socket = new WebSocket(url, subprotocols, { ...options, headers });
  const heard = new Map<number, Buffer>();
  socket.on('message', (data: Buffer) => {
    heard.set(data[0]!, Buffer.concat([heard.get(data[0]!) ?? Buffer.alloc(0), data.subarray(1)]));
  });
  const closed = new Promise<{ code: number; reason: string }>((resolve) => {
    socket.once('close', (code, reason) => resolve({ code, reason: String(reason) }));
  });
  await new Promise<void>((resolve, reject) => {
    socket.once('open', resolve).on('error', reject);
    socket.once('unexpected-response', (_, answer) => {
      let text = '';
      answer.on('data', (piece) => {
        text += piece;
      });
      answer.on('end', () => {
        const { message } = JSON.parse(text);
        reject(new Error(`${answer.statusCode} ${message}`));
      });
    });
  });
  return { socket, heard, closed };
}

const command = (...words: string[]) => words.map((word) => `command=${encodeURIComponent(word)}`).join('&');

test('exec echoes 20 MB, with separate stderr and an exit status', async () => {
  const bytes = randomBytes(20 * 1024 * 1024);
  const digest = (of: Buffer) => createHash('sha256').update(of).digest('hex');
  const ended = await shell('cat; echo done >&2; exit 3', Readable.from(chunks(bytes), { objectMode: false }));
  expect(digest(ended.stdout)).toBe(digest(bytes));
  expect(String(ended.stderr)).toBe('done\n');
  expect(ended.status).toMatchObject({
    status: 'Failure',
    reason: 'NonZeroExitCode',
    details: { causes: [{ reason: 'ExitCode', message: '3' }] },
  });
  expect((await shell('exit 0')).status).toEqual({ metadata: {}, status: 'Success' });
});

function* chunks(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += 100_000) yield bytes.subarray(at, at + 100_000);
}

test('exec with a terminal has one output stream, and can be resized', async () => {
  const terminal = Object.assign(new PassThrough(), { rows: 24, columns: 80 });
  await new Exec(config).exec(namespace, 'p', 'c', ['sleep', '60'], terminal, null, new PassThrough(), true);
  await until(() => agent.sizes.includes('80x24'), 'the first size');
  terminal.rows = 50;
  terminal.emit('resize');
  await until(() => agent.sizes.includes('80x50'), 'the next size');
});

test('exec supports older subprotocols: none, base64, and bytes in text messages', async () => {
  const path = `p/exec?stdin=true&stdout=true&${command('sh', '-c', 'read a; echo "got $a"; exit 3')}`;
  for (const protocols of [[], ['channel.k8s.io']]) {
    const { socket, heard, closed } = await open(path, protocols);
    socket.send('\0x\n');
    await closed;
    expect(String(heard.get(1))).toBe('got x\n');
    expect(String(heard.get(3))).toBe('command terminated with non-zero exit code: exit status 3');
  }
  const { socket, heard, closed } = await open(path, ['v4.base64.channel.k8s.io']);
  socket.send(`0${Buffer.from('x\n').toString('base64')}`);
  await closed;
  const text = (channel: number) => Buffer.from(String(heard.get(0x30 + channel)), 'base64').toString();
  expect(text(1)).toBe('got x\n');
  expect(JSON.parse(text(3)).reason).toBe('NonZeroExitCode');
});

test('a watch over a WebSocket sends one message per event', async () => {
  const { socket, closed } = await open('?watch=true&fieldSelector=metadata.name=done&timeoutSeconds=1', [
    'x.example.com',
  ]);
  const events: { type: string; object: { metadata: { name: string } } }[] = [];
  socket.on('message', (data, binary) => {
    expect(binary).toBe(false);
    events.push(JSON.parse(String(data)));
  });
  expect(await closed).toMatchObject({ code: 1000 });
  expect(events[0]).toMatchObject({ type: 'ADDED', object: { metadata: { name: 'done' } } });
});

test('a slow exec client applies backpressure, and a disconnect ends the command', async () => {
  await endAll();
  const { socket } = await open(`p/exec?stdout=true&${command('head', '-c', '1000000000', '/dev/zero')}`);
  socket.pause();
  const [child] = agent.children;
  const read = () => (child!.stdout as Socket).bytesRead;
  await until(() => read() > 0, 'something is read');
  expect(await settled(read)).toBeLessThan(100_000_000);
  socket.terminate();
  await until(() => agent.children.size === 0, 'the command has ended');
});

async function endAll(): Promise<void> {
  for (const child of agent.children) process.kill(-child.pid!, 'SIGKILL');
  await until(() => agent.children.size === 0, 'commands have ended');
}

test('a command that ends while its client disconnects affects nothing else', async () => {
  const { socket, heard, closed } = await open(`p/exec?stdout=true&${command('sh', '-c', 'echo go; sleep 60')}`);
  await until(() => heard.has(1), 'it runs');
  const [child] = agent.children;
  // It has said that it leaves, and does not hear the answer: the server's socket stays half closed.
  socket.close();
  socket.pause();
  await settled(() => socket.bufferedAmount);
  const uncaught = await uncaughtWithin(async () => {
    process.kill(-child!.pid!, 'SIGKILL');
    await until(() => agent.children.size === 0, 'the command has ended');
  });
  expect(uncaught).toEqual([]);
  socket.resume();
  await closed;
});

test('a command that does not read applies backpressure to the client', async () => {
  const { socket, heard, closed } = await open(
    `p/exec?stdin=true&stdout=true&${command('sh', '-c', 'read a; echo go; sleep 60')}`,
  );
  socket.send(Buffer.from('\0one\n'));
  await until(() => heard.has(1), 'it runs');
  const block = Buffer.concat([Buffer.alloc(1), Buffer.alloc(1_000_000, 'x')]);
  for (let i = 0; i < 50; i++) socket.send(block);
  expect(await settled(() => socket.bufferedAmount)).toBeGreaterThan(10_000_000);
  socket.terminate();
  expect((await closed).code).toBe(1006);
  await until(() => agent.children.size === 0, 'the command has ended');
});

test("attach carries a container's input and output, and the container outlives the session", async () => {
  const [stdout, stdin] = [sink(), new PassThrough()];
  const socket = await new Attach(config).attach(namespace, 'p', 'c', stdout, null, stdin, false);
  await until(() => agent.console.attached === 1, 'attached');
  stdin.write('question');
  agent.console.stdout.write('answer');
  await until(() => stdout.bytes().length > 0, 'output');
  expect(String(stdout.bytes())).toBe('answer');
  await until(() => agent.console.stdin.readableLength > 0, 'input');
  expect(String(agent.console.stdin.read())).toBe('question');
  socket.close();
  await until(() => agent.console.attached === 0, 'let go');
});

test('port-forward over channels: bytes both ways, half-closed, refused', async () => {
  const [output, errors, input] = [sink(), sink(), new PassThrough()];
  const socket = await new PortForward(config).portForward(namespace, 'p', [port], output, errors, input);
  const closed = new Promise((resolve) => {
    (socket as WebSocket).onclose = resolve;
  });
  const bytes = randomBytes(1_000_000);
  input.end(bytes);
  await closed;
  expect(output.bytes().equals(bytes)).toBe(true);
  expect(errors.bytes()).toHaveLength(0);

  const { heard, closed: refused } = await open('p/portforward?ports=1', ['v4.channel.k8s.io']);
  expect(await refused).toMatchObject({ code: 1000 });
  expect([...heard.get(0)!]).toEqual([1, 0]);
  expect(String(heard.get(1)!.subarray(2))).toMatch(/^error forwarding port 1: .*ECONNREFUSED/);
});

test('stream requests are refused before the upgrade, with a message', async () => {
  const refusal = async (path: string, subprotocols?: string[], headers?: object) =>
    await open(path, subprotocols, headers).then(
      () => 'accepted',
      (err: Error) => err.message,
    );
  expect(await refusal(`p/exec?${command('true')}`)).toBe('400 you must specify at least 1 of stdin, stdout, stderr');
  expect(await refusal('p/exec?stdout=true')).toBe('400 you must specify a command');
  expect(await refusal('p/attach?stdout=true&container=d')).toBe('400 container d is not valid for pod p');
  expect(await refusal(`done/exec?stdout=true&${command('true')}`)).toMatch(/^400 .*current phase is Succeeded$/);
  expect(await refusal('p/attach?stdout=true', ['v9.channel.k8s.io'])).toMatch(
    /^400 unable to negotiate protocol: client supports \[v9.channel.k8s.io\]/,
  );
  expect(await refusal('p/portforward')).toBe('400 query parameter "ports" is required');
  expect(await refusal('p/portforward?ports=99999')).toBe('400 unable to parse "99999" as a port');
  expect(await refusal('nobody/attach?stdout=true')).toBe('404 pods "nobody" not found');
  expect(await refusal('p/attach?stdout=true', undefined, { 'Impersonate-User': 'reader' })).toMatch(
    /^403 .*cannot get resource "pods\/attach"/,
  );
});

test('streams are refused for read-only users and for requests without an upgrade', async () => {
  const rbac = config.makeApiClient(RbacAuthorizationV1Api);
  const bind = async (user: string, role: string, kind: string) =>
    await rbac.createNamespacedRoleBinding({
      namespace,
      body: {
        metadata: { name: user },
        subjects: [{ kind: 'User', name: user, apiGroup: 'rbac.authorization.k8s.io' }],
        roleRef: { kind, name: role, apiGroup: 'rbac.authorization.k8s.io' },
      },
    });
  const rules = [{ apiGroups: [''], resources: ['pods/exec'], verbs: ['get'] }];
  await rbac.createNamespacedRole({ namespace, body: { metadata: { name: 'look' }, rules } });
  await Promise.all([bind('reader', 'look', 'Role'), bind('editor', 'edit', 'ClusterRole')]);
  const exec = (user: string) => open(`p/exec?stdout=true&${command('true')}`, undefined, { 'Impersonate-User': user });
  await until(async () => {
    const refused = await exec('reader').catch((err: Error) => err.message);
    return /^403 .*cannot create resource "pods\/exec"/.test(String(refused));
  }, 'the reader may look, and no more');
  await until(
    () =>
      exec('editor').then(
        () => true,
        () => false,
      ),
    'the editor may',
  );
  const api = new ApiClient(plane);
  for (const method of ['GET', 'POST']) {
    const { status, json } = await api.call(`${method} /api/v1/namespaces/default/pods/p/attach?stdout=true`);
    expect([status, json.message]).toEqual([400, 'Upgrade request required']);
  }
});

test('connected stream clients are told when their node stops', async () => {
  const sleeping = await open(`p/exec?stdout=true&${command('sleep', '60')}`);
  const forwarding = await open(`p/portforward?ports=${port}`);
  await until(() => agent.children.size === 1, 'it runs');
  agent.close();
  expect(await sleeping.closed).toMatchObject({ code: 1000 });
  expect(JSON.parse(String(sleeping.heard.get(3)))).toMatchObject({
    status: 'Failure',
    message: 'the node is shutting down',
  });
  expect(await forwarding.closed).toMatchObject({ code: 1001 });
  await until(() => agent.children.size === 0, 'the command has ended');
});

test('a webhook sees the options of a connection', async () => {
  const api = new ApiClient(plane);
  const hook = await WebhookServer.start();
  const clientConfig = { url: hook.url(), caBundle: hook.caBundle };
  const rules = [{ operations: ['CONNECT'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods/*'] }];
  const webhooks = [{ name: 'w.x.io', clientConfig, rules, sideEffects: 'None', admissionReviewVersions: ['v1'] }];
  const path = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
  const pod = '/api/v1/namespaces/default/pods/p';
  hook.answer = () => ({ allowed: false });
  try {
    await api.call(`POST ${path}`, { body: { metadata: { name: 'w' }, webhooks } });
    await api.call(`POST ${pod}/exec?command=a&command=b&stdin=true&container=c`);
    await api.call(`POST ${pod}/portforward?ports=80`);
    await api.call(`GET ${pod}/proxy/x/y?z=1`);
    expect(hook.requests.map(({ kind, object }) => [kind.kind, object])).toEqual([
      [
        'PodExecOptions',
        { apiVersion: 'v1', kind: 'PodExecOptions', stdin: true, container: 'c', command: ['a', 'b'] },
      ],
      ['PodPortForwardOptions', { apiVersion: 'v1', kind: 'PodPortForwardOptions', ports: [80] }],
      ['PodProxyOptions', { apiVersion: 'v1', kind: 'PodProxyOptions', path: '/x/y' }],
    ]);
  } finally {
    await api.call(`DELETE ${path}/w`);
    await hook.stop();
    api.close();
  }
});
