/** Reads --distributed-tracing-address as gRPC for Go reads a target (doc/naming.md of gRPC). Unlike there, it may also be a URL. */
import { isIPv6 } from 'node:net';
import { proxyFor } from '../../dns/proxy-for.js';
import { canonicalHost, isLoopback } from '../../util/net/addresses.js';

export interface CollectorAddress {
  /** `host:port`, or `localhost` for a unix socket. */
  readonly authority: string;
  /** The name that the collector's certificate must have. */
  readonly host: string;
  readonly to: { readonly port: number } | { readonly path: string };
  /** Whether the scheme asks for TLS. */
  readonly isSecure: boolean;
}

const UNIX = /^unix:(?:\/\/(?=\/)|(?!\/\/))(.+)$/i;
const RESOLVER = /^(?:dns|passthrough):(?:\/\/[^/]*\/|\/(?!\/)|(?!\/))/i;
const HOST_AND_PORT = /^(\[[^\]]+\]|[\w.-]*)(?::(\d+))?$/;

/** @throws Error for a text that is no address */
export function parseCollectorAddress(address: string): CollectorAddress {
  const path = UNIX.exec(address)?.[1] ?? /^unix-abstract:(.+)$/i.exec(address)?.[1]?.replace(/^/, '\0');
  if (path !== undefined) return { authority: 'localhost', host: 'localhost', to: { path }, isSecure: false };
  const target = address.replace(RESOLVER, '');
  const [, scheme = '', rest = ''] = /^(?:(\w+):\/\/)?(?:[^/]*@)?([^/]*)/.exec(target)!;
  const [whole, name, port = '443'] = HOST_AND_PORT.exec(isIPv6(rest) ? `[${rest}]` : rest) ?? [];
  const host = name || 'localhost';
  const authority = `${host}:${port}`;
  if (!whole || /^unix/i.test(scheme) || !URL.canParse(`http://${authority}`)) {
    throw new Error('--distributed-tracing-address must be host:port, https://host:port or unix:///path');
  }
  const isSecure = /^(https|grpcs|tls|ssl)$/i.test(scheme);
  return { authority, host: canonicalHost(host), to: { port: Number(port) }, isSecure };
}

/** As in gRPC for Go, only HTTPS_PROXY counts, with or without TLS, and never for a collector on this machine. */
export function proxyOf(address: CollectorAddress, env: NodeJS.ProcessEnv, warn: (text: string) => void): URL | null {
  if (isLoopback(address.host)) return null;
  const variables = { HTTPS_PROXY: env.HTTPS_PROXY || env.https_proxy, NO_PROXY: env.NO_PROXY, no_proxy: env.no_proxy };
  const proxy = proxyFor(new URL(`https://${address.authority}`), variables, warn);
  if (proxy === null) return null;
  if (URL.canParse(proxy)) return new URL(proxy);
  warn('HTTPS_PROXY is ignored: it is not a URL');
  return null;
}
