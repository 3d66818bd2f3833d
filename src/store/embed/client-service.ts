import type { Server as HttpServer } from 'node:http';
import type { AuditFile } from '../../base/env/logs/audit-file.js';
import type { RealEnv } from '../../base/env/real-env.js';
import { memoryLimit, usedBytes } from '../../base/env/system/process-memory.js';
import { readSendQueues } from '../../base/env/system/tcp-queues.js';
import type { CertificateExpiries } from '../../base/env/tls/index.js';
import type { OtlpTracer } from '../../base/env/tracing/otlp-tracer.js';
import { cutOffOf } from '../../base/h2/index.js';
import type { LimitRule } from '../../base/store/client-limits.js';
import { unknownUsersOf, unknownUserWarning } from '../../base/store/client-limits.js';
import type { PortServers, SiteOptions } from '../gateway/index.js';
import {
  ClientDrain,
  http2Of,
  httpServerOf,
  JsonGateway,
  Lobby,
  metricsPagesOf,
  Site,
  SocketWindows,
  waitingPodPagesOf,
} from '../gateway/index.js';
import type { Reflector } from '../rpc/index.js';
import { GRPC_DEFAULTS, H2GrpcServer, Router, SlowCalls } from '../rpc/index.js';
import type { Member } from '../server/index.js';
import type { OpenPort } from './listeners.js';
import { LocalDialer } from './local-dialer.js';
import type { OpenedMember } from './open-member.js';
import { restartCheckOf } from './restart-check.js';
import type { StartOptions } from './start-options.js';
import { moved } from './start-options.js';

/** Time that open unary calls get to finish after a stop was requested, in ms. Without a quorum they would run to their timeout of 7 s. */
const DRAIN_MS = 3000;
const CALLER = 'store/embed/start-member.ts';

/** What a service uses and does not own. All of it outlasts a member that has lost its data directory. */
export interface SharedParts {
  readonly ports: readonly OpenPort[];
  readonly options: StartOptions;
  readonly configuredLimits: readonly LimitRule[];
  readonly expiries: CertificateExpiries;
  readonly tracer: OtlpTracer | null;
  readonly auditFile: AuditFile | null;
}

/** Serves one opened member to its clients: by gRPC and HTTP on the ports, and through the dialer. */
export class ClientService {
  readonly opened: OpenedMember;
  readonly dialer: LocalDialer;
  readonly #shared: SharedParts;
  readonly #router: Router;
  readonly #plainGrpc: H2GrpcServer;
  readonly #mixedGrpc: H2GrpcServer;
  readonly #grpc: readonly H2GrpcServer[];
  readonly #site: Site;
  readonly #lobby: Lobby;
  readonly #http1: HttpServer;
  readonly #metrics: HttpServer;
  readonly #clientPorts: readonly OpenPort[];
  readonly #clientDrain: ClientDrain;
  #lobbyTimer: NodeJS.Timeout | undefined;

