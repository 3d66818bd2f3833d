import { RealEnv } from '../../base/env/real-env.js';
import { CertificateExpiries } from '../../base/env/tls/index.js';
import type { LogFields, Logger } from '../../base/util/interfaces/log.js';
import { nullLogger } from '../../base/util/interfaces/log.js';
import { ANONYMOUS, ask, WaitingPort } from '../peer/index.js';
import type { TlsOptions } from './listeners.js';
import { reservePeerPorts } from './listeners.js';

const ASK_TIMEOUT_MS = 10_000;

/** A peer port without a member behind it. It tests whether a member with these settings could reach its peers, and be reached by them. */
export class PeerProbe {
  /** The URLs with the ports that were bound. */
  urls: readonly string[] = [];
  /** Why the last TLS handshake at this port has failed; '' if none has. */
  lastRefusal = '';
  /** The peer URLs of each member that has connected, by its cluster's ID. */
  readonly #dialers = new Map<bigint, Set<string>>();
  readonly #env: RealEnv;
  readonly #port: WaitingPort;
  readonly #expiries = new CertificateExpiries(nullLogger);

  private constructor() {
    const warn = (_: string, fields: LogFields = {}): void => {
      if (fields['remote-addr'] !== undefined) this.lastRefusal = `${fields['remote-addr']}: ${fields.error}`;
    };
    const log: Logger = { ...nullLogger, warn, with: () => log };
    this.#env = new RealEnv({ log });
    this.#port = new WaitingPort(this.#env, {
      onRequest: (_kind, _body, reply) => reply(null, { clusterId: '0' }),
      onDialed: ({ clusterId, peerUrls }) => {
        this.#dialers.set(clusterId, (this.#dialers.get(clusterId) ?? new Set()).add(String(peerUrls)));
      },
    });
  }

  /**
   * @param dataDir directory in which the certificate of `tls.auto` is stored
   * @throws ListenError, TlsError, or ConfigError for a URL
   */
  static async open(listenUrls: readonly string[], tls: TlsOptions, dataDir: string): Promise<PeerProbe> {
    const probe = new PeerProbe();
    try {
      const { addresses, urls } = await reservePeerPorts(probe.#env, listenUrls, tls, dataDir, probe.#expiries);
      probe.urls = urls;
      await new Promise<void>((done, fail) => probe.#port.listen(addresses, (err) => (err ? fail(err) : done())));
      return probe;
    } catch (err) {
      await probe.close();
      throw err;
    }
  }

  /** Asks a member for its cluster's ID. @throws Error with the reason why the member cannot be reached */
  clusterIdAt(peerUrls: readonly string[]): Promise<bigint> {
    return new Promise((resolve, reject) => {
      ask(this.#env, ANONYMOUS, peerUrls, { kind: 'members', body: {}, timeoutMs: ASK_TIMEOUT_MS }, (err, body) =>
        err === null
          ? resolve(BigInt(`0x${(body as { clusterId: string }).clusterId}`))
          : reject(new Error(err.message.replace(/^peer: /, ''))),
      );
    });
  }

  /** Counts the members of a cluster that have connected to this port. They connect once the port's URL is in their member list. */
  dialersOf(clusterId: bigint): number {
    return this.#dialers.get(clusterId)?.size ?? 0;
  }

  close(): Promise<void> {
    this.#expiries.close();
    this.#port.close();
    return new Promise((done) => this.#env.close(done));
  }
}
