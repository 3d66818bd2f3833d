/** HTTP and HTTPS listeners of the ingress controller. */
import type { IncomingMessage, Server } from 'node:http';
import { createServer, ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { SecureContext } from 'node:tls';
import type { KeyAndCertificate } from '../../../../base/pki/certificate.js';
import { readAsStream } from '../../../../base/util/net/http-over-tls.js';
import { containExceptions } from '../../../util/contain-errors.js';
import type { Incoming } from './ingress-proxy.js';

/** Timeout of idle client connections, as in other ingress controllers. */
const IDLE_MS = 75_000;

export interface ServerTls {
  /** Certificate for clients that name no host. */
  readonly fallback: KeyAndCertificate;
  /** @param host in lower case */
  contextFor(host: string): SecureContext;
}

export class IngressServer {
  readonly #server: Server;
  readonly #handle: (incoming: Incoming) => void;
  readonly #secure: boolean;
  readonly #sockets = new Set<Duplex>();

  /** @param tls absent for plain HTTP */
  constructor(handle: (incoming: Incoming) => void, onException: (error: unknown) => void, tls?: ServerTls) {
    this.#handle = handle;
    this.#secure = tls !== undefined;
    this.#server =
      tls === undefined
        ? createServer()
        : createSecureServer({
            ...tls.fallback,
            ALPNProtocols: ['http/1.1'],
            SNICallback: (host, done) => {
              try {
                done(null, tls.contextFor(host.toLowerCase()));
              } catch (err) {
                done(err as Error);
              }
            },
          });
    this.#server.keepAliveTimeout = IDLE_MS;
    // Uploads may take any time.
    this.#server.requestTimeout = 0;
    this.#server.on('request', (request, response) => this.#handle({ request, response, secure: this.#secure }));
    this.#server.on('upgrade', (request, socket, head) => this.#upgrade(request, socket, head));
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    this.#server.on(this.#secure ? 'secureConnection' : 'connection', (socket: Duplex) => {
      containExceptions(socket, onException);
      readAsStream(socket);
    });
    this.#server.on('tlsClientError', (_, socket) => socket.destroy());
  }

  /** @returns the first available port; 0 picks one @throws the system's error for the last port */
  async listen(address: string, ports: readonly number[]): Promise<number> {
    let reason: unknown;
    for (const port of ports) {
      try {
        await new Promise<void>((resolve, reject) => {
          this.#server.once('error', reject);
          this.#server.listen(port, address, () => {
            this.#server.removeListener('error', reject);
            resolve();
          });
        });
        return (this.#server.address() as AddressInfo).port;
      } catch (err) {
        reason = err;
      }
    }
    throw reason;
  }

  /** Stops listening, and closes connections even with requests in flight. */
  async stop(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    socket.on('error', () => socket.destroy());
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket as Socket);
    response.on('finish', () => socket.end());
    this.#handle({ request, response, secure: this.#secure, upgrade: { socket, head } });
  }
}
