import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { Names } from '../../dns/name-lookup.js';
import { altNames } from '../../pki/x509/hosts.js';
import { Certificate } from '../../pki/x509/parse.js';
import { presentedBy } from '../../pki/x509/trust.js';
import { needsContextPerConnection } from '../../release/node-version.js';
import type { Logger } from '../../util/interfaces/log.js';
import { canonicalHost, remoteOf } from '../../util/net/addresses.js';
import { checkOrigin } from './check.js';
import { tlsErrorText } from './error-texts.js';
import type { TlsSettings } from './settings.js';
import { TlsFiles } from './tls-files.js';
import type { Credentials } from './trust.js';
import { Verifier } from './verifier.js';

/** Timeout of a handshake, as in etcd. */
const HANDSHAKE_MS = 10_000;

export interface TlsServerOptions {
  readonly side: 'client' | 'peer';
  /** ALPN protocols, best first. A client without ALPN is accepted too. */
  readonly protocols: readonly string[];
  readonly log: Logger;
}

/** Does the TLS handshake of accepted connections, and refuses invalid certificates. */
export class TlsServer {
  /** Set by the owner. `certificateName` is the common name with --client-cert-auth, else ''. */
  onSecure: (socket: TLSSocket, certificateName: string) => void = (socket) => socket.destroy();
  readonly #settings: TlsSettings;
  readonly #options: TlsServerOptions;
  readonly #log: Logger;
  readonly #files: TlsFiles;
  readonly #verifier: Verifier;
  readonly #names = new Names();
  #current: Credentials;
  /** Connections that are neither accepted nor refused yet. */
  readonly #pending = new Set<Socket>();

  /** @throws TlsError for missing or invalid files */
  constructor(settings: TlsSettings, options: TlsServerOptions) {
    this.#settings = settings;
    this.#options = options;
    this.#log = options.log.with({ caller: 'base/env/tls/server.ts' });
    this.#files = new TlsFiles(settings, 'listener', this.#log);
    this.#verifier = new Verifier(this.#files, options.log);
    this.#current = this.#files.credentials;
  }

  /** Starts the handshake with the current files. Nothing may have been read from the socket. */
  accept(plain: Socket): void {
    this.#pending.add(plain);
    // The socket may fail before TLS handles its errors.
    plain.on('error', () => {});
    void this.#files.refresh().then(() => {
      if (this.#pending.delete(plain) && plain.readable) this.#shakeHands(plain);
      else plain.destroy();
    });
  }

  #shakeHands(plain: Socket): void {
    const { credentials } = this.#files;
    if (credentials !== this.#current) this.#log.info('reloaded TLS files', { 'cert-file': this.#settings.certFile });
    this.#current = credentials;
    const { trust } = credentials;
    const secureContext = needsContextPerConnection() ? credentials.newContext() : credentials.secureContext;
    const remote = remoteOf(plain);
    // A tls.Server would apply OpenSSL's verdict. Here `rejectUnauthorized` only tells a client that it lacks a certificate.
    const options = {
      isServer: true,
      secureContext,
      requestCert: trust !== null,
      rejectUnauthorized: trust !== null,
      ALPNProtocols: [...this.#options.protocols],
    };
    const socket = new TLSSocket(plain, options);
    this.#pending.add(socket);
    if (trust !== null) this.#verifier.follow(socket);
    const refuse = (error: string): void => {
      if (this.#pending.delete(socket)) this.#logRefusal(socket, remote, error);
      socket.destroy();
    };
    const timer = setTimeout(refuse, HANDSHAKE_MS, 'i/o timeout');
    // A client that disconnects, such as a port probe, was not refused.
    const failed = (err: NodeJS.ErrnoException): void =>
      err.code === 'ECONNRESET' ? void socket.destroy() : refuse(tlsErrorText(err));
    // Without a tls.Server, Node reports errors of TLS itself by the second event alone.
    socket.on('error', failed).on('_tlsError', failed);
    socket.once('close', () => {
      clearTimeout(timer);
      this.#pending.delete(socket);
    });
    socket.once('secure', () => {
      clearTimeout(timer);
      const accept = (name: string): void => {
        if (!socket.destroyed && this.#pending.delete(socket)) this.onSecure(socket, name);
      };
      if (trust === null) accept('');
      else this.#verify(socket).then(accept, (err: Error) => refuse(err.message));
    });
  }

  /** Closes connections within their handshake, and all later ones. */
  close(): void {
    this.onSecure = (socket) => socket.destroy();
    for (const socket of this.#pending) socket.destroy();
    this.#pending.clear();
    this.#names.close();
  }

  /** @returns the name for `onSecure`. @throws Error with the reason for a refusal */
  async #verify(socket: TLSSocket): Promise<string> {
    const settings = this.#settings;
    const leaf = this.#verifier.verifyPeer(socket, { usage: 'client' })[0]!;
    if (this.#options.side === 'peer' && !settings.skipClientSanVerification) {
      const why = await checkOrigin(leaf, canonicalHost(socket.remoteAddress ?? ''), this.#names);
      if (why !== null) throw new Error(why);
    }
    socket.authorized = true;
    return settings.clientCertAuth ? leaf.commonName : '';
  }

  #logRefusal(socket: TLSSocket, remote: string, error: string): void {
    this.#log.warn(`rejected connection on ${this.#options.side} endpoint`, {
      'remote-addr': remote,
      'server-name': socket.servername || '',
      ...namesOf(socket),
      error,
    });
  }
}

function namesOf(socket: TLSSocket): Record<string, string[]> {
  try {
    const { addresses, names } = altNames(new Certificate(presentedBy(socket)[0]!));
    return { 'ip-addresses': addresses, 'dns-names': names };
  } catch {
    // The certificate is missing or malformed, which the refusal says.
    return {};
  }
}
