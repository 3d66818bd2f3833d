import { expect, test } from 'vitest';
import { parseLimit, splitLimits } from '../../../src/base/store/client-limits.js';
import { hostOfRemote, remoteOf } from '../../../src/base/util/net/addresses.js';

test.each([
  ['10.0.0.7', '10.0.0.7'],
  ['10.0.0.7', '::ffff:10.0.0.7'],
  ['::ffff:10.0.0.7', '10.0.0.7'],
  ['[::FFFF:a00:7]', '::ffff:10.0.0.7'],
  ['2001:DB8:0::07', '2001:db8::7'],
  ['[::1]', '::1'],
  ['fe80::1%eth0', 'fe80::1%eth0'],
])('a limit on %s is one on the socket of %s', (written, remoteAddress) => {
  expect(parseLimit(`address:${written}=5`).name).toBe(hostOfRemote(remoteOf({ remoteAddress, remotePort: 1 })));
});

test.each([
  ['ann=5', 'write user:NAME or address:IP'],
  ['user:=5', 'write user:NAME or address:IP'],
  ['user:ann', 'write user:NAME=CALLS or address:IP=CALLS'],
  ['user:ann=', 'whole number'],
  ['user:ann=-1', 'whole number'],
  ['user:ann=0.5', 'whole number'],
  [`user:${'é'.repeat(513)}=1`, 'at most 1024 bytes'],
  ...['10.0.0.7:2379', '[::1]:2379', '10.0.0.0/8', '10.0.0.256', '10.0.0', '10.0.0.7.', '010.0.0.7', 'db', ':::'].map(
    (address) => [`address:${address}=1`, 'one IP address, without a port'],
  ),
])('the limit %.40s is refused', (text, remedy) => {
  expect(() => parseLimit(text)).toThrow(remedy);
});

test('the name of a user may have colons, commas and equals signs, also in the flag', () => {
  expect(splitLimits('user:system:cn=a,o=b=5, address:::1=0,').map(parseLimit)).toEqual([
    { kind: 'user', name: 'system:cn=a,o=b', callsPerSecond: 5 },
    { kind: 'address', name: '[::1]', callsPerSecond: 0 },
  ]);
});
