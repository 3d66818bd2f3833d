import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:http';
import type { LookupFunction } from 'node:net';
import { connect } from 'node:net';
import { trustIn } from '../base/pki/authorities.js';
import { connectTls } from '../base/pki/x509/connect.js';
import { canonicalHost } from '../base/util/net/addresses.js';
import type { TlsOptions } from '../client/index.js';

interface RequestOptions {
  /** Longest time without a byte. A large response on a slow link may take longer as a whole. 0 sets no limit. */
  readonly timeoutMs: number;
  readonly tls?: TlsOptions | undefined;
  readonly lookup?: LookupFunction;
  /** A request with a body is a POST. */
  readonly body?: string;
}

/** Sends one HTTP request to a member. `fetch` would verify the certificate by Node's rules, which are not those of Keel's client. */
export async function requestMember(url: URL, options: RequestOptions): Promise<IncomingMessage> {
  const { timeoutMs, tls: { insecureSkipVerify, ca, ...identity } = {}, lookup, body } = options;
  const isTls = url.protocol === 'https:';
  const port = Number(url.port || (isTls ? 443 : 80));
  const to = { host: canonicalHost(url.hostname), port, ...(lookup && { lookup }) };
  const socket = isTls ? connectTls({ ...to, ...identity }, insecureSkipVerify ? null : trustIn(ca)) : connect(to);
  socket.setTimeout(timeoutMs, () => socket.destroy(new Error('i/o timeout')));
  const call = request({
    method: body === undefined ? 'GET' : 'POST',
    path: url.pathname,
    headers: { host: url.host },
    createConnection: () => socket,
  });
  // An error after the response has begun is reported by the response's body.
  call.on('error', () => {});
  return (await once(call.end(body), 'response'))[0];
}
