// @module-tag extended

import { spawn } from 'node:child_process';
import type { RemoteInfo, Socket } from 'node:dgram';
import { createSocket } from 'node:dgram';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo, Server } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { withPodNet } from '../../../../../src/kube/node/process/network/pod-net.js';
import { takeAddresses } from '../../../../support/network/fixed-addresses.js';
import { needsSystem } from '../../../../support/vitest/systems.js';
import { podOf } from '../../pod-of.js';

const pod = (name: string, spec: object = {}) => ({ ...podOf([], spec), metadata: { name, namespace: 'shop' } });
const NAMES: Record<string, string> = {
  'web.shop.svc.cluster.local': '127.96.0.7',
  'db.prod.svc.cluster.local': '127.96.0.8',
};

takeAddresses('127.244.7.0');

describe('variables of a Node program in a pod', () => {
  const of = (spec: object, env: Record<string, string> = {}, podIp = '127.244.0.5') =>
    withPodNet(env, { pod: pod('web-1', spec), podIp, dns: '127.96.0.10:53', lowestPort: 0 });

  test("have the pod's address and the cluster's DNS, and keep NODE_OPTIONS", () => {
    expect(of({}, { A: '1', NODE_OPTIONS: '--max-old-space-size=99' })).toEqual({
      A: '1',
      KEEL_POD_IP: '127.244.0.5',
      KEEL_POD_HOSTNAME: 'web-1',
      KEEL_HOSTS: 'web-1=127.244.0.5',
      KEEL_DNS: '127.96.0.10:53',
      KEEL_DNS_SEARCH: 'shop.svc.cluster.local svc.cluster.local cluster.local',
      NODE_OPTIONS: expect.stringMatching(/^--require ".*pod-net\.cjs" --max-old-space-size=99$/),
    });
  });

  test('follow dnsPolicy, and are absent on the host network', () => {
    expect(of({ dnsPolicy: 'Default' })).not.toHaveProperty('KEEL_DNS');
    const dnsConfig = { nameservers: ['127.0.0.9'], searches: ['x.y'] };
    expect(of({ dnsPolicy: 'None', dnsConfig })).toMatchObject({ KEEL_DNS: '127.0.0.9', KEEL_DNS_SEARCH: 'x.y' });
    expect(of({}, { A: '1' }, '')).toEqual({ A: '1' });
  });
});

