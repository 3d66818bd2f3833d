/** Calls webhooks by HTTPS POST with a JSON body and response. */
import type { Agent, RequestOptions } from 'node:https';
import { request as httpsRequest } from 'node:https';
import { posix } from 'node:path';
import type { Duplex } from 'node:stream';
import type { WebhookClientConfig } from '../../api/api-types.js';
import { jsonText, parseWhole } from '../../api/encoding/whole-json.js';
import { failOnUpgrade } from '../../util/unasked-upgrade.js';
import { VerifyingAgent } from '../../util/verified-tls.js';

type Dial = () => Promise<Duplex>;

/** Finds the network targets of webhooks. */
export interface ServiceResolver {
  /** Returns a ready endpoint of a Service, or null. @param port port of the Service */
  resolve(namespace: string, name: string, port: number): Promise<{ host: string; port: number; dial?: Dial } | null>;
  /**
   * Connects to the host of a webhook's URL. Default: a direct connection. @throws Error if webhooks may not use this
   * host
   */
  url?(host: string, port: number): Promise<Duplex>;
}

/** Failure of a call without a valid answer. The webhook's failurePolicy decides on the request. */
export class WebhookCallError extends Error {
  override readonly name = 'WebhookCallError';
  readonly code = 'ERR_WEBHOOK_CALL';
}

const ANSWER_BYTES_MAX = 7 * 1024 * 1024;
const AGENTS_MAX = 100;
const IDLE_MS = 30_000;

export class WebhookClient {
  readonly #services: ServiceResolver | undefined;
  /** Agents with kept connections, by target and certificate authority. */
  readonly #agents = new Map<string, Agent>();

  /** @param services absent: webhooks that name a Service cannot be called */
  constructor(services?: ServiceResolver) {
    this.#services = services;
  }

  /** @throws WebhookCallError */
  async call(config: WebhookClientConfig, timeoutSeconds: number, body: unknown): Promise<unknown> {
    const { options, url, dial } = await this.#target(config, timeoutSeconds);
    const data = Buffer.from(jsonText(body));
    const ca = config.caBundle ? Buffer.from(config.caBundle, 'base64').toString('utf8') : undefined;
    const all: RequestOptions & { readonly dial: Dial | undefined } = {
      ...options,
      dial,
      method: 'POST',
      agent: this.#agent(`${options.servername ?? options.hostname} ${options.port} ${config.caBundle ?? ''}`),
      ...(ca === undefined ? {} : { ca }),
      headers: {
        ...options.headers,
        'content-type': 'application/json',
        accept: 'application/json',
        'content-length': data.length,
      },
    };
    const deadline = Date.now() + timeoutSeconds * 1000;
    try {
      const text = await post(all, data, deadline);
      return parseWhole(text);
    } catch (error) {
      throw new WebhookCallError(`failed to call webhook: Post ${JSON.stringify(url)}: ${(error as Error).message}`);
    }
  }

  stop(): void {
    for (const agent of this.#agents.values()) agent.destroy();
    this.#agents.clear();
  }

  async #target(
    config: WebhookClientConfig,
    timeoutSeconds: number,
  ): Promise<{ options: RequestOptions; url: string; dial: Dial | undefined }> {
    const timeout = `timeout=${timeoutSeconds}s`;
    if (config.service === undefined || config.service === null) {
      const url = parsed(config.url ?? '');
      url.search = url.search === '' ? `?${timeout}` : `${url.search}&${timeout}`;
      url.pathname = cleanPath(url.pathname);
      const { hostname, port, pathname, search } = url;
      const host = hostname.replace(/^\[(.*)\]$/, '$1');
      const number = Number(port || 443);
      const services = this.#services;
      const dial = services?.url === undefined ? undefined : () => services.url!(host, number);
      return { options: { hostname: host, port: number, path: pathname + search }, url: url.href, dial };
    }
    const { namespace, name, path = '', port = 443 } = config.service;
    const target = await this.#services?.resolve(namespace, name, port);
    const servername = `${name}.${namespace}.svc`;
    const full = `${cleanPath(path)}?${timeout}`;
    const url = `https://${servername}:${port}${full}`;
    if (target === undefined || target === null) {
      const why =
        this.#services === undefined ? 'services cannot be reached from here' : 'no endpoints available for service';
      throw new WebhookCallError(`failed to call webhook: Post ${JSON.stringify(url)}: ${why} ${JSON.stringify(name)}`);
    }
    const headers = { host: `${servername}:${port}` };
    const { host, port: number, dial } = target;
    return { options: { hostname: host, port: number, servername, path: full, headers }, url, dial };
  }

