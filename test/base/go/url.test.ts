import { expect, test } from 'vitest';
import { memberUrlError, parseUrl } from '../../../src/base/go/url.js';

test.each(['http://a:2380', 'HTTPS://[::1]:2380', 'http://[fe80::1%25eth0]:1', 'http://:2380', 'unix:///run/a.sock'])(
  "%s is a member's URL",
  (url) => expect(memberUrlError(url)).toBeNull(),
);

test.each([
  ['a:2380', 'URL scheme must be http, https, unix, or unixs'],
  ['http://a', 'URL address does not have the form "host:port"'],
  ['http://a:port', 'URL address does not have the form "host:port"'],
  ['http://::1:2380', 'URL address does not have the form "host:port"'],
  ['http://a:2380/', 'URL must not contain a path'],
])("%s is refused as a member's URL", (url, why) => expect(memberUrlError(url)).toBe(`${why}: ${url}`));

test("a flag's URL may end in a slash, and needs a port that can be opened", () => {
  expect(parseUrl(' HTTP://a:2380/ ')).toBe('http://a:2380');
  expect(() => parseUrl('http://a:65536')).toThrow('"host:port": http://a:65536');
  expect(() => parseUrl('http://a:')).toThrow('"host:port": http://a:');
  expect(() => parseUrl('http://a:1/b/')).toThrow('must not contain a path: http://a:1/b/');
});
