/**
 * Pipeline of every request: parse the path, authenticate, impersonate, authorise, count, handle. Connections are in
 * listener.ts.
 */
import type { IncomingMessage } from 'node:http';
import { parseDuration } from '../../../base/go/duration.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { ApiError, badRequest, methodNotAllowed, unknownResource } from '../../api/api-error.js';
import type { UserInfo } from '../../api/request.js';
import { joinTurn } from '../../util/turn.js';
import type { PeerCertificate } from '../authn/index.js';
import { impersonate } from '../authn/index.js';
import { mustBeAllowed } from '../authz/index.js';
import type { Aggregation } from './aggregation.js';
import { dropCredentials } from './drop-credentials.js';
import { EncodedEvents } from './encoded-events.js';
import type { ApiResponse, Upgrade } from './exchange.js';
import { Exchange } from './exchange.js';
import { InflightLimit, isExempt } from './inflight-limit.js';
import { browserPage } from './pages/browser-page.js';
import { isHealthPath } from './pages/health.js';
import type { PageSet } from './pages/index.js';
import type { ServerMetrics } from './pages/metrics.js';
import type { ServerParts } from './parts.js';
import { skipShortBody } from './request-body.js';
import { parseRequestInfo } from './request-info.js';
import { ResourceHandler } from './resource-handler.js';
import { respondError } from './respond.js';
import type { Subresources } from './subresources/subresource.js';

export interface ApiServerOptions {
  /** --max-requests-inflight and --max-mutating-requests-inflight; 0: no limit. */
  readonly maxInflight: number;
  readonly maxMutatingInflight: number;
  /** --ui: the page for browsers at /ui/. */
  readonly ui: boolean;
  readonly log: Logger;
}

/** Connection data that the listener provides. */
export interface Peer {
  readonly certificate: PeerCertificate | null;
}

