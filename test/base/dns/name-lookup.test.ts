import callbackDns, { promises as dns } from 'node:dns';
import { encode } from 'dns-packet';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { decodeResponse, encodeQuery } from '../../../src/base/dns/message.js';
import { Names } from '../../../src/base/dns/name-lookup.js';
import { parseNameSettings } from '../../../src/base/dns/resolver-settings.js';
import { canonicalUrl, isEveryAddress, remoteOf } from '../../../src/base/util/net/addresses.js';
import { NameServer } from '../../support/servers/name-server.js';

let server: NameServer;
beforeEach(async () => {
  server = await NameServer.start();
});
afterEach(() => {
  server.close();
  vi.restoreAllMocks();
});

test('many unanswered look-ups delay no other name, take no thread, and end with their owner', async () => {
  const names = server.names();
  const silent = Array.from({ length: 20 }, (_, i) => `dead-${i}.test`);
  for (const name of silent) server.silent.add(name);
  server.known.set('live.test', ['2001:db8::1', '10.0.0.1']);
  const waiting = silent.map((name) => names.lookup(name).catch((err: Error) => err.message));
  expect(await names.lookup('live.test')).toEqual(['10.0.0.1', '2001:db8::1']);
  expect(process.getActiveResourcesInfo()).not.toContain('GetAddrInfoReqWrap');
  names.close();
  expect(await Promise.all(waiting)).toEqual(silent.map((name) => `lookup ${name}: i/o timeout`));
});

test('callers of one name share a look-up, and its result is not kept', async () => {
  const names = server.names();
  const results = await Promise.allSettled([names.lookup('late.test'), names.lookup('LATE.test')]);
  expect(results).toMatchObject(Array(2).fill({ reason: { message: 'lookup late.test: no such host' } }));
  expect(server.asked).toEqual(['late.test']);
  server.known.set('late.test', ['10.0.0.1']);
  expect(await names.lookup('late.test')).toEqual(['10.0.0.1']);
});

test('a response of DNS that arrives after the question was repeated is accepted', async () => {
  server.known.set('slow.test', ['10.0.0.1']);
  server.delayMs = 1300;
  const names = server.names({ resolver: 'options timeout:1 attempts:5' });
  expect(await names.lookup('slow.test')).toEqual(['10.0.0.1']);
  expect(server.asked.length).toBeGreaterThan(1);
});

test.each([
  ['search a.test b.test', 'm', ['m.a.test', 'm.b.test', 'm']],
  ['search a.test', 'm.store', ['m.store', 'm.store.a.test']],
  ['search a.test. # b.test\noptions rotate ndots:5', 'm.store', ['m.store.a.test', 'm.store']],
  ['search a.test\ndomain b.test', 'm', ['m.b.test', 'm']],
  ['search a.test', 'm.store.', ['m.store']],
])('with %j in resolv.conf, %s is searched as %j', async (resolver, host, asked) => {
  await expect(server.names({ resolver }).lookup(host)).rejects.toMatchObject({ code: 'ENOTFOUND' });
  expect(server.asked).toEqual(asked);
});

test('the hosts file and DNS are asked in the order of nsswitch.conf', async () => {
  const hosts = '::1 both\r\n10.0.0.1\tM.test both # other\n# 10.0.0.9 m.test';
  server.known.set('m.test', ['10.0.0.2']);
  expect(await server.names({ hosts }).lookup('m.TEST.')).toEqual(['10.0.0.1']);
  expect(await server.names({ hosts }).lookup('both')).toEqual(['10.0.0.1', '::1']);
  expect(await server.names({ hosts }).reverse('10.0.0.1')).toEqual(['both', 'm.test']);
  expect(server.asked).toEqual([]);
  expect(await server.names({ hosts, nsswitch: 'hosts: dns files' }).lookup('m.test')).toEqual(['10.0.0.2']);
});

test("in a user's program dns.lookup is asked, even if its replacement has the source text of Node's", async () => {
  const answer = (_host: string, _options: unknown, cb: (err: null, all: unknown) => void) =>
    cb(null, [{ address: 'fd00::7' }, { address: '10.0.0.7' }]);
  const text = String(callbackDns.lookup);
  vi.spyOn(callbackDns, 'lookup').mockImplementation(answer as never).toString = () => text;
  expect(await new Names().lookup('localhost')).toEqual(['10.0.0.7', 'fd00::7']);
});

