/** String formats that schemas of custom resources may ask for. Source: strfmt of k8s.io/kube-openapi. */

import { isIPv6 } from 'node:net';
import { parseDuration } from '../../base/go/duration.js';
import { requestUriProblem } from '../../base/go/net-url.js';
import { isBase64 } from '../../base/util/bytes/base64.js';
import { checkDnsLabel, checkDnsSubdomain } from './names.js';
import { parseTimeText } from './time-text.js';

const TIME = /^([01]\d|2[0-3]):[0-5]\d:[0-5]\d(.\d+)?(z|[+-]\d\d:\d\d)$/;
const ALNUM = String.raw`[0-9\p{S}\p{L}]`;
const HOSTNAME = new RegExp(
  String.raw`^(?:${ALNUM}-?${ALNUM}{0,62}|(?:${ALNUM}(?:[-0-9\p{S}\p{L}]{0,61}${ALNUM})?\.)+\p{L}{2,63})$`,
  'u',
);
const ATOM = String.raw`[^\s\p{Cc}()<>[\]:;@\\,".]+`;
const QUOTED = String.raw`"(?:[^"\\]|\\.)+"`;
const ADDRESS = String.raw`(?:${ATOM}(?:\.${ATOM})*|${QUOTED})@(?:${ATOM}(?:\.${ATOM})*|\[[\d.:a-fA-F]+\])`;
/** An address alone, or after a name: `Ann <ann@example.com>`. */
const EMAIL = new RegExp(
  String.raw`^(?:${ADDRESS}|(?:[^()<>[\]:;@\\,"]|${QUOTED})*<${ADDRESS}>)[ \t]*(?:\([^()]*\))?$`,
  'u',
);
/** Longest duration or email address. Longer ones would take long to read. */
const LENGTH_MAX = 10_000;
const CARD =
  /^(4\d{12}(\d{3})?|5[1-5]\d{14}|6(011|5\d\d)\d{12}|3[47]\d{13}|3(0[0-5]|[68]\d)\d{11}|(2131|1800|35\d{3})\d{11})$/;
const COLOR_PART = String.raw`\s*([1-9]?\d|1\d\d|2[0-4]\d|25[0-5])\s*`;
const SECOND = 1_000_000_000n;
const UNITS: readonly (readonly [RegExp, bigint])[] = [
  [/^(ns$|nano)/, 1n],
  [/^([uµ]s$|micro)/, 1000n],
  [/^(ms$|milli)/, 1_000_000n],
  [/^(s$|sec)/, SECOND],
  [/^(m$|min)/, 60n * SECOND],
  [/^(hr?$|hour)/, 3600n * SECOND],
  [/^(d$|day)/, 86_400n * SECOND],
  [/^(wk?$|week)/, 604_800n * SECOND],
];

/** Reads a duration in Go's form, or else adds all parts such as `3 days` that a text has. @returns ns */
export function formattedDuration(text: string): bigint | undefined {
  if (text.length > LENGTH_MAX) return undefined;
  const exact = parseDuration(text);
  if (typeof exact !== 'string') return exact;
  let sum: bigint | undefined;
  for (const [, count = '', word = ''] of text.matchAll(/(\d+)\s*([A-Za-zµ]*)/g)) {
    if (word !== '' && Number(count) >= 2 ** 63) return undefined;
    const unit = UNITS.find(([name]) => name.test(word.toLowerCase()));
    if (unit !== undefined) sum = BigInt.asIntN(64, (sum ?? 0n) + BigInt(count) * unit[1]);
  }
  return sum;
}

const isDate = (text: string): boolean => parseTimeText(`${text}T00:00:00Z`) !== undefined;

function isDateTime(text: string): boolean {
  const [date = '', time = ''] = text.toLowerCase().split('t', 2);
  return isDate(date) && TIME.test(time);
}

const isIpv6 = (text: string): boolean => isIPv6(text) && !text.includes('%');

/** Bits of an address whose numbers may begin with zeros; 0 if it is none. */
function addressBits(text: string): number {
  if (/^\d+\.\d+\.\d+\.\d+$/.test(text)) return text.split('.').every((part) => Number(part) < 256) ? 32 : 0;
  return isIpv6(text.replace(/\b0+(?=[0-9a-f])/gi, '')) ? 128 : 0;
}

