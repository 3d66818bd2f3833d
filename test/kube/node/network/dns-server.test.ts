import { createSocket, Socket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import { decode, encode } from 'dns-packet';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ClusterZone } from '../../../../src/kube/node/network/dns/cluster-zone.js';
import type { Listening } from '../../../../src/kube/node/network/dns/dns-server.js';
import { DnsServer } from '../../../../src/kube/node/network/dns/dns-server.js';
import { Forwarder } from '../../../../src/kube/node/network/dns/forwarder.js';
import { FrameReader, frame } from '../../../../src/kube/node/network/dns/frames.js';
import { Responder } from '../../../../src/kube/node/network/dns/responder.js';
import { PATIENCE_MS } from '../../../support/time/until.js';
import { view } from './small-zone.js';

const ANY_PORT = [{ address: '127.0.0.1', port: 0 }];
const zone = new ClusterZone({ view, address: '10.96.0.10', serial: 1 });
const errors: Error[] = [];
const WEB = 'web.default.svc.cluster.local';

/** Stands for the rest of the world: knows one address, whatever it is asked. */
const world = new DnsServer(
  async (message) => {
    const { id, questions = [] } = decode(message);
    const name = questions[0]!.name;
    if (name === 'silent.example') return undefined;
    return encode({ type: 'response', id: id!, questions, answers: [{ type: 'A', name, ttl: 60, data: '192.0.2.1' }] });
  },
  (error) => errors.push(error),
);

let server: DnsServer;
let forwarder: Forwarder;
let place: Listening;
let resolver: Resolver;

beforeAll(async () => {
  forwarder = new Forwarder([await closedPort(), await world.listen(ANY_PORT)], 300);
  const responder = new Responder(zone, forwarder);
  server = new DnsServer(
    (message, transport) => responder.respond(message, transport),
    (error) => errors.push(error),
  );
  place = await server.listen(ANY_PORT);
  resolver = new Resolver({ timeout: PATIENCE_MS, tries: 2 });
  resolver.setServers([`${place.address}:${place.port}`]);
});

afterAll(async () => {
  forwarder.close();
  await Promise.all([server.stop(), world.stop()]);
  expect(errors).toEqual([]);
});

/** Nobody answers there, and the system says so. */
async function closedPort(): Promise<Listening> {
  const socket = createSocket('udp4');
  await new Promise<void>((resolve) => void socket.bind(0, '127.0.0.1', resolve));
  const { port } = socket.address() as AddressInfo;
  await new Promise<void>((resolve) => void socket.close(resolve));
  return { address: '127.0.0.1', port };
}

/** @returns undefined after a while of silence, which is measured by a good question sent behind it */
async function send(message: Uint8Array): Promise<Buffer | undefined> {
  const socket = createSocket('udp4');
  try {
    return await new Promise((resolve, reject) => {
      socket.on('error', reject);
      socket.on('message', (answer) => resolve(answer.readUInt16BE(0) === 0xbeef ? undefined : answer));
      socket.connect(place.port, place.address, () => {
        socket.send(message);
        socket.send(query(WEB, 'A', { id: 0xbeef }));
      });
    });
  } finally {
    socket.close();
  }
}

function query(name: string, type: string, { id = 1, size = 0, edns = 0 } = {}): Buffer {
  const opt = { type: 'OPT' as const, name: '.', udpPayloadSize: size, ednsVersion: edns, flags: 0, options: [] };
  return encode({
    type: 'query',
    id,
    flags: 0x100,
    questions: [{ name, type: type as 'A' }],
    ...(size === 0 ? {} : { additionals: [{ ...opt, extendedRcode: 0, flag_do: false }] }),
  });
}

function codeOf(answer: Buffer | undefined): number {
  return answer === undefined ? -1 : answer[3]! & 15;
}

describe('DNS queries', () => {
  test('find Services, their ports and the owner of an address', async () => {
    expect(await resolver.resolve4(WEB)).toEqual(['10.96.0.7']);
    expect(await resolver.resolveSrv(`_http._tcp.${WEB}`)).toEqual([
      expect.objectContaining({ name: WEB, port: 80, weight: 100, priority: 0 }),
    ]);
    expect(await resolver.reverse('10.96.0.7')).toEqual([WEB]);
    expect(await resolver.resolveTxt('dns-version.cluster.local')).toEqual([['1.1.0']]);
  });

  test('tell missing names from missing records', async () => {
    await expect(resolver.resolve4('no.default.svc.cluster.local')).rejects.toMatchObject({ code: 'ENOTFOUND' });
    await expect(resolver.resolve6(WEB)).rejects.toMatchObject({ code: 'ENODATA' });
  });

  test('get two hundred addresses over TCP', async () => {
    expect(await resolver.resolve4('many.default.svc.cluster.local')).toHaveLength(200);
  });

  test('get the address behind an alias, in the cluster and outside', async () => {
    expect(await resolver.resolve4('alias.default.svc.cluster.local')).toEqual(['10.96.0.7']);
    expect(await resolver.resolve4('out.default.svc.cluster.local')).toEqual(['192.0.2.1']);
    expect(await resolver.resolveCname('out.default.svc.cluster.local')).toEqual(['db.example.com']);
  });

  test('are forwarded to resolvers that answer', async () => {
    expect(await resolver.resolve4('example.com')).toEqual(['192.0.2.1']);
  });

  test('fail if no resolver answers, and are refused if there is none', async () => {
    const ask = (by: Forwarder) => new Responder(zone, by).respond(query('silent.example', 'A'), 'udp');
    expect(codeOf(await ask(forwarder))).toBe(2);
    expect(codeOf(await ask(new Forwarder([])))).toBe(5);
  });
});

