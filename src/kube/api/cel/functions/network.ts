/** IP addresses, ranges and URLs. */
import { BlockList, isIP, SocketAddress } from 'node:net';
import type { Value } from '../values.js';
import { ComputedMap, Failure, lengthOf, Opaque, traversal } from '../values.js';
import type { Cost, Overload } from './overload.js';
import { fn } from './overload.js';

type Family = 'ipv4' | 'ipv6';

/** Ranges that functions name, such as that of loopback. */
const wellKnown = new Map<string, Cidr>();

class Ip extends Opaque {
  override readonly kind = 'net.IP';
  readonly text: string;
  readonly family: Family;

  constructor(text: string) {
    super();
    this.family = isIP(text) === 6 ? 'ipv6' : 'ipv4';
    // Node prints addresses in their canonical form.
    this.text = new SocketAddress({ address: text, family: this.family }).address;
  }
  override equals(other: Opaque): boolean {
    return other instanceof Ip && other.text === this.text;
  }
  isIn(...ranges: string[]): boolean {
    for (const range of ranges) if (!wellKnown.has(range)) wellKnown.set(range, new Cidr(range));
    return ranges.some((range) => wellKnown.get(range)!.contains(this));
  }
}

class Cidr extends Opaque {
  override readonly kind = 'net.CIDR';
  readonly ip: Ip;
  readonly bits: number;
  readonly #range = new BlockList();

  constructor(text: string) {
    super();
    const [address = '', bits] = text.split('/');
    this.ip = new Ip(address);
    this.bits = Number(bits);
    this.#range.addSubnet(this.ip.text, this.bits, this.ip.family);
  }
  override equals(other: Opaque): boolean {
    return other instanceof Cidr && `${other}` === `${this}`;
  }
  override toString(): string {
    return `${this.ip.text}/${this.bits}`;
  }
  contains(other: Ip): boolean {
    return other.family === this.ip.family && this.#range.check(other.text, other.family);
  }
  masked(): Cidr {
    const v4 = this.ip.family === 'ipv4';
    const width = v4 ? 8 : 16;
    const parts = v4 ? this.ip.text.split('.').map(Number) : groupsOf(this.ip.text);
    const kept = parts.map((part, i) => {
      const bits = Math.min(width, Math.max(0, this.bits - i * width));
      return part & ~((1 << (width - bits)) - 1);
    });
    return new Cidr(`${v4 ? kept.join('.') : kept.map((part) => part.toString(16)).join(':')}/${this.bits}`);
  }
}

function groupsOf(address: string): number[] {
  const [head = '', tail] = address.split('::').map((half) => (half === '' ? [] : half.split(':')));
  const missing = 8 - head.length - (tail?.length ?? 0);
  return [...head, ...new Array<string>(missing).fill('0'), ...(tail ?? [])].map((group) => Number.parseInt(group, 16));
}

function parseIp(text: string): Ip | Failure {
  const quoted = JSON.stringify(text);
  if (isIP(text) === 0) {
    return new Failure(
      `IP Address ${quoted} parse error during conversion from string: ParseAddr(${quoted}): unable to parse IP`,
    );
  }
  if (text.includes('%')) return new Failure(`IP address ${quoted} with zone value is not allowed`);
  return isMapped(text) ? new Failure(`IPv4-mapped IPv6 address ${quoted} is not allowed`) : new Ip(text);
}
/** `::ffff:1.2.3.4` */
function isMapped(text: string): boolean {
  return isIP(text) === 6 && new Ip(text).text.startsWith('::ffff:') && new Ip(text).text.includes('.');
}

function parseCidr(text: string): Cidr | Failure {
  const [address = '', bits = ''] = text.split('/');
  const family = isIP(address);
  const valid =
    family !== 0 && !address.includes('%') && /^(0|[1-9]\d{0,2})$/.test(bits) && text === `${address}/${bits}`;
  if (!valid || Number(bits) > (family === 4 ? 32 : 128)) {
    const why = `netip.ParsePrefix(${JSON.stringify(text)}): no valid prefix`;
    const how = 'network address parse error during conversion from string';
    return new Failure(`${how}: ${how}: ${why}`);
  }
  return isMapped(address)
    ? new Failure(`IPv4-mapped IPv6 address ${JSON.stringify(text)} is not allowed`)
    : new Cidr(text);
}

function containsIp(range: Cidr, other: Ip | string): Value {
  const ip = typeof other === 'string' ? parseIp(other) : other;
  return ip instanceof Failure ? ip : range.contains(ip);
}
function containsCidr(range: Cidr, other: Cidr | string): Value {
  const inner = typeof other === 'string' ? parseCidr(other) : other;
  return inner instanceof Failure ? inner : range.bits <= inner.bits && range.contains(inner.ip);
}

