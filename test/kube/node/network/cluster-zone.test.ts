import { expect, test } from 'vitest';
import { ClusterZone } from '../../../../src/kube/node/network/dns/cluster-zone.js';
import { view } from './small-zone.js';

/** What stands in dig's answer, in short: types and values; the code where there is no answer. */
function ask(line: string): string {
  const [name = '', type = 'A'] = line.split(' ');
  const zone = new ClusterZone({ view, address: '10.96.0.10', serial: 1 });
  const found = zone.answer(name.replace('~', 'svc.cluster.local'), type);
  if (found === undefined) return 'elsewhere';
  if (found.answers.length === 0) return found.rcode;
  const shown = [...found.answers, ...found.additionals].map((one) => {
    const data = 'data' in one ? one.data : '';
    if (one.type === 'SRV') return `SRV ${one.data.port} ${one.data.target}`;
    return `${one.type} ${typeof data === 'string' ? data : JSON.stringify(data)}`;
  });
  return shown.join('; ').replaceAll('svc.cluster.local', '~');
}

const TABLE: readonly (readonly [question: string, answer: string])[] = [
  ['web.default.~', 'A 10.96.0.7'],
  ['WEB.Default.SVC.Cluster.Local', 'A 10.96.0.7'],
  ['web.default.~ AAAA', 'NOERROR'],
  ['web.default.~ MX', 'NOERROR'],
  ['web.other.~', 'NXDOMAIN'],
  ['nothing.default.~', 'NXDOMAIN'],
  ['_http._tcp.web.default.~ SRV', 'SRV 80 web.default.~; A 10.96.0.7'],
  ['_dns._udp.web.default.~ SRV', 'SRV 53 web.default.~; A 10.96.0.7'],
  ['_http._tcp.web.default.~', 'NOERROR'],
  ['_http._udp.web.default.~ SRV', 'NXDOMAIN'],
  ['_tcp.web.default.~ SRV', 'NOERROR'],
  ['_sctp.web.default.~ SRV', 'NXDOMAIN'],
  ['_x._http._tcp.web.default.~ SRV', 'NXDOMAIN'],
  ['_tcp.plain.default.~ SRV', 'NXDOMAIN'],
  ['10-244-0-9.web.default.~', 'A 10.244.0.9'],
  ['db.default.~', 'A 10.244.0.5; A 10.244.0.6'],
  ['db-0.db.default.~', 'A 10.244.0.5'],
  ['DB-0.db.default.~', 'A 10.244.0.5'],
  ['10-244-0-6.db.default.~', 'A 10.244.0.6'],
  // Who has a name is not known by the address.
  ['10-244-0-5.db.default.~', 'NXDOMAIN'],
  ['db-2.db.default.~', 'NXDOMAIN'],
  ['x.db-0.db.default.~', 'NXDOMAIN'],
  [
    '_http._tcp.db.default.~ SRV',
    'SRV 8080 db-0.db.default.~; SRV 8080 10-244-0-6.db.default.~; A 10.244.0.5; A 10.244.0.6',
  ],
  ['early.default.~', 'A 10.244.0.8'],
  ['early-0.early.default.~', 'A 10.244.0.8'],
  ['empty.default.~', 'NXDOMAIN'],
  ['out.default.~', 'CNAME db.example.com'],
  ['out.default.~ CNAME', 'CNAME db.example.com'],
  ['x.out.default.~', 'NXDOMAIN'],
  ['10-244-0-5.default.pod.cluster.local', 'A 10.244.0.5'],
  ['10-244-0-999.default.pod.cluster.local', 'NXDOMAIN'],
  ['10-244-0-5.other.pod.cluster.local', 'NXDOMAIN'],
  ['x.10-244-0-5.default.pod.cluster.local', 'NXDOMAIN'],
  ['default.pod.cluster.local', 'NOERROR'],
  ['pod.cluster.local', 'NOERROR'],
  ['default.~', 'NOERROR'],
  ['other.~', 'NXDOMAIN'],
  ['~', 'NOERROR'],
  ['cluster.local', 'NOERROR'],
  ['cluster.local NS', 'NS ns.dns.cluster.local'],
  ['ns.dns.cluster.local', 'A 10.96.0.10'],
  ['dns.cluster.local', 'NOERROR'],
  ['x.dns.cluster.local', 'NXDOMAIN'],
  ['dns-version.cluster.local TXT', 'TXT 1.1.0'],
  ['dns-version.cluster.local', 'NOERROR'],
  ['x.cluster.local', 'NXDOMAIN'],
  ['7.0.96.10.in-addr.arpa PTR', 'PTR web.default.~'],
  ['5.0.244.10.in-addr.arpa PTR', 'PTR db-0.db.default.~'],
  ['6.0.244.10.in-addr.arpa PTR', 'PTR 10-244-0-6.db.default.~'],
  ['7.0.244.10.in-addr.arpa PTR', 'elsewhere'],
  ['9.0.244.10.in-addr.arpa PTR', 'elsewhere'],
  ['x.0.244.10.in-addr.arpa PTR', 'elsewhere'],
  ['example.com', 'elsewhere'],
  ['notcluster.local', 'elsewhere'],
  ['', 'elsewhere'],
];

test.each(TABLE)('the cluster zone answers %s with %s', (question, answer) => {
  expect(ask(question)).toBe(answer);
});

test('the SOA limits negative caching', () => {
  const { soa } = new ClusterZone({ view, address: '10.96.0.10', serial: 7 });
  expect(soa).toMatchObject({ name: 'cluster.local', type: 'SOA', data: { serial: 7, minimum: 5 } });
});
