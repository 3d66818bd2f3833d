import type { OptionNames } from '../base/util/objects/option-check.js';
import { optionCheck } from '../base/util/objects/option-check.js';
import { AuthenticateRequest, BATCH_LIMITS } from '../base/wire/index.js';
import { shareClass } from './across-packages.js';
import type { CallOptions } from './calls/caller.js';
import { Caller } from './calls/caller.js';
import type { NewClientMessage } from './calls/diagnostics.js';
import { madeClient, newClient, publishReconnect } from './calls/diagnostics.js';
import { ClientCore } from './core/client-core.js';
import type { Balance } from './core/endpoints.js';
import type { ClientEnv } from './core/env.js';
import type { Credentials } from './core/login.js';
import { sharingDialer } from './core/sharing/sharing-connection.js';
import type { Dialer } from './core/transport.js';
import { checked } from './messages/encode.js';
import { readValues, rulesFor } from './messages/option-values.js';
import type { Header } from './messages/results.js';
import { Namespace } from './namespace.js';
import { AuthService } from './services/auth.js';
import { ClusterService } from './services/cluster.js';
import { MaintenanceService } from './services/maintenance.js';
import { checkEndpoints, endpointText } from './transport/endpoint.js';
import { GrpcDialer, REQUEST_BYTES_MAX } from './transport/grpc-transport.js';
import { nodeEnv } from './transport/node-env.js';
import type { PemSource, TlsOptions } from './transport/tls.js';

/** Options of a KeelClient. */
export interface KeelClientOptions {
  /** Client URLs of members: `http://host:port`, `https://host:port`, `unix:path` or `host:port`. At least one. */
  readonly endpoints: string | URL | readonly (string | URL)[];
  /** Timeout of a connection attempt, in ms. Default 2000. With several endpoints the next is tried after 250 ms. */
  readonly dialTimeoutMs?: number | undefined;
  /** Timeout of a request with all its retries, in ms; 0 is none. Default 10,000, a little more than the server's own. */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * Idle time in ms after which a connection is pinged if it has requests in flight, and otherwise no longer used. Default
   * 6000; etcd rejects less than 5000.
   */
  readonly keepaliveTimeMs?: number | undefined;
  /** Time after a ping, in ms, within which something must arrive, or the connection is dropped. Default 3000. */
  readonly keepaliveTimeoutMs?: number | undefined;
  /** Largest request, in bytes. Default 2 MiB, as in etcd's client. */
  readonly maxRequestBytes?: number | undefined;
  /** Largest response, in bytes. Default 2 GiB. */
  readonly maxReceiveBytes?: number | undefined;
  /** `round-robin` (default) sends requests to the members in turn, and prefers open connections under light load. `pinned` uses one member until it fails. */
  readonly balance?: Balance | undefined;
  /** Whether small calls that are made at the same time share one request to a Keel member. Default true. */
  readonly shareRequests?: boolean | undefined;
  /** User of the cluster, if authentication is enabled. A password that is a function is asked for at each login. */
  readonly auth?: { readonly name: string; readonly password: string | (() => string | Promise<string>) } | undefined;
  /** Token that was issued elsewhere, such as a JWT, in place of `auth`. It is not renewed. */
  readonly token?: string | undefined;
  /** For https endpoints. A certificate that is a function is asked for at each new connection. */
  readonly tls?: TlsOptions<PemSource> | undefined;
  /**
   * Interval of progress requests, in ms, so that an idle watch can resume after a compaction.
   * Watches get the responses as empty batches. 0 is never. Default: hidden requests every 5 s, where they are safe.
   */
  readonly watchProgressIntervalMs?: number | undefined;
  /** For tests and simulation: another environment and other connections. */
  readonly env?: ClientEnv | undefined;
  readonly dialer?: Dialer | undefined;
}

const NAMES = {
  endpoints: true,
  dialTimeoutMs: true,
  requestTimeoutMs: true,
  keepaliveTimeMs: true,
  keepaliveTimeoutMs: true,
  maxRequestBytes: true,
  maxReceiveBytes: true,
  balance: true,
  shareRequests: true,
  auth: { name: true, password: true },
  token: true,
  tls: { ca: true, cert: true, key: true, servername: true, insecureSkipVerify: true },
  watchProgressIntervalMs: true,
  env: true,
  dialer: true,
} as const satisfies OptionNames<KeelClientOptions>;

