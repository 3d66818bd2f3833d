import type { LookupAddress } from 'node:dns';
import dns from 'node:dns';
import { setMaxListeners } from 'node:events';
import type { LookupFunction } from 'node:net';
import { isIP } from 'node:net';
import { addressBytes, canonicalHost } from '../util/net/addresses.js';
import { usesOwnResolver } from './own-resolver.js';
import { queryDns } from './query.js';
import type { ResolverSettings } from './resolver-settings.js';
import { plainName, systemResolverSettings } from './resolver-settings.js';

/** Look-ups that libuv runs at once, in half of its four threads. Further ones would wait behind them. */
const SYSTEM_LOOKUPS_MAX = 2;
let systemLookups = 0;

const NO_SUCH_HOST = 'no such host';
const TIMED_OUT = 'i/o timeout';

/**
 * Looks names up. In a user's program that is the job of `dns.lookup`, which the program may have replaced.
 *
 * Keel's own programs do as Go does on Linux: they read the hosts file and ask DNS, on the event loop. `dns.lookup` would block
 * a thread of libuv's pool for each silent name, cannot be cancelled, and delays the end of the process. So they ask it only
 * for what the C library alone knows. Nothing is cached.
 */
export class Names {
  readonly #settings: () => ResolverSettings;
  readonly #asksNode: boolean;
  /** Look-ups in progress, which all callers of a name share. */
  readonly #pending = new Map<string, Promise<string[]>>();
  readonly #closing = new AbortController();

  /** @param settings for our own resolver, in place of the machine's */
  constructor(settings?: () => ResolverSettings) {
    this.#settings = settings ?? systemResolverSettings;
    this.#asksNode = settings === undefined && !usesOwnResolver();
    setMaxListeners(0, this.#closing.signal);
  }

  /** @returns at least one address, IPv4 first. @throws Error with Go's text: `lookup a.example: no such host` */
  lookup(host: string): Promise<string[]> {
    if (isIP(host) !== 0) return Promise.resolve([host]);
    return this.#shared(host.toLowerCase(), () => this.#find(host));
  }

  /** `lookup` for the option of `net.connect`. */
  readonly forSockets: LookupFunction = (host, { all }, cb) => {
    this.lookup(host).then(
      (found) => {
        const addresses = found.map((address) => ({ address, family: isIP(address) }));
        if (all) cb(null, addresses);
        else cb(null, addresses[0]!.address, addresses[0]!.family);
      },
      (err: Error) => cb(err, ''),
    );
  };

  /** @returns the names of an address, in lower case; none if that fails */
  reverse(address: string): Promise<string[]> {
    return this.#shared(address, async () => {
      const settings = this.#settings();
      const wanted = canonicalHost(address);
      const listed = [...settings.hosts].filter(([, addresses]) => addresses.includes(wanted));
      if (listed.length > 0) return listed.map(([name]) => name);
      return (await queryDns(reverseName(wanted), 'PTR', settings, this.#closing.signal).catch(() => [])).map(
        plainName,
      );
    });
  }

