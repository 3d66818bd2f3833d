import { expect, test } from 'vitest';
import { endpointIpCheck } from '../../../../src/kube/apiserver/kinds/address-rules.js';
import { canonicalIp, cidrWarnings, ipWarnings, isSubrange } from '../../../../src/kube/apiserver/kinds/ip.js';

test.each([
  ['0177.0.00.1', '177.0.0.1'],
  ['::ffff:192.0.2.1', '192.0.2.1'],
  ['::ffff:c000:201', '192.0.2.1'],
  ['2001:0DB8:0:0::0001', '2001:db8::1'],
  ['0:0:0:0:0:0:0:0', '::'],
  ['192.0.2.256', undefined],
  ['fe80::1%eth0', undefined],
  ['', undefined],
])('the canonical form of the address %j is %j', (text, canonical) => {
  expect(canonicalIp(text)).toBe(canonical);
});

test.each(['127.000.0.1', '::ffff:127.0.0.1', '0::1', '0169.254.0.1', '00.0.0.0'])(
  '%s is no address of an endpoint',
  (text) => {
    expect(endpointIpCheck(false)(text)).toHaveLength(1);
  },
);

test('only addresses and ranges in other than their canonical form get a warning', () => {
  expect([...ipWarnings('a', '192.0.2.1'), ...ipWarnings('a', '2001:db8::1'), ...cidrWarnings('a', '::/0')]).toEqual(
    [],
  );
  expect(ipWarnings('a', '192.0.02.1')).toEqual([expect.stringContaining('use "192.0.2.1"')]);
  expect(cidrWarnings('a', '192.0.2.1/24')).toEqual([expect.stringContaining('"192.0.2.0/24" or "192.0.2.1/32"?')]);
});

test('a range is a part only of a larger one of its family', () => {
  const outer = ['10.0.0.0/8', '10.1.0.0/16', '11.0.0.0/8', '::/0'];
  expect(outer.map((range) => isSubrange('010.1.0.0/16', range))).toEqual([true, false, false, false]);
});