const LOOPBACK = ['127.0.0.0/8', '::1/128'];
const UNSPECIFIED = ['0.0.0.0/32', '::/128'];
const LINK_LOCAL = ['169.254.0.0/16', 'fe80::/10'];
const NOT_GLOBAL = [...LOOPBACK, ...UNSPECIFIED, ...LINK_LOCAL, '224.0.0.0/4', 'ff00::/8', '255.255.255.255/32'];
const comparing: Cost = ([, other]) => 3 + (typeof other === 'string' ? traversal(lengthOf(other)) : 0);

class Url extends Opaque {
  override readonly kind = 'kubernetes.URL';
  override readonly chars: number;
  readonly url: URL;
  /** Host and path as they were written: URL drops the usual ports, and steps such as `..`. */
  readonly host: string;
  readonly path: string;
  constructor(text: string, url: URL) {
    super();
    this.chars = text.length;
    this.url = url;
    const [, host = '', path = ''] = /^(?:[^:/]+:(?:\/\/(?:[^/?#@]*@)?([^/?#]*))?)?(\/[^?#]*)?/.exec(text) ?? [];
    this.host = host;
    this.path = path.replace(/\p{Cs}/gu, '\ufffd').replace(/[^!-~]+/g, encodeURIComponent);
  }
  override equals(other: Opaque): boolean {
    return other instanceof Url && other.url.href === this.url.href;
  }
  get port(): string {
    return /:(\d+)$/.exec(this.host)?.[1] ?? '';
  }
}

/** Takes what a request may name: an absolute URL, or a path from the root. */
function parseUrl(text: string): Url | Failure {
  const absolute = text.startsWith('/') ? `none:${text}` : text;
  if (!/^[a-z][a-z0-9+.-]*:/i.test(absolute) || !URL.canParse(absolute) || /[\s\p{Cc}]/u.test(text)) {
    const why = text === '' ? 'parse "": empty url' : `parse ${JSON.stringify(text)}: invalid URI for request`;
    return new Failure(`URL parse error during conversion from string: ${why}`);
  }
  return new Url(text, new URL(absolute));
}

function queryOf({ url }: Url): Value {
  const query = new ComputedMap();
  for (const [name, value] of url.searchParams) {
    if (query.get(name) === undefined) query.add(name, []);
    (query.get(name) as Value[]).push(value);
  }
  return query;
}

export const network: readonly Overload[][] = [
  fn('ip(string) net.IP', parseIp),
  fn('isIP(string) bool', (text: string) => !(parseIp(text) instanceof Failure)),
  fn('ip.isCanonical(string) bool', (text: string) => {
    const ip = parseIp(text);
    return ip instanceof Failure ? ip : ip.text === text;
  }),
  fn('string(net.IP) string', (ip: Ip) => ip.text),
  fn('(net.IP).family() int', (ip: Ip) => (ip.family === 'ipv4' ? 4n : 6n)),
  fn('(net.IP).isUnspecified() bool', (ip: Ip) => ip.isIn(...UNSPECIFIED)),
  fn('(net.IP).isLoopback() bool', (ip: Ip) => ip.isIn(...LOOPBACK)),
  fn('(net.IP).isLinkLocalMulticast() bool', (ip: Ip) => ip.isIn('224.0.0.0/24', 'ff02::/16')),
  fn('(net.IP).isLinkLocalUnicast() bool', (ip: Ip) => ip.isIn(...LINK_LOCAL)),
  fn('(net.IP).isGlobalUnicast() bool', (ip: Ip) => !ip.isIn(...NOT_GLOBAL)),
  fn('cidr(string) net.CIDR', parseCidr),
  fn('isCIDR(string) bool', (text: string) => !(parseCidr(text) instanceof Failure)),
  fn('string(net.CIDR) string', String),
  fn('(net.CIDR).containsIP(string) bool', containsIp, comparing),
  fn('(net.CIDR).containsIP(net.IP) bool', containsIp, comparing),
  fn('(net.CIDR).containsCIDR(string) bool', containsCidr, comparing),
  fn('(net.CIDR).containsCIDR(net.CIDR) bool', containsCidr, comparing),
  fn('(net.CIDR).ip() net.IP', (range: Cidr) => range.ip),
  fn('(net.CIDR).prefixLength() int', (range: Cidr) => BigInt(range.bits)),
  fn('(net.CIDR).masked() net.CIDR', (range: Cidr) => range.masked()),
  fn('url(string) kubernetes.URL', parseUrl),
  fn('isURL(string) bool', (text: string) => !(parseUrl(text) instanceof Failure)),
  fn('(kubernetes.URL).getScheme() string', ({ url }: Url) =>
    url.protocol === 'none:' ? '' : url.protocol.slice(0, -1),
  ),
  fn('(kubernetes.URL).getHost() string', ({ host }: Url) => host),
  fn('(kubernetes.URL).getHostname() string', ({ host }: Url) => host.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1')),
  fn('(kubernetes.URL).getPort() string', ({ port }: Url) => port),
  fn('(kubernetes.URL).getEscapedPath() string', ({ path }: Url) => path),
  fn('(kubernetes.URL).getQuery() map(string, list(string))', queryOf),
];