// Other systems have one address of 127.0.0.0/8 unless they are given more.
describe('Node programs of pods', needsSystem('linux'), () => {
  let dir: string;
  let dns: Socket;
  let machine: Server;
  const asked: string[] = [];
  const children = new Set<ReturnType<typeof spawn>>();

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'keel pod net-'));
    dns = createSocket('udp4');
    dns.on('message', (query, from) => answer(query, from));
    await new Promise<void>((resolve) => dns.bind(0, '127.0.0.1', resolve));
    machine = createServer((socket) => socket.end('machine'));
    await new Promise<void>((resolve) => machine.listen(0, '127.0.0.1', resolve));
  });
  afterAll(() => {
    for (const child of children) child.kill('SIGKILL');
    dns?.close();
    machine?.close();
    rmSync(dir, { recursive: true, force: true });
  });

  /** A records of NAMES, and nothing else. */
  function answer(query: Buffer, from: RemoteInfo): void {
    const labels: string[] = [];
    let at = 12;
    for (let length = query[at]!; length > 0; length = query[at]!) {
      labels.push(query.toString('latin1', at + 1, at + 1 + length));
      at += 1 + length;
    }
    const name = labels.join('.').toLowerCase();
    asked.push(name);
    const ip = NAMES[name];
    const head = Buffer.from(query.subarray(0, 12));
    head.writeUInt16BE(ip === undefined ? 0x8183 : 0x8180, 2);
    head.writeUInt16BE(ip === undefined ? 0 : 1, 6);
    head.fill(0, 8, 12);
    const record = Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, ...(ip ?? '').split('.').map(Number)]);
    dns.send(Buffer.concat([head, query.subarray(12, at + 5), ip === undefined ? Buffer.alloc(0) : record]), from.port);
  }

  /** Runs a module as a program of this pod. @returns what it printed, once it prints `ready` or ends */
  async function run(ip: string, source: string, env: Record<string, string> = {}): Promise<{ out: () => string }> {
    const file = join(dir, `${ip}-${children.size}.mjs`);
    writeFileSync(file, source);
    const own = { PATH: process.env.PATH ?? '', OTHER: String((machine.address() as AddressInfo).port), ...env };
    const hostAliases = [{ ip: '127.0.9.9', hostnames: ['alias', 'web'] }];
    const net = {
      pod: pod('web-1', { hostAliases: env.ALIASES ? hostAliases : [] }),
      podIp: ip,
      dns: `127.0.0.1:${dns.address().port}`,
      lowestPort: 0,
    };
    const child = spawn(process.execPath, [file], { env: withPodNet(own, net) });
    children.add(child);
    let out = '';
    await new Promise<void>((resolve) => {
      const hear = (chunk: Buffer): void => {
        out += chunk.toString();
        if (out.includes('ready')) resolve();
      };
      child.stdout.on('data', hear);
      child.stderr.on('data', hear);
      child.once('close', () => resolve());
    });
    return { out: () => out.trim() };
  }

  const SERVER = `
    import { createServer } from 'node:http';
    const server = createServer((request, response) => response.end(process.env.KEEL_POD_IP + ' ' + request.socket.remoteAddress));
    server.listen({ port: Number(process.env.PORT ?? 0), host: process.env.HOST }, () => console.log(server.address().port, 'ready'));
  `;

  test("two servers share a port number on any host, and see the client's address", async () => {
    const PORT = (await run('127.244.7.1', SERVER)).out().split(' ')[0]!;
    await run('127.244.7.2', SERVER, { PORT, HOST: '0.0.0.0' });
    await run('127.244.7.3', SERVER, { PORT, HOST: 'localhost' });
    await run('127.244.7.4', SERVER, { PORT, HOST: '::' });
    const caller = await run(
      '127.244.7.2',
      `import http from 'node:http';
      const at = (host) => ({ host, port: process.env.PORT });
      const get = (options) => new Promise((resolve) => http.get(options, (answer) => answer.on('data', (text) => resolve(String(text)))));
      console.log(await get(at('127.244.7.1')));
      console.log(await (await fetch('http://127.244.7.3:' + process.env.PORT)).text());
      console.log(await get(at('127.244.7.4')));
      console.log(await get(at('localhost')));
      console.log(await get({ ...at('127.244.7.1'), localAddress: '127.0.0.5' }));`,
      { PORT },
    );
    expect(caller.out().split('\n')).toEqual([
      '127.244.7.1 127.244.7.2',
      '127.244.7.3 127.244.7.2',
      '127.244.7.4 127.244.7.2',
      '127.244.7.2 127.244.7.2',
      '127.244.7.1 127.0.0.5',
    ]);
  });

  test('localhost is the machine if nothing in the pod listens there', async () => {
    const { out } = await run(
      '127.244.7.5',
      `import { connect } from 'node:net';
      for (const host of ['localhost', '127.0.0.1', '::1']) {
        connect(process.env.OTHER, host).on('data', (text) => console.log(String(text)));
      }
      connect(1).on('error', ({ code }) => console.log(code));`,
    );
    expect(out().split('\n').sort()).toEqual(['ECONNREFUSED', 'machine', 'machine', 'machine']);
  });

  test('a Service port that needs root is reached at the moved port', async () => {
    const service = createServer((socket) => socket.end(`moved, for ${socket.remoteAddress}`));
    await new Promise<void>((resolve) => service.listen(8000 + 81, '127.96.200.7', resolve));
    const program = (port: number) => `import { connect } from 'node:net';
      const socket = connect(${port}, '127.96.200.7');
      socket.on('data', (text) => console.log(String(text))).on('error', ({ code }) => console.log(code));`;
    const KEEL_LOWEST_PORT = '1024';
    expect((await run('127.244.7.8', program(81), { KEEL_LOWEST_PORT })).out()).toBe('moved, for 127.244.7.8');
    expect((await run('127.244.7.8', program(82), { KEEL_LOWEST_PORT })).out()).toBe('ECONNREFUSED');
    expect((await run('127.244.7.8', program(81))).out()).toBe('ECONNREFUSED');
    service.close();
  });

  test('names are resolved by the cluster first, then by the machine', async () => {
    const { out } = await run(
      '127.244.7.6',
      `import dns, { lookup, promises, Resolver } from 'node:dns';
      import os, { hostname } from 'node:os';
      import { promisify } from 'node:util';
      const print = (...values) => console.log(JSON.stringify(values));
      print(hostname(), os.hostname(), await promises.lookup('web-1'));
      print(await promisify(lookup)('web'), await promises.lookup('db.prod', { all: true }));
      print(await promises.lookup('db.prod.svc.cluster.local.', 4), await promises.lookup('localhost', 4));
      print(await promises.resolve4('db.prod.svc.cluster.local'), new Resolver().getServers().length);
      print(await promises.lookup('no.such.name.invalid').catch(({ code, hostname }) => [code, hostname]));
      const own = new Resolver();
      own.setServers(['127.0.0.77']);
      print(own.getServers());
      lookup('web', 6, (err) => print(err?.syscall));`,
    );
    const ip = (address: string) => ({ address, family: 4 });
    expect(
      out()
        .split('\n')
        .map((line) => JSON.parse(line)),
    ).toEqual([
      ['web-1', 'web-1', ip('127.244.7.6')],
      [ip('127.96.0.7'), [ip('127.96.0.8')]],
      [ip('127.96.0.8'), ip('127.0.0.1')],
      [['127.96.0.8'], 1],
      [[expect.stringMatching(/^(ENOTFOUND|EAI_AGAIN)$/), 'no.such.name.invalid']],
      [['127.0.0.77']],
      ['getaddrinfo'],
    ]);
    const aliased = await run('127.244.7.6', `import dns from 'node:dns'; dns.lookup('web', console.log)`, {
      ALIASES: '1',
    });
    expect(aliased.out()).toBe('null 127.0.9.9 4');
    expect(asked).toContain('no.such.name.invalid.shop.svc.cluster.local');
    expect(asked).not.toContain('no.such.name.invalid');
  });

  test("cluster workers, threads and child processes use the pod's address", async () => {
    const { out } = await run(
      '127.244.7.7',
      `import cluster from 'node:cluster';
      import { execFileSync } from 'node:child_process';
      import { createServer, connect } from 'node:net';
      import { Worker } from 'node:worker_threads';
      const source = "require('net').createServer().listen(0, function () { console.log(this.address().address); this.close(); })";
      if (cluster.isPrimary) {
        console.log('child ' + String(execFileSync(process.execPath, ['-e', source])).trim());
        new Worker(source.replace('console.log(', "console.log('thread ' + "), { eval: true }).on('exit', () => {
          cluster.fork().on('message', (port) => connect(port, '127.244.7.7').on('data', (text) => {
            console.log('worker ' + text);
            process.exit();
          }));
        });
      } else {
        const server = createServer((socket) => socket.end(socket.localAddress));
        server.listen(0, () => process.send(server.address().port));
      }`,
    );
    expect(out().split('\n')).toEqual(['child 127.244.7.7', 'thread 127.244.7.7', 'worker 127.244.7.7']);
  });

  test('without the variables nothing changes', async () => {
    mkdirSync(join(dir, 'a b'), { recursive: true });
    cpSync(
      new URL('../../../../../src/kube/node/process/network/pod-net.cjs', import.meta.url),
      join(dir, 'a b', 'net.cjs'),
    );
    const NODE_OPTIONS = `--require ${JSON.stringify(join(dir, 'a b', 'net.cjs'))}`;
    const source =
      "console.log(require('net').createServer().listen(0).address().address, require('os').hostname()); process.exit()";
    const of = async (env: Record<string, string>): Promise<string> => {
      const child = spawn(process.execPath, ['-e', source], { env: { PATH: process.env.PATH, ...env } });
      const chunks: Buffer[] = [];
      for await (const chunk of child.stdout) chunks.push(chunk);
      return Buffer.concat(chunks).toString();
    };
    expect(await of({ NODE_OPTIONS })).toBe(await of({}));
  });
});