describe('DNS messages', () => {
  test('are truncated to what the sender accepts', async () => {
    const counts = [];
    for (const size of [0, 1232, 60_000]) {
      const answer = (await send(query('many.default.svc.cluster.local', 'A', { size })))!;
      const { answers, flag_tc, flag_aa } = decode(answer);
      expect(answer.length).toBeLessThanOrEqual(size === 0 ? 512 : Math.min(size, 4096));
      expect(flag_aa).toBe(true);
      counts.push([answers!.length, flag_tc]);
    }
    expect(counts).toEqual([
      [29, true],
      [73, true],
      [200, false],
    ]);
  });

  test('have the SOA if there is no answer', async () => {
    for (const name of ['x.cluster.local', 'default.svc.cluster.local']) {
      const { authorities } = decode((await send(query(name, 'A')))!);
      expect(authorities).toEqual([expect.objectContaining({ type: 'SOA', name: 'cluster.local' })]);
    }
  });

  test('repeat the question as it was sent', async () => {
    const { questions, answers } = decode((await send(query('wEb.DEFAULT.svc.cluster.local', 'A')))!);
    expect([questions![0]!.name, answers![0]!.name]).toEqual(Array(2).fill('wEb.DEFAULT.svc.cluster.local'));
  });

  test.each([
    ['a transfer of the zone', query('cluster.local', 'AXFR'), 5],
    ['EDNS of a version to come', query(WEB, 'A', { size: 1232, edns: 1 }), 0],
    ['a type without a name', query(WEB, 'UNKNOWN_65'), 0],
    ['a name that leads to itself', query('circle.default.svc.cluster.local', 'A'), 0],
    ['another operation', patched(query(WEB, 'A'), 2, 0x28), 4],
    ['no question', patched(query(WEB, 'A'), 5, 0), 1],
    ['two questions, of which one is there', patched(query(WEB, 'A'), 5, 2), 1],
    ['records that are not there', patched(query(WEB, 'A'), 7, 9), 1],
    ['a name that points to itself', patched(query(WEB, 'A'), 12, 0xc0), 1],
    ['a label beyond the end', patched(query(WEB, 'A'), 12, 63), 1],
    ['half a header', query(WEB, 'A').subarray(0, 7), -1],
    ['an answer', patched(query(WEB, 'A'), 2, 0x81), -1],
  ])('%s', async (_, message, code) => {
    expect(codeOf(await send(message))).toBe(code);
  });

  test('may hold any bytes', async () => {
    const responder = new Responder(zone, new Forwarder([]));
    const good = query(WEB, 'A', { size: 1232 });
    const noise = fc.oneof(
      fc.uint8Array({ maxLength: 600 }),
      // Close to good ones, so that some get far.
      fc.array(fc.tuple(fc.nat(good.length - 1), fc.nat(255)), { maxLength: 4 }).map((changes) => {
        const bytes = Buffer.from(good);
        for (const [at, value] of changes) bytes[at] = value;
        return bytes;
      }),
    );
    await fc.assert(
      fc.asyncProperty(noise, async (bytes) => {
        const answer = await responder.respond(Buffer.from(bytes), 'udp');
        if (answer !== undefined) expect(decode(answer).id).toBe(Buffer.from(bytes).readUInt16BE(0));
      }),
      { numRuns: 500 },
    );
  });

  test('from port 0 get no answer', async () => {
    const bind = vi.spyOn(Socket.prototype, 'bind');
    const respond = vi.fn(async (message: Buffer) => message);
    const other = new DnsServer(respond, (error) => errors.push(error));
    await other.listen(ANY_PORT);
    const [socket] = bind.mock.contexts as [Socket];
    bind.mockRestore();
    // Only root can send one; nobody can send one there.
    socket.emit('message', query(WEB, 'A'), { address: '127.0.0.1', family: 'IPv4', port: 0, size: 1 });
    await other.stop();
    expect(respond).not.toHaveBeenCalled();
  });

  test('may arrive in pieces over TCP', async () => {
    const socket = connect(place.port, place.address);
    const ids = new Set<number>();
    const all = new Promise<void>((resolve, reject) => {
      const reader = new FrameReader((answer) => void (ids.add(answer.readUInt16BE(0)).size === 100 && resolve()));
      socket.on('data', (chunk) => reader.push(chunk));
      socket.on('error', reject);
    });
    const bytes = Buffer.concat(Array.from({ length: 100 }, (_, id) => frame(query(WEB, 'A', { id }))));
    for (let at = 0; at < bytes.length; at += 77) socket.write(bytes.subarray(at, at + 77));
    await all;
    socket.destroy();
  });
});

function patched(message: Buffer, at: number, value: number): Buffer {
  const bytes = Buffer.from(message);
  bytes[at] = value;
  return bytes;
}