test("a user's program may replace dns.promises.lookup alone", async () => {
  const lookup = vi.spyOn(dns, 'lookup').mockResolvedValue([{ address: '10.0.0.7', family: 4 }] as never);
  expect(await new Names().lookup('localhost')).toEqual(['10.0.0.7']);
  lookup.mockRejectedValue(Object.assign(new Error('getaddrinfo ENOTFOUND'), { code: 'ENOTFOUND' }));
  await expect(new Names().lookup('localhost')).rejects.toThrow('lookup localhost: no such host');
});

test('a name that DNS does not know is asked of other modules in nsswitch.conf', async () => {
  const nsswitch = 'passwd: files\nhosts: files mdns4_minimal [NOTFOUND=return] dns';
  expect(parseNameSettings('', '', nsswitch).sources).toEqual(['files', 'mdns4_minimal', 'dns']);
  expect(await server.names({ nsswitch }).lookup('127.1')).toEqual(['127.0.0.1']);
  expect(server.asked).toEqual(['127.1']);
});

test('on macOS and Windows a name is asked of DNS while two look-ups occupy the C library', async () => {
  const names = new Names(() => ({ ...server.settings(), prefersSystem: true }));
  server.known.set('127.3', ['10.0.0.1']);
  const found = await Promise.all(['127.1', '127.2', '127.3'].map((name) => names.lookup(name)));
  expect(found).toEqual([['127.0.0.1'], ['127.0.0.2'], ['10.0.0.1']]);
});

test('the next name server is asked at once if the first refuses', async () => {
  const settings = server.settings();
  server.known.set('live.test', ['10.0.0.1']);
  const names = new Names(() => ({ ...settings, servers: [gone, ...settings.servers] }));
  const other = await NameServer.start();
  const gone = other.settings().servers[0]!;
  other.close();
  expect(await names.lookup('live.test')).toEqual(['10.0.0.1']);
});

test.each([
  ['http://[2001:DB8:0:0::01]:2380', 'http://[2001:db8::1]:2380'],
  ['https://[::ffff:10.0.0.1]:1', 'https://10.0.0.1:1'],
  ['http://[FE80:0::1%25eth0]:1', 'http://[fe80::1%25eth0]:1'],
  ['http://Node-1:1', 'http://node-1:1'],
  ['unix://Path:1', 'unix://Path:1'],
])('the URL %s is compared as %s', (url, canonical) => {
  expect(canonicalUrl(url)).toBe(canonical);
});

test('every spelling of the unspecified address means all addresses', () => {
  expect(['', '0.0.0.0', '[::]', '0:0::0', '::1', '127.0.0.1'].filter(isEveryAddress)).toHaveLength(4);
});

test('an IPv4 client of a listener on both families is logged with its IPv4 address', () => {
  expect(remoteOf({ remoteAddress: '::ffff:10.0.0.1', remotePort: 7 })).toBe('10.0.0.1:7');
  expect(remoteOf({ remoteAddress: '::1', remotePort: 7 })).toBe('[::1]:7');
});

test('a DNS response is read through aliases and pointers, and refused if it is for another query or malformed', () => {
  const query = { id: 7, name: 'm.test', type: 'A' } as const;
  const answer = (name: string, id = 7, flags = 0): Buffer => {
    const answers = [{ name, type: 'CNAME', data: 'host.test' } as const];
    const aliased = encode({ type: 'response', id, flags, questions: [{ name, type: 'A' }], answers });
    aliased.writeUInt16BE(2, 6);
    return Buffer.concat([aliased, Buffer.from('c00c000100010000003c00040a000001', 'hex')]);
  };
  expect(decodeResponse(answer('M.test'), query)).toEqual(['10.0.0.1']);
  expect(decodeResponse(answer('n.test'), query)).toBe('foreign');
  expect(decodeResponse(answer('m.test', 8), query)).toBe('foreign');
  expect(decodeResponse(answer('m.test', 7, 0x200), query)).toBe('truncated');
  expect(() => decodeResponse(answer('m.test', 7, 2), query)).toThrow('DNS error 2');
  expect(() => decodeResponse(answer('m.test').subarray(0, -1), query)).toThrow('cut off');
  const circle = answer('m.test');
  const firstRecord = encodeQuery(query, false).length;
  circle.writeUInt16BE(0xc000 + firstRecord, firstRecord);
  expect(() => decodeResponse(circle, query)).toThrow('bad pointer');
});
