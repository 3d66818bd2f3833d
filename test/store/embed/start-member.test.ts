// @module-tag extended

import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { KEEL_VERSION } from '../../../src/base/release/versions.js';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger, nullLogger } from '../../../src/base/util/interfaces/log.js';
import { KeelClient } from '../../../src/client/index.js';
import type { RunningMember } from '../../../src/index.js';
import { ConfigError, ListenError, startMember } from '../../../src/index.js';
import { decode, encode } from '../../support/clients/etcd-proto.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { freePorts } from '../../support/network/ports.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { Members } from '../../support/servers/members.js';
import { withoutTimeouts } from '../../support/time/without-timeouts.js';
import { needsSystem } from '../../support/vitest/systems.js';

const local = new Members();
const { start, path } = local;
const clients: H2Client[] = [];

afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  await local.dispose();
});

function wireTo(member: RunningMember): H2Client {
  const client = new H2Client(member.clientUrls[0]!.replace('http://', ''));
  clients.push(client);
  return client;
}

const PUT = '/etcdserverpb.KV/Put';
const RANGE = '/etcdserverpb.KV/Range';
const put = (value: string) => encode('PutRequest', { key: Buffer.from('k'), value: Buffer.from(value) });
const get = (serializable = false) => encode('RangeRequest', { key: Buffer.from('k'), serializable });

async function readBack(client: H2Client, serializable = false): Promise<string> {
  const { code, message, messages } = await client.unary(RANGE, get(serializable));
  if (code !== 0) return `${code} ${message}`;
  return decode('RangeResponse', messages[0]!).kvs[0]?.value.toString() ?? 'nothing';
}

/** Occupies a port for the length of a test. */
async function occupied(): Promise<{ port: number; free: () => void }> {
  const server = createServer();
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return { port: (server.address() as { port: number }).port, free: () => server.close() };
}

