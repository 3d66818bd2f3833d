/** IP addresses, ranges and URLs. */

import { isIP } from 'node:net';
import type { GoUrl } from '../../../../base/go/net-url.js';
import { parseGoUrl, queryPairs, requestUriProblem } from '../../../../base/go/net-url.js';
import { addressNumber, addressNumberText, isIpv4Mapped } from '../../../../base/util/net/addresses.js';
import type { Value } from '../values.js';
import { ComputedMap, Failure, lengthOf, NO_OVERLOAD, Opaque, traversal } from '../values.js';
import type { Cost, Overload } from './overload.js';
import { fn } from './overload.js';

class Ip extends Opaque {
  override readonly kind = 'net.IP';
  /** 32 or 128. */
  readonly bits: number;
  readonly value: bigint;

  constructor(bits: number, value: bigint) {
    super();
    this.bits = bits;
    this.value = value;
  }
  override equals(other: Opaque): boolean {
    return other instanceof Ip && other.bits === this.bits && other.value === this.value;
  }
  override toString(): string {
    return addressNumberText(this);
  }
}

/** @param text a valid address without a zone */
function ipOf(text: string): Ip {
  const { bits, value } = addressNumber(text);
  return new Ip(bits, value);
}

class Cidr extends Opaque {
  override readonly kind = 'net.CIDR';
  readonly ip: Ip;
  readonly bits: number;

  constructor(ip: Ip, bits: number) {
    super();
    this.ip = ip;
    this.bits = bits;
  }
  override equals(other: Opaque): boolean {
    return other instanceof Cidr && other.bits === this.bits && other.ip.equals(this.ip);
  }
  override toString(): string {
    return `${this.ip}/${this.bits}`;
  }
  contains(other: Ip): boolean {
    return other.bits === this.ip.bits && (other.value ^ this.ip.value) >> BigInt(other.bits - this.bits) === 0n;
  }
  masked(): Cidr {
    const rest = BigInt(this.ip.bits - this.bits);
    return new Cidr(new Ip(this.ip.bits, (this.ip.value >> rest) << rest), this.bits);
  }
}

function parseIp(text: string): Ip | Failure {
  const quoted = JSON.stringify(text);
  if (isIP(text) === 0) {
    return new Failure(
      `IP Address ${quoted} parse error during conversion from string: ParseAddr(${quoted}): unable to parse IP`,
    );
  }
  if (text.includes('%')) return new Failure(`IP address ${quoted} with zone value is not allowed`);
  const ip = ipOf(text);
  return isIpv4Mapped(ip) ? new Failure(`IPv4-mapped IPv6 address ${quoted} is not allowed`) : ip;
}

const NO_NETWORK = 'network address parse error during conversion from string';

function parseCidr(text: string): Cidr | Failure {
  const [address = '', bits = ''] = text.split('/');
  const family = isIP(address);
  const isAddress = family !== 0 && !address.includes('%');
  const isLength = /^(0|[1-9]\d{0,2})$/.test(bits) && Number(bits) <= (family === 4 ? 32 : 128);
  if (!isAddress || !isLength || text !== `${address}/${bits}`) {
    const why = `netip.ParsePrefix(${JSON.stringify(text)}): no valid prefix`;
    return new Failure(`${NO_NETWORK}: ${NO_NETWORK}: ${why}`);
  }
  const ip = ipOf(address);
  if (!isIpv4Mapped(ip)) return new Cidr(ip, Number(bits));
  return new Failure(`${NO_NETWORK}: IPv4-mapped IPv6 address ${JSON.stringify(text)} is not allowed`);
}

function containsIp(range: Cidr, other: Ip | string): Value {
  const ip = typeof other === 'string' ? parseIp(other) : other;
  return ip instanceof Failure ? NO_OVERLOAD : range.contains(ip);
}
function containsCidr(range: Cidr, other: Cidr | string): Value {
  const inner = typeof other === 'string' ? parseCidr(other) : other;
  return inner instanceof Failure ? inner : range.bits <= inner.bits && range.contains(inner.ip);
}

/** Test of whether an address is in one of these ranges. */
function within(ranges: readonly string[]): (ip: Ip) => boolean {
  const parsed = ranges.map((range) => parseCidr(range) as Cidr);
  return (ip) => parsed.some((range) => range.contains(ip));
}

const LINK_LOCAL_MULTICAST = ['224.0.0.0/24', ...[...'0123456789abcdef'].map((flags) => `ff${flags}2::/16`)];
const LOOPBACK = ['127.0.0.0/8', '::1/128'];
const UNSPECIFIED = ['0.0.0.0/32', '::/128'];
const LINK_LOCAL = ['169.254.0.0/16', 'fe80::/10'];
const NOT_GLOBAL = [...LOOPBACK, ...UNSPECIFIED, ...LINK_LOCAL, '224.0.0.0/4', 'ff00::/8', '255.255.255.255/32'];
const isNotGlobal = within(NOT_GLOBAL);
const comparing: Cost = ([, other]) => 3 + (typeof other === 'string' ? traversal(lengthOf(other)) : 0);

class Url extends Opaque {
  override readonly kind = 'kubernetes.URL';
  override readonly chars: number;
  readonly url: GoUrl;
  constructor(url: GoUrl, chars: number) {
    super();
    this.chars = chars;
    this.url = url;
  }
  override equals(other: Opaque): boolean {
    return other instanceof Url && JSON.stringify(other.url) === JSON.stringify(this.url);
  }
}

/** Takes what a request may name: an absolute URL, or a path from the root. */
function parseUrl(text: string): Url | Failure {
  const url = requestUriProblem(text) ?? parseGoUrl(text);
  if (typeof url !== 'string') return new Url(url, text.length);
  return new Failure(`URL parse error during conversion from string: ${url}`);
}

function queryOf({ url }: Url): Value {
  const query = new ComputedMap();
  for (const [name, value] of queryPairs(url.query ?? '')) {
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
    return ip instanceof Failure ? ip : `${ip}` === text;
  }),
  fn('string(net.IP) string', String),
  fn('(net.IP).family() int', (ip: Ip) => (ip.bits === 32 ? 4n : 6n)),
  fn('(net.IP).isUnspecified() bool', within(UNSPECIFIED)),
  fn('(net.IP).isLoopback() bool', within(LOOPBACK)),
  fn('(net.IP).isLinkLocalMulticast() bool', within(LINK_LOCAL_MULTICAST)),
  fn('(net.IP).isLinkLocalUnicast() bool', within(LINK_LOCAL)),
  fn('(net.IP).isGlobalUnicast() bool', (ip: Ip) => !isNotGlobal(ip)),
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
  fn('isURL(string) bool', (text: string) => requestUriProblem(text) === undefined),
  fn('(kubernetes.URL).getScheme() string', ({ url }: Url) => url.scheme),
  fn('(kubernetes.URL).getHost() string', ({ url }: Url) => url.host),
  fn('(kubernetes.URL).getHostname() string', ({ url }: Url) =>
    url.host.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1'),
  ),
  fn('(kubernetes.URL).getPort() string', ({ url }: Url) => /:(\d+)$/.exec(url.host)?.[1] ?? ''),
  fn('(kubernetes.URL).getEscapedPath() string', ({ url }: Url) => url.path),
  fn('(kubernetes.URL).getQuery() map(string, list(string))', queryOf),
];
