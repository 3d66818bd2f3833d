/** The syntax of limits on clients, which `keelctl limit` and --client-limits share: `user:ann=100`, `address:10.0.0.7=0`. */
import { canonicalHost } from '../util/net/addresses.js';

/** Limits that a member takes by its flag, and as many again by `keelctl limit`. */
export const LIMITS_MAX = 1000;
const NAME_BYTES_MAX = 1024;
const IPV4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/;

export interface LimitedClient {
  readonly kind: 'user' | 'address';
  /** An address is spelt as in `keelctl top`, so IPv6 has brackets. */
  readonly name: string;
}

export interface LimitRule extends LimitedClient {
  readonly callsPerSecond: number;
}

export class LimitSyntaxError extends Error {}

/** @throws LimitSyntaxError */
export function parseLimit(text: string): LimitRule {
  // The name of a user may have an equals sign too.
  const at = text.lastIndexOf('=');
  if (at < 0) throw invalid('limit', text, 'write user:NAME=CALLS or address:IP=CALLS');
  const calls = text.slice(at + 1);
  if (!/^\d{1,9}$/.test(calls))
    throw invalid('limit', text, 'the calls a second must be a whole number from 0 to 999999999');
  return { ...parseClient(text.slice(0, at)), callsPerSecond: Number(calls) };
}

/** @throws LimitSyntaxError */
export function parseClient(text: string): LimitedClient {
  const [, kind, name = ''] = /^(user|address):(.+)$/s.exec(text) ?? [];
  if (kind === undefined) throw invalid('client', text, 'write user:NAME or address:IP');
  if (Buffer.byteLength(name) > NAME_BYTES_MAX)
    throw invalid('client', text, `a name has at most ${NAME_BYTES_MAX} bytes`);
  if (kind === 'user') return { kind, name };
  const host = canonicalHost(name);
  if (IPV4.test(host)) return { kind: 'address', name: host };
  if (isIpv6(host)) return { kind: 'address', name: `[${host}]` };
  throw invalid('client', text, 'give one IP address, without a port');
}

/** Cuts the flag's value at its commas, except at those within a name. */
export function splitLimits(text: string): string[] {
  return text.split(/(?=[ ,])(?<==\d+) *, *|, *(?=user:|address:)/).filter((limit) => limit !== '');
}

export function clientText({ kind, name }: LimitedClient): string {
  return `${kind}:${name}`;
}

function isIpv6(host: string): boolean {
  const address = /^([\da-f:]+)(?:%[\w.-]+)?$/.exec(host)?.[1];
  return address !== undefined && URL.canParse(`http://[${address}]`);
}

function invalid(what: string, text: string, remedy: string): LimitSyntaxError {
  return new LimitSyntaxError(`invalid ${what} ${JSON.stringify(text.slice(0, 100))}: ${remedy}`);
}

/** Lists the users that have a limit but do not exist. */
export function unknownUsersOf(rules: readonly LimitRule[], auth: { hasUser(name: string): boolean }): string[] {
  return rules.filter(({ kind, name }) => kind === 'user' && !auth.hasUser(name)).map(({ name }) => name);
}

export function unknownUserWarning(name: string): string {
  return `user ${name} does not exist, so its limit applies only to a client certificate with that name`;
}
