import type { IncomingMessage } from 'node:http';
import type { ClientHttp2Session } from 'node:http2';
import { connect } from 'node:http2';
import { Agent, request } from 'node:https';
import { Histogram } from '../../src/tools/bench/histogram.js';

/** How to reach one API server. */
export interface Target {
  readonly port: number;
  readonly token: string;
}

export interface Call {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
  readonly accept?: string;
}

export interface Closed {
  done: number;
  failed: number;
  bytes: number;
  elapsedMs: number;
  latency: Histogram;
  /** Error of the first failed request. */
  problem: string;
}

interface Answer {
  status: number;
  body: Buffer;
}

/** Requests of the API over kept connections; answers are counted, not parsed. */
export class HttpsLoad {
  readonly #target: Target;
  readonly #agent: Agent;
  /** Connection that all requests over HTTP/2 share, as those of a Go client do. */
  #session: ClientHttp2Session | null = null;

  constructor(target: Target) {
    this.#target = target;
    // The server's certificate is self-signed, and its identity does not matter here.
    this.#agent = new Agent({ keepAlive: true, rejectUnauthorized: false });
  }

  close(): void {
    this.#agent.destroy();
    this.#session?.destroy();
  }

  /** @returns status, and the body as it came */
  async call(call: Call): Promise<Answer> {
    const response = await this.open(call);
    const chunks: Buffer[] = [];
    for await (const chunk of response) chunks.push(chunk as Buffer);
    return { status: response.statusCode ?? 0, body: Buffer.concat(chunks) };
  }

  /** Resolves with the head of the answer. */
  open({ method, path, body, accept = 'application/json' }: Call): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const outgoing = request({
        host: '127.0.0.1',
        port: this.#target.port,
        agent: this.#agent,
        method,
        path,
        headers: {
          authorization: `Bearer ${this.#target.token}`,
          accept,
          ...(body === undefined
            ? {}
            : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }),
        },
      });
      outgoing.on('response', resolve);
      outgoing.on('error', reject);
      outgoing.end(body);
    });
  }

  /** Does the same over HTTP/2. */
  callHttp2({ method, path, body, accept = 'application/json' }: Call): Promise<Answer> {
    const { port, token } = this.#target;
    this.#session ??= connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false });
    const headers = { ':method': method, ':path': path, authorization: `Bearer ${token}`, accept };
    const type = body === undefined ? {} : { 'content-type': 'application/json' };
    const stream = this.#session.request({ ...headers, ...type }, { endStream: body === undefined });
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let status = 0;
      stream.on('response', (head) => {
        status = head[':status'] ?? 0;
      });
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('end', () => resolve({ status, body: Buffer.concat(chunks) }));
      stream.on('error', reject);
      if (body !== undefined) stream.end(body);
    });
  }

  /** Closed loop with `atOnce` requests in flight, until `next` has no more or the time is over. */
  async closed(atOnce: number, durationMs: number, next: () => Call | null, http2 = false): Promise<Closed> {
    const result: Closed = { done: 0, failed: 0, bytes: 0, elapsedMs: 0, latency: new Histogram(), problem: '' };
    const began = performance.now();
    const worker = async () => {
      for (;;) {
        const from = performance.now();
        const call = from - began < durationMs ? next() : null;
        if (call === null) return;
        const { status, body } = await (http2 ? this.callHttp2(call) : this.call(call));
        if (status >= 300) {
          result.failed++;
          result.problem ||= `${call.method} ${call.path}: ${status} ${body.toString('utf8', 0, 300)}`;
          continue;
        }
        result.done++;
        result.bytes += body.length;
        result.latency.record(performance.now() - from);
      }
    };
    await Promise.all(Array.from({ length: atOnce }, worker));
    result.elapsedMs = performance.now() - began;
    return result;
  }
}
