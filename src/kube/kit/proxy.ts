/** Reaches an HTTPS server through an HTTP proxy, as kubectl does. */
import { request } from 'node:http';
import type { AgentOptions, RequestOptions } from 'node:https';
import { Agent } from 'node:https';
import type { Socket } from 'node:net';
import { connect, isIPv6 } from 'node:net';
import { unescape as decode } from 'node:querystring';
import { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { proxyFor } from '../../base/dns/proxy-for.js';
import { connectVerified } from '../util/verified-tls.js';

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/**
 * Chooses the proxy for a server, or null for none. As in Go, the variables never apply to loopback, and ALL_PROXY does not count.
 * @param configured wins over the variables; '' is no proxy
 * @throws TypeError if the proxy cannot be used. Without it, the same address may be another server, which would get the credentials
 */
export function proxyOf(server: URL, configured: string | undefined): URL | null {
  const isSecure = server.protocol === 'https:';
  const variables = { ...process.env, all_proxy: '', ALL_PROXY: '' };
  const warn = (warning: string): void => process.emitWarning(warning);
  const text = configured ?? (isSecure && !LOOPBACK.test(server.hostname) ? proxyFor(server, variables, warn) : null);
  if (!text) return null;
  if (isSecure && /^https?:/i.test(text) && URL.canParse(text)) return new URL(text);
  // The proxy's URL may hold a password.
  const source = configured === undefined ? 'HTTPS_PROXY' : 'proxy-url';
  throw new TypeError(
    `${source} needs an http:// or https:// proxy and an https:// server; remove it to dial ${server.origin} directly`,
  );
}

/** Opens each connection with CONNECT. The agents on npm do their own TLS handshake, and cannot verify a server by Go's rules. */
export class TunnelAgent extends Agent {
  readonly #proxy: URL;

  constructor(proxy: URL, options: AgentOptions) {
    super(options);
    this.#proxy = proxy;
  }

  /** Returns the socket before the proxy has answered, so that timeouts, `maxSockets` and `destroy` cover that wait too. */
  override createConnection(options: RequestOptions): Duplex {
    const proxy = this.#proxy;
    const host = options.host as string;
    const target = `${isIPv6(host) ? `[${host}]` : host}:${options.port}`;
    const link = dial(proxy).setNoDelay(true);
    const tunnel = new Duplex({
      // The TLS socket inherits this. On Node 20, a half-open socket would stay in the pool after the other side has closed it.
      allowHalfOpen: false,
      read: () => void link.resume(),
      write: (chunk, _encoding, done) => void link.write(chunk, done),
    });
    // The TLS handshake waits until the proxy has agreed.
    tunnel.cork();
    const socket = connectVerified({ ...(options as ConnectionOptions), host, socket: tunnel });
    socket.once('close', () => link.destroy());
    const fail = (err: NodeJS.ErrnoException) => {
      const message = `no connection to ${target} through the proxy ${proxy.origin}: ${err.message}`;
      socket.destroy(Object.assign(new Error(message, { cause: err }), { code: err.code }));
    };
    link.on('error', fail);

    const headers = { host: target, ...authorizationFor(proxy) };
    request({ method: 'CONNECT', path: target, headers, createConnection: () => link })
      .on('error', fail)
      .once('connect', ({ statusCode, statusMessage }) => {
        if (statusCode !== 200) return fail(new Error(`it answered ${statusCode} ${statusMessage}`));
        link.on('data', (chunk) => tunnel.push(chunk) || link.pause());
        link.once('end', () => tunnel.push(null));
        tunnel.uncork();
      })
      .end();
    // An idle connection must not keep the process alive.
    return Object.assign(socket, { ref: () => link.ref(), unref: () => link.unref() });
  }
}

function dial({ protocol, hostname, port }: URL): Socket {
  const host = hostname.replace(/^\[|\]$/g, '');
  if (protocol === 'https:') return connectVerified({ host, port: Number(port || 443) });
  return connect({ host, port: Number(port || 80) });
}

function authorizationFor({ username, password }: URL): Record<string, string> {
  if (username === '') return {};
  return { 'proxy-authorization': `Basic ${Buffer.from(decode(`${username}:${password}`)).toString('base64')}` };
}
