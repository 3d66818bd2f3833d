import { randomInt } from 'node:crypto';
import * as net from 'node:net';
import type { TLSSocket } from 'node:tls';
import { Names } from '../dns/name-lookup.js';
import { trustIn } from '../pki/authorities.js';
import { connectTls } from '../pki/x509/connect.js';
import type { Conn, IoError, Net, NetListener } from '../util/interfaces/env.js';
import { isEveryAddress, remoteOf } from '../util/net/addresses.js';
import { CLOSING_SOON } from '../util/net/closing-soon.js';
import { isTlsHandshake, readHead } from '../util/net/read-head.js';
import { DeferredConn } from './deferred-conn.js';
import type { TlsDialer, TlsServer } from './tls/index.js';
import { tlsErrorText } from './tls/index.js';

/** High-water mark: unsent bytes of a connection above which `write` returns false. */
const PENDING_BYTES_MAX = 1 << 20;
/** Bytes up to which copying the chunks of a write into one costs less than queueing each in Node's stream. */
const JOINED_BYTES_MAX = 4 << 10;
/** TCP keepalive as in etcd's listeners, to detect a peer whose machine is gone. */
const TCP_KEEPALIVE_MS = 30_000;

/** Node gives up on one address of a name before it tries the next. Its default of 250 ms is too short for a high-latency link. */
const NEXT_ADDRESS_MS = 2000;

/** Prefix of an address to dial over TLS. */
const OVER_TLS = 'tls://';

/** TCP and TLS with node:net and node:tls. */
export class RealNet implements Net {
  readonly #reserved = new Map<string, Reservation>();
  readonly #names: Names;
  #dialer: TlsDialer | null = null;
  #acceptsPlaintext = false;
  #localAddress = '';

  constructor(names = new Names()) {
    this.#names = names;
  }

  /** Sets the dialer of `tls://` addresses. Default: no certificate, and the system's authorities. */
  dialWith(dialer: TlsDialer): void {
    this.#dialer = dialer;
  }

  /** Sets the source address of later dials. With '', which is the default, the kernel chooses it. */
  dialFrom(localAddress: string): void {
    this.#localAddress = localAddress;
  }

  acceptPlaintext(accepts: boolean): void {
    this.#acceptsPlaintext = accepts;
  }

  /**
   * Binds an address before `listen`, so that a member whose port is in use fails before it changes any data. Connections
   * wait for `listen`.
   * @param server does TLS on accepted connections; null for none
   */
  reserve(address: string, cb: (err: Error | null, address: string) => void, server: TlsServer | null = null): void {
    const reservation: Reservation = new Reservation(server, () =>
      this.#reserved.set(reservation.address, reservation),
    );
    bind(
      address,
      (socket) => reservation.take(socket),
      (err, listener) => {
        if (err !== null || listener === null) return cb(err, '');
        reservation.listener = listener;
        this.#reserved.set(listener.address, reservation);
        cb(null, listener.address);
      },
    );
  }

