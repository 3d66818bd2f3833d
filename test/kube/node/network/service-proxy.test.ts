// @module-tag extended
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent } from 'node:http';
import { connect } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { JsonObject } from '../../../../src/kube/api/object.js';
import { startNetwork } from '../../../../src/kube/app/network.js';
import type { StartController } from '../../../../src/kube/kit/index.js';
import { ENDPOINT_SLICES, EVENTS, NETWORK_POLICIES, PODS, SERVICES } from '../../../../src/kube/kit/index.js';
import { publishKubeDns } from '../../../../src/kube/node/network/dns/kube-dns.js';
import { startLoadBalancers } from '../../../../src/kube/node/network/index.js';
import { serveHostPorts } from '../../../../src/kube/node/network/proxy/host-ports.js';
import { TcpRelay } from '../../../../src/kube/node/network/proxy/tcp-relay.js';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { KubeWorld } from '../../support/kube-world.js';
import { call, EchoServer, expose, get, HttpBackend, publish } from './backends.js';

const POD_PORT = 7000;
const PORT = 8090;

takeAddresses('127.100.0.0');

describe('Services on this machine', () => {
  let world: KubeWorld;
  const servers: { stop(): void }[] = [];

  beforeAll(async () => {
    const plane = { serviceCidr: '127.100.0.0/16', nodePorts: { first: 31000, last: 31099 } };
    const network: StartController = (context) => {
      const proxy = startNetwork(context, new Map());
      return { name: 'network', stop: async () => proxy.stop() };
    };
    world = await KubeWorld.start([network, startLoadBalancers], { plane });
  });
  afterEach(() => {
    for (const server of servers.splice(0)) server.stop();
  });
  afterAll(() => world?.stop());

  const echo = async (ip: string): Promise<EchoServer> => {
    const server = await new EchoServer(ip).listen(POD_PORT);
    servers.push(server);
    return server;
  };
  /** Polls: what is declared comes about a little later. */
  const reach = (ip: string, port = PORT, from?: string) => world.until(`${ip}:${port}`, () => call(ip, port, from));
  const outcome = (ip: string, port = PORT): Promise<string> => call(ip, port).catch((err) => err.code);
  const refused = (ip: string) => world.until('refusal', async () => (await outcome(ip)) === 'ECONNREFUSED');
  const told = (name: string, reason: string): Promise<string> =>
    world.until(`event ${reason}`, async () => {
      const events: any[] = await world.list(EVENTS, 'default');
      return events.find((one) => one.involvedObject.name === name && one.reason === reason)?.message;
    });

  test('the API server answers at the address of the Service kubernetes', async () => {
    const ip = (await world.get(SERVICES, 'default', 'kubernetes'))!.spec.clusterIP;
    expect(ip).toBe('127.100.0.1');
    const socket = await world.until('a connection', async () => {
      const tried = connect(443, ip);
      await once(tried, 'connect');
      return tried;
    });
    socket.destroy();
  });

  test('a pod is reached at the hostPort of its container until it has ended', async () => {
    await echo('127.244.112.2');
    const ports = [{ containerPort: POD_PORT, hostPort: PORT, hostIP: '127.100.112.1' }];
    const pod = {
      metadata: { name: 'p', namespace: 'default' },
      spec: { nodeName: 'here', containers: [] as object[] },
    };
    pod.spec.containers.push({ name: 'c', image: 'x', ports });
    await world.create(PODS, pod as never);
    const relay = new TcpRelay(world.context.clock);
    const end = serveHostPorts({
      context: world.context,
      gate: { allows: () => true },
      nodes: [{ name: 'here', address: '127.0.0.1' }],
      listen: (_, ip, port, route) => relay.listen(ip, port, route),
    });
    const tell = (status: JsonObject) =>
      world.client.resource(PODS).patch('default', 'p', 'merge', { status }, { subresource: 'status' });
    await tell({ podIP: '127.244.112.2', phase: 'Running' });
    expect(await reach('127.100.112.1')).toMatch(/^127\.244\.112\.2 .*hello$/s);
    await tell({ phase: 'Succeeded' });
    await refused('127.100.112.1');
    end();
    relay.close();
  });

  test('a restarted DNS server is the endpoint of the existing Service', async () => {
    const slice = () => world.get(ENDPOINT_SLICES, 'kube-system', 'kube-dns');
    await world.until('the first one', slice);
    const places = { dns: { address: '127.0.0.1', port: 5399 }, metrics: { address: '127.100.0.10', port: 9153 } };
    const published = publishKubeDns(world.context, '127.100.0.10', places);
    await world.until('the second one', async () => (await slice())?.ports.some((one: any) => one.port === 5399));
    await published.stop();
  });

  test("a connection reaches a ready endpoint from the client's address, and each direction can end by itself", async () => {
    await Promise.all([echo('127.244.100.2'), echo('127.244.100.3'), echo('127.244.100.4')]);
    const ip = await expose(world, 'web');
    await expect(call(ip, PORT)).rejects.toThrow('ECONNREFUSED');
    await publish(world, 'web', {
      endpoints: [
        { ip: '127.244.100.2' },
        { ip: '127.244.100.3' },
        { ip: '127.244.100.4', conditions: { ready: false, serving: true, terminating: true } },
      ],
    });
    expect(await reach(ip)).toMatch(/^127\.244\.100\.[23] < 127\.0\.0\.1\nhello$/);
    expect(await reach(ip, PORT, '127.244.100.9')).toMatch(/ < 127\.244\.100\.9\nhello$/);
    const seen = new Set<string>();
    for (let i = 0; i < 40; i++) seen.add((await call(ip, PORT)).slice(0, 13));
    expect([...seen].sort()).toEqual(['127.244.100.2', '127.244.100.3']);

    // Nobody is ready: who answers on its way out is better than nobody.
    await publish(world, 'web', {
      endpoints: [{ ip: '127.244.100.4', conditions: { ready: false, serving: true, terminating: true } }],
    });
    await world.until('the last one', async () => (await call(ip, PORT)).startsWith('127.244.100.4'));
    await publish(world, 'web', { endpoints: [{ ip: '127.244.100.4', conditions: { ready: false } }] });
    await refused(ip);
  });

  test('an endpoint that refuses is skipped; if all do, the connection is reset', async () => {
    const alive = await echo('127.244.101.2');
    const ip = await expose(world, 'half');
    await publish(world, 'half', { endpoints: [{ ip: '127.244.101.2' }, { ip: '127.244.101.3' }] });
    await reach(ip);
    for (let i = 0; i < 20; i++) expect(await call(ip, PORT)).toMatch(/^127\.244\.101\.2/);
    alive.stop();
    expect(await outcome(ip)).toBe('ECONNRESET');
  });

  test('an endpoint with an invalid port is ignored', async () => {
    await echo('127.244.111.3');
    const ip = await expose(world, 'strange');
    const metadata = { name: 'beyond', namespace: 'default', labels: { 'kubernetes.io/service-name': 'strange' } };
    const endpoints = [{ addresses: ['127.244.111.2'], conditions: { ready: true } }];
    // The API takes any number. It is heard of before the good one.
    await world.create(ENDPOINT_SLICES, {
      metadata,
      addressType: 'IPv4',
      endpoints,
      ports: [{ port: 70_000 }],
    } as never);
    await publish(world, 'strange', { endpoints: [{ ip: '127.244.111.3' }] });
    await reach(ip);
    for (let i = 0; i < 20; i++) expect(await call(ip, PORT)).toMatch(/^127\.244\.111\.3/);
  });

  test('connections survive the removal of their endpoint, and break with it', async () => {
    const server = await echo('127.244.102.2');
    const ip = await expose(world, 'long');
    await publish(world, 'long', { endpoints: [{ ip: '127.244.102.2' }] });
    await reach(ip);
    const socket = connect(PORT, ip).setEncoding('utf8');
    const [hello] = await once(socket, 'data');
    expect(hello).toBe('127.244.102.2 < 127.0.0.1\n');
    await publish(world, 'long', { endpoints: [] });
    await refused(ip);
    socket.write('still there?');
    expect(await once(socket, 'data')).toEqual(['still there?']);
    const broken = once(socket, 'error');
    for (const one of server.sockets) one.resetAndDestroy();
    expect((await broken)[0].code).toBe('ECONNRESET');
  });

  test('a slow reader slows the sender down', async () => {
    const server = await echo('127.244.103.2');
    const ip = await expose(world, 'slow');
    await publish(world, 'slow', { endpoints: [{ ip: '127.244.103.2' }] });
    await reach(ip);
    const socket = connect(PORT, ip);
    await once(socket, 'connect');
    const chunk = Buffer.alloc(1 << 20, 'x');
    const wanted = 64;
    // Nothing is read here, so what is echoed fills every buffer on the way, and then nothing moves.
    for (let i = 0; i < wanted; i++) socket.write(chunk);
    let before = -1;
    await world.until('a standstill', async () => {
      const now = [...server.sockets].reduce((sum, one) => sum + one.bytesRead, 0);
      const stands = now > 0 && now === before;
      before = now;
      await new Promise((resolve) => setTimeout(resolve, 100));
      return stands;
    });
    expect(before).toBeLessThan(wanted << 20);
    let read = 0;
    socket.on('data', (data) => (read += data.length));
    await world.until('all of it', () => read >= wanted << 20);
    socket.destroy();
  });

  test('sessionAffinity keeps a client at its endpoint while that exists', async () => {
    await Promise.all([2, 3, 4, 5].map((n) => echo(`127.244.104.${n}`)));
    const ip = await expose(world, 'sticky', { sessionAffinity: 'ClientIP' });
    const endpoints = [2, 3, 4, 5].map((n) => ({ ip: `127.244.104.${n}` }));
    await publish(world, 'sticky', { endpoints });
    const first = (await reach(ip)).slice(0, 13);
    for (let i = 0; i < 15; i++) expect(await call(ip, PORT)).toContain(first);
    await publish(world, 'sticky', { endpoints: endpoints.filter((one) => one.ip !== first) });
    const second = (
      await world.until('another', async () => {
        const text = await call(ip, PORT);
        return !text.startsWith(first) && text;
      })
    ).slice(0, 13);
    for (let i = 0; i < 15; i++) expect(await call(ip, PORT)).toContain(second);
  });

  test('node ports, ports in use by others, and changes of Services', async () => {
    await echo('127.244.105.2');
    const taken = await new EchoServer('127.100.77.77').listen(PORT);
    servers.push(taken);
    const ip = await expose(world, 'node', {
      type: 'NodePort',
      clusterIP: '127.100.77.77',
      ports: [{ port: PORT, nodePort: 31007 }],
    });
    await publish(world, 'node', { endpoints: [{ ip: '127.244.105.2' }] });
    expect(await reach('127.0.0.1', 31007)).toMatch(/^127\.244\.105\.2/);
    const holder = `${readFileSync('/proc/self/comm', 'utf8').trim()} (pid ${process.pid})`;
    expect(await told('node', 'PortInUse')).toBe(
      `127.100.77.77:${PORT} of Service default/node cannot be served: ${holder} listens there`,
    );
    taken.stop();
    await world.until('the free port', async () => (await call(ip, PORT)).startsWith('127.244.105.2'));
    const services = world.client.resource(SERVICES);
    await services.patch('default', 'node', 'strategic', { spec: { type: 'ClusterIP' } });
    await world.until('no node port', async () => (await outcome('127.0.0.1', 31007)) === 'ECONNREFUSED');
    await services.delete('default', 'node');
    await refused(ip);
  });

  test('a LoadBalancer is reachable at its external address', async () => {
    await echo('127.244.109.2');
    const ip = await expose(world, 'balanced', { type: 'LoadBalancer' });
    await publish(world, 'balanced', { endpoints: [{ ip: '127.244.109.2' }] });
    const ingress = () => world.get(SERVICES, 'default', 'balanced').then((one) => one?.status.loadBalancer.ingress);
    const [outside] = await world.until('an address', ingress);
    expect(outside.ip).toBe(ip);
    expect(await reach(outside.ip)).toContain('hello');
    await world.client.resource(SERVICES).patch('default', 'balanced', 'strategic', { spec: { type: 'ClusterIP' } });
    await world.until('none', async () => (await ingress()) === undefined);
  });

  test('an unsupported protocol is reported as an event', async () => {
    await expose(world, 'sctp', { clusterIP: '127.100.77.78', ports: [{ port: PORT, protocol: 'SCTP' }] });
    await publish(world, 'sctp', { ports: [{ port: 1, protocol: 'SCTP' }], endpoints: [{ ip: '127.244.110.2' }] });
    expect(await told('sctp', 'PortNotServed')).toBe(
      `127.100.77.78:${PORT} of Service default/sctp cannot be served: there is no proxy for SCTP`,
    );
  });

  test('datagrams are forwarded both ways, and move to another endpoint', async () => {
    for (const ip of ['127.244.108.2', '127.244.108.3']) {
      const server = createSocket('udp4');
      server.on('message', (text, { port, address }) => server.send(`${ip} < ${address}: ${text}`, port, address));
      server.bind(POD_PORT, ip);
      await once(server, 'listening');
      servers.push({ stop: () => server.close() });
    }
    const ip = await expose(world, 'dgram', { ports: [{ port: PORT, protocol: 'UDP' }] });
    const ports = [{ port: POD_PORT, protocol: 'UDP' }];
    const client = createSocket('udp4');
    client.bind(0, '127.244.108.9');
    let last = '';
    client.on('message', (text, from) => (last = `${from.address}:${from.port} ${text}`));
    for (const from of ['127.244.108.2', '127.244.108.3']) {
      await publish(world, 'dgram', { ports, endpoints: [{ ip: from }] });
      await world.until(`an answer of ${from}`, () => {
        client.send('x', PORT, ip);
        return last === `${ip}:${PORT} ${from} < 127.244.108.9: x`;
      });
    }
    client.close();
  });

  test('NetworkPolicies apply to pods only', async () => {
    await echo('127.244.106.2');
    for (const [name, podIP] of [
      ['db', '127.244.106.2'],
      ['friend', '127.244.106.3'],
      ['stranger', '127.244.106.4'],
    ]) {
      const metadata = { name, namespace: 'default', labels: { app: name } };
      const spec = { containers: [{ name: 'c', image: 'x' }] };
      await world.create(PODS, { apiVersion: 'v1', kind: 'Pod', metadata, spec } as never);
      const status = { phase: 'Running', podIP, podIPs: [{ ip: podIP }] };
      await world.heard(PODS, await world.setStatus(PODS, 'default', name!, status));
    }
    const policy = await world.create(NETWORK_POLICIES, {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'friends', namespace: 'default' },
      spec: {
        podSelector: { matchLabels: { app: 'db' } },
        ingress: [{ from: [{ podSelector: { matchLabels: { app: 'friend' } } }], ports: [{ port: POD_PORT }] }],
      },
    });
    // It holds from when it is known.
    await world.heard(NETWORK_POLICIES, policy);
    const ip = await expose(world, 'db');
    await publish(world, 'db', { endpoints: [{ ip: '127.244.106.2', pod: 'db' }] });
    expect(await reach(ip, PORT, '127.244.106.3')).toContain('hello');
    expect(await reach(ip)).toContain('hello');
    // As with lost packets there is no answer; here it is the event that tells.
    const socket = connect({ host: ip, port: PORT, localAddress: '127.244.106.4' });
    socket.on('error', () => {}).on('data', () => expect.unreachable());
    expect(await told('stranger', 'ConnectionRefused')).toBe(
      'no ingress rule of NetworkPolicy default/friends allows connections to pod default/db, port 7000',
    );
    expect(socket.destroyed).toBe(false);
    socket.destroy();
  });

  test('replacing all endpoints under load loses no request', async () => {
    const start = async (n: number) => new HttpBackend(`127.244.107.${n}`).listen(POD_PORT);
    let backends = await Promise.all([2, 3, 4].map(start));
    const ip = await expose(world, 'rolling');
    const tell = () => publish(world, 'rolling', { endpoints: backends.map((one) => ({ ip: one.ip })) });
    await tell();
    const agent = new Agent({ keepAlive: true, maxSockets: 16 });
    await world.until('an answer', () => get(agent, ip, PORT));
    const failures: string[] = [];
    const answers = new Map<string, number>();
    let done = false;
    const client = async (): Promise<void> => {
      while (!done) {
        try {
          const from = await get(agent, ip, PORT);
          answers.set(from, (answers.get(from) ?? 0) + 1);
        } catch (err) {
          failures.push(String(err));
        }
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
    };
    const clients = Array.from({ length: 16 }, client);
    for (const n of [5, 6, 7]) {
      const [old, ...rest] = backends as [HttpBackend, ...HttpBackend[]];
      backends = [...rest, await start(n)];
      await tell();
      // No new connections come to it, so that those it has run out.
      await old.drain();
      answers.clear();
      await world.until('more answers', () => [...answers.values()].reduce((sum, count) => sum + count, 0) > 50);
    }
    done = true;
    await Promise.all(clients);
    agent.destroy();
    for (const one of backends) one.stop();
    expect(failures).toEqual([]);
  });
});