const READ_ONLY = new Set(['GET', 'HEAD', 'OPTIONS']);
const METHODS = new Set(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']);

export class ApiServer {
  readonly #parts: ServerParts;
  readonly #pages: PageSet;
  readonly #metrics: ServerMetrics;
  readonly #aggregation: Pick<Aggregation, 'serve'>;
  readonly #resources: ResourceHandler;
  readonly #options: ApiServerOptions;
  readonly #log: Logger;
  readonly #limits: Readonly<Record<'readOnly' | 'mutating', InflightLimit>>;
  readonly #endings = new Set<() => void>();
  readonly #open = new Set<Promise<void>>();
  #stopping = false;

  constructor(
    parts: ServerParts,
    pages: PageSet,
    metrics: ServerMetrics,
    subresources: Subresources,
    aggregation: Pick<Aggregation, 'serve'>,
    options: ApiServerOptions,
  ) {
    this.#parts = parts;
    this.#pages = pages;
    this.#metrics = metrics;
    this.#aggregation = aggregation;
    this.#options = options;
    this.#log = options.log.with({ caller: 'kube/apiserver/http/api-server.ts' });
    this.#limits = {
      readOnly: new InflightLimit(options.maxInflight),
      mutating: new InflightLimit(options.maxMutatingInflight),
    };
    this.#resources = new ResourceHandler(parts, subresources, new EncodedEvents(), {
      now: parts.now,
      onStop: (end) => {
        this.#endings.add(end);
        if (this.#stopping) end();
        return () => this.#endings.delete(end);
      },
    });
  }

  /** Always sends a response. Never rejects. */
  async handle(request: IncomingMessage, response: ApiResponse, peer: Peer, upgrade?: Upgrade): Promise<void> {
    joinTurn();
    const exchange = new Exchange(request, response, this.#parts.now(), upgrade ?? null);
    // Clients may disconnect at any time.
    response.on('error', () => {});
    request.on('error', () => {});
    const work = this.#serve(exchange, peer);
    this.#open.add(work);
    try {
      await work;
    } catch (err) {
      // Even the error could not be sent.
      response.destroy();
      this.connectionFailed(err);
    } finally {
      this.#open.delete(work);
      this.#metrics.done(exchange, response.statusCode, this.#parts.now(), this.#isKnown(exchange));
    }
  }

  /** Logs and counts an exception for which a connection or stream was reset. */
  connectionFailed(err: unknown): void {
    this.#metrics.exceptions.inc();
    this.#log.warn('connection reset after an exception', { error: String(err), stack: (err as Error | null)?.stack });
  }

  /** Ends watches cleanly and waits up to `graceMs` for other requests. */
  async stop(graceMs: number): Promise<void> {
    this.#stopping = true;
    for (const end of this.#endings) end();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, graceMs);
    });
    await Promise.race([Promise.allSettled([...this.#open]), late]);
    clearTimeout(timer);
  }

  async #serve(exchange: Exchange, peer: Peer): Promise<void> {
    const { request } = exchange;
    let leave: (() => void) | undefined;
    try {
      exchange.info = parseRequestInfo(request.method ?? 'GET', request.url ?? '/');
      if (this.#options.ui && browserPage(exchange)) return;
      checkTimeout(exchange);
      const sender = await this.#admit(exchange, peer);
      if (!isLong(exchange)) leave = this.#enter(exchange, sender);
      if (await this.#aggregation.serve(exchange)) return;
      if (exchange.info.isResource) await this.#watched(exchange);
      else if (!(await this.#pages.handle(exchange))) throw unknownResource();
    } catch (err) {
      await skipShortBody(request);
      const known = respondError(exchange, err);
      if (!(err instanceof ApiError)) this.#metrics.exceptions.inc();
      // Health is polled throughout a start, while roles are not loaded yet.
      if (known.code >= 500 && !(known.code === 503 && isHealthPath(request.url ?? '')))
        this.#log.warn('request failed', failureOf(exchange, known, err));
    } finally {
      leave?.();
      // Discard an unread body, or it would precede the connection's next request.
      if (!request.readableEnded) request.resume();
    }
  }

  async #watched(exchange: Exchange): Promise<void> {
    if (!isLong(exchange)) return await this.#resources.handle(exchange);
    const ended = this.#metrics.longRunning(exchange);
    try {
      await this.#resources.handle(exchange);
    } finally {
      ended();
    }
  }

  /** Authenticates, impersonates and authorises. @returns the authenticated user @throws ApiError 401, 403 */
  async #admit(exchange: Exchange, { certificate }: Peer): Promise<UserInfo> {
    const { request, info } = exchange;
    if (!METHODS.has(request.method ?? '')) throw methodNotAllowed();
    // Repeated headers stay separate: joined group names would be one wrong group.
    const headers = request.headersDistinct;
    const user = await this.#parts.authenticate({ headers, certificate });
    exchange.user = await impersonate(user, headers, this.#parts.authorizer);
    dropCredentials(request);
    await mustBeAllowed(this.#parts.authorizer, { ...info, user: exchange.user });
    return user;
  }

  /**
   * Counts a request as in flight.
   * @param sender its user before impersonation, who could otherwise take the places of many
   * @returns function to call at its end
   * @throws ApiError 429
   */
  #enter({ request, info, user }: Exchange, sender: UserInfo): () => void {
    const kind = READ_ONLY.has(request.method ?? '') ? 'readOnly' : 'mutating';
    const leave = isExempt(user) || isHealthPath(info.path) ? undefined : this.#limits[kind].enter(sender);
    this.#metrics.inflight[kind]++;
    return () => {
      leave?.();
      this.#metrics.inflight[kind]--;
    };
  }

  #isKnown({ info }: Exchange): boolean {
    if (info === undefined || !info.isResource) return false;
    const kind = this.#parts.kinds.find(info.group, info.version, info.resource);
    if (info.subresource === '') return kind !== undefined;
    return kind?.subresources?.some(({ name }) => name === info.subresource) === true;
  }
}

const LONG_SUBRESOURCES = new Set(['proxy', 'log', 'exec', 'attach', 'portforward']);

function isLong({ info }: Exchange): boolean {
  return info.verb === 'watch' || LONG_SUBRESOURCES.has(info.subresource);
}

/** @throws ApiError 400 if the parameter `timeout` is no duration. Its value has no effect. */
function checkTimeout(exchange: Exchange): void {
  const text = exchange.info.query.get('timeout');
  const duration = text && !isLong(exchange) ? parseDuration(text) : 0n;
  if (typeof duration === 'string') throw badRequest(`invalid timeout specified in the request URL - ${duration}`);
}

function failureOf(exchange: Exchange, known: ApiError, err: unknown): Record<string, unknown> {
  const { request, auditId } = exchange;
  return {
    method: request.method,
    path: (request.url ?? '').split('?', 1)[0],
    code: known.code,
    'audit-id': auditId,
    error: known.message,
    ...(err instanceof ApiError || !(err instanceof Error) ? {} : { stack: err.stack }),
  };
}
