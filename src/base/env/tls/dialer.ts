import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { connectTls } from '../../pki/x509/connect.js';
import type { Logger } from '../../util/interfaces/log.js';
import type { TlsSettings } from './settings.js';
import { TlsFiles } from './tls-files.js';
import { Verifier } from './verifier.js';

/** ALPN protocols of connections between members, best first. Those of etcd speak HTTP. */
export const PEER_PROTOCOLS = ['keel-peer', 'http/1.1'];

/** Connects to other members over TLS, with this member's certificate. */
export class TlsDialer {
  readonly #files: TlsFiles;
  readonly #verifier: Verifier;

  /** @throws TlsError for missing or invalid files */
  constructor(settings: TlsSettings, log: Logger) {
    this.#files = new TlsFiles(settings, 'dialer', log);
    this.#verifier = new Verifier(this.#files, log);
  }

  /** Looks for replaced files. Call it before each `connect`. */
  refresh(): Promise<void> {
    return this.#files.refresh();
  }

  connect(to: ConnectionOptions & { host: string }): TLSSocket {
    const { secureContext, trust } = this.#files.credentials;
    const options = {
      ...to,
      servername: this.#files.settings.serverName,
      secureContext,
      ALPNProtocols: PEER_PROTOCOLS,
    };
    const socket = connectTls(options, trust && this.#verifier);
    if (trust !== null) this.#verifier.follow(socket);
    return socket.setNoDelay(true);
  }
}
