import { expect, test } from 'vitest';
import { proxyFor } from '../../../src/base/dns/proxy-for.js';

const PROXY = 'http://proxy.test:3128';

test.each([
  ['https://s3.corp.test', 'corp.test', 'directly'],
  ['https://s3.corp.test', 'other.test, .CORP.test', 'directly'],
  ['https://s3.corp.test', '*.corp.test', 'directly'],
  ['https://s3.corp.test.', 'corp.test', 'directly'],
  ['https://corp.test', '.corp.test', 'directly'],
  ['https://s3.corp.test', 'localhost,*', 'directly'],
  ['https://s3.corp.test', 'corp.test:443', 'directly'],
  ['https://10.1.2.3:9000', '10.1.2.3', 'directly'],
  ['https://10.1.2.3:9000', '10.0.0.0/8', 'directly'],
  ['https://[fd00::1]:9000', 'fd00:0::1', 'directly'],
  ['https://[fd00::1]:9000', '[fd00::1]:9000', 'directly'],
  ['https://[fd00::1]', 'fd00::/8', 'directly'],
  ['https://s3.corp.test', '', 'through the proxy'],
  ['https://s3.corp.test', ',.,', 'through the proxy'],
  ['https://s3.megacorp.test', 'corp.test', 'through the proxy'],
  ['https://s3.corp.test:9000', 'corp.test:443', 'through the proxy'],
  ['https://10.1.2.3', '2.3,11.0.0.0/8,10.0.0.0/99,10.0.0.0/,::/0', 'through the proxy'],
])('a request to %s with NO_PROXY=%s goes %s', (url, NO_PROXY, way) => {
  expect(proxyFor(new URL(url), { HTTPS_PROXY: PROXY, NO_PROXY })).toBe(way === 'directly' ? null : PROXY);
});

test('the variable of the scheme comes before ALL_PROXY, and lower case before upper case', () => {
  const env = { https_proxy: 'lower:1', HTTPS_PROXY: 'upper:1', ALL_PROXY: 'https://all:1' };
  expect(proxyFor(new URL('https://s3.test'), env)).toBe('http://lower:1');
  expect(proxyFor(new URL('http://s3.test'), env)).toBe('https://all:1');
});