  /** Releases reserved addresses that were never listened on, and ends all look-ups. */
  release(cb: () => void): void {
    this.#names.close();
    const left = [...this.#reserved.values()];
    this.#reserved.clear();
    let open = left.length;
    if (open === 0) return cb();
    for (const reservation of left) {
      reservation.drop();
      reservation.close(() => {
        if (--open === 0) cb();
      });
    }
  }

  listen(
    address: string,
    onConn: (conn: Conn) => void,
    cb: (err: Error | null, listener: NetListener | null) => void,
  ): void {
    const accept = (socket: net.Socket): void => onConn(new TcpConn(socket, ''));
    const reservation = this.#reserved.get(address);
    if (reservation !== undefined) {
      this.#reserved.delete(address);
      setImmediate(() => {
        cb(null, reservation);
        reservation.open(accept, () => this.#acceptsPlaintext);
      });
      return;
    }
    bind(address, accept, cb);
  }

  lookup(host: string, cb: (addresses: string[]) => void): void {
    void this.#names.lookup(host).then(
      (addresses) => setImmediate(cb, addresses),
      () => setImmediate(cb, []),
    );
  }

  dial(address: string): Conn {
    const isSecure = address.startsWith(OVER_TLS);
    const { host = 'localhost', port } = splitAddress(isSecure ? address.slice(OVER_TLS.length) : address);
    const to = { host, port, ...this.#routeTo(host), autoSelectFamilyAttemptTimeout: NEXT_ADDRESS_MS };
    if (!isSecure) return new TcpConn(net.connect({ ...to, noDelay: true }), 'connect');
    const dialer = this.#dialer;
    if (dialer === null) return new TcpConn(connectTls(to, trustIn(undefined)), 'secureConnect');
    return new DeferredConn(dialer.refresh(), () => new TcpConn(dialer.connect(to), 'secureConnect'));
  }

  /** A socket that is bound to a source address reaches only addresses of the same family. */
  #routeTo(host: string): { lookup: net.LookupFunction; localAddress?: string } {
    const localAddress = this.#localAddress;
    const family = net.isIP(localAddress);
    const isOtherFamily = net.isIP(host) !== 0 && net.isIP(host) !== family;
    if (localAddress === '' || isOtherFamily) return { lookup: this.#names.forSockets };
    const lookup: net.LookupFunction = (name, _options, cb) => {
      const choose = (found: string[]): void => {
        const usable = found.filter((address) => net.isIP(address) === family);
        if (usable.length === 0) return cb(new Error(`${name} has no address in the family of ${localAddress}`), '');
        // Node tries only one address with a bound socket. A random choice lets the next dial reach another.
        cb(null, usable[randomInt(usable.length)]!, family);
      };
      this.#names.lookup(name).then(choose, (err: Error) => cb(err, ''));
    };
    return { lookup, localAddress };
  }
}

class Reservation implements NetListener {
  listener: NetListener | null = null;
  readonly #held: net.Socket[] = [];
  #accept: ((socket: net.Socket) => void) | null = null;
  readonly #server: TlsServer | null;
  readonly #reserveAgain: () => void;

  constructor(server: TlsServer | null, reserveAgain: () => void) {
    this.#server = server;
    this.#reserveAgain = reserveAgain;
  }

  get address(): string {
    return this.listener?.address ?? '';
  }

  /** Also closes connections within their TLS handshake, which would keep the process alive. */
  close(cb: () => void = () => {}): void {
    this.#server?.close();
    if (this.listener === null) cb();
    else this.listener.close(cb);
  }

  handBack(): void {
    this.#accept = null;
    // A handshake that ends before the next `listen` has no owner. Its dialer tries again.
    if (this.#server !== null) this.#server.onSecure = (socket) => socket.destroy();
    this.#reserveAgain();
  }

  take(socket: net.Socket): void {
    if (this.#accept !== null) return this.#accept(socket);
    // The socket may fail before it has an owner.
    socket.on('error', () => {});
    this.#held.push(socket);
  }

  open(accept: (socket: net.Socket) => void, acceptsPlaintext: () => boolean): void {
    const server = this.#server;
    this.#accept = accept;
    if (server !== null) {
      server.onSecure = accept;
      this.#accept = (socket) => (acceptsPlaintext() ? acceptEither(server, socket) : server.accept(socket));
    }
    for (const socket of this.#held.splice(0)) if (!socket.destroyed) this.#accept(socket);
  }

  drop(): void {
    for (const socket of this.#held.splice(0)) socket.destroy();
    this.#accept = (socket) => socket.destroy();
  }
}

/** Hands a connection to the present owner of a TLS port, with a handshake only if the dialer begins one. */
function acceptEither(server: TlsServer, socket: net.Socket): void {
  socket.on('error', () => {});
  const handOn = (head: Buffer): void => {
    if (isTlsHandshake(head)) return server.accept(socket);
    server.onSecure(socket as TLSSocket, '');
    socket.resume();
  };
  readHead(socket, (head) => head.length >= 3 && (() => handOn(head)));
}

function bind(
  address: string,
  accept: (socket: net.Socket) => void,
  cb: (err: Error | null, listener: NetListener | null) => void,
): void {
  const { host, port } = splitAddress(address);
  const server = net.createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: TCP_KEEPALIVE_MS }, accept);
  const refused = (err: Error): void => cb(err, null);
  server.once('error', refused);
  // Without a host Node listens on both families, or on IPv4 where the machine has no IPv6.
  const where = isEveryAddress(host ?? '') ? { port } : { host, port };
  // In a worker of node:cluster, a port that is not exclusive would be shared with the members of other workers.
  server.listen({ ...where, exclusive: true }, () => {
    server.off('error', refused);
    // An accept fails when file descriptors run out. The listener survives.
    server.on('error', () => {});
    cb(null, new TcpListener(server));
  });
}

class TcpListener implements NetListener {
  readonly address: string;
  readonly #server: net.Server;

  constructor(server: net.Server) {
    this.#server = server;
    const { address, port, family } = server.address() as net.AddressInfo;
    this.address = family === 'IPv6' ? `[${address}]:${port}` : `${address}:${port}`;
  }

  /** Stops accepting. Open connections stay. */
  close(cb: () => void = () => {}): void {
    // Node's callback would wait for the end of all connections.
    this.#server.close();
    setImmediate(cb);
  }
}

class TcpConn implements Conn {
  readonly remote: string;
  onOpen: (() => void) | null = null;
  onData: ((chunk: Buffer) => void) | null = null;
  onClose: ((err: IoError | null) => void) | null = null;
  onDrain: (() => void) | null = null;
  onClosingSoon?: () => void;
  readonly #socket: net.Socket;
  #err: IoError | null = null;
  #held = false;
  #isOver = false;

  /** @param opened event after which bytes can be sent; '' if they already can */
  constructor(socket: net.Socket, opened: '' | 'connect' | 'secureConnect') {
    this.#socket = socket;
    this.remote = remoteOf(socket);
    let isOpen = opened === '';
    if (opened !== '') {
      socket.on(opened, () => {
        // The server's certificate was refused.
        if (socket.destroyed) return;
        isOpen = true;
        this.onOpen?.();
      });
    }
    socket.on('data', (chunk) => isOpen && this.onData?.(chunk));
    socket.on('drain', () => {
      if (!this.#held) return;
      this.#held = false;
      this.onDrain?.();
    });
    socket.on(CLOSING_SOON, () => this.onClosingSoon?.());
    socket.on('error', (err) => {
      this.#err = err as Error as IoError;
      // For a name with several addresses, each has its own error.
      if (err instanceof AggregateError) err.message = err.errors.map((one: Error) => one.message).join('; ');
      // With TLS 1.3, the alert for a refused certificate arrives after the handshake has ended here.
      const isOfTls = !isOpen || this.#err.code?.startsWith('ERR_SSL_');
      if (isOfTls && opened === 'secureConnect') this.#err.message = tlsErrorText(this.#err);
      this.#over();
    });
    // Peers do not half-close. Node emits 'close' some turns later, and writes until then would be lost silently.
    socket.on('end', () => {
      // During a handshake the socket reports the failure itself.
      if (socket.destroyed) return;
      socket.destroy();
      this.#over();
    });
    socket.on('close', () => this.#over());
  }

  #over(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.onClose?.(this.#err);
  }

  write(chunks: Buffer[]): boolean {
    const socket = this.#socket;
    if (socket.destroyed) return false;
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
    if (chunks.length === 1) {
      socket.write(chunks[0] as Buffer);
    } else if (bytes <= JOINED_BYTES_MAX) {
      socket.write(Buffer.concat(chunks, bytes));
    } else {
      // Sends all chunks with one writev.
      socket.cork();
      for (const chunk of chunks) socket.write(chunk);
      socket.uncork();
    }
    if (socket.writableLength <= PENDING_BYTES_MAX) return true;
    this.#held = true;
    return false;
  }

  get pendingBytes(): number {
    return this.#socket.writableLength;
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

/** Splits `[::1]:2380` or `localhost:2380`. An empty host means all interfaces. */
function splitAddress(address: string): { host: string | undefined; port: number } {
  const colon = address.lastIndexOf(':');
  const port = Number(address.slice(colon + 1));
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  return { host: host === '' ? undefined : host, port };
}
