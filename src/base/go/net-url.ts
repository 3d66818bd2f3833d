/** URLs as net/url of Go 1.25 reads them. A browser's parser mends or refuses much that Go leaves as it is. */
import { isIPv6 } from 'node:net';
import { quote } from './quote.js';

export interface GoUrl {
  /** In lower case. */
  readonly scheme: string;
  /** Text after the scheme, if it begins with no slash: `mailto:a@b`. */
  readonly opaque: string;
  readonly user: string | undefined;
  /** With its port. */
  readonly host: string;
  /** Escaped. */
  readonly path: string;
  /** Undefined without a question mark. */
  readonly query: string | undefined;
  readonly fragment: string;
}

const BAD_ESCAPE = /%(?![0-9a-f]{2}).{0,2}/is;
const NOT_IN_HOST = /[^-\w.~!$&'()*+,;=:[\]<>"%\u0080-\uffff]/;
const NOT_IN_USER = /[^-\w.:~!$&'()*+,;=%@]/;
const NOT_IN_PATH = /[^-\w.~!$&'()*+,;=:@[\]%/]/;

/** @returns Go's error text for an invalid one */
export function parseGoUrl(text: string): GoUrl | string {
  const [main, fragment = ''] = cut(text, '#');
  const url = parsed(main, false);
  if (typeof url === 'string') return `parse ${quote(main)}: ${url}`;
  const problem = escapeProblem(fragment);
  return problem === undefined ? { ...url, fragment } : `parse ${quote(text)}: ${problem}`;
}

/** Tells why a text is neither an absolute URL nor a path from the root, as url.ParseRequestURI does. */
export function requestUriProblem(text: string): string | undefined {
  const url = parsed(text, true);
  return typeof url === 'string' ? `parse ${quote(text)}: ${url}` : undefined;
}

/** Names and values of a query. Pairs with a semicolon or a broken escape are left out. */
export function queryPairs(query: string): [name: string, value: string][] {
  const pairs = query.split('&').filter((pair) => pair !== '' && !pair.includes(';') && !BAD_ESCAPE.test(pair));
  const text = (part = '') => unescaped(part.replaceAll('+', ' '));
  return pairs.map((pair) => cut(pair, '=')).map(([name, value]) => [text(name), text(value)]);
}

function cut(text: string, separator: string): [before: string, after: string | undefined] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

function parsed(text: string, isRequest: boolean): GoUrl | string {
  if (/[^ -~\u0080-\uffff]/.test(text)) return 'net/url: invalid control character in URL';
  if (text === '' && isRequest) return 'empty url';
  if (text.startsWith(':')) return 'missing protocol scheme';
  const [start = '', scheme = ''] = /^([a-z][a-z0-9+.-]*):/i.exec(text) ?? [];
  const [rest, query] = cut(text.slice(start.length), '?');
  const url = { scheme: scheme.toLowerCase(), opaque: '', user: undefined, host: '', path: '', query, fragment: '' };
  if (!rest.startsWith('/') && text !== '*') {
    if (scheme !== '') return { ...url, opaque: rest };
    if (isRequest) return 'invalid URI for request';
    if (/^[^/:]*:/.test(rest)) return 'first path segment in URL cannot contain colon';
  }
  const hasHost = rest.startsWith('//') && (scheme !== '' || !(isRequest || rest.startsWith('///')));
  const authority = hasHost ? cut(rest.slice(2), '/')[0] : '';
  const path = hasHost ? rest.slice(2 + authority.length) : rest;
  const at = authority.lastIndexOf('@');
  const [user, host] = [at < 0 ? undefined : authority.slice(0, at), authority.slice(at + 1)];
  const problem = hostProblem(host) ?? userProblem(user ?? '') ?? escapeProblem(path);
  return problem ?? { ...url, user, host: unescaped(host), path: escapedPath(path) };
}

function escapeProblem(text: string, pattern = BAD_ESCAPE): string | undefined {
  const [bad] = pattern.exec(text) ?? [];
  return bad === undefined ? undefined : `invalid URL escape ${quote(bad)}`;
}

function userProblem(user: string): string | undefined {
  return NOT_IN_USER.test(user) ? 'net/url: invalid userinfo' : escapeProblem(user);
}

function hostProblem(host: string): string | undefined {
  const [open, close, colon] = [host.lastIndexOf('['), host.lastIndexOf(']'), host.lastIndexOf(':')];
  if (open >= 0 && close < open) return "missing ']' in host";
  const port = open >= 0 ? host.slice(close + 1) : colon >= 0 ? host.slice(colon) : '';
  if (!/^(:\d*)?$/.test(port)) return `invalid port ${quote(port)} after host`;
  const name = open < 0 ? host : host.slice(open + 1, close);
  // Only the zone of an address may have escaped ASCII.
  const [address = '', zone] = open < 0 ? [name] : name.split('%25');
  const [bad] = NOT_IN_HOST.exec(name) ?? [];
  if (bad !== undefined) return `invalid character ${quote(bad)} in host name`;
  const problem = escapeProblem(name) ?? escapeProblem(address, /%(?!25)[0-7]./);
  return problem ?? (open < 0 || (isIPv6(address) && zone !== '') ? undefined : 'invalid IP-literal');
}

/** Text with one character for each byte that the escaped text stands for. */
function bytesOf(text: string): string {
  const bytes = Buffer.from(text).toString('latin1');
  return bytes.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}

function unescaped(text: string): string {
  return text.includes('%') ? Buffer.from(bytesOf(text), 'latin1').toString() : text;
}

/** A path stays as it was written unless some character needs an escape. */
function escapedPath(path: string): string {
  if (!NOT_IN_PATH.test(path)) return path;
  const hex = (bytes: string) => Buffer.from(bytes, 'latin1').toString('hex').toUpperCase();
  return bytesOf(path).replace(/[^-\w.~$&+,/:;=@]+/g, (bytes) => hex(bytes).replace(/../g, '%$&'));
}