const RULES = rulesFor(NAMES);
const TLS_RULES = rulesFor(NAMES.tls);

const { servername: _, ...STRICT_TLS_NAMES } = NAMES.tls;

/** A misspelled `servername` causes only a warning, since the certificate is then checked for the endpoint's host. */
const checkNames = optionCheck<object>(
  'KeelClient',
  { ...NAMES, tls: STRICT_TLS_NAMES },
  {
    // As etcd3, Go's client, etcdctl and node:tls spell them.
    aliases: {
      hosts: 'endpoints',
      host: 'endpoints',
      url: 'endpoints',
      urls: 'endpoints',
      user: 'auth.name',
      username: 'auth.name',
      credentials: 'tls or auth',
      ssl: 'tls',
      cacert: 'tls.ca',
      caFile: 'tls.ca',
      certFile: 'tls.cert',
      keyFile: 'tls.key',
      rootCertificate: 'tls.ca',
      certChain: 'tls.cert',
      privateKey: 'tls.key',
      rejectUnauthorized: 'tls.insecureSkipVerify, which means the opposite',
      insecureSkipTlsVerify: 'tls.insecureSkipVerify',
      timeout: 'requestTimeoutMs',
      timeoutMs: 'requestTimeoutMs',
      commandTimeout: 'requestTimeoutMs',
      connectTimeout: 'dialTimeoutMs',
      dialKeepAliveTime: 'keepaliveTimeMs',
      dialKeepAliveTimeout: 'keepaliveTimeoutMs',
      maxCallSendMsgSize: 'maxRequestBytes',
      maxCallRecvMsgSize: 'maxReceiveBytes',
      maxRecvBytes: 'maxReceiveBytes',
      namespace: 'client.namespace(prefix)',
      prefix: 'client.namespace(prefix)',
    },
  },
);

/**
 * With several endpoints, a call goes to the next one if the connection takes longer than this; the attempt continues.
 * The delay that RFC 8305 recommends between addresses.
 */
const NEXT_MEMBER_MS = 250;

/**
 * A client of Keel, or of any etcd v3.
 *
 *   const client = new KeelClient({ endpoints: ['127.0.0.1:2379', '127.0.0.1:22379'] });
 *   await client.put('greeting', 'hello');
 *   const { kvs } = await client.get('greeting');
 *   await client.close();
 *
 * Connects at the first call. Calls reject with a KeelError.
 */
export class KeelClient extends Namespace {
  /** Lists and changes the members. */
  readonly cluster: ClusterService;
  /** Status, alarms, snapshots and the like. */
  readonly maintenance: MaintenanceService;
  /** Users, roles and permissions. */
  readonly auth: AuthService;

  constructor(options: KeelClientOptions) {
    super(callerFor(options));
    this.cluster = new ClusterService(this.caller);
    this.maintenance = new MaintenanceService(this.caller);
    this.auth = new AuthService(this.caller);
    madeClient.publish(this);
  }

  /** Drops the history of all keys below a revision. */
  compact(
    revision: number,
    options?: CallOptions & { readonly physical?: boolean | undefined },
  ): Promise<{ header: Header }> {
    return this.kv.compact(revision, options);
  }

  /** The endpoints in use. */
  get endpoints(): string[] {
    return this.caller.core.endpoints.urls();
  }

  /** Replaces the endpoints; connections to those that stay are kept. */
  setEndpoints(endpoints: readonly (string | URL)[]): void {
    if (endpoints.length === 0) throw new TypeError('a client needs an endpoint');
    this.caller.core.endpoints.update(endpointsOf(endpoints));
  }

  /** Sets the endpoints to the client URLs of all started voters. */
  async sync(options?: CallOptions): Promise<void> {
    const { members } = await this.cluster.memberList(options);
    const urls = members.filter((m) => !m.isLearner).flatMap((m) => m.clientUrls);
    if (urls.length > 0) this.setEndpoints(urls);
  }

