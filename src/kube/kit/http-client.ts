import type { ClientRequest } from 'node:http';
import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { Duplex } from 'node:stream';
import { given } from '../../base/util/objects/given.js';
import { optionCheck } from '../../base/util/objects/option-check.js';
import { clearTimeout, setTimeout } from '../../base/util/time/real-timers.js';
import { TIMEOUT_MS_MAX } from '../../base/util/time/timeout.js';
import { jsonText, parseWhole } from '../api/encoding/whole-json.js';
import type { JsonObject } from '../api/object.js';
import { failOnUpgrade } from '../util/unasked-upgrade.js';
import { VerifyingAgent } from '../util/verified-tls.js';
import type { ApiClient, Gvr, ObjectOf, ResourceClient } from './api.js';
import { ApiStatusError } from './api-status-error.js';
import { HttpResource } from './http-resource.js';
import type { Answer } from './http-response.js';
import { readAnswer, readLines, refusal } from './http-response.js';
import type { Credentials, ExecPlugin, Login } from './login.js';
import { ExecLogin, fileLogin } from './login.js';
import { proxyOf, TunnelAgent } from './proxy.js';
import { WatchDeadline } from './watch-deadline.js';

export interface ApiClientOptions {
  /** `https://127.0.0.1:6443` */
  readonly server: string;
  /** PEM. Default: the system's certificate authorities. */
  readonly ca?: string | Buffer;
  /** PEM, used together with `key`. */
  readonly cert?: string | Buffer;
  readonly key?: string | Buffer;
  /** Bearer token. */
  readonly token?: string;
  /** File in which `token` is rotated, and the token that it held. Ignored if `token` is another one. */
  readonly tokenFile?: { readonly path: string; readonly token: string };
  /** Program that gives the credentials, unless `token` or `cert` do. */
  readonly exec?: ExecPlugin;
  /** Sent with every request: `{ 'impersonate-user': 'alice' }`. */
  readonly headers?: Readonly<Record<string, string | string[]>>;
  readonly insecureSkipTlsVerify?: boolean;
  /** Name that the server's certificate must have. Default: the host of `server`. */
  readonly tlsServerName?: string;
  /** URL of an HTTP or HTTPS proxy, or '' for none. Default: as HTTPS_PROXY and NO_PROXY say. */
  readonly proxyUrl?: string;
  /** Default `keel-kit`. The part before the first slash is the default field manager. */
  readonly userAgent?: string;
  /** Silence in ms after which a request fails, as does a watch that is past its `timeoutSeconds`. Default 30,000. */
  readonly timeoutMs?: number;
  /** Maximum of parallel connections, not counting watches. Default 16. */
  readonly maxSockets?: number;
  /** Opens connections to a server in this process, in place of those to `server`. Speaks plain HTTP. */
  readonly connect?: () => Duplex;
}

const checkOptions = optionCheck<ApiClientOptions & { namespace?: string }>(
  'HttpApiClient',
  {
    ...{ server: true, ca: true, cert: true, key: true, insecureSkipTlsVerify: true, tlsServerName: true },
    ...{ token: true, tokenFile: true, exec: true, headers: true, userAgent: true },
    ...{ timeoutMs: true, maxSockets: true, connect: true, namespace: true, proxyUrl: true },
  },
  { aliases: { url: 'server', bearerToken: 'token', skipTLSVerify: 'insecureSkipTlsVerify' } },
);

/**
 * Idle connections are closed after this, so that no request meets a closing connection. kube-apiserver closes them after
 * 90 s, and many load balancers after 60 s.
 */
const IDLE_MS = 45_000;
const TIMEOUT_MS = 30_000;
/** Retries of a refused request whose response has Retry-After. */
const RETRIES_MAX = 5;

/** Client of the Kubernetes API over HTTP/1.1, JSON only. */
export class HttpApiClient implements ApiClient {
  readonly #options: ApiClientOptions;
  readonly #base: URL;
  readonly #isSecure: boolean;
  readonly #agent: HttpAgent;
  /** Separate, because each watch holds a connection: calls must not run out of them. */
  readonly #watchAgent: HttpAgent;
  readonly #resources = new Map<string, ResourceClient>();
  readonly #login: Login | undefined;
  readonly #timeoutMs: number;
  /** Each ends a request, or a wait before a retry. */
  readonly #cancels = new Set<() => void>();
  #closed = false;

