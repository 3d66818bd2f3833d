/** HTTPS listener for HTTP/1.1 and HTTP/2: connections, client certificates and shutdown. */

import { constants } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { needsContextPerConnection } from '../../../base/release/node-version.js';
import { readAsStream } from '../../../base/util/net/http-over-tls.js';
import { containExceptions } from '../../util/contain-errors.js';
import type { CertificateAuthorities } from '../authn/index.js';
import type { ApiServer, Peer } from './api-server.js';
import { Http2 } from './http2.js';
import { memorySockets } from './memory-socket.js';

export interface ListenerOptions {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** PEM. */
  readonly cert: string;
  readonly key: string;
  /** Certificate authorities of clients, PEM. */
  readonly clientCa: string;
  readonly authorities: CertificateAuthorities;
  /** Further connections are closed at once. */
  readonly maxConnections: number;
  /** Timeout of the TLS handshake, then of a request's headers, in ms. Default 32 s, as in kube-apiserver. */
  readonly headersMs?: number;
}

/** Longer than clients keep idle connections (90 s), so that the client closes first. */
const IDLE_MS = 120_000;
/**
 * kube-apiserver's limit. It includes the handshake: of a thousand clients that connect at once, the last waits for the
 * signatures of all others.
 */
const HEADERS_MS = 32_000;
/**
 * Connections waiting to be accepted. With Node's default of 511 some would be reset when many clients connect at once.
 */
const BACKLOG = 4096;
/** Idle time before TCP keepalive probes, which detect dead clients. */
const PROBE_AFTER_MS = 30_000;
/** Time for clients to receive the last responses at shutdown. */
const LINGER_MS = 1000;
const HEADER_BYTES_MAX = 64 * 1024;

export class Listener {
  readonly #server: ReturnType<typeof createServer>;
  readonly #api: ApiServer;
  readonly #options: ListenerOptions;
  readonly #http2: Http2;
  /** Identity by connection, checked once. */
  readonly #peers = new WeakMap<Duplex, Peer>();
  readonly #sockets = new Set<Duplex>();
  /** All connections, including those still in the handshake. */
  readonly #connections = new Set<Duplex>();

  constructor(api: ApiServer, options: ListenerOptions) {
    this.#api = api;
    this.#options = options;
    this.#http2 = new Http2((request, response, socket) => void api.handle(request, response, this.#peerOf(socket)));
    const headersMs = options.headersMs ?? HEADERS_MS;
    const context = {
      cert: options.cert,
      key: options.key,
      // Sent to clients as accepted authorities. A certificate of another one gets a 401, not a broken connection.
      ca: options.clientCa,
      // A resumed session has lost the client's intermediate certificates, and a renegotiation could change its user.
      secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
      minVersion: 'TLSv1.2',
    } as const;
    this.#server = createServer(
      {
        ...context,
        requestCert: true,
        rejectUnauthorized: false,
        ALPNProtocols: ['h2', 'http/1.1'],
        handshakeTimeout: headersMs,
        headersTimeout: headersMs,
        connectionsCheckingInterval: Math.ceil(headersMs / 8),
        keepAlive: true,
        keepAliveInitialDelay: PROBE_AFTER_MS,
        noDelay: true,
        maxHeaderSize: HEADER_BYTES_MAX,
      },
      (request, response) => void api.handle(request, response, this.#peerOf(request.socket)),
    );
    if (needsContextPerConnection()) this.#server.on('connection', () => this.#server.setSecureContext(context));
    this.#server.keepAliveTimeout = IDLE_MS;
    this.#server.timeout = 0;
    this.#server.maxConnections = options.maxConnections;
    this.#server.on('upgrade', (request, socket, head) => void this.#upgrade(request, socket, head));
    this.#server.on('connection', (socket) => {
      this.#connections.add(socket);
      socket.on('close', () => this.#connections.delete(socket));
    });
    const http1 = this.#server.listeners('secureConnection');
    this.#server.removeAllListeners('secureConnection').on('secureConnection', (socket) => {
      containExceptions(socket, (err) => api.connectionFailed(err));
      if (socket.alpnProtocol === 'h2') return this.#http2.accept(socket);
      for (const serve of http1) serve.call(this.#server, socket);
      readAsStream(socket);
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    // Scanners and health checks without TLS are no error.
    this.#server.on('tlsClientError', (_, socket) => socket.destroy());
    this.#server.on('clientError', (err: NodeJS.ErrnoException, socket) => {
      // Clients keep spare connections open. An error sent on an unused one would be taken for the response to its
      // first request.
      if (err.code !== 'ERR_HTTP_REQUEST_TIMEOUT' && socket.writable)
        socket.end('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n');
      else socket.destroy();
    });
  }

  /** @returns the bound port */
  listen(): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      const { port, host } = this.#options;
      this.#server.listen({ port, host, backlog: BACKLOG }, () => {
        this.#server.removeListener('error', reject);
        // Accepting may fail when file descriptors run out. The server must survive that.
        this.#server.on('error', () => {});
        resolve((this.#server.address() as AddressInfo).port);
      });
    });
  }

  /** Connects a client in this process, without a socket or TLS. @param peer who it is */
  connect(peer: Peer): Duplex {
    const [client, server] = memorySockets();
    this.serve(server, peer);
    return client;
  }

  /** Serves the other end of a connection that has no socket. */
  serve(connection: Duplex, peer: Peer): void {
    this.#peers.set(connection, peer);
    // Emitted by Node after a handshake: from here on the connection is like any other.
    this.#server.emit('secureConnection', connection as TLSSocket);
  }

  /** Stops accepting connections and waits up to `graceMs` for active requests. */
  async stop(graceMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    const http2 = this.#http2.stop(graceMs + LINGER_MS);
    await this.#api.stop(graceMs);
    // Flush first: destroying the connection would truncate its last response.
    for (const socket of this.#sockets) socket.end();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const late = new Promise<void>((done) => {
      timer = setTimeout(done, LINGER_MS);
    });
    await Promise.race([closed, late]);
    clearTimeout(timer);
    for (const socket of this.#connections) socket.destroy();
    await Promise.all([closed, http2]);
  }

  #peerOf(socket: Duplex): Peer {
    const known = this.#peers.get(socket);
    if (known !== undefined) return known;
    const peer = { certificate: this.#options.authorities.identifyPeer(socket as TLSSocket) };
    this.#peers.set(socket, peer);
    return peer;
  }

  /** Handles an upgrade request in the normal pipeline, since most are answered with a Status. */
  async #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    socket.on('error', () => socket.destroy());
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket as Socket);
    response.on('finish', () => socket.end());
    const release = (): void => response.detachSocket(socket as Socket);
    await this.#api.handle(request, response, this.#peerOf(socket), { socket, head, release });
  }
}
