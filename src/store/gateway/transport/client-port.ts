import type { Server as HttpServer } from 'node:http';
import * as net from 'node:net';
import { CLOSING_SOON } from '../../../base/util/net/closing-soon.js';
import { readAsStream } from '../../../base/util/net/http-over-tls.js';
import { readHead } from '../../../base/util/net/read-head.js';
import { rememberBelowTls } from '../../../base/util/net/tcp-reset.js';
import { maxFiles } from '../metrics/process.js';
import { closeAfterResponse } from './node-http.js';

/** A connection that can be closed gracefully. */
export interface Drainable {
  /** Tells the client to send no further requests, and closes the connection after those that it has sent. Idempotent. */
  drain(): void;
}

/** Servers for the connections of a client port. */
export interface PortServers {
  /** Called when a connection is accepted, before its first bytes. */
  readonly connecting?: () => void;
  /**
   * Serves HTTP/2 (gRPC), chosen by ALPN or by its preface. Null: not served on this port.
   * @param certificateName name in the client's certificate; '' if none is verified
   */
  readonly acceptHttp2: ((socket: net.Socket, certificateName: string) => Drainable) | null;
  /** Serves HTTP/1.1. Null: the port serves gRPC alone. */
  readonly http1: HttpServer | null;
}

/** Wraps accepted connections in TLS, and drops clients that fail the handshake. */
export interface TlsAcceptor {
  /** Set by the port, to receive connections after the handshake. */
  onSecure(socket: net.Socket & { readonly alpnProtocol: string | false | null }, certificateName: string): void;
  accept(socket: net.Socket): void;
}

/** First bytes of every HTTP/2 client (RFC 9113 section 3.4). */
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
/** First byte of a TLS connection: a handshake record. No plain request starts with it. */
const TLS_HANDSHAKE = 0x16;
/** Connections that may wait until the member serves. More are closed. */
const WAITING_MAX = 1024;
/** Connections that the system queues until they are accepted. Node's default is 511; the system may allow less. */
const BACKLOG = 4096;
const TCP_KEEPALIVE_MS = 30_000;
/** File descriptors that are reserved for files, peers and monitoring, as in etcd. Clients cannot use them. */
const RESERVED_FILES = 150;
/** File descriptors that a member needs besides LevelDB's tables: for Node itself, the log, the value files and the peers. */
const OWN_FILES = 90;
/** LevelDB uses up to a fifth of the open-file limit for its tables, and at most this many files. */
const TABLE_FILES_MAX = 1000;
const CONNECTIONS_MIN = 64;

/** Returns the maximum number of client connections that leaves the store enough file descriptors under the open-file limit. */
export function connectionsMax(filesMax: number): number {
  const needed = OWN_FILES + Math.min(TABLE_FILES_MAX, Math.floor(filesMax / 5));
  return Math.max(filesMax - Math.max(RESERVED_FILES, needed), CONNECTIONS_MIN);
}

/** Number of connections on all client ports, which share the open-file limit of the process. */
let connections = 0;

/**
 * Client port that gRPC and HTTP/1.1 share: the first bytes of a connection show the protocol. It listens before the
 * member is ready, so that a port in use is reported at once, and passes connections on after `serve`.
 */
export class ClientPort {
  readonly #server: net.Server;
  /** The accepted sockets, with the times at which each was accepted, and at which `drain` has first found it old enough. */
  readonly #open = new Map<net.Socket, { readonly openedAt: number; drainedAt: number | null }>();
  /** The connections whose protocol is known. Their sockets may be TLS sockets. */
  readonly #served = new Set<{ readonly servedAt: number; readonly connection: Drainable }>();
  #waiting: net.Socket[] = [];
  #servers: PortServers | null = null;
  readonly #tls: TlsAcceptor | null;
  #beside: ClientPort | null = null;
  readonly #connectionsMax = connectionsMax(maxFiles());

  private constructor(server: net.Server, tls: TlsAcceptor | null) {
    this.#server = server;
    this.#tls = tls;
    if (tls !== null) tls.onSecure = (socket, name) => this.#secured(socket, socket.alpnProtocol, name);
  }

