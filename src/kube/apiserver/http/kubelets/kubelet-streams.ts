/** Logs and streams of a pod, relayed between a client and the pod's kubelet. */
import type { Duplex, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { badRequest } from '../../../api/api-error.js';
import type { Node, Pod } from '../../../api/api-types.js';
import type { Exchange } from '../exchange.js';
import { headOf, joinSockets } from '../proxy/hops.js';
import type { KubeletClient, KubeletRequest } from './kubelet-client.js';

const NOTHING = Buffer.alloc(0);
/** Headers of a handshake that concern the other end. */
const HANDSHAKE = /^(upgrade|sec-websocket-.*|x-stream-protocol-version)$/;

export class KubeletStreams {
  readonly #client: KubeletClient;
  readonly #node: Node;
  readonly #pod: Pod;
  readonly #exchange: Exchange;

  constructor(client: KubeletClient, node: Node, pod: Pod, exchange: Exchange) {
    this.#client = client;
    this.#node = node;
    this.#pod = pod;
    this.#exchange = exchange;
  }

  /** @param open answers the client, once the kubelet has agreed. @throws ApiError */
  async log(container: string, query: URLSearchParams, isInsecure: boolean, open: () => Writable): Promise<void> {
    const { answer } = await this.#ask({ path: this.#path('containerLogs', container, query), isInsecure });
    // A log that breaks off ends the client's connection, so that it is not taken for whole.
    await pipeline(answer, open()).catch(() => {});
  }

  /**
   * Passes the client's upgrade on. Client and container runtime agree on the protocol: kubectl turns to SPDY if the
   * runtime does not know its version of WebSocket channels.
   * @param container empty for a port-forward
   * @throws ApiError
   */
  async upgrade(page: string, container: string, query: URLSearchParams): Promise<void> {
    const { request, response, upgrade } = this.#exchange;
    // Lines of one header stay apart: runtimes do not split a list of SPDY protocols at its commas.
    const offered = Object.entries(request.headersDistinct).filter(([name]) => name === 'x-stream-protocol-version');
    const handshake = Object.entries(request.headers).filter(([name]) => HANDSHAKE.test(name));
    const headers = { ...Object.fromEntries([...handshake, ...offered]), connection: 'Upgrade' };
    const { answer, upgraded } = await this.#ask({
      method: request.method,
      path: this.#path(page, container, query),
      headers,
    });
    await this.#join(upgraded as Duplex, () => {
      if (upgrade === null || !upgrade.socket.writable) throw badRequest('the client has gone');
      upgrade.release();
      response.statusCode = 101;
      upgrade.socket.write(headOf(answer));
      if (upgrade.head.length > 0) upgrade.socket.unshift(upgrade.head);
      return upgrade.socket;
    });
  }

  /** Forwards ports over SPDY, for a client that tunnels it. @param accept answers the client. @throws ApiError */
  async tunnel(protocol: string, accept: () => Duplex): Promise<void> {
    const headers = { connection: 'Upgrade', upgrade: 'SPDY/3.1', 'x-stream-protocol-version': protocol };
    const { upgraded } = await this.#ask({ method: 'POST', path: this.#path('portForward', ''), headers });
    await this.#join(upgraded as Duplex, accept);
  }

  async #join(far: Duplex, accept: () => Duplex): Promise<void> {
    try {
      const near = accept();
      await new Promise<void>((done) =>
        joinSockets({ socket: near, head: NOTHING }, { socket: far, head: NOTHING }, done),
      );
    } finally {
      far.destroy();
    }
  }

  /** The request ends when the client leaves. */
  #ask(asked: Omit<KubeletRequest, 'signal'>) {
    const { upgrade, response } = this.#exchange;
    this.#exchange.longRunning = true;
    const client = upgrade?.socket ?? response;
    const gone = new AbortController();
    client.once('close', () => gone.abort());
    if (client.destroyed) gone.abort();
    return this.#client.ask(this.#node, { ...asked, signal: gone.signal });
  }

  #path(page: string, container: string, query = new URLSearchParams()): string {
    const { namespace, name } = this.#pod.metadata;
    query.sort();
    return `/${page}/${namespace}/${name}${container && `/${container}`}${query.size > 0 ? `?${query}` : ''}`;
  }
}
