import { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { remoteOf } from '../../../base/util/net/addresses.js';
import type { HttpRequest } from '../http.js';

/**
 * Request that counts as an upgrade only if it opens a WebSocket to the gateway. node:http would hand over the socket for any
 * Upgrade header, also for the h2c that curl and Java offer with ordinary requests.
 */
export class Incoming extends IncomingMessage {
  declare private asksUpgrade: boolean | null;

  get upgrade(): boolean {
    if (!this.asksUpgrade) return false;
    const isWebSocket = this.method === 'GET' && this.headers.upgrade?.toLowerCase() === 'websocket';
    return this.method === 'CONNECT' || (isWebSocket && /^\/v3(beta)?\//.test(this.url ?? ''));
  }

  set upgrade(asks: boolean | null) {
    this.asksUpgrade = asks;
  }
}

export interface Target {
  readonly path: string;
  readonly query: string;
}

/** Head of a request that node:http has read. */
export class NodeRequest implements HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  /** Read in the constructor, since a closed socket no longer knows its remote address. */
  readonly remote: string;
  readonly #in: IncomingMessage;

  constructor(incoming: IncomingMessage, target: Target, method = incoming.method ?? 'GET') {
    this.#in = incoming;
    this.remote = remoteOf(incoming.socket);
    this.method = method;
    this.path = target.path;
    this.query = new URLSearchParams(target.query);
  }

  get host(): string {
    return this.#in.headers.host ?? '';
  }

  get isAbandoned(): boolean {
    return this.#in.socket.destroyed;
  }

  get secure(): boolean {
    return (this.#in.socket as Socket & Partial<TLSSocket>).encrypted === true;
  }

  get certificateName(): string {
    const socket = this.#in.socket as Socket & Partial<TLSSocket>;
    if (socket.authorized !== true) return '';
    const name = socket.getPeerCertificate?.().subject?.CN;
    return Array.isArray(name) ? (name[0] ?? '') : (name ?? '');
  }

  header(name: string): string | undefined {
    const value = this.#in.headers[name];
    return Array.isArray(value) ? value[0] : value;
  }
}