  constructor(opened: OpenedMember, shared: SharedParts) {
    const { env, member, tlsWait } = opened;
    const { ports, options, expiries, auditFile } = shared;
    this.opened = opened;
    this.#shared = shared;
    this.#clientPorts = ports.filter(({ serves }) => serves !== 'metrics');
    const router = routerOf(opened, shared, () => this.#clientDrain.begin());
    this.#router = router;
    this.#clientDrain = new ClientDrain(
      this.#clientPorts.map(({ port }) => port),
      () => router.isOutOfService,
    );
    // Without a configured budget, the container's limit applies. It covers the whole process, so measure the whole process.
    if (!options.config?.memoryBudget) {
      member.memory.measure = usedBytes;
      member.memory.readLimit = memoryLimit;
    }
    const { clients } = member.memory;
    clients.onEvicted = (queue) => router.cutOffs.note(cutOffOf(queue), env.log, env.clock.now());
    const grpcOptions = {
      memory: member.memory,
      receiveBytesMax: member.limits.maxRequestBytes + (512 << 10),
      concurrentStreamsMax: options.maxConcurrentStreams ?? GRPC_DEFAULTS.concurrentStreamsMax,
      pingMinMs: options.grpcKeepaliveMinTimeMs ?? GRPC_DEFAULTS.pingMinMs,
      keepaliveIntervalMs: options.grpcKeepaliveIntervalMs ?? GRPC_DEFAULTS.keepaliveIntervalMs,
      keepaliveTimeoutMs: options.grpcKeepaliveTimeoutMs ?? GRPC_DEFAULTS.keepaliveTimeoutMs,
    };
    this.dialer = new LocalDialer(router, env, grpcOptions.receiveBytesMax, clients);
    const site = siteOf(member, env, router, options, grpcOptions.receiveBytesMax, {
      certificates: () => expiries.list(),
      audit: auditFile,
    });
    this.#site = site;
    this.#plainGrpc = new H2GrpcServer(router, env, grpcOptions);
    // Plain HTTP/2 requests get the same pages as HTTP/1.1, but like in etcd only over TLS.
    this.#mixedGrpc = ports.some(isMixed) ? new H2GrpcServer(router, env, grpcOptions, http2Of(site)) : this.#plainGrpc;
    this.#grpc = [...new Set([this.#plainGrpc, this.#mixedGrpc])];
    const knowsWhyNotReady = (): boolean => member.withholdsVote || router.isOutOfService;
    this.#lobby = new Lobby(site, router.failed, knowsWhyNotReady);
    const windows = new SocketWindows(clients, process.platform === 'linux' ? readSendQueues : null);
    this.#http1 = httpServerOf(this.#lobby, undefined, router.failed, windows);
    this.#metrics = httpServerOf(waitingPodPagesOf(tlsWait, metricsPagesOf(site)), undefined, router.failed, windows);
    tlsWait.onWaiting = () => {};
    member.onAnswering = () => {
      for (const grpc of this.#grpc) grpc.expectFlush();
    };
    member.onAnswered = () => {
      for (const grpc of this.#grpc) grpc.flush();
    };
  }

  /** Starts the member, and takes the ports. @param lobbyAfterMs time until the lobby gets the client ports, unless the member is ready */
  start(lobbyAfterMs: number, onReady: () => void): void {
    const { env, member } = this.opened;
    const openLobby = (): void => {
      for (const open of this.#clientPorts) open.port.serve(this.#lobby.before(this.#serversOf(open)));
    };
    if (lobbyAfterMs === 0) openLobby();
    else this.#lobbyTimer = setTimeout(openLobby, lobbyAfterMs);
    member.onReady = () => {
      this.#serveClients();
      onReady();
    };
    member.start();
    // A member may start in quarantine.
    this.#clientDrain.begin();
    for (const open of this.#shared.ports) {
      if (open.serves !== 'metrics') continue;
      open.port.serve(this.#serversOf(open));
      env.log.info('serving metrics', { caller: CALLER, address: open.url });
    }
  }

  #serversOf(port: OpenPort): PortServers {
    const grpc = isMixed(port) ? this.#mixedGrpc : this.#plainGrpc;
    const { serves } = port;
    const hasGrpc = serves === 'all' || serves === 'grpc';
    return {
      connecting: () => grpc.connecting(),
      acceptHttp2: hasGrpc ? (socket, certificateName) => grpc.accept(socket, certificateName) : null,
      http1: serves === 'grpc' ? null : serves === 'metrics' ? this.#metrics : this.#http1,
    };
  }

  #serveClients(): void {
    const { env, member, tlsWait } = this.opened;
    const log = env.log.with({ caller: CALLER });
    clearTimeout(this.#lobbyTimer);
    tlsWait.close();
    this.dialer.serving = true;
    for (const open of this.#clientPorts) {
      const { serves, secure, port } = open;
      port.serve(this.#serversOf(open));
      log.info('ready to serve client requests', { address: port.address });
      log.info(
        secure ? 'serving client traffic securely' : 'serving client traffic insecurely; this is strongly discouraged!',
        { traffic: serves === 'all' ? 'grpc+http' : serves, address: port.address },
      );
    }
    this.#lobby.open();
    for (const user of unknownUsersOf(this.#shared.configuredLimits, member.guard))
      env.log.warn(`--client-limits: ${unknownUserWarning(user)}`);
  }

  /** Stops the member and closes its connections. The order is etcd's, except that it does not wait for streams. */
  async stop(): Promise<void> {
    const { member, tlsWait } = this.opened;
    clearTimeout(this.#lobbyTimer);
    tlsWait.close();
    this.#clientDrain.close();
    this.#router.stop();
    await Promise.all([
      ...this.#grpc.map((grpc) => new Promise<void>((done) => grpc.drain(DRAIN_MS, done))),
      new Promise<void>((done) => this.#site.drain(DRAIN_MS, done)),
      new Promise<void>((done) => this.dialer.drain(DRAIN_MS, done)),
    ]);
    await new Promise<void>((done) => member.stop(done));
    this.dialer.endOpenCalls();
    this.#lobby.close();
    for (const server of [this.#http1, this.#metrics]) {
      // On Node 20.0, close() returns nothing, so the two calls cannot be chained.
      server.close();
      server.closeAllConnections();
    }
  }
}

function routerOf({ env, member }: OpenedMember, shared: SharedParts, onOutOfService: () => void): Router {
  const { options, configuredLimits, tracer, auditFile } = shared;
  return new Router(member, env, {
    watchProgressMs: options.watchProgressNotifyMs ?? moved.watchProgressNotifyMs,
    recheckWatches: options.authRecheckWatches ?? moved.authRecheckWatches,
    clientFailover: member.config.clientFailover ?? true,
    configuredLimits,
    checkRestart: restartCheckOf(env, member, options),
    timeCalls: options.extensiveMetrics ?? false,
    ...(options.reflection === false ? {} : { reflection: loadSchema }),
    slowCalls: new SlowCalls(options.warningUnaryMs ?? moved.warningUnaryMs, env.log, env.clock),
    ...(tracer === null ? {} : { tracer }),
    ...(auditFile === null ? {} : { auditSink: (line) => auditFile.write(line) }),
    onOutOfService,
  });
}

/** Whether HTTP/2 connections carry both gRPC and pages. */
function isMixed({ serves, secure }: OpenPort): boolean {
  return serves === 'all' && secure;
}

function siteOf(
  member: Member,
  env: RealEnv,
  router: Router,
  options: StartOptions,
  receiveBytesMax: number,
  measured: Pick<SiteOptions, 'certificates' | 'audit'>,
): Site {
  const { corsOrigins, hostWhitelist, gatewayLegacyErrors: legacyErrors = false } = options;
  const json = { receiveBytesMax, legacyErrors, bodiesBytesMax: () => member.memory.queuedBytesMax / 2 };
  const gateway = options.gateway === false ? null : new JsonGateway(router, env, json);
  return new Site(member, env.log, {
    rpcs: router,
    ...measured,
    gateway,
    page: options.ui ?? true,
    profiles: options.profiles ?? false,
    extensiveMetrics: options.extensiveMetrics ?? false,
    clientCertAuth: options.clientTls?.clientCertAuth ?? false,
    ...(corsOrigins === undefined ? {} : { corsOrigins }),
    ...(hostWhitelist === undefined ? {} : { hostWhitelist }),
  });
}

let schema: Promise<Reflector> | undefined;

function loadSchema(): Promise<Reflector> {
  schema ??= import('./schema.js').then((module) => module.loadSchema());
  return schema;
}