function isCidr(text: string): boolean {
  const [, address = '', length] = /^([^/]*)\/(\d+)$/.exec(text) ?? [];
  return addressBits(address) >= Math.max(1, Number(length));
}

function isHostname(text: string): boolean {
  const fits = (part: string, bytes: number) => Buffer.byteLength(part) <= bytes;
  return fits(text, 255) && HOSTNAME.test(text) && text.split('.').every((label) => fits(label, 63));
}

function isMac(text: string): boolean {
  if (text.length > 60 || !/^(\w\w(:\w\w)+|\w\w(-\w\w)+|\w{4}(\.\w{4})+)$/.test(text)) return false;
  const digits = text.replace(/[-:.]/g, '');
  return /^[0-9a-f]+$/i.test(digits) && [12, 16, 40].includes(digits.length);
}

/** Check of digits whose weighted sum is a multiple of `modulus`. @param weighed gets the place from the right */
function checksum(form: RegExp, filler: RegExp, modulus: number, weighed: (digit: number, place: number) => number) {
  return (text: string): boolean => {
    const digits = text.replace(filler, '');
    if (!form.test(digits)) return false;
    const values = [...digits].reverse().map((digit, place) => weighed(digit === 'X' ? 10 : Number(digit), place));
    return values.reduce((sum, value) => sum + value) % modulus === 0;
  };
}
const isIsbn10 = checksum(/^\d{9}[\dX]$/, /[\s-]+/g, 11, (digit, place) => digit * (10 - place));
const isIsbn13 = checksum(/^\d{13}$/, /[\s-]+/g, 10, (digit, place) => digit * (place % 2 === 0 ? 1 : 3));

const matching = (pattern: RegExp) => (text: string) => pattern.test(text);
const uuid = (version = 'x', variant = 'x') =>
  matching(new RegExp(`^x{8}-?x{4}-?${version}x{3}-?${variant}x{3}-?x{12}$`.replaceAll('x', '[0-9a-f]'), 'i'));

const CHECKS: Readonly<Record<string, (text: string) => boolean>> = {
  bsonobjectid: matching(/^[0-9a-f]{24}$/i),
  byte: (text) => text !== '' && isBase64(text),
  cidr: isCidr,
  creditcard: checksum(CARD, /\D+/g, 10, (digit, place) => (place % 2 === 0 ? digit : 2 * digit - (digit > 4 ? 9 : 0))),
  date: isDate,
  datetime: isDateTime,
  duration: (text) => formattedDuration(text) !== undefined,
  email: (text) => text.length <= LENGTH_MAX && EMAIL.test(text.trim()),
  hexcolor: matching(/^#?([0-9a-f]{3}){1,2}$/i),
  hostname: isHostname,
  ipv4: (text) => text.includes('.') && addressBits(text) > 0,
  ipv6: isIpv6,
  isbn: (text) => isIsbn10(text) || isIsbn13(text),
  isbn10: isIsbn10,
  isbn13: isIsbn13,
  k8slongname: (text) => checkDnsSubdomain(text).length === 0,
  k8sshortname: (text) => checkDnsLabel(text).length === 0,
  mac: isMac,
  password: () => true,
  rgbcolor: matching(new RegExp(String.raw`^rgb\(${COLOR_PART},${COLOR_PART},${COLOR_PART}\)$`)),
  ssn: matching(/^\d{3}[- ]\d\d[- ]\d{4}$/),
  uri: (text) => requestUriProblem(text) === undefined,
  uuid: uuid(),
  uuid3: uuid('3'),
  uuid4: uuid('4', '[89ab]'),
  uuid5: uuid('5', '[89ab]'),
};

/** Dashes in the name of a format do not count. */
export function isKnownFormat(format: string): boolean {
  return Object.hasOwn(CHECKS, format.replaceAll('-', ''));
}

/** Every text has an unknown format. */
export function hasFormat(text: string, format: string): boolean {
  return !isKnownFormat(format) || CHECKS[format.replaceAll('-', '')]!(text);
}