  #agent(key: string): Agent {
    const known = this.#agents.get(key);
    if (known !== undefined) return known;
    if (this.#agents.size >= AGENTS_MAX) {
      const [oldest, agent] = this.#agents.entries().next().value!;
      agent.destroy();
      this.#agents.delete(oldest);
    }
    const agent = new DialingAgent({ keepAlive: true, timeout: IDLE_MS, scheduling: 'lifo' });
    this.#agents.set(key, agent);
    return agent;
  }
}

/** Opens connections with the `dial` function of a request, if it has one. */
class DialingAgent extends VerifyingAgent {
  override createConnection(
    options: RequestOptions & { readonly dial?: Dial },
    done: (err: Error | null, socket: Duplex) => void,
  ): Duplex | undefined {
    const { dial, ...rest } = options;
    if (dial === undefined) return super.createConnection(rest);
    dial().then(
      (socket) => {
        // Errors of this socket also reach the TLS socket around it, which reports them.
        socket.on('error', () => {});
        done(null, super.createConnection({ ...rest, socket } as RequestOptions) as Duplex);
      },
      (err: Error) => done(err, undefined as never),
    );
    return undefined;
  }
}

/** Without repeated slashes, dots and a slash at the end, as Go's clients send paths. */
function cleanPath(path: string): string {
  const clean = posix.join('/', path);
  return clean.length > 1 && clean.endsWith('/') ? clean.slice(0, -1) : clean;
}

function parsed(text: string): URL {
  let url: URL;
  try {
    url = new URL(text);
  } catch {
    throw new WebhookCallError(`invalid url ${JSON.stringify(text)}`);
  }
  if (url.protocol !== 'https:') throw new WebhookCallError(`webhook url ${JSON.stringify(text)} is not https`);
  return url;
}

/** @param deadline in ms since the epoch */
function post(options: RequestOptions, data: Buffer, deadline: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = httpsRequest(options);
    const timer = setTimeout(
      () => request.destroy(new Error('context deadline exceeded')),
      Math.max(0, deadline - Date.now()),
    );
    const done = (settle: () => void) => {
      clearTimeout(timer);
      settle();
    };
    failOnUpgrade(request);
    request.on('error', (error: NodeJS.ErrnoException) => {
      // The server closed this idle connection before it read the request: send it again.
      const stale = request.reusedSocket && (error.code === 'ECONNRESET' || error.code === 'EPIPE');
      // Node drops a new connection, before it has sent the request, if the server's TLS handshake is there already.
      const unsent = !request.socket && error.message === 'socket hang up';
      done(() => (stale || unsent ? resolve(post(options, data, deadline)) : reject(error)));
    });
    request.on('response', (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size > ANSWER_BYTES_MAX) request.destroy(new Error('the answer is too large'));
        else chunks.push(chunk);
      });
      response.on('error', (error) => done(() => reject(error)));
      response.on('aborted', () => done(() => reject(new Error('unexpected EOF'))));
      response.on('end', () => {
        const text = Buffer.concat(chunks).toString('utf8');
        const { statusCode = 0 } = response;
        if (statusCode >= 200 && statusCode < 300) done(() => resolve(text));
        else done(() => reject(new Error(`the server answered ${statusCode}: ${text.slice(0, 200).trim()}`)));
      });
    });
    request.end(data);
  });
}