  /**
   * Ends all that waits with ERR_CANCELED, and fires the signals of held locks. Then, for at most 3 s, it removes
   * registrations and releases each lock whose function has ended. The program's own leases and Sessions stay. Never fails.
   */
  close(): Promise<void> {
    return this.caller.shutdown.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

shareClass(KeelClient, 'KeelClient');

function callerFor(given: KeelClientOptions): Caller {
  checkNames(given.tls?.servername === undefined ? given : { ...given, tls: { ...given.tls, servername: undefined } });
  const message: NewClientMessage = {};
  newClient.publish(message);
  const options = readValues(message.overrides === undefined ? given : { ...given, ...message.overrides }, RULES);
  const endpoints = endpointsOf(options.endpoints ?? []);
  if (endpoints.length === 0 || options.dialer === undefined) checkEndpoints(endpoints, options.tls !== undefined);
  const token = tokenOf(options);
  const requestTimeoutMs = options.requestTimeoutMs ?? 10_000;
  const dialTimeoutMs = options.dialTimeoutMs ?? 2000;
  const keepaliveTimeMs = options.keepaliveTimeMs ?? 6000;
  const env = options.env ?? nodeEnv();
  const connect = (): Dialer => {
    const dialer = new GrpcDialer({
      dialTimeoutMs: endpoints.length > 1 ? Math.min(dialTimeoutMs, NEXT_MEMBER_MS) : dialTimeoutMs,
      keepaliveTimeMs,
      keepaliveTimeoutMs: options.keepaliveTimeoutMs ?? 3000,
      requestBytesMax: options.maxRequestBytes ?? REQUEST_BYTES_MAX,
      receiveBytesMax: options.maxReceiveBytes,
      tls: options.tls ? readValues(options.tls, TLS_RULES) : (options.tls ?? null),
    });
    return sharesRequests(options) ? sharingDialer(dialer, env) : dialer;
  };
  const core = new ClientCore(env, options.dialer ?? connect(), {
    endpoints,
    balance: options.balance ?? 'round-robin',
    credentials: options.auth === undefined ? null : credentialsOf(options.auth),
    ...(token === undefined ? {} : { token }),
    authTimeoutMs: Math.max(dialTimeoutMs + 3000, requestTimeoutMs || 10_000),
    progressRequestMs: options.watchProgressIntervalMs ?? 'background',
    idleMs: keepaliveTimeMs || Number.POSITIVE_INFINITY,
    onReconnect: publishReconnect,
  });
  return new Caller(core, requestTimeoutMs);
}

/** The program's limits on sizes hold for each call, so a shared request must never meet them. */
function sharesRequests({ shareRequests = true, maxRequestBytes, maxReceiveBytes }: KeelClientOptions): boolean {
  const isBelow = (limit: number | undefined, bytes: number) => limit !== undefined && limit < bytes;
  const { requestBytes, responseBytes } = BATCH_LIMITS;
  return shareRequests && !isBelow(maxRequestBytes, requestBytes) && !isBelow(maxReceiveBytes, 2 * responseBytes);
}

function endpointsOf(given: KeelClientOptions['endpoints']): string[] {
  if (typeof given === 'string') return given.split(',');
  if (!(Symbol.iterator in Object(given))) return [endpointText(given as URL)];
  // A list of variables may have some that are not set.
  return [...(given as Iterable<string | URL>)].filter((one) => one || one === '').map(endpointText);
}

function tokenOf({ token, auth }: KeelClientOptions): string | undefined {
  if (token === undefined || token === null) return undefined;
  if (auth !== undefined) throw new TypeError('give either auth or token');
  if (typeof token === 'function') {
    throw new TypeError('token must be text, not a function: for a secret that changes, use auth.password');
  }
  if (typeof token !== 'string' || !/^[!-~]+$/.test(token))
    throw new TypeError('token must be ASCII text without spaces');
  return token;
}

function credentialsOf({ name, password }: NonNullable<KeelClientOptions['auth']>): Credentials {
  if (typeof password !== 'function') return checked(AuthenticateRequest, { name, password });
  checked(AuthenticateRequest, { name });
  const ask = async () => checked(AuthenticateRequest, { password: await password() }).password;
  return { name, password: (done) => void ask().then(done, (err) => done(new Error(err?.message ?? err))) };
}
