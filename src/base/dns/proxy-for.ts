/** Reads the variables for proxies. NO_PROXY has no standard, so an entry counts if Go, curl or the AWS command line would count it. */
import { BlockList, isIP } from 'node:net';

type Variables = Readonly<Record<string, string | undefined>>;

/**
 * @param warn is told of each variable that would apply, but names another kind of proxy, such as SOCKS
 * @returns the URL of the HTTP proxy for a request to `target`, or null if the request goes there directly
 */
export function proxyFor(target: URL, env: Variables, warn: (text: string) => void): string | null {
  const spelling = (name: string): string => (env[name] ? name : name.toUpperCase());
  const isSecure = target.protocol === 'https:';
  const host = withoutBrackets(target.hostname).replace(/\.$/, '');
  const port = target.port || (isSecure ? '443' : '80');
  // Go prefers NO_PROXY and curl prefers no_proxy, so both lists count.
  const exceptions = [env.no_proxy, env.NO_PROXY]
    .join()
    .toLowerCase()
    .split(/[,\s]+/);
  if (exceptions.some((entry) => covers(entry, host, port))) return null;
  for (const name of [isSecure ? 'https_proxy' : 'http_proxy', 'all_proxy'].map(spelling)) {
    const proxy = env[name]?.trim();
    if (!proxy) continue;
    const scheme = /^([a-z][a-z\d+.-]*):\/\//i.exec(proxy)?.[1];
    // A proxy without a scheme speaks plain HTTP.
    if (scheme === undefined) return `http://${proxy}`;
    if (/^https?$/i.test(scheme)) return proxy;
    // The proxy's URL may hold a password.
    warn(`${name} is ignored: it names a ${scheme} proxy, and only http:// and https:// are supported`);
  }
  return null;
}

/** An entry is `*`, a network such as `10.0.0.0/8`, an address, or a domain with all its hosts. The last two may have a port. */
function covers(entry: string, host: string, port: string): boolean {
  const [, name = entry, onlyPort = port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  if (name === '' || onlyPort !== port) return false;
  if (name.startsWith('*')) return host.endsWith(name.slice(1));
  if (isIP(host) !== 0) return isInNetwork(host, name);
  const domain = name.replace(/^\.|\.$/g, '');
  return host === domain || host.endsWith(`.${domain}`);
}

/** @param network an address, with or without the length of a prefix */
function isInNetwork(address: string, network: string): boolean {
  const [family, bitsMax] = isIP(address) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  const [, written = '', bits = bitsMax] = /^([^/]*)(?:\/(\d+))?$/.exec(network) ?? [];
  const base = withoutBrackets(written);
  if (isIP(base) !== isIP(address) || Number(bits) > bitsMax) return false;
  const list = new BlockList();
  list.addSubnet(base, Number(bits), family);
  return list.check(address, family);
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}
