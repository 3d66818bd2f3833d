import type { LookupAddress } from 'node:dns';
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { isIP } from 'node:net';

/** Look-ups that libuv runs at once, in half of its four threads. Further ones would wait behind them. */
const SYSTEM_LOOKUPS_MAX = 2;
let systemLookups = 0;

export const NO_SUCH_HOST = 'no such host';

/** Looks names up with `dns.lookup`. The client imports only this class, so that its package and its bundles need no codec of DNS. */
export class NodeNames {
  /** Look-ups in progress, which all callers of a name share. */
  readonly #pending = new Map<string, Promise<string[]>>();

  /** @returns at least one address, IPv4 first. @throws Error with Go's text: `lookup a.example: no such host` */
  lookup(host: string): Promise<string[]> {
    if (isIP(host) !== 0) return Promise.resolve([host]);
    return this.shared(host.toLowerCase(), () => this.find(host));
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

  /** `dns.lookup` cannot be cancelled, so there is nothing to end. */
  close(): void {}

  protected shared(key: string, start: () => Promise<string[]>): Promise<string[]> {
    const pending = this.#pending.get(key) ?? start().finally(() => this.#pending.delete(key));
    this.#pending.set(key, pending);
    return pending;
  }

  protected find(host: string): Promise<string[]> {
    return lookUpInSystem(host).catch((err: NodeJS.ErrnoException) => {
      if (err.code === 'ENOTFOUND') throw lookupError(host, NO_SUCH_HOST);
      throw err.code === 'EAI_AGAIN' ? lookupError(host, 'server misbehaving') : err;
    });
  }
}

export function lookupError(host: string, reason: string): Error {
  const code = reason === NO_SUCH_HOST ? 'ENOTFOUND' : 'EAI_AGAIN';
  return Object.assign(new Error(`lookup ${host}: ${reason}`), { code });
}

export function hasFreeLookupThread(): boolean {
  return systemLookups < SYSTEM_LOOKUPS_MAX;
}

/** `dns.promises.lookup` as this module found it. A program may replace that function and leave `dns.lookup` alone. */
const promisedLookup = dns.promises.lookup;

export async function lookUpInSystem(host: string): Promise<string[]> {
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