describe('a member started by startMember', () => {
  test('serves, stops, and has its data after a restart', async () => {
    const first = await start();
    expect(first.clientUrls).toEqual([expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+$/)]);
    await first.ready;
    expect((await wireTo(first).unary(PUT, put('1'))).code).toBe(0);
    await first.stop();
    await first.ended;
    await expect(fetch(`${first.clientUrls[0]}/health`)).rejects.toThrow();
    const second = await start();
    await second.ready;
    expect(await readBack(wireTo(second))).toBe('1');
  });

  test('resolves ready when it serves', async () => {
    const log: LogLine[] = [];
    const member = await start({
      logger: memoryLogger(log),
      listenClientUrls: ['http://127.0.0.1:0', 'http://localhost:0'],
    });
    await member.ready;
    const messages = log.map((line) => line.msg);
    expect(messages[0]).toBe('starting an etcd server');
    const at = (msg: string) => messages.indexOf(msg);
    expect(at('published local member to cluster through raft')).toBeGreaterThan(0);
    expect(at('ready to serve client requests')).toBeGreaterThan(at('published local member to cluster through raft'));
    expect(messages.filter((msg) => msg === 'ready to serve client requests')).toHaveLength(2);
    expect(messages).toContain('serving client traffic insecurely; this is strongly discouraged!');
    expect(log.filter((line) => line.level === 'error')).toEqual([]);
    for (const url of member.clientUrls) expect((await fetch(`${url}/health`)).status).toBe(200);
  });

  test('may be stopped twice, and before it is ready', async () => {
    const member = await start();
    const [a, b] = [member.stop(), member.stop()];
    expect(a).toBe(b);
    await a;
    await member.ended;
  });

  test('ends streams with Unavailable and lets calls finish when it stops', async () => {
    const member = await start();
    await member.ready;
    const client = wireTo(member);
    const watch = client.stream('/etcdserverpb.Watch/Watch');
    watch.send(encode('WatchRequest', { create_request: { key: Buffer.from('k') } }));
    const alive = client.stream('/etcdserverpb.Lease/LeaseKeepAlive');
    expect(Buffer.isBuffer(await watch.next())).toBe(true);
    const calls = Array.from({ length: 50 }, (_, i) => client.unary(PUT, put(String(i))));
    await Promise.race(calls);
    const stopped = withoutTimeouts(3000, () => member.stop());
    const stop = { code: 14, message: 'etcdserver: server stopped' };
    expect(await watch.ended).toMatchObject(stop);
    expect(await alive.ended).toMatchObject(stop);
    for (const call of calls) expect([0, 14]).toContain((await call).code);
    await stopped;
  });

  test('does not wait at a stop for clients that do not read', async () => {
    const member = await start();
    await member.ready;
    const client = wireTo(member);
    const deaf = Array.from({ length: 5 }, () => client.stream('/etcdserverpb.Watch/Watch'));
    for (const stream of deaf) {
      stream.send(encode('WatchRequest', { create_request: { key: Buffer.from('k') } }));
      await stream.next();
      stream.pause();
    }
    const writer = wireTo(member);
    for (let i = 0; i < 6; i++) expect((await writer.unary(PUT, put('x'.repeat(500_000)))).code).toBe(0);
    await withoutTimeouts(4000, () => member.stop());
    for (const stream of deaf) stream.resume();
    await Promise.all(deaf.map((stream) => stream.ended));
  });

  test('listens on a socket file, also on one left behind by a killed member', needsSystem('posix'), async () => {
    const socket = path('sock');
    const member = await start({ listenClientUrls: [`unix://${socket}`] });
    expect(member.clientUrls).toEqual([`unix://${socket}`]);
    await member.stop();
    const again = await start({ listenClientUrls: [`unix://${socket}`] });
    await again.ready;
    expect(existsSync(socket)).toBe(true);
  });

  test('needs only a folder, and another member can run beside it, unless that one has peers', async ({ skip }) => {
    const alone = (name: string) =>
      startMember({
        config: { dataDir: path(name) },
        listenClientUrls: ['http://localhost:0'],
        logger: nullLogger,
      });
    await using first = await alone('1');
    await using second = await alone('2');
    await Promise.all([first.ready, second.ready]);
    const client = new KeelClient({ endpoints: 'local', dialer: second.dialer });
    await client.cluster.memberAdd(['http://127.0.0.1:9'], { isLearner: true });
    await client.close();
    await second.stop();
    // Another program of this machine may have the port, and free it at any time.
    if (first.peerUrls[0] !== 'http://localhost:2380') skip('port 2380 is in use on this machine');
    await expect(alone('2')).rejects.toThrow('listen tcp 127.0.0.1:2380: bind: address already in use');
  });

  test('still takes port and rpc settings in `config`, and top-level options win', async () => {
    const [before, now] = ['before', 'now'].map((name) => path(name)) as [string, string];
    const url = 'http://127.0.0.1:0';
    const former = await start({ config: { auditLogPath: before, listenPeerUrls: [url] } });
    expect(former.peerUrls).toHaveLength(1);
    await former.ready;
    await wireTo(former).unary(PUT, put('1'));
    await former.stop();
    expect(readFileSync(before, 'utf8')).toContain('KV.Put');
    rmSync(before);
    const both = await start({
      auditLogPath: now,
      listenPeerUrls: [],
      config: { auditLogPath: before, listenPeerUrls: [url] },
    });
    expect(both.peerUrls).toEqual([]);
    await both.stop();
    expect([before, now].map((file) => existsSync(file))).toEqual([false, true]);
  });

  test('has the version of the package', () => {
    expect(KEEL_VERSION).toBe(JSON.parse(readFileSync(join(REPO_ROOT, 'package.json'), 'utf8')).version);
  });
});

describe('startMember refuses, without any change,', () => {
  test('a client port in use', async () => {
    const { port, free } = await occupied();
    const refused = start({ listenClientUrls: ['http://127.0.0.1:0', `http://localhost:${port}`] });
    await expect(refused).rejects.toThrow(`listen tcp 127.0.0.1:${port}: bind: address already in use`);
    await expect(refused).rejects.toBeInstanceOf(ListenError);
    expect(readdirSync(path())).toEqual([]);
    free();
  });

  test('a peer port in use, and frees the client port again', async () => {
    const { port, free } = await occupied();
    const [client] = await freePorts(1);
    const options = { listenClientUrls: [`http://127.0.0.1:${client}`] };
    const refused = start({ ...options, config: { listenPeerUrls: [`http://127.0.0.1:${port}`] } });
    await expect(refused).rejects.toThrow(`listen tcp 127.0.0.1:${port}: bind: address already in use`);
    expect(readdirSync(path())).toEqual([]);
    free();
    await (await start(options)).ready;
  });

  test.each([
    [['http://127.0.0.1'], '--listen-client-urls: "http://127.0.0.1" is not a URL of the form http://host:port'],
    [['ftp://127.0.0.1:1'], '--listen-client-urls: "ftp://127.0.0.1:1": the scheme must be http, https or unix'],
    [['http://127.0.0.1:70000'], '--listen-client-urls: "http://127.0.0.1:70000": invalid port 70000'],
    [
      ['http://127.0.0.1:0/x'],
      '--listen-client-urls: "http://127.0.0.1:0/x" is not a URL of the form http://host:port',
    ],
  ])('the client URLs %j', async (listenClientUrls, message) => {
    const refused = start({ listenClientUrls });
    await expect(refused).rejects.toThrow(message);
    await expect(refused).rejects.toBeInstanceOf(ConfigError);
    expect(readdirSync(path())).toEqual([]);
  });

  test('a folder that another member has open', async () => {
    await start();
    await expect(start()).rejects.toThrow(/lock/i);
  });

  test('a configuration that cannot work', async () => {
    await expect(start({ config: { heartbeatMs: 100, electionMs: 200 } })).rejects.toThrow('--election-timeout[200ms]');
    expect(readdirSync(path())).toEqual([]);
  });
});

