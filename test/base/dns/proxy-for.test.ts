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
  expect(proxyFor(new URL(url), { HTTPS_PROXY: PROXY, NO_PROXY }, expect.unreachable)).toBe(
    way === 'directly' ? null : PROXY,
  );
});

test('the variable of the scheme comes before ALL_PROXY, and lower case before upper case', () => {
  const env = { https_proxy: 'lower:1', HTTPS_PROXY: 'upper:1', ALL_PROXY: 'https://all:1' };
  expect(proxyFor(new URL('https://s3.test'), env, expect.unreachable)).toBe('http://lower:1');
  expect(proxyFor(new URL('http://s3.test'), env, expect.unreachable)).toBe('https://all:1');
});

test.each([
  [{ ALL_PROXY: 'socks5://all:1' }, null, ['ALL_PROXY']],
  [{ all_proxy: ' SOCKS4A://all:1' }, null, ['all_proxy']],
  [{ HTTPS_PROXY: 'socks://one:1', ALL_PROXY: PROXY }, PROXY, ['HTTPS_PROXY']],
  [{ HTTPS_PROXY: PROXY, ALL_PROXY: 'socks5://all:1' }, PROXY, []],
  [{ ALL_PROXY: 'socks5://all:1', NO_PROXY: 's3.test' }, null, []],
])('with %o the proxy is %s, and a warning names each of %o', (env, proxy, ignored) => {
  const named: unknown[] = [];
  expect(proxyFor(new URL('https://s3.test'), env, (text) => named.push(text.split(' ')[0]))).toBe(proxy);
  expect(named).toEqual(ignored);
});

test.each(['lower.test', 'upper.test'])('with both no_proxy and NO_PROXY, %s is reached directly', (host) => {
  const env = { HTTPS_PROXY: PROXY, no_proxy: 'lower.test', NO_PROXY: 'upper.test' };
  expect(proxyFor(new URL(`https://${host}`), env, expect.unreachable)).toBeNull();
});
