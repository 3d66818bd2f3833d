import type { Logger } from '../../base/util/interfaces/log.js';
import type { MemberApi } from '../server/index.js';
import { Access } from './access.js';
import type { HttpExchange, HttpHandler, HttpResponse } from './http.js';
import { httpError, notFound, onlyGet } from './http.js';
import type { JsonGateway } from './json/json-gateway.js';
import type { AuditCounts, Expiry, RpcCounts } from './metrics/index.js';
import { HealthCounts, metricsHandler } from './metrics/index.js';
import { pageHandlers, toPage } from './page.js';
import { varsHandler } from './status/debug-vars.js';
import { healthHandler } from './status/health.js';
import { LIVEZ, probeHandler, readyzOf } from './status/probes.js';
import { PROFILES, profileHandlers } from './status/profiles.js';
import { cleanPath, encodePath } from './target.js';

export interface SiteOptions {
  /** --cors: the origins whose pages may use the API. The default is the cluster's own origins. */
  readonly corsOrigins?: readonly string[];
  /** --host-whitelist; default every name. */
  readonly hostWhitelist?: readonly string[];
  /** Call counters for /metrics. */
  readonly rpcs?: RpcCounts;
  /** Certificates in use, for /metrics. */
  readonly certificates?: () => Promise<readonly Expiry[]>;
  /** Counters of the audit log, for /metrics; null or absent: there is no audit log. */
  readonly audit?: AuditCounts | null;
  /** --enable-grpc-gateway; null or absent: no /v3/. */
  readonly gateway?: JsonGateway | null;
  /** --enable-pprof; default false. */
  readonly profiles?: boolean;
  /** --metrics=extensive; default false. */
  readonly extensiveMetrics?: boolean;
  /** --ui: a page for browsers below /ui/, which needs the gateway. Default false. */
  readonly page?: boolean;
  /** --client-cert-auth: the name in a client's certificate is a user. */
  readonly clientCertAuth?: boolean;
}

const BY_CERTIFICATE =
  'CommonName of client sending a request against gateway will be ignored and not used as expected';

/** The part of a site that a transport uses. */
export type Pages = Pick<Site, 'handle'>;

/** All plain HTTP pages of a client port. Independent of the transport. */
export class Site {
  readonly #member: MemberApi;
  readonly #paths = new Map<string, HttpHandler>();
  readonly #access: Access;
  readonly #gateway: JsonGateway | null;
  readonly #clientCertAuth: boolean;
  readonly #hasPage: boolean;

