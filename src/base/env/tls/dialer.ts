import type { ConnectionOptions, SecureContextOptions, TLSSocket } from 'node:tls';
import { connectTls } from '../../pki/x509/connect.js';
import type { Logger } from '../../util/interfaces/log.js';
import { checkAllowed } from './check.js';
import type { FileSource } from './files.js';
import { readAuthorities, readPair } from './files.js';
import { RevokedList } from './revoked-list.js';
import type { TlsSettings } from './settings.js';
import { checkSettings } from './settings.js';
import type { Credentials } from './trust.js';
import { credentialsOf } from './trust.js';
import { Watched } from './watched.js';

/** ALPN protocols of connections between members, best first. Those of etcd speak HTTP. */
export const PEER_PROTOCOLS = ['keel-peer', 'http/1.1'];

/** Connects to other members over TLS, with this member's certificate. */
export class TlsDialer {
  readonly #settings: TlsSettings;
  readonly #options: Watched<DialOptions>;
  /** Made at the first connection after a change: most members never dial over TLS. */
  #made: (Credentials & { readonly from: DialOptions }) | null = null;
  readonly #revoked: RevokedList;

  /** @throws TlsError for missing or invalid files */
  constructor(settings: TlsSettings, log: Logger) {
    checkSettings(settings);
    this.#settings = settings;
    const warn = (err: Error): void =>
      log.warn('failed to reload TLS files; the previous ones stay in use', { error: err.message });
    this.#revoked = new RevokedList(settings.crlFile, warn);
    const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile } = settings;
    const files = [certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile];
    this.#options = new Watched(files, (source) => dialOptions(settings, source), warn);
  }

  /** Looks for replaced files. Call it before each `connect`. */
  async refresh(): Promise<void> {
    await Promise.all([this.#options.refresh(), this.#revoked.refresh()]);
  }

  connect(to: ConnectionOptions & { host: string }): TLSSocket {
    const from = this.#options.get();
    if (this.#made?.from !== from) this.#made = { from, ...credentialsOf(from, !this.#settings.selfSigned) };
    const { secureContext, trust } = this.#made;
    return connectTls(
      { ...to, servername: this.#settings.serverName, secureContext, ALPNProtocols: PEER_PROTOCOLS },
      trust,
      (chain) => checkAllowed(this.#settings, chain[0]!) ?? this.#revoked.check(chain),
    ).setNoDelay(true);
  }
}

type DialOptions = SecureContextOptions & { ca?: Buffer };

function dialOptions(settings: TlsSettings, source: FileSource): DialOptions {
  const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, ciphers, minVersion, maxVersion } = settings;
  return {
    minVersion,
    maxVersion,
    ...(clientCertFile === '' ? readPair(certFile, keyFile, source) : readPair(clientCertFile, clientKeyFile, source)),
    ...readAuthorities(trustedCaFile, source),
    ...(ciphers === '' ? {} : { ciphers }),
  };
}
