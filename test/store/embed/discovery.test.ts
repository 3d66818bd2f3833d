// @module-tag extended
import { readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { findSrvUrls } from '../../../src/base/dns/srv.js';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { StartOptions } from '../../../src/index.js';
import { freePorts } from '../../support/network/ports.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { NameServer } from '../../support/servers/name-server.js';
import { Authority } from '../../support/tls/certificates.js';
import { ctl, useMembers } from './members.js';

let dns: NameServer;
beforeEach(async () => {
  dns = (await NameServer.start()).takeOver({ resolver: 'search ns.test\noptions timeout:30' });
});
// Runs after the members have stopped.
afterEach(() => {
  dns.close();
  vi.unstubAllEnvs();
});
const { path, start } = useMembers();

const LAX = { config: { strictReconfigCheck: false } };

/** Publishes members m0, m1, ... under a service's name. @returns the function that starts one */
async function publish(service: string, count: number, scheme = 'http') {
  const ports = await freePorts(count);
  for (const i of ports.keys()) dns.known.set(`m${i}.keel.test`, ['127.0.0.1']);
  dns.known.set(
    `${service}._tcp.keel.test`,
    ports.map((port, i) => `m${i}.keel.test:${port}`),
  );
  // The advertised address differs from the record's target in spelling.
  return (i: number, options: StartOptions = {}) =>
    start(`m${i}`, { discoverySrv: 'keel.test', listenPeerUrls: [`${scheme}://127.0.0.1:${ports[i]}`], ...options });
}

describe('SRV records', () => {
  test('give https and http URLs, also in a search domain and with a suffix', async () => {
    dns.known.set('_etcd-client-ssl-b._tcp.store.ns.test', ['a.test:1']);
    dns.known.set('_etcd-client-b._tcp.store.ns.test', ['b.test:2', 'b.test:2', '.:0']);
    expect(await findSrvUrls('etcd-client', 'b', 'store')).toEqual(['https://a.test:1', 'http://b.test:2']);
  });
});

test('keelctl --discovery-srv calls the members of the records, and none without TLS if told so', async () => {
  const member = await start('a');
  await ctl(member, 'put', 'k', 'v');
  const address = `a.keel.test:${new URL(member.clientUrls[0]!).port}`;
  dns.known.set('a.keel.test', ['127.0.0.1']).set('_etcd-client._tcp.keel.test', [address]);
  const run = (line: string) => runKeelctl({ args: line.split(' ') });
  expect(await run('-d keel.test get k')).toEqual({ code: 0, out: 'k\nv\n', err: '' });
  expect((await run('-d keel.test endpoint hashkv')).out).toContain(`http://${address}, `);
  expect(await run('-d keel.test --insecure-discovery=false get k')).toEqual({
    code: 2,
    out: '',
    err: `ignoring discovered insecure endpoint "http://${address}"\nError: --insecure-discovery=false: keel.test lists no endpoint with TLS\n`,
  });
  expect(await run('-d keel.test --discovery-srv-name x get k')).toMatchObject({
    code: 1,
    err: expect.stringContaining('lookup _etcd-client-x._tcp.keel.test: no such host'),
  });
});

describe('members with --discovery-srv', () => {
  test('form a cluster with equal first entries, and restart without DNS records', async () => {
    const member = await publish('_etcd-server-blue', 3);
    const options = { discoverySrvName: 'blue' };
    const members = await Promise.all([0, 1, 2].map((i) => member(i, options)));
    await Promise.all(members.map(({ ready }) => ready));
    await ctl(members[0]!, 'put', 'k', 'v');
    const listed = await ctl(members[1]!, 'member', 'list');
    for (const i of [0, 1, 2]) expect(listed).toContain(`started, m${i}, http://m${i}.keel.test:`);

    await members[2]!.stop();
    // Entries that differ by a member's own name would make the states differ for good.
    const log = readFileSync(path('m2/member/wal/0000000000000000-0000000000000000.wal')).toString('latin1', 0, 4096);
    expect(log.match(/\{"id":\d+,"peerURLs":\[[^\]]*\]\}/g)).toHaveLength(3);

    dns.known.delete('_etcd-server-blue._tcp.keel.test');
    expect(await ctl(await member(2, options), 'get', 'k')).toBe('k\nv\n');
  });

  test('join a running cluster, and find their peers again when the store is damaged', async () => {
    const member = await publish('_etcd-server', 3);
    const records = dns.known.get('_etcd-server._tcp.keel.test')!;
    dns.known.set('_etcd-server._tcp.keel.test', records.slice(0, 2));
    // The strict check would wait until the members have been connected for 5 s.
    const [first] = await Promise.all([member(0, LAX), member(1, LAX)]);
    await ctl(first, 'put', 'k', 'v');
    await ctl(first, 'member', 'add', 'm2', '--learner', `--peer-urls=http://${records[2]}`);
    dns.known.set('_etcd-server._tcp.keel.test', records);
    const joining = { config: { initialClusterState: 'existing' } } as const;
    const joined = await member(2, joining);
    await joined.ready;
    await joined.stop();
    writeFileSync(path('m2/member/log.damaged'), 'a test');
    const repaired = await member(2, joining);
    await expect.poll(() => ctl(repaired, 'get', 'k', '--consistency=s')).toBe('k\nv\n');
  });

  test('are refused without records, or if none of them is theirs', async () => {
    const member = await publish('_etcd-server', 1);
    await expect(member(0, { discoverySrvName: 'x' })).rejects.toThrow(
      'lookup _etcd-server-x._tcp.keel.test: no such host',
    );
    await expect(member(0, { listenPeerUrls: ['http://127.0.0.1:0'] })).rejects.toThrow(
      /cannot find local etcd member "m0" in SRV records; .* one of http:\/\/m0.keel.test:\d+$/,
    );
  });

  describe('over TLS', () => {
    async function startTwo(hosts: string[], hasOwnCa: boolean, lines: LogLine[] = []) {
      const ca = Authority.make('ca', path('pki'));
      const { cert, key } = ca.issue('peer', { commonName: 'peer', hosts });
      if (!hasOwnCa) vi.stubEnv('SSL_CERT_FILE', ca.caFile).stubEnv('GRPC_DEFAULT_SSL_ROOTS_FILE_PATH', '');
      const peerTls = { certFile: cert, keyFile: key, trustedCaFile: hasOwnCa ? ca.caFile : '' };
      const member = await publish('_etcd-server-ssl', 2, 'https');
      return Promise.all([0, 1].map((i) => member(i, { peerTls, logger: memoryLogger(lines) })));
    }
    const HOSTS = ['m0.keel.test', 'm1.keel.test', '127.0.0.1'];

    test('accept certificates for their hosts from an authority of their own', async () => {
      expect(await ctl((await startTwo(HOSTS, true))[0]!, 'put', 'k', 'v')).toBe('OK\n');
    });

    test('accept certificates for the domain from a public authority', async () => {
      expect(await ctl((await startTwo(['keel.test', '127.0.0.1'], false))[0]!, 'put', 'k', 'v')).toBe('OK\n');
    });

    test('refuse certificates of a public authority that lack the domain', async () => {
      const lines: LogLine[] = [];
      await startTwo(HOSTS, false, lines);
      const logged = () => JSON.stringify(lines, (_, value) => (typeof value === 'bigint' ? '' : value));
      await expect.poll(logged).toContain('not keel.test');
    });
  });
});
