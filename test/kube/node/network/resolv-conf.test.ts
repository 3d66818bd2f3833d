import { describe, expect, test } from 'vitest';
import { parseResolvConf, podResolvConf, resolvConfText } from '../../../../src/kube/node/network/dns/resolv-conf.js';

const machine = parseResolvConf(`# made by hand
domain old.example
search corp.example. lab.example
nameserver 192.0.2.53 ; the first
nameserver 2001:db8::53
options edns0 ndots:2
`);

test("the machine's resolv.conf is parsed", () => {
  expect(machine).toEqual({
    nameservers: ['192.0.2.53', '2001:db8::53'],
    searches: ['corp.example', 'lab.example'],
    options: ['edns0', 'ndots:2'],
  });
  expect(parseResolvConf('search .\n')).toEqual({ nameservers: [], searches: [], options: [] });
  expect(parseResolvConf(resolvConfText(machine))).toEqual(machine);
});

const CLUSTER = `search shop.svc.cluster.local svc.cluster.local cluster.local corp.example lab.example
nameserver 127.96.0.10
options ndots:5
`;

describe('resolv.conf of a pod with', () => {
  const dnsConfig = {
    nameservers: ['192.0.2.1'],
    searches: ['my.example'],
    options: [{ name: 'ndots', value: '1' }, { name: 'rotate' }],
  };
  test.each([
    ['no dnsPolicy', {}, CLUSTER],
    ['ClusterFirst', { dnsPolicy: 'ClusterFirst' }, CLUSTER],
    [
      'ClusterFirst on the network of the machine',
      { dnsPolicy: 'ClusterFirst', hostNetwork: true },
      resolvConfText(machine),
    ],
    ['ClusterFirstWithHostNet', { dnsPolicy: 'ClusterFirstWithHostNet', hostNetwork: true }, CLUSTER],
    ['Default', { dnsPolicy: 'Default' }, resolvConfText(machine)],
    ['None', { dnsPolicy: 'None', dnsConfig }, 'search my.example\nnameserver 192.0.2.1\noptions ndots:1 rotate\n'],
    [
      'a dnsConfig',
      { dnsConfig },
      CLUSTER.replace('\nnameserver', ' my.example\nnameserver').replace(
        'options ndots:5',
        'nameserver 192.0.2.1\noptions ndots:1 rotate',
      ),
    ],
  ])('%s', (_, pod, text) => {
    expect(resolvConfText(podResolvConf(pod, 'shop', '127.96.0.10', machine))).toBe(text);
  });
});
