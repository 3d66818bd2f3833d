import { Resolver } from 'node:dns';
import { readFileSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { canonicalHost } from '../util/net/addresses.js';

/** How this machine looks names up: hosts(5), resolv.conf(5) and nsswitch.conf(5). */
export interface ResolverSettings {
  /** Addresses by name, in lower case. */
  readonly hosts: ReadonlyMap<string, readonly string[]>;
  /** In the order of nsswitch.conf: `files`, `dns`, and modules that only the C library can ask. */
  readonly sources: readonly string[];
  /** The files do not tell all, as on macOS and Windows, so the C library is asked first. */
  readonly prefersSystem: boolean;
  /** Addresses of name servers, with a port unless it is 53. */
  readonly servers: readonly string[];
  readonly usesTcp: boolean;
  /** Each query begins with the next server. */
  readonly rotates: boolean;
  /** IPv4 and IPv6 addresses are asked for one after the other, for servers that drop the second of two queries. */
  readonly asksSingly: boolean;
  readonly search: readonly string[];
  /** A name with fewer dots is tried in the search domains first. */
  readonly ndots: number;
  readonly timeoutMs: number;
  readonly attempts: number;
}

const HOSTS = process.platform === 'win32' ? `${process.env.SystemRoot}\\System32\\drivers\\etc\\hosts` : '/etc/hosts';
const FILES = [HOSTS, '/etc/resolv.conf', '/etc/nsswitch.conf'];

let last: { state: string; settings: ResolverSettings } | null = null;

/** Reads the machine's files again only after one has changed: a hosts file can have megabytes. */
export function systemResolverSettings(): ResolverSettings {
  const state = FILES.map((path) => orEmpty(() => stateOf(path))).join();
  if (last?.state !== state) {
    const [hosts = '', resolver = '', nsswitch = ''] = FILES.map((path) => orEmpty(() => readFileSync(path, 'utf8')));
    const { LOCALDOMAIN, RES_OPTIONS = '' } = process.env;
    const lines = [
      `domain ${hostname().split('.').slice(1).join('.')}`,
      resolver,
      LOCALDOMAIN === undefined ? '' : `search ${LOCALDOMAIN}`,
      `options ${RES_OPTIONS}`,
    ];
    last = { state, settings: parseNameSettings(hosts, lines.join('\n'), nsswitch) };
  }
  if (process.platform === 'linux') return last.settings;
  return { ...last.settings, prefersSystem: true, servers: new Resolver().getServers() };
}

export function parseNameSettings(hostsText: string, resolverText: string, nsswitchText: string): ResolverSettings {
  const hosts = new Map<string, string[]>();
  for (const [address = '', ...names] of linesOf(hostsText)) {
    if (isIP(address) === 0) continue;
    const canonical = canonicalHost(address);
    for (const name of names.map(plainName)) {
      if (hosts.get(name)?.push(canonical) === undefined) hosts.set(name, [canonical]);
    }
  }
  const servers: string[] = [];
  let search: string[] = [];
  const options = new Map<string, number>();
  for (const [keyword, ...words] of linesOf(resolverText)) {
    if (keyword === 'search' || keyword === 'domain') search = words.map(plainName).filter((domain) => domain !== '');
    if (keyword === 'nameserver' && isIP(words[0] ?? '') !== 0) servers.push(words[0]!);
    if (keyword !== 'options') continue;
    for (const [name = '', value = '1'] of words.map((word) => word.split(':'))) {
      if (/^\d+$/.test(value)) options.set(name, Number(value));
    }
  }
  const listed = linesOf(nsswitchText.replaceAll(':', ' ')).find(([database]) => database === 'hosts');
  return {
    hosts,
    sources: listed?.slice(1).filter((word) => /^\w+$/.test(word)) ?? ['files', 'dns'],
    prefersSystem: false,
    servers: servers.length > 0 ? servers.slice(0, 3) : ['127.0.0.1', '::1'],
    usesTcp: ['use-vc', 'usevc', 'tcp'].some((name) => options.has(name)),
    rotates: options.has('rotate'),
    asksSingly: options.has('single-request') || options.has('single-request-reopen'),
    search,
    // Defaults and bounds are glibc's.
    ndots: Math.min(options.get('ndots') ?? 1, 15),
    timeoutMs: 1000 * Math.max(1, Math.min(options.get('timeout') ?? 5, 30)),
    attempts: Math.max(1, Math.min(options.get('attempts') ?? 2, 5)),
  };
}

/** @returns a name in lower case, without the dot of the root */
export function plainName(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}

function linesOf(text: string): string[][] {
  return text.split('\n').map((line) => line.split(/[#;]/, 1)[0]!.trim().split(/\s+/));
}

function stateOf(path: string): string {
  const { ino, size, ctimeMs } = statSync(path);
  return `${ino} ${size} ${ctimeMs}`;
}

/** A file that cannot be read sets nothing. */
function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return '';
  }
}
