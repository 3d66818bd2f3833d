import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { Answer, Packet } from 'dns-packet';
import { decode, encode, RECURSION_AVAILABLE, streamDecode, streamEncode, TRUNCATED_RESPONSE } from 'dns-packet';
import { afterEach, expect, test } from 'vitest';
import { Names } from '../../../src/base/dns/name-lookup.js';
import { parseNameSettings } from '../../../src/base/dns/resolver-settings.js';
import { freePorts } from '../../support/network/ports.js';

const closers: (() => void)[] = [];
afterEach(() => {
  for (const close of closers.splice(0)) close();
});

type Reply = (query: Packet) => Packet | Promise<Packet>;

/** Starts a name server that truncates what does not fit the size that a query offers. @returns its address */
async function serve(reply: Reply, networks = ['udp']): Promise<string> {
  const [port] = (await freePorts(1)) as [number];
  const answer = async (query: Packet): Promise<Packet> => ({
    type: 'response',
    id: query.id,
    questions: query.questions,
    flags: RECURSION_AVAILABLE,
    ...(await reply(query)),
  });
  if (networks.includes('udp')) {
    const socket = createSocket('udp4').on('message', async (bytes, from) => {
      const query = decode(bytes);
      const room = query.additionals?.find((record) => record.type === 'OPT')?.udpPayloadSize ?? 512;
      const whole = await answer(query);
      const fitting = encode(whole).length <= room ? whole : { ...whole, flags: TRUNCATED_RESPONSE, answers: [] };
      socket.send(encode(fitting), from.port, from.address);
    });
    await once(socket.bind(port, '127.0.0.1'), 'listening');
    closers.push(() => socket.close());
  }
  if (networks.includes('tcp')) {
    const server = createServer((socket) => {
      socket
        .on('error', () => {})
        .once('data', async (bytes) => socket.end(streamEncode(await answer(streamDecode(bytes)))));
    });
    await once(server.listen(port, '127.0.0.1'), 'listening');
    closers.push(() => server.close());
  }
  return `127.0.0.1:${port}`;
}

function asking(servers: string[], options = ''): Names {
  const names = new Names(() => ({ ...parseNameSettings('', `options timeout:30 ${options}`, ''), servers }));
  closers.push(() => names.close());
  return names;
}

const SERVICE = '_etcd-server._tcp.test';
/** Each record takes about 150 bytes. */
const records = (count: number): Packet => ({
  answers: Array.from({ length: count }, (_, i): Answer => {
    const target = `m${i}.${'a'.repeat(50)}.${'b'.repeat(50)}.test`;
    return { name: SERVICE, type: 'SRV', data: { target, port: 2380 } };
  }),
});

test.each([
  ['fit 1,232 bytes are found without TCP', 7, ['udp'], ''],
  ['need more are found over TCP', 30, ['udp', 'tcp'], ''],
  ['are asked for with use-vc are found without UDP', 1, ['tcp'], 'use-vc'],
])('records that %s', async (_, count, networks, options) => {
  const server = await serve(() => records(count), networks);
  expect(await asking([server], options).services(SERVICE)).toHaveLength(count);
});

test('records that need TCP are an error of a server without it, and the next server is asked', async () => {
  const [without, able] = [await serve(() => records(30)), await serve(() => records(30), ['udp', 'tcp'])];
  await expect(asking([without]).services(SERVICE)).rejects.toThrow('server misbehaving');
  expect(await asking([without, able]).services(SERVICE)).toHaveLength(30);
});

test('a server that does not know EDNS is asked without it', async () => {
  const server = await serve(({ additionals }) => (additionals?.length ? { flags: 1, questions: [] } : records(1)));
  expect(await asking([server]).services(SERVICE)).toHaveLength(1);
});

test('an empty response of a server that neither has the zone nor asks others leads to the next server', async () => {
  const servers = [await serve(() => ({ flags: 0 })), await serve(() => records(1))];
  expect(await asking(servers).services(SERVICE)).toHaveLength(1);
});

test('with rotate, each query begins with the next server', async () => {
  const names = asking([await serve(() => records(1)), await serve(() => records(2))], 'rotate');
  const counts = [(await names.services(SERVICE)).length, (await names.services(SERVICE)).length];
  expect(counts.sort()).toEqual([1, 2]);
});

test('with single-request, IPv6 addresses are asked for after the response with the IPv4 addresses', async () => {
  const events: string[] = [];
  const server = await serve(async ({ questions }) => {
    const { name, type } = questions![0]!;
    events.push(`asked ${type}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
    events.push(`answered ${type}`);
    return { answers: type === 'A' ? [{ name, type, data: '127.0.0.1' }] : [] };
  });
  expect(await asking([server], 'single-request').lookup('m.test')).toEqual(['127.0.0.1']);
  expect(events).toEqual(['asked A', 'answered A', 'asked AAAA', 'answered AAAA']);
});
