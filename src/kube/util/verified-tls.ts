/** Outgoing TLS connections, whose servers are verified by Go's rules, as Kubernetes' own programs verify them. */
import type { RequestOptions } from 'node:https';
import { Agent } from 'node:https';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { trustIn } from '../../base/pki/authorities.js';
import { connectTls } from '../../base/pki/x509/connect.js';
import type { Trust } from '../../base/pki/x509/trust.js';

const TRUSTS_MAX = 100;
/** Parsed CA bundles by their PEM. The empty text stands for the system's CAs. */
const trusts = new Map<string, Trust>();

function trustOf(pem: string): Trust {
  const trust = trusts.get(pem) ?? trustIn(pem === '' ? undefined : Buffer.from(pem));
  if (trusts.set(pem, trust).size > TRUSTS_MAX) trusts.delete(trusts.keys().next().value as string);
  return trust;
}

/**
 * Like `tls.connect`: without `ca` the system's CAs are trusted, and `rejectUnauthorized: false` verifies nothing.
 * The socket of a refused server is already destroyed when it emits `secureConnect`, and then emits the error.
 */
export function connectVerified(options: ConnectionOptions & { readonly host: string }): TLSSocket {
  const trust = options.rejectUnauthorized === false ? null : trustOf([options.ca ?? []].flat().join('\n'));
  return connectTls(options, trust);
}

/** Connects with `connectVerified`. It resumes no TLS session, in which a server would not send its chain again. */
export class VerifyingAgent extends Agent {
  override createConnection(options: RequestOptions, _done?: unknown): Duplex | undefined {
    return connectVerified(options as ConnectionOptions & { host: string });
  }
}