  constructor(member: MemberApi, log: Logger, options: SiteOptions = {}) {
    this.#member = member;
    this.#access = new Access({
      origins: options.corsOrigins ?? null,
      hosts: options.hostWhitelist ?? ['*'],
      memberUrls: () => member.members().flatMap(({ clientUrls }) => clientUrls),
    });
    this.#gateway = options.gateway ?? null;
    this.#clientCertAuth = options.clientCertAuth ?? false;
    this.#hasPage = (options.page ?? false) && this.#gateway !== null;
    for (const [path, handler] of operatorPaths(member, log, options)) this.#paths.set(path, handler);
    if (this.#hasPage) for (const [path, handler] of pageHandlers(member)) this.#paths.set(path, handler);
  }

  /** The paths that are served in addition to the gateway's. */
  get paths(): Iterable<string> {
    return this.#paths.keys();
  }

  handle(exchange: HttpExchange): void {
    const refused = this.#access.refusal(exchange) ?? this.#refusedCertificate(exchange);
    if (refused !== null) return respond(exchange, {}, refused);
    const cors = this.#access.headers(exchange.header('origin'));
    if (exchange.method === 'OPTIONS') return respond(exchange, cors, this.#preflight(exchange));
    const path = exchange.path.startsWith('/v3beta/') ? `/v3/${exchange.path.slice(8)}` : exchange.path;
    const clean = this.#gateway !== null && path === '/v3' ? '/v3/' : cleanPath(path);
    if (clean !== path) return respond(exchange, cors, moved(exchange, clean));
    const foreign = path.startsWith('/debug/') ? this.#access.foreignPage(exchange) : null;
    if (foreign !== null) return respond(exchange, cors, foreign);
    const handler = this.#paths.get(path);
    if (handler !== undefined) return handler(exchange, (response) => respond(exchange, cors, response));
    if (this.#gateway !== null && path.startsWith('/v3/')) {
      const other = this.#access.foreignPage(exchange);
      return other === null ? this.#gateway.handle(exchange, path, cors) : respond(exchange, cors, other);
    }
    respond(exchange, cors, (this.#hasPage ? toPage(exchange) : null) ?? notFound());
  }

  /** Calls back when all calls of the gateway have ended, or after `ms`. */
  drain(ms: number, cb: () => void): void {
    if (this.#gateway === null) cb();
    else this.#gateway.drain(ms, cb);
  }

  /** Refuses another site's preflight if the browser sent a certificate: the page's gRPC calls would run as that certificate's user. */
  #preflight(exchange: HttpExchange): HttpResponse {
    const refused = exchange.certificateName === '' ? null : this.#access.foreignPage(exchange);
    return refused ?? { status: 200, headers: {}, body: '' };
  }

  /**
   * Refuses a gateway call with a client certificate, as etcd does: its sender might expect to be the certificate's user, which the
   * gateway never grants. Calls with an Origin are exempt, and need a login. Only browsers send that header, and a web page cannot choose
   * its browser's certificate.
   */
  #refusedCertificate(exchange: HttpExchange): HttpResponse | null {
    if (exchange.header('origin') !== undefined) return null;
    if (!this.#clientCertAuth || this.#gateway === null || !exchange.secure) return null;
    if (!/^\/v3(?:beta)?\//.test(exchange.path) || !this.#member.guard.enabled) return null;
    // The name is asked for last, because Node converts the whole certificate to tell it.
    return exchange.certificateName === '' ? null : httpError(400, BY_CERTIFICATE);
  }
}

function* operatorPaths(member: MemberApi, log: Logger, options: SiteOptions): Generator<[string, HttpHandler]> {
  const counts = new HealthCounts();
  const logger = log.with({ caller: 'store/gateway/status/probes.ts' });
  yield ['/health', healthHandler(member, counts)];
  for (const [root, checks] of [['/livez', LIVEZ] as const, ['/readyz', readyzOf(member)] as const]) {
    yield [root, probeHandler(member, root.slice(1), checks, logger, counts)];
    for (const check of checks)
      yield [`${root}/${check.name}`, probeHandler(member, root.slice(1), [check], logger, counts)];
  }
  yield ['/version', versionHandler(member)];
  yield [
    '/metrics',
    metricsHandler(
      member,
      options.rpcs ?? null,
      counts,
      options.extensiveMetrics ?? false,
      options.certificates,
      options.audit,
    ),
  ];
  yield ['/debug/vars', varsHandler(member)];
  if (options.profiles !== true) return;
  const profiles = profileHandlers();
  for (const [name, handler] of profiles) yield [`${PROFILES}${name}`, handler];
}

function respond(exchange: HttpExchange, cors: Readonly<Record<string, string>>, response: HttpResponse): void {
  const { status, headers, body } = response;
  exchange.respond(status, { ...cors, ...headers, 'Content-Length': String(Buffer.byteLength(body)) });
  exchange.end(body);
}

/** Redirects to the clean form of a path, like Go's multiplexer. */
function moved({ method, query }: HttpExchange, path: string): HttpResponse {
  const asked = query.toString();
  const location = `${encodePath(path)}${asked === '' ? '' : `?${asked}`}`;
  if (method !== 'GET' && method !== 'HEAD') return { status: 307, headers: { Location: location }, body: '' };
  const shown = location.replace(/[<>&"]/g, (c) => `&#${c.charCodeAt(0)};`);
  return {
    status: 307,
    headers: { 'Content-Type': 'text/html; charset=utf-8', Location: location },
    body: method === 'GET' ? `<a href="${shown}">Temporary Redirect</a>.\n\n` : '',
  };
}

function versionHandler(member: MemberApi): HttpHandler {
  return onlyGet((_, respond) => {
    const { etcd, cluster, storage, keel } = member.clientVersion;
    const body = JSON.stringify({ etcdserver: etcd, etcdcluster: cluster, storage, keel });
    respond({ status: 200, headers: { 'Content-Type': 'application/json' }, body });
  });
}
