import type { ClientRequest, IncomingMessage } from 'node:http';
import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { Duplex } from 'node:stream';
import { given } from '../../base/util/given.js';
import { optionCheck } from '../../base/util/option-check.js';
import { setTimeout } from '../../base/util/real-timers.js';
import { jsonText, parseWhole } from '../api/encoding/whole-json.js';
import type { JsonObject, KubeObject } from '../api/object.js';
import { failOnUpgrade } from '../util/unasked-upgrade.js';
import { VerifyingAgent } from '../util/verified-tls.js';
import type {
  ApiClient,
  DeleteQuery,
  Gvr,
  ListQuery,
  ObjectListing,
  ObjectOf,
  PatchKind,
  ResourceClient,
  WatchEventFromServer,
} from './api.js';
import { ApiStatusError } from './api-status-error.js';
import type { Credentials, ExecPlugin, Login } from './login.js';
import { ExecLogin, fileLogin } from './login.js';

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
  /** Default `keel-kit`. The part before the first slash is the default field manager. */
  readonly userAgent?: string;
  /** Timeout of calls other than watches, in ms. Default 30,000. */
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
    ...{ timeoutMs: true, maxSockets: true, connect: true, namespace: true },
  },
  { aliases: { url: 'server', bearerToken: 'token', skipTLSVerify: 'insecureSkipTlsVerify' } },
);

const PATCH_TYPES: Readonly<Record<PatchKind, string>> = {
  json: 'application/json-patch+json',
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: 'application/apply-patch+yaml',
};

/**
 * Idle connections are closed after this: earlier than servers do it, so that no request meets a closing connection.
 */
const IDLE_MS = 90_000;
const TIMEOUT_MS = 30_000;
/** Retries of a refused request whose response has Retry-After. */
const RETRIES_MAX = 5;
/** Longest line accepted in a watch. */
const LINE_BYTES_MAX = 64 * 1024 * 1024;

