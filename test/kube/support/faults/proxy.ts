import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import { Agent, request } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { ADMIN_TOKEN } from './server.js';

/** What the proxy does with new requests. `late` forwards them, and holds their answers until the mode changes. */
export type Mode = 'forward' | 'swallow' | 'late' | 'throttle';

const EXPIRED = { type: 'ERROR', object: { kind: 'Status', code: 410, reason: 'Expired', message: 'too old' } };

/** A gateway in front of the API server. It checks a token of its own, and fails in the ways that gateways do. */
export class FaultyProxy {
  /** The only token that is accepted. */
  token = 'first';
  readonly #server = createServer({ keepAliveTimeout: 0 }, (asked, answer) => this.#handle(asked, answer));
  readonly #agent = new Agent({ keepAlive: true, rejectUnauthorized: false });
  readonly #target: number;
  readonly #sockets = new Set<Socket>();
  /** Connections that stay open, and never get another byte. */
  readonly #silent = new WeakSet<Socket>();
  readonly #held: (() => void)[] = [];
  #mode: Mode = 'forward';
  #isHistoryGone = false;

  constructor(target: number) {
    this.#target = target;
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
  }

  /** @returns the proxy's URL */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  setMode(mode: Mode): void {
    this.#mode = mode;
    for (const release of this.#held.splice(0)) release();
  }

  silenceOpenConnections(): void {
    for (const socket of this.#sockets) this.#silent.add(socket);
  }

  resetOpenConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Answers watches with 410 until the client lists again. */
  forgetHistory(): void {
    this.#isHistoryGone = true;
  }

  close(): void {
    this.#server.close();
    this.resetOpenConnections();
    this.#agent.destroy();
  }

  #handle(asked: IncomingMessage, answer: ServerResponse): void {
    const url = asked.url ?? '';
    if (this.#mode === 'swallow') this.#silent.add(asked.socket);
    if (this.#silent.has(asked.socket)) return;
    if (asked.headers.authorization !== `Bearer ${this.token}`) return void answer.writeHead(401).end();
    if (this.#mode === 'throttle') return void answer.writeHead(429, { 'retry-after': '1' }).end('Too many requests');
    if (url.includes('watch=true') && this.#isHistoryGone) return void answer.end(`${JSON.stringify(EXPIRED)}\n`);
    if (url.includes('limit=')) this.#isHistoryGone = false;
    this.#forward(asked, answer);
  }

  #forward(asked: IncomingMessage, answer: ServerResponse): void {
    const { method, url: path, socket } = asked;
    const headers = { ...asked.headers, authorization: `Bearer ${ADMIN_TOKEN}` };
    const onward = request({ host: '127.0.0.1', port: this.#target, method, path, headers, agent: this.#agent });
    const unlessSilent = (act: () => unknown): void => void (this.#silent.has(socket) || act());
    const fail = () => unlessSilent(() => socket.destroy());
    const pass = (response: IncomingMessage): void => {
      unlessSilent(() => answer.writeHead(response.statusCode ?? 502, response.headers).flushHeaders());
      response.on('data', (chunk) => unlessSilent(() => answer.write(chunk)));
      response.on('end', () => unlessSilent(() => answer.end()));
    };
    onward.on('error', fail).on('response', (response) => {
      response.on('error', fail);
      if (this.#mode === 'late') this.#held.push(() => pass(response));
      else pass(response);
    });
    answer.on('close', () => answer.writableEnded || onward.destroy());
    asked.pipe(onward);
  }
}
