/** The keys of the configuration file, and the flags for which they stand. */
import { getOwn } from '../../../base/util/objects/own.js';
import { isSecureUrl } from '../../../store/embed/listen-url.js';
import { currentName } from '../flags/feature-gates.js';
import type { Flag, Parsed } from '../flags/flag-set.js';
import { misspelled } from '../flags/flag-set.js';

export interface Key {
  /** The key without its section. */
  readonly written: string;
  /** The key with its section, as in `peer-transport-security.cert-file`. */
  readonly place: string;
  readonly isAtTop: boolean;
  /** The name of its flag, if there is such a flag. */
  readonly name: string;
  readonly value: unknown;
}

type Side = 'client' | 'peer';

/** Sections of the file, with the flag name for each of their keys. */
const SECTIONS: Readonly<Record<string, (key: string) => string>> = {
  'client-transport-security': (key) => (key.startsWith('allowed-') ? `client-cert-${key}` : key),
  'peer-transport-security': (key) => (key.startsWith('allowed-') ? `peer-cert-${key}` : `peer-${key}`),
  'discovery-config': (key) => `discovery-${key === 'username' ? 'user' : key}`,
  'socket-options': (key) => `socket-${key}`,
};

const OTHER_NAMES: Readonly<Record<string, string>> = {
  'experimental-snapshot-catch-up-entries': 'experimental-snapshot-catchup-entries',
};

/** Matches the flags whose keys belong into the section of the clients' or the peers' TLS. */
const TLS_FLAG =
  /^(?<peer>peer-)?(?<key>(?:client-)?(?:(?:cert|key|crl|trusted-ca)-file|cert-auth|cert-allowed-\w+)|auto-tls|skip-client-san-verification)$/;

const LISTENERS: Readonly<Record<Side, readonly string[]>> = {
  client: ['listen-client-urls', 'listen-client-http-urls', 'listen-metrics-urls'],
  peer: ['listen-peer-urls'],
};

/** Lists the keys of a file and of its sections. A section that has a value in place of keys is listed itself. */
export function keysOf(fields: Record<string, unknown>): Key[] {
  return Object.entries(fields).flatMap(([top, value]): Key[] => {
    const key = top.toLowerCase();
    const section = getOwn(SECTIONS, key);
    if (section !== undefined && value === null) return [];
    if (section === undefined || !isObject(value))
      return [{ written: key, place: key, isAtTop: true, name: getOwn(OTHER_NAMES, key) ?? key, value }];
    return (key === 'discovery-config' ? leaves(value) : Object.entries(value)).map(([written, value]) => {
      return { written, place: `${key}.${written}`, isAtTop: false, name: section(written.toLowerCase()), value };
    });
  });
}

/** Lists the settings of a section that has sections of its own, such as `client` and `secure`. */
function leaves(section: Record<string, unknown>): [string, unknown][] {
  return Object.entries(section).flatMap(([key, value]) => (isObject(value) ? leaves(value) : [[key, value]]));
}

export function isSection(name: string): boolean {
  return Object.hasOwn(SECTIONS, name);
}

/** Returns the key with which a file sets a flag, after its section if it has one for TLS. */
export function keyOf(name: string): string {
  const key = TLS_FLAG.exec(currentName(name))?.groups?.key;
  return key === undefined ? name : `${sideOf(name)}-transport-security.${key.replace(/^.*(?=allowed-)/, '')}`;
}

/** @returns null for a flag that belongs into neither section for TLS */
export function sideOf(name: string): Side | null {
  const groups = TLS_FLAG.exec(currentName(name))?.groups;
  return groups === undefined ? null : groups.peer ? 'peer' : 'client';
}

export function hasTlsPort(side: Side, values: Parsed['values']): boolean {
  return LISTENERS[side].some((name) => (values.get(name) as readonly string[]).some(isSecureUrl));
}

/** Returns the flags that a key may stand for. It may be misspelled, be in a wrong section, or lack the first words of its name. */
export function meantBy({ name, written }: Key, flags: readonly Flag[]): Flag[] {
  const [whole, own] = [name, written].map((word) =>
    word
      .toLowerCase()
      .replace(/[-_ ]+/g, '-')
      .replace(/^-/, ''),
  ) as [string, string];
  const side = whole.startsWith('peer-') ? 'peer' : 'client';
  const ending = `-${own.replace(/^peer-/, '')}`;
  const longer = own.includes('-')
    ? flags.filter((flag) => sideOf(flag.name) === side && flag.name.endsWith(ending))
    : [];
  const exact = flags.filter((flag) => flag.name === whole);
  return [exact, longer, misspelled(whole, flags), misspelled(own, flags)].find((found) => found.length > 0) ?? [];
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