  constructor(options: ApiClientOptions) {
    checkOptions(options);
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
    this.#login = loginOf(options);
    this.#base = new URL(options.server);
    const { ca, cert, key, insecureSkipTlsVerify, tlsServerName: servername, connect } = options;
    const tls = {
      ...given({ ca, cert, key, servername }),
      ...(insecureSkipTlsVerify && { rejectUnauthorized: false }),
    };
    this.#isSecure = connect === undefined && this.#base.protocol === 'https:';
    const proxy = connect === undefined ? proxyOf(this.#base, options.proxyUrl) : null;
    const make = (maxSockets: number) => {
      const pool = { keepAlive: true, timeout: IDLE_MS, maxSockets };
      if (proxy !== null) return new TunnelAgent(proxy, { ...pool, ...tls });
      const agent = this.#isSecure ? new VerifyingAgent({ ...pool, ...tls }) : new HttpAgent(pool);
      return connect === undefined ? agent : Object.assign(agent, { createConnection: connect });
    };
    this.#agent = make(options.maxSockets ?? 16);
    this.#watchAgent = make(Number.POSITIVE_INFINITY);
  }

  resource<G extends Gvr>(gvr: G): ResourceClient<ObjectOf<G>> {
    const at = `${gvr.group}/${gvr.version}/${gvr.plural}`;
    let resource = this.#resources.get(at);
    if (resource === undefined) this.#resources.set(at, (resource = new HttpResource(this, gvr)));
    return resource as unknown as ResourceClient<ObjectOf<G>>;
  }

  async raw(method: string, path: string, body?: unknown): Promise<{ status: number; body: unknown }> {
    const { status, body: text } = await this.#once(method, path, 'application/json', body);
    try {
      return { status, body: parseWhole(text) };
    } catch {
      return { status, body: text };
    }
  }

  /** Fails all requests in flight and all later ones. */
  close(): void {
    this.#closed = true;
    this.#login?.close();
    // An agent that is destroyed would still open connections for the requests in its queue.
    for (const cancel of this.#cancels) cancel();
    this.#agent.destroy();
    this.#watchAgent.destroy();
  }

  /** @throws ApiStatusError if the status is not 2xx, after retries where the response has Retry-After */
  async call(method: string, path: string, body?: unknown, contentType = 'application/json'): Promise<JsonObject> {
    for (let attempt = 0; ; attempt++) {
      const answer = await this.#once(method, path, contentType, body);
      if (answer.status >= 200 && answer.status < 300) return parseWhole(answer.body) as JsonObject;
      if (answer.retryAfterMs === undefined || attempt >= RETRIES_MAX) throw refusal(answer);
      await this.#pause(answer.retryAfterMs);
    }
  }

  /** Waits, but not beyond close(). */
  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#closed) return resolve();
      const done = (): void => {
        clearTimeout(timer);
        this.#cancels.delete(done);
        resolve();
      };
      const timer = setTimeout(done, Math.min(ms, TIMEOUT_MS_MAX));
      this.#cancels.add(done);
    });
  }

  /** Sends a request, and a second time if it was refused for credentials that can be renewed. */
  async #once(method: string, path: string, contentType: string, body: unknown): Promise<Answer> {
    for (let isFirst = true; ; isFirst = false) {
      const credentials = this.#closed ? undefined : this.#login && (await this.#login.current());
      const answer = await this.#send(method, path, contentType, body, credentials);
      if (answer.status !== 401 || credentials === undefined || !isFirst) return answer;
    }
  }

  #send(method: string, path: string, contentType: string, body: unknown, credentials?: Credentials): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (this.#closed) throw new Error(`the client is closed: ${method} ${path}`);
      const payload = body === undefined ? undefined : Buffer.from(jsonText(body));
      const headers = payload === undefined ? {} : { 'content-type': contentType, 'content-length': payload.length };
      const request = this.#request(method, path, headers, this.#agent, credentials);
      request.setTimeout(this.#timeoutMs, () => this.#giveUp(request));
      // The timeout above begins only when the connection is made.
      request.once('socket', (socket) => socket.connecting && socket.setTimeout(this.#timeoutMs));
      request.on('error', (err: NodeJS.ErrnoException) => {
        // The server closed this idle connection just now: try again. Only GET, since another method may have taken
        // effect.
        const isStale = request.reusedSocket && method === 'GET' && err.code === 'ECONNRESET';
        if (isStale) resolve(this.#send(method, path, contentType, body, credentials));
        else reject(err);
      });
      request.once('response', (response) => void readAnswer(response).then(resolve, reject));
      request.end(payload);
    });
  }

  /** Fails a silent request. Whatever swallowed its connection has probably swallowed the idle ones too. */
  #giveUp(request: ClientRequest): void {
    request.destroy(new Error(`no answer to ${request.method} ${request.path} in time`));
    for (const agent of [this.#agent, this.#watchAgent]) {
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }

  #request(
    method: string,
    path: string,
    headers: Record<string, string | number>,
    agent: HttpAgent,
    credentials: Credentials | undefined,
  ): ClientRequest {
    const { token = this.#options.token, ...certificate } = credentials ?? {};
    const make = this.#isSecure ? httpsRequest : httpRequest;
    const request = make({
      method,
      path: this.#base.pathname.replace(/\/$/, '') + path,
      host: this.#base.hostname.replace(/^\[|\]$/g, ''),
      port: this.#base.port === '' ? (this.#isSecure ? 443 : 80) : Number(this.#base.port),
      agent,
      ...certificate,
      headers: {
        accept: 'application/json',
        'user-agent': this.#options.userAgent ?? 'keel-kit',
        ...this.#options.headers,
        ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
        ...headers,
      },
    });
    failOnUpgrade(request);
    const cancel = () => void request.destroy(new Error(`the client is closed: ${method} ${path}`));
    this.#cancels.add(cancel);
    request.once('close', () => this.#cancels.delete(cancel));
    if (credentials !== undefined) {
      request.once('response', ({ statusCode }) => statusCode === 401 && this.#login?.refused(credentials));
    }
    return request;
  }

  /**
   * Passes on the lines of a response as they arrive. Resolves when the server ends it cleanly. Rejects if the path has
   * `timeoutSeconds`, and the response is neither over by then nor says anything for `timeoutMs`.
   */
  async stream(path: string, onLine: (line: string) => void, signal: AbortSignal): Promise<void> {
    try {
      await this.#streamOnce(path, onLine, signal);
    } catch (err) {
      const mayRenew = this.#login !== undefined && err instanceof ApiStatusError && err.code === 401;
      if (!mayRenew) throw err;
      await this.#streamOnce(path, onLine, signal);
    }
  }

  async #streamOnce(path: string, onLine: (line: string) => void, signal: AbortSignal): Promise<void> {
    const credentials = this.#closed ? undefined : this.#login && (await this.#login.current());
    return new Promise((resolve, reject) => {
      if (signal.aborted) return resolve();
      if (this.#closed) throw new Error(`the client is closed: GET ${path}`);
      const request = this.#request('GET', path, {}, this.#watchAgent, credentials);
      const deadline = new WatchDeadline(this.#timeoutMs, () => this.#giveUp(request));
      const lastsMs = Number(/[?&]timeoutSeconds=(\d+)/.exec(path)?.[1] ?? 0) * 1000;
      const abort = () => void request.destroy();
      signal.addEventListener('abort', abort, { once: true });
      const end = (err?: Error) => {
        deadline.stop();
        signal.removeEventListener('abort', abort);
        if (err === undefined || signal.aborted) resolve();
        else reject(err);
      };
      const reader = { onLine, onBytes: () => deadline.heard(), signal };
      request.once('finish', () => deadline.sent(lastsMs));
      request.on('error', end);
      request.once('response', (response) => void readLines(response, reader).then(() => end(), end));
      request.end();
    });
  }
}

function loginOf({ token, cert, tokenFile, exec, timeoutMs = TIMEOUT_MS }: ApiClientOptions): Login | undefined {
  if (typeof tokenFile === 'string') throw new TypeError('HttpApiClient: tokenFile must be { path, token }');
  if (tokenFile !== undefined && (token ?? tokenFile.token) === tokenFile.token) {
    return fileLogin(tokenFile.path, tokenFile.token);
  }
  return exec !== undefined && token === undefined && cert === undefined ? new ExecLogin(exec, timeoutMs) : undefined;
}