  /** @returns the targets of a name's SRV records as `host:port`, by priority. @throws Error as `lookup` */
  async services(name: string): Promise<string[]> {
    const settings = this.#settings();
    let reason = NO_SUCH_HOST;
    for (const full of candidates(name, settings)) {
      const records = await queryDns(full, 'SRV', settings, this.#closing.signal).catch(({ code }) => {
        reason = code === 'ETIMEOUT' ? TIMED_OUT : 'server misbehaving';
        return [];
      });
      const targets = records
        .sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))
        .map((record) => record.slice(record.indexOf(' ') + 1))
        // The target "." says that there is no such service (RFC 2782).
        .filter((target) => /^[\w-][\w.-]*:\d+$/.test(target));
      if (targets.length > 0) return [...new Set(targets)];
    }
    throw new Error(`lookup ${name}: ${reason}`);
  }

  /** Ends the questions in progress, which would keep the process alive, and refuses later ones. */
  close(): void {
    this.#closing.abort();
  }

  #shared(key: string, start: () => Promise<string[]>): Promise<string[]> {
    const pending = this.#pending.get(key) ?? start().finally(() => this.#pending.delete(key));
    this.#pending.set(key, pending);
    return pending;
  }

  async #find(host: string): Promise<string[]> {
    if (this.#asksNode) {
      return lookUpInSystem(host).catch((err: NodeJS.ErrnoException) => {
        if (err.code === 'ENOTFOUND') throw lookupError(host, NO_SUCH_HOST);
        throw err.code === 'EAI_AGAIN' ? lookupError(host, 'server misbehaving') : err;
      });
    }
    const settings = this.#settings();
    const { signal } = this.#closing;
    const name = plainName(host);
    const listed = settings.hosts.get(name) ?? (name === 'localhost' ? ['127.0.0.1', '::1'] : []);
    let reason = NO_SUCH_HOST;
    const failed = ({ code }: NodeJS.ErrnoException): string[] => {
      if (code === 'ETIMEOUT') reason = TIMED_OUT;
      else if (code !== 'ENOTFOUND' && reason !== TIMED_OUT) reason = 'server misbehaving';
      return [];
    };
    const inDns = async (): Promise<string[]> => {
      for (const full of candidates(host, settings)) {
        const ipv4 = queryDns(full, 'A', settings, signal).catch(failed);
        if (settings.asksSingly) await ipv4;
        const families = await Promise.all([ipv4, queryDns(full, 'AAAA', settings, signal).catch(failed)]);
        if (families.flat().length > 0) return families.flat();
      }
      return [];
    };
    const mayAskSystem = (): boolean => systemLookups < SYSTEM_LOOKUPS_MAX && reason !== TIMED_OUT && !signal.aborted;

    let found: readonly string[] = [];
    if (settings.prefersSystem) {
      found = listed.length > 0 ? listed : await (mayAskSystem() ? lookUpInSystem(host).catch(failed) : inDns());
    } else {
      for (const source of settings.sources) {
        if (found.length > 0) break;
        if (source === 'files') found = listed;
        // systemd-resolved also answers at the address in resolv.conf.
        else if (source === (settings.sources.includes('dns') ? 'dns' : 'resolve')) found = await inDns();
      }
      const hasModules = settings.sources.some((source) => source !== 'files' && source !== 'dns');
      if (found.length === 0 && hasModules && mayAskSystem()) found = await lookUpInSystem(host).catch(failed);
    }
    if (found.length > 0) return [...new Set(found)].sort((a, b) => isIP(a) - isIP(b));
    throw lookupError(host, reason);
  }
}

function lookupError(host: string, reason: string): Error {
  const code = reason === NO_SUCH_HOST ? 'ENOTFOUND' : 'EAI_AGAIN';
  return Object.assign(new Error(`lookup ${host}: ${reason}`), { code });
}

function reverseName(address: string): string {
  if (isIP(address) === 4) return `${address.split('.').reverse().join('.')}.in-addr.arpa`;
  return `${[...addressBytes(address).toString('hex')].reverse().join('.')}.ip6.arpa`;
}

/** @returns the full names to ask for, in order */
function candidates(host: string, { search, ndots }: ResolverSettings): string[] {
  const searched = host.endsWith('.') ? [] : search.map((domain) => `${host}.${domain}`);
  const names = host.split('.').length > ndots ? [plainName(host), ...searched] : [...searched, plainName(host)];
  const isValid = (name: string): boolean =>
    name.length < 254 && name.split('.').every((label) => /^[\w-]{1,63}$/.test(label));
  // Names of Tor must not reach DNS (RFC 7686).
  return names.filter((name) => isValid(name) && !/\.onion$/i.test(name));
}

/** `dns.promises.lookup` as this module found it. A program may replace that function and leave `dns.lookup` alone. */
const promisedLookup = dns.promises.lookup;

async function lookUpInSystem(host: string): Promise<string[]> {
  systemLookups++;
  try {
    const found = await (dns.promises.lookup !== promisedLookup
      ? dns.promises.lookup(host, { all: true })
      : new Promise<LookupAddress[]>((resolve, reject) =>
          dns.lookup(host, { all: true }, (err, all) => (err ? reject(err) : resolve(all))),
        ));
    return found.map(({ address }) => address).sort((a, b) => isIP(a) - isIP(b));
  } finally {
    systemLookups--;
  }
}
