/** Sockets of a DNS server: UDP and TCP on one port. */
import type { Socket as DatagramSocket } from 'node:dgram';
import { createSocket } from 'node:dgram';
import type { AddressInfo, Server, Socket } from 'node:net';
import { createServer, isIPv6 } from 'node:net';
import { containExceptions } from '../../../util/contain-errors.js';
import { FrameReader, frame } from './frames.js';

export type Respond = (message: Buffer, transport: 'udp' | 'tcp') => Promise<Buffer | undefined>;

export interface Listening {
  readonly address: string;
  readonly port: number;
}

const CONNECTIONS_MAX = 256;
const IDLE_MS = 10_000;
/** Queries in flight on one connection. At this limit reading pauses. */
const UNDER_WAY_MAX = 64;
/** Attempts to find a port that is free for both TCP and UDP. */
const PICKS = 20;

export class DnsServer {
  readonly #respond: Respond;
  readonly #onError: (error: Error) => void;
  readonly #streams = new Set<Socket>();
  #tcp: Server | undefined;
  #udp: DatagramSocket | undefined;

  constructor(respond: Respond, onError: (error: Error) => void) {
    this.#respond = respond;
    this.#onError = onError;
  }

  /** Listens at the first available place; port 0 picks one. @throws the system's error for the last place */
  async listen(places: readonly Listening[]): Promise<Listening> {
    let reason: unknown;
    for (const { address, port } of places) {
      for (let pick = 0; pick < (port === 0 ? PICKS : 1); pick++) {
        try {
          return await this.#bind(address, port);
        } catch (err) {
          reason = err;
        }
      }
    }
    throw reason;
  }

  async stop(): Promise<void> {
    for (const socket of this.#streams) socket.destroy();
    const [tcp, udp] = [this.#tcp, this.#udp];
    this.#tcp = undefined;
    this.#udp = undefined;
    await Promise.all([
      tcp && new Promise<void>((resolve) => tcp.close(() => resolve())),
      udp && new Promise<void>((resolve) => udp.close(resolve)),
    ]);
  }

  async #bind(address: string, wanted: number): Promise<Listening> {
    const tcp = createServer((socket) => this.#serve(socket));
    tcp.maxConnections = CONNECTIONS_MAX;
    await new Promise<void>((resolve, reject) => void tcp.once('error', reject).listen(wanted, address, resolve));
    const { port } = tcp.address() as AddressInfo;
    const udp = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
    try {
      await new Promise<void>((resolve, reject) => void udp.once('error', reject).bind(port, address, resolve));
    } catch (err) {
      tcp.close();
      udp.close();
      throw err;
    }
    tcp.removeAllListeners('error').on('error', this.#onError);
    udp.removeAllListeners('error').on('error', this.#onError);
    udp.on('message', (message, { port: from, address: host }) => {
      // Sending an answer to port 0 would throw.
      if (from === 0) return;
      void this.#answer(message, 'udp').then((answer) => {
        // The server may have been closed meanwhile.
        if (answer !== undefined && this.#udp === udp) udp.send(answer, from, host, () => {});
      });
    });
    this.#tcp = tcp;
    this.#udp = udp;
    return { address, port };
  }

  #serve(socket: Socket): void {
    this.#streams.add(socket);
    containExceptions(socket, (err) => this.#onError(err as Error));
    let underWay = 0;
    const reader = new FrameReader((message) => {
      if (++underWay >= UNDER_WAY_MAX) socket.pause();
      void this.#answer(message, 'tcp').then((answer) => {
        if (--underWay < UNDER_WAY_MAX) socket.resume();
        if (answer === undefined) socket.destroy();
        else if (socket.writable) socket.write(frame(answer));
      });
    });
    socket.setTimeout(IDLE_MS, () => socket.destroy());
    socket.on('data', (chunk) => reader.push(chunk));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#streams.delete(socket));
  }

  async #answer(message: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    try {
      return await this.#respond(message, transport);
    } catch (err) {
      this.#onError(err as Error);
      return undefined;
    }
  }
}