interface Answer {
  readonly status: number;
  readonly body: string;
  readonly retryAfterMs: number | undefined;
}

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
  #closed = false;

  constructor(options: ApiClientOptions) {
    checkOptions(options);
    this.#options = options;
    this.#login = loginOf(options);
    this.#base = new URL(options.server);
    const { ca, cert, key, insecureSkipTlsVerify, tlsServerName: servername, connect } = options;
    const tls = {
      ...given({ ca, cert, key, servername }),
      ...(insecureSkipTlsVerify && { rejectUnauthorized: false }),
    };
    this.#isSecure = connect === undefined && this.#base.protocol === 'https:';
    const make = (maxSockets: number) => {
      const agent = this.#isSecure
        ? new VerifyingAgent({ keepAlive: true, timeout: IDLE_MS, maxSockets, ...tls })
        : new HttpAgent({ keepAlive: true, timeout: IDLE_MS, maxSockets });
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

  /** Fails all calls in flight and all later ones. */
  close(): void {
    this.#closed = true;
    this.#login?.close();
    this.#agent.destroy();
    this.#watchAgent.destroy();
  }

  /** @throws ApiStatusError if the status is not 2xx, after retries where the response has Retry-After */
  async call(method: string, path: string, body?: unknown, contentType = 'application/json'): Promise<JsonObject> {
    for (let attempt = 0; ; attempt++) {
      const answer = await this.#once(method, path, contentType, body);
      if (answer.status >= 200 && answer.status < 300) return parseWhole(answer.body) as JsonObject;
      if (answer.retryAfterMs === undefined || attempt >= RETRIES_MAX) throw refusal(answer);
      await new Promise((resolve) => setTimeout(resolve, answer.retryAfterMs));
    }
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
      request.setTimeout(this.#options.timeoutMs ?? TIMEOUT_MS, () =>
        request.destroy(new Error(`no answer to ${method} ${path} in time`)),
      );
      request.once('error', (err: NodeJS.ErrnoException) => {
        // The server closed this idle connection just now: try again. Only GET, since another method may have taken
        // effect.
        const isStale = request.reusedSocket && method === 'GET' && err.code === 'ECONNRESET';
        if (isStale) resolve(this.#send(method, path, contentType, body, credentials));
        else reject(err);
      });
      request.once('response', (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.once('error', reject);
        response.once('end', () => {
          const wait = Number(response.headers['retry-after']);
          resolve({
            status: response.statusCode ?? 0,
            body: Buffer.concat(chunks).toString(),
            retryAfterMs: Number.isFinite(wait) && wait >= 0 ? wait * 1000 : undefined,
          });
        });
      });
      request.end(payload);
    });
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
    if (credentials !== undefined) {
      request.once('response', ({ statusCode }) => statusCode === 401 && this.#login?.refused(credentials));
    }
    return request;
  }

  /** Passes on the lines of a response as they arrive. Resolves when the server ends it cleanly. */
  async stream(path: string, onLine: (line: string) => void, signal: AbortSignal): Promise<void> {
    const credentials = this.#closed ? undefined : this.#login && (await this.#login.current());
    return new Promise((resolve, reject) => {
      if (signal.aborted) return resolve();
      if (this.#closed) throw new Error(`the client is closed: GET ${path}`);
      const request = this.#request('GET', path, {}, this.#watchAgent, credentials);
      const abort = () => void request.destroy();
      signal.addEventListener('abort', abort, { once: true });
      const end = (err?: Error) => {
        signal.removeEventListener('abort', abort);
        if (err === undefined || signal.aborted) resolve();
        else reject(err);
      };
      request.once('error', end);
      request.once('response', (response) => void readLines(response, onLine, signal).then(() => end(), end));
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

async function readLines(
  response: IncomingMessage,
  onLine: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  if (response.statusCode !== 200) {
    const chunks: Buffer[] = [];
    for await (const chunk of response) chunks.push(chunk as Buffer);
    throw refusal({
      status: response.statusCode ?? 0,
      body: Buffer.concat(chunks).toString(),
      retryAfterMs: undefined,
    });
  }
  let rest: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    let from = 0;
    for (let at = chunk.indexOf(10); at >= 0; at = chunk.indexOf(10, from)) {
      const last = chunk.subarray(from, at);
      const line = rest.length === 0 ? last.toString() : Buffer.concat([...rest, last]).toString();
      rest = [];
      bytes = 0;
      from = at + 1;
      if (signal.aborted) return;
      if (line !== '') onLine(line);
    }
    if (from < chunk.length) rest.push(chunk.subarray(from));
    bytes += chunk.length - from;
    if (bytes > LINE_BYTES_MAX) throw new Error('a line of the watch has no end');
  }
  if (rest.length > 0) throw new Error('the watch ended within an event');
}

function refusal({ status, body }: Answer): ApiStatusError {
  try {
    const parsed = parseWhole(body);
    if (parsed?.kind === 'Status') return ApiStatusError.from(status, parsed);
  } catch {
    // Not a Status: the body is the message.
  }
  return new ApiStatusError(status, 'Unknown', body.trim() || `HTTP ${status}`);
}

class HttpResource implements ResourceClient {
  readonly gvr: Gvr;
  readonly #client: HttpApiClient;
  readonly #prefix: string;

  constructor(client: HttpApiClient, gvr: Gvr) {
    this.#client = client;
    this.gvr = gvr;
    this.#prefix = gvr.group === '' ? `/api/${gvr.version}` : `/apis/${gvr.group}/${gvr.version}`;
  }

  get(namespace: string, name: string, subresource?: string): Promise<KubeObject> {
    return this.#call('GET', this.#path(namespace, name, subresource));
  }

  async list(namespace: string, query: ListQuery = {}): Promise<ObjectListing> {
    const list = (await this.#client.call('GET', this.#path(namespace) + queryText({ ...query }))) as unknown as {
      kind: string;
      apiVersion: string;
      metadata: ObjectListing['metadata'];
      items: KubeObject[];
    };
    const kind = list.kind.replace(/List$/, '');
    const items = list.items.map((item) =>
      item.kind === undefined ? { ...item, apiVersion: list.apiVersion, kind } : item,
    );
    return { metadata: list.metadata, items };
  }

  create(namespace: string, object: KubeObject): Promise<KubeObject> {
    return this.#call('POST', this.#path(namespace), object);
  }

  update(namespace: string, object: KubeObject, subresource?: string): Promise<KubeObject> {
    return this.#call('PUT', this.#path(namespace, object.metadata.name ?? '', subresource), object);
  }

  patch(
    namespace: string,
    name: string,
    kind: PatchKind,
    body: JsonObject | readonly JsonObject[],
    options: { subresource?: string; fieldManager?: string; force?: boolean } = {},
  ): Promise<KubeObject> {
    const { subresource, ...query } = options;
    return this.#call('PATCH', this.#path(namespace, name, subresource) + queryText(query), body, PATCH_TYPES[kind]);
  }

  post(namespace: string, name: string, subresource: string, body: JsonObject): Promise<KubeObject> {
    return this.#call('POST', this.#path(namespace, name, subresource), body);
  }

  delete(namespace: string, name: string, query: DeleteQuery = {}): Promise<KubeObject> {
    return this.#call('DELETE', this.#path(namespace, name), deleteOptions(query));
  }

  async deleteCollection(namespace: string, query: DeleteQuery & ListQuery = {}): Promise<void> {
    const { propagationPolicy, gracePeriodSeconds, preconditions, ...selection } = query;
    const options = deleteOptions(given({ propagationPolicy, gracePeriodSeconds, preconditions }));
    await this.#call('DELETE', this.#path(namespace) + queryText({ ...selection }), options);
  }

  watch(
    namespace: string,
    query: ListQuery & { allowWatchBookmarks?: boolean; timeoutSeconds?: number },
    onEvent: (event: WatchEventFromServer) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const path = this.#path(namespace) + queryText({ watch: true, ...query });
    return this.#client.stream(path, (line) => onEvent(parseWhole(line) as WatchEventFromServer), signal);
  }

  async #call(method: string, path: string, body?: unknown, contentType?: string): Promise<KubeObject> {
    return (await this.#client.call(method, path, body, contentType)) as unknown as KubeObject;
  }

  #path(namespace: string, name = '', subresource = ''): string {
    const within = namespace === '' ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
    const object = name === '' ? '' : `/${encodeURIComponent(name)}`;
    return `${this.#prefix}${within}/${this.gvr.plural}${object}${subresource === '' ? '' : `/${subresource}`}`;
  }
}

function deleteOptions(query: DeleteQuery): JsonObject {
  return { kind: 'DeleteOptions', apiVersion: 'v1', ...(query as unknown as JsonObject) };
}

function queryText(query: Readonly<Record<string, unknown>>): string {
  const text = Object.entries(query)
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
    .join('&');
  return text === '' ? '' : `?${text}`;
}