describe('a cluster of three members', () => {
  async function cluster(names: string[], ports: number[]): Promise<RunningMember[]> {
    const initialCluster = ['a', 'b', 'c'].map((name, i) => ({ name, peerUrls: [`http://127.0.0.1:${ports[i]}`] }));
    return Promise.all(
      names.map((name) => {
        const own = initialCluster.find((member) => member.name === name)!;
        return start({
          config: {
            name,
            initialCluster,
            listenPeerUrls: own.peerUrls,
            advertisePeerUrls: own.peerUrls,
          },
        });
      }),
    );
  }

  test('ends a call from its own process that is still open when it has stopped', async () => {
    const member = await start();
    await member.ready;
    const client = new KeelClient({ endpoints: 'local', dialer: member.dialer, requestTimeoutMs: 0 });
    const peerUrls = [`http://127.0.0.1:${await freePorts(1)}`];
    await client.cluster.memberAdd(peerUrls);
    // The new voter never starts, so the cluster has no quorum, and the call below looks for a leader.
    await expect.poll(() => member.member.hasLeader).toBe(false);
    const request = encode('LeaseTimeToLiveRequest', { ID: 1 });
    const ended = new Promise((resolve) => {
      const options = { timeoutMs: 0, metadata: null };
      member.dialer.dial('local').unary('/etcdserverpb.Lease/LeaseTimeToLive', request, options as never, resolve);
    });
    await new Promise(setImmediate);
    await member.stop();
    expect(await ended).toMatchObject({ code: 14 });
    await client.close();
  });

  test('lets a client that connects early wait until there is a quorum', async () => {
    const ports = await freePorts(3);
    const [a] = (await cluster(['a'], ports)) as [RunningMember];
    const early = wireTo(a).unary(PUT, put('early'));
    let answered = false;
    void early.then(() => {
      answered = true;
    });
    await new Promise((done) => setTimeout(done, 500));
    expect(answered).toBe(false);
    const [b] = (await cluster(['b'], ports)) as [RunningMember];
    await Promise.all([a.ready, b.ready]);
    expect((await early).code).toBe(0);
    expect(await readBack(wireTo(b))).toBe('early');
  });

  test('is served by every member; one without quorum still serves serializable reads', async () => {
    const ports = await freePorts(3);
    const members = await cluster(['a', 'b', 'c'], ports);
    await Promise.all(members.map((member) => member.ready));
    const wires = members.map(wireTo);
    for (const [i, wire] of wires.entries()) expect((await wire.unary(PUT, put(String(i)))).code).toBe(0);
    for (const wire of wires) expect(await readBack(wire)).toBe('2');
    const [first, second, third] = members as [RunningMember, RunningMember, RunningMember];
    await Promise.all([first.stop(), second.stop()]);
    const left = wires[2]!;
    await expect.poll(() => third.member.hasLeader).toBe(false);
    expect(await readBack(left, true)).toBe('2');
    const noLeader = { code: 14, message: 'etcdserver: no leader' };
    expect(await left.unary(RANGE, get(), { hasleader: 'true' })).toMatchObject(noLeader);
    expect(await left.unary(PUT, put('lost'), { 'grpc-timeout': '300m' })).toMatchObject({ code: 4 });
    const health = await fetch(`${third.clientUrls[0]}/health`);
    expect([health.status, await health.text()]).toEqual([503, '{"health":"false","reason":"RAFT NO LEADER"}\n']);
    expect((await fetch(`${third.clientUrls[0]}/health?serializable=true`)).status).toBe(200);
    expect((await fetch(`${third.clientUrls[0]}/livez`)).status).toBe(200);
  });
});