  /**
   * Starts to listen.
   * @param where options of net.Server.listen
   * @param tls for TLS connections; default: plain ones
   */
  static listen(where: net.ListenOptions, tls: TlsAcceptor | null = null): Promise<ClientPort> {
    return new Promise((resolve, reject) => {
      const server = net.createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: TCP_KEEPALIVE_MS });
      const port = new ClientPort(server, tls);
      server.on('connection', (socket) => port.#connected(socket));
      server.once('error', reject);
      // Listen exclusively, or a worker of node:cluster would share the port with the members of other workers.
      server.listen({ backlog: BACKLOG, ...where, exclusive: true }, () => {
        server.off('error', reject);
        // An accept can fail when file descriptors run out. The listener continues.
        server.on('error', () => {});
        resolve(port);
      });
    });
  }

  /**
   * Opens a second port at the same address: a TLS port beside a plain port, or the reverse. The first byte of a connection shows
   * which port it belongs to.
   */
  openBeside(tls: TlsAcceptor | null): ClientPort {
    this.#beside = new ClientPort(this.#server, tls);
    return this.#beside;
  }

  /** Address as `host:port`, or the path of a socket file. */
  get address(): string {
    const at = this.#server.address();
    if (at === null) return '';
    if (typeof at === 'string') return at;
    return at.family === 'IPv6' ? `[${at.address}]:${at.port}` : `${at.address}:${at.port}`;
  }

  get port(): number {
    const at = this.#server.address();
    return at === null || typeof at === 'string' ? 0 : at.port;
  }

  serve(servers: PortServers): void {
    this.#servers = servers;
    for (const socket of this.#waiting.splice(0)) if (!socket.destroyed) this.#begin(socket);
  }

  /** Accepts no more connections, and closes those that still wait. */
  stopAccepting(): void {
    this.#server.close();
    for (const socket of this.#waiting.splice(0)) socket.destroy();
  }

  /** Closes all remaining connections. */
  destroy(): void {
    this.stopAccepting();
    for (const socket of this.#open.keys()) socket.destroy();
  }

  /** Asks the connections of at least this age to close. A later call closes those that are still open `graceMs` after that. */
  drain(ageMs: number, graceMs: number): void {
    const now = performance.now();
    for (const { servedAt, connection } of this.#served) if (now - servedAt >= ageMs) connection.drain();
    for (const [socket, times] of this.#open) {
      if (now - times.openedAt < ageMs) continue;
      times.drainedAt ??= now;
      if (now - times.drainedAt >= graceMs) socket.destroy();
    }
  }

  #connected(socket: net.Socket): void {
    if (connections >= this.#connectionsMax) return void socket.destroy();
    connections++;
    this.#open.set(socket, { openedAt: performance.now(), drainedAt: null });
    this.#servers?.connecting?.();
    socket.once('close', () => {
      connections--;
      this.#open.delete(socket);
    });
    socket.on('error', () => socket.destroy());
    if (this.#servers !== null) this.#begin(socket);
    else if (this.#waiting.length < WAITING_MAX) this.#waiting.push(socket);
    else socket.destroy();
  }

  #begin(socket: net.Socket): void {
    const beside = this.#beside;
    if (beside === null) return this.#enter(socket);
    readHead(socket, ([first]) => {
      if (first === undefined) return false;
      return () =>
        (first === TLS_HANDSHAKE) === (this.#tls !== null) ? this.#enter(socket) : beside.#connected(socket);
    });
  }

  #enter(socket: net.Socket): void {
    if (this.#tls === null) return this.#sniff(socket, '');
    rememberBelowTls(socket);
    this.#tls.accept(socket);
  }

  #secured(socket: net.Socket, protocol: string | false | null, certificateName: string): void {
    if (protocol === 'h2' || protocol === 'http/1.1') this.#handOn(socket, protocol === 'h2', certificateName);
    else this.#sniff(socket, certificateName);
  }

  #sniff(socket: net.Socket, certificateName: string): void {
    readHead(socket, (head) => {
      const length = Math.min(head.length, PREFACE.length);
      const differs = head.compare(PREFACE, 0, length, 0, length) !== 0;
      if (length === 0 || (!differs && length < PREFACE.length)) return false;
      // A wrong HTTP/2 preface is neither HTTP/2 nor a valid HTTP/1 request.
      if (differs && head.toString('latin1', 0, 4) === 'PRI ') return () => socket.destroy();
      return () => this.#handOn(socket, !differs, certificateName);
    });
  }

  #handOn(socket: net.Socket, isHttp2: boolean, certificateName: string): void {
    const { acceptHttp2 = null, http1 = null } = this.#servers ?? {};
    if (isHttp2 && acceptHttp2 !== null) {
      this.#track(socket, acceptHttp2(socket, certificateName));
    } else if (isHttp2 || http1 === null) {
      socket.destroy();
    } else {
      this.#track(socket, { drain: () => closeAfterResponse(socket) });
      http1.emit('connection', socket);
      if ('encrypted' in socket) readAsStream(socket);
      // The 'readable' listener had paused the flow.
      socket.resume();
    }
  }

  #track(socket: net.Socket, connection: Drainable): void {
    if (socket.destroyed) return;
    const served = { servedAt: performance.now(), connection };
    this.#served.add(served);
    socket.once(CLOSING_SOON, () => connection.drain());
    socket.once('close', () => this.#served.delete(served));
  }
}
