import { setMaxListeners } from 'node:events';
import { isIP } from 'node:net';
import { addressBytes, canonicalHost } from '../util/net/addresses.js';
import { hasFreeLookupThread, lookUpInSystem, lookupError, NO_SUCH_HOST, NodeNames } from './node-names.js';
import { usesOwnResolver } from './own-resolver.js';
import { queryDns } from './query.js';
import type { ResolverSettings } from './resolver-settings.js';
import { plainName, systemResolverSettings } from './resolver-settings.js';

const TIMED_OUT = 'i/o timeout';

/**
 * Looks names up. In a user's program that is the job of `dns.lookup`, which the program may have replaced.
 *
 * Keel's own programs do as Go does on Linux: they read the hosts file and ask DNS, on the event loop. `dns.lookup` would block
 * a thread of libuv's pool for each silent name, cannot be cancelled, and delays the end of the process. So they ask it only
 * for what the C library alone knows. Nothing is cached.
 */
export class Names extends NodeNames {
  readonly #settings: () => ResolverSettings;
  readonly #asksNode: boolean;
  readonly #closing = new AbortController();

  /** @param settings for our own resolver, in place of the machine's */
  constructor(settings?: () => ResolverSettings) {
    super();
    this.#settings = settings ?? systemResolverSettings;
    this.#asksNode = settings === undefined && !usesOwnResolver();
    setMaxListeners(0, this.#closing.signal);
  }

  /** @returns the names of an address, in lower case; none if that fails */
  reverse(address: string): Promise<string[]> {
    return this.shared(address, async () => {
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
  override close(): void {
    this.#closing.abort();
  }

  protected override async find(host: string): Promise<string[]> {
    if (this.#asksNode) return super.find(host);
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
    const mayAskSystem = (): boolean => hasFreeLookupThread() && reason !== TIMED_OUT && !signal.aborted;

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
