/** IP addresses and ranges: their syntax, and IPv4 ones as numbers. */

import { isIPv4, isIPv6 } from 'node:net';
import type { AddressNumber } from '../../../base/util/net/addresses.js';
import { addressNumber, addressNumberText, isIpv4Mapped } from '../../../base/util/net/addresses.js';

const NO_IP = 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)';
const NO_CIDR = 'must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)';

/** An IPv4 address inside an IPv6 one counts as IPv4. */
interface Address extends AddressNumber {
  /** Written without leading zeros in decimal parts, and not as `::ffff:1.2.3.4`. */
  readonly isStandard: boolean;
}

/** Reads an address as the older fields of Kubernetes do: leading zeros are allowed, and do not mean octal. */
function parseIp(text: string): Address | undefined {
  const plain = text.replace(/(?<=^|[.:])0+(?=\d{1,3}(?:\.|$))/g, '');
  if (isIPv4(plain)) return { ...addressNumber(plain), isStandard: plain === text };
  if (!isIPv6(plain) || plain.includes('%')) return undefined;
  const address = addressNumber(plain);
  if (isIpv4Mapped(address)) return { bits: 32, value: BigInt.asUintN(32, address.value), isStandard: false };
  return { ...address, isStandard: isIPv6(text) };
}

function parseCidr(text: string) {
  const [, ip = '', digits = ''] = /^([^/]+)\/(\d+)$/.exec(text) ?? [];
  const address = parseIp(ip);
  const length = Number(digits) - (address?.bits === 32 && ip.includes(':') ? 96 : 0);
  if (address === undefined || length < 0 || length > address.bits) return undefined;
  const free = BigInt(address.bits - length);
  const network = { ...address, value: (address.value >> free) << free };
  const isStandard = address.isStandard && String(length) === digits;
  return { address, network, length, free, isStandard, text: `${addressNumberText(network)}/${length}` };
}

/** Returns the one text of an address that every program reads alike, or undefined if it is no address. */
export function canonicalIp(text: string): string | undefined {
  if (isIPv4(text)) return text;
  const address = parseIp(text);
  return address && addressNumberText(address);
}

export function isIp(text: string): boolean {
  return canonicalIp(text) !== undefined;
}

export function isCidr(text: string): boolean {
  return parseCidr(text) !== undefined;
}

/** Whether a valid address or range is IPv6. */
export function isSix(text: string): boolean {
  return parseIp(text.split('/')[0]!)?.bits === 128;
}

/** Refuses the forms that programs read differently: `010.0.0.1` may be octal. */
export function checkIp(text: string): string[] {
  const address = parseIp(text);
  if (address === undefined) return [NO_IP];
  if (address.isStandard) return [];
  return [isIPv6(text) ? 'must not be an IPv4-mapped IPv6 address' : 'must not have leading 0s'];
}

export function checkCidr(text: string): string[] {
  const range = parseCidr(text);
  if (range === undefined) return [NO_CIDR];
  const isMapped = range.address.bits === 32 && isIPv6(text.split('/')[0]!);
  if (isMapped) return ['must not have an IPv4-mapped IPv6 address'];
  if (!range.isStandard) return ['must not have leading 0s in IP or prefix length'];
  return range.address.value === range.network.value ? [] : ['must not have bits set beyond the prefix length'];
}

const mustBe = (text: string, canonical: string) =>
  text === canonical ? [] : [`must be in canonical form ("${canonical}")`];

/** Newer fields take only the canonical form. */
export function checkCanonicalIp(text: string): string[] {
  const canonical = canonicalIp(text);
  return canonical === undefined ? [NO_IP] : mustBe(text, canonical);
}

/** Checks an address with the length of its network: `10.9.8.7/24`. */
export function checkInterfaceAddress(text: string): string[] {
  const range = parseCidr(text);
  if (range === undefined) return ['must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)'];
  return mustBe(text, `${addressNumberText(range.address)}/${range.length}`);
}

export function checkCanonicalCidr(text: string): string[] {
  const range = parseCidr(text);
  return range === undefined ? [NO_CIDR] : mustBe(text, range.text);
}

function formWarnings(path: string, noun: string, text: string, canonical: string, isStandard: boolean): string[] {
  if (text === canonical) return [];
  if (isStandard) {
    return [
      `${path}: IPv6 ${noun.replace('IP ', '')} "${text}" should be in RFC 5952 canonical format ("${canonical}")`,
    ];
  }
  return [`${path}: non-standard ${noun} "${text}" is invalid: use "${canonical}"`];
}

/** Warns of an address that is not in its canonical form. Objects stored by an earlier release may have any form. */
export function ipWarnings(path: string, text = ''): string[] {
  const address = isIPv4(text) ? undefined : parseIp(text);
  return address ? formWarnings(path, 'IP address', text, addressNumberText(address), address.isStandard) : [];
}

export function cidrWarnings(path: string, text: string): string[] {
  const range = parseCidr(text);
  if (range === undefined) return [];
  const { address, network, isStandard } = range;
  const ofForm = formWarnings(path, 'CIDR value', text, range.text, isStandard);
  if (address.value === network.value) return ofForm;
  const choice = `should be "${range.text}" or "${addressNumberText(address)}/${address.bits}"?`;
  return [`${path}: CIDR value "${text}" is ambiguous in this context (${choice})`, ...(isStandard ? [] : ofForm)];
}

/** Whether a range is a proper part of another one. Both must be valid. */
export function isSubrange(inner: string, outer: string): boolean {
  const part = parseCidr(inner)!;
  const whole = parseCidr(outer)!;
  if (part.length <= whole.length || part.network.bits !== whole.network.bits) return false;
  return part.network.value >> whole.free === whole.network.value >> whole.free;
}

export function ipv4ToNumber(text: string): number {
  return text.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
}

export function numberToIpv4(value: number): string {
  return [24, 16, 8, 0].map((shift) => Math.floor(value / 2 ** shift) % 256).join('.');
}

/** Usable addresses from `first` to `last`, without the network and broadcast addresses. */
export interface IpRange {
  readonly cidr: string;
  readonly first: number;
  readonly last: number;
}

/**
 * @param cidr `10.96.0.0/12`
 * @returns undefined if the range is invalid or not IPv4
 */
export function parseIpv4Range(cidr: string): IpRange | undefined {
  const match = /^([\d.]+)\/(\d{1,2})$/.exec(cidr);
  if (match === null || !isIPv4(match[1] as string) || Number(match[2]) > 30) return undefined;
  const size = 2 ** (32 - Number(match[2]));
  const network = Math.floor(ipv4ToNumber(match[1] as string) / size) * size;
  return { cidr: `${numberToIpv4(network)}/${match[2]}`, first: network + 1, last: network + size - 2 };
}
