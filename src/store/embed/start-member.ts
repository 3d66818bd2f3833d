import { randomInt } from 'node:crypto';
import { AuditFile } from '../../base/env/logs/audit-file.js';
import type { Rotation } from '../../base/env/logs/rotating-file.js';
import type { RealEnvOptions } from '../../base/env/real-env.js';
import { RealEnv } from '../../base/env/real-env.js';
import { memoryLimit, usedBytes } from '../../base/env/system/process-memory.js';
import { readSendQueues } from '../../base/env/system/tcp-queues.js';
import { CertificateExpiries } from '../../base/env/tls/index.js';
import type { OtlpTracer } from '../../base/env/tracing/otlp-tracer.js';
import { cutOffOf } from '../../base/h2/index.js';
import { poolsOf } from '../../base/memory/index.js';
import { requireNode } from '../../base/release/node-version.js';
import type { LimitRule } from '../../base/store/client-limits.js';
import { unknownUsersOf, unknownUserWarning } from '../../base/store/client-limits.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import type { Dialer } from '../../client/index.js';
import type { PortServers, SiteOptions } from '../gateway/index.js';
import {
  http2Of,
  httpServerOf,
  JsonGateway,
  Lobby,
  metricsPagesOf,
  observeCollections,
  Site,
  SocketWindows,
  tryRead,
  waitingPodPagesOf,
} from '../gateway/index.js';
import type { Reflector } from '../rpc/index.js';
import { GRPC_DEFAULTS, H2GrpcServer, Router, SlowCalls } from '../rpc/index.js';
import { DEFAULT_CLIENT_URL } from '../server/config.js';
import type { Member, MemberConfig } from '../server/index.js';
import {
  ConfigError,
  ETCD_VERSION,
  inspect,
  KEEL_VERSION,
  memberDefaults,
  openMember,
  TCP_ONLY,
  TlsWait,
} from '../server/index.js';
import { MEMTABLE_BYTES_MAX } from '../storage/backend/index.js';
import { warnOfBackupMemory } from './backup-budget.js';
import { checkBackup } from './backup-check.js';
import { discoverCluster } from './discovery.js';
import { ListenError } from './listen-url.js';
import type { OpenPort, PeerAddresses, PortGroup } from './listeners.js';
import { openClientPorts, reservePeerPorts } from './listeners.js';
import { localAddressOf } from './local-address.js';
import { LocalDialer } from './local-dialer.js';
import { memoryBudgetOf } from './memory-budget.js';
import { restartCheckOf } from './restart-check.js';
import { checkedOptions, configuredLimitsOf } from './start-check.js';
import type { StartOptions } from './start-options.js';
import { moved, withLegacyOptions } from './start-options.js';
import { openTracer } from './tracing.js';

export { isDataFailure } from '../server/index.js';

/** Member that runs in this process. */
export interface RunningMember {
  /** URLs with the ports that were bound, as `http://127.0.0.1:2379`. */
  readonly clientUrls: readonly string[];
  readonly clientHttpUrls: readonly string[];
  readonly metricsUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** The member itself, for requests without a network. Its interface may change between versions. */
  readonly member: Member;
  /**
   * Connections without a socket, for clients in this process:
   * `new KeelClient({ endpoints: 'local', dialer: keel.dialer })`.
   */
  readonly dialer: Dialer;
  /** Resolves when the member has found a leader and serves clients. Rejects if it is stopped before. */
  readonly ready: Promise<void>;
  /** Resolves when the member was stopped, or removed from its cluster. */
  readonly ended: Promise<void>;
  /** Responds to requests in flight, ends streams with Unavailable, transfers leadership, and stops the member. Idempotent. */
  stop(): Promise<void>;
  /** Stops the member at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Time that open unary calls get to finish after a stop was requested, in ms. Without a quorum they would run to their timeout of 7 s. */
const DRAIN_MS = 3000;
/** The block cache serves neighbouring rows. The rows that are read often are in the row cache, which can follow the load. */
const BLOCK_CACHE_BYTES_MAX = 2 << 20;

/**
 * Starts a member: opens its data directory (creates it if needed), binds its ports, and joins its cluster, then resolves. Clients are served
 * from `ready` on, and clients that connect earlier wait. With `config.autoRejoin` or `config.membersFile` and an empty directory, the
 * promise resolves only after the other members have responded. So start all members of a new cluster before you await any of them.
 *
 * @throws ConfigError for an invalid configuration or a folder of another member, ListenError for a port that cannot be opened, TlsError
 * for invalid certificates, and errors of the disk. Nothing is left open then. If a port is in use, the folder is unchanged, except for a
 * certificate of --auto-tls.
 */
export async function startMember(given: StartOptions = {}): Promise<RunningMember> {
  return startMemberOn((options) => new RealEnv(options), given);
}

/** Starts a member as `startMember` does, in an environment that the caller makes. */
export async function startMemberOn(
  makeEnv: (options: RealEnvOptions) => RealEnv,
  given: StartOptions,
): Promise<RunningMember> {
  requireNode();
  const options = withLegacyOptions(checkedOptions(given));
  const configuredLimits = configuredLimitsOf(options);
  const memoryBudget = memoryBudgetOf(options.config?.memoryBudget);
  const { buffer } = poolsOf({ ...options.config, memoryBudget });
  // LevelDB's buffers stay small, because the allocator keeps their peak for each thread of the pool.
  const memtableBytes = Math.floor(Math.min(buffer, MEMTABLE_BYTES_MAX));
  const env = makeEnv({
    guardsPaths: true,
    level: {
      // Each start draws a size. All members get the same writes, so with equal memtables they would all compact at the same moment.
      writeBufferSize: memtableBytes - randomInt(memtableBytes >> 2),
      cacheSize: Math.min(buffer, BLOCK_CACHE_BYTES_MAX),
      scanBytesMax: Math.ceil(buffer / 4),
    },
    ...(options.logger === undefined ? {} : { log: options.logger }),
    ...(options.onFatal === undefined ? {} : { fatal: options.onFatal }),
  });
  const ports: OpenPort[] = [];
  const expiries = new CertificateExpiries(env.log);
  let tlsWait: TlsWait | undefined;
  try {
    // A tracer holds no timer and no connection before its first span, so a failed start need not close it.
    const tracer = await openTracer(options, env.log);
    const defaults = memberDefaults(options.config?.name);
    const dataDir = options.config?.dataDir ?? defaults.dataDir;
    const folders = { dataDir, walDir: options.config?.walDir ?? '' };
    const { discoverySrv: domain = '', discoverySrvName = '' } = options;
    const discovers = domain !== '' && isNew(inspect(env.disk, folders));
    // Without a trusted CA, peers need a certificate for the domain, as in etcd. Otherwise a forged SRV record could name any host that
    // has a public certificate.
    const peerTls = discovers && !options.peerTls?.trustedCaFile ? { serverName: domain } : {};
    const { asked, peers, taken } = await takePeerPorts(
      env,
      { ...options, peerTls: { ...peerTls, ...options.peerTls } },
      dataDir,
      expiries,
    );
    ports.push(...(await openClientPorts(portGroups(options), options.clientTls ?? {}, dataDir, env.log, expiries)));

    const clientUrls = ports.filter(({ serves }) => serves === 'all' || serves === 'grpc').map(({ url }) => url);
    const peerUrls = asked === undefined || peers.urls.length === 0 ? defaults.advertisePeerUrls : peers.urls;
    const config = completeConfig(defaults, { ...options.config, memoryBudget }, clientUrls, peerUrls);
    await checkBackup(env.log, config);
    warnOfBackupMemory(env.log, config);
    logStart(env.log, config, asked ?? moved.listenPeerUrls, clientUrls);
    env.net.dialFrom(localAddressOf(config, env.log));
    tlsWait = new TlsWait(env, config);
    answerProbesWhile(tlsWait, ports);
    const openDiscovered = async (): Promise<Member> =>
      open(env, { ...config, initialCluster: await discoverCluster(env, config, domain, discoverySrvName) }, peers);
    const member = await (discovers ? openDiscovered() : open(env, config, peers)).catch((err) => {
      // A restart needs no DNS, unless the store that lists the peers is damaged.
      if (domain === '' || discovers || err.code !== 'ERR_DAMAGED') throw err;
      env.log.warn('looking for peers in DNS', { error: err.message });
      return openDiscovered();
    });
    try {
      const { voters, learners } = member.configuration;
      if (taken !== null && voters.length + learners.length > 1) throw taken;
      for (const address of peers.addresses) await listenPeers(member, address);
      return new Running(env, member, ports, {
        clientUrls,
        peers,
        options,
        expiries,
        configuredLimits,
        tlsWait,
        tracer,
      });
    } catch (err) {
      await new Promise<void>((done) => member.stop(done));
      throw err;
    }
  } catch (err) {
    tlsWait?.close();
    expiries.close();
    for (const { port } of ports) port.destroy();
    await new Promise<void>((done) => env.close(done));
    throw err;
  }
}

/** Makes the linearizable read of the health checks, which needs no login. */
export function readsLinearizably({ member }: RunningMember): Promise<boolean> {
  return new Promise((resolve) => tryRead(member, false, (failure) => resolve(failure === null)));
}

/** A pod that waits for TLS counts as ready, and so gets clients. Closing their connections sends them on to another member. */
function answerProbesWhile(tlsWait: TlsWait, ports: readonly OpenPort[]): void {
  tlsWait.onWaiting = () => {
    tlsWait.onWaiting = () => {};
    const probes = httpServerOf(waitingPodPagesOf(tlsWait, null));
    for (const { serves, port } of ports)
      port.serve({ acceptHttp2: null, http1: serves === 'metrics' ? probes : null });
  };
}

/** Whether no member has written to the directory, so that the start needs to know the initial cluster. */
function isNew({ promise, etcd, unfinished }: ReturnType<typeof inspect>): boolean {
  return promise === null && etcd === 'none' && unfinished === null;
}

interface Opened {
  readonly configuredLimits: readonly LimitRule[];
  readonly clientUrls: readonly string[];
  readonly peers: PeerAddresses;
  readonly options: StartOptions;
  readonly expiries: CertificateExpiries;
  readonly tlsWait: TlsWait;
  readonly tracer: OtlpTracer | null;
}

class Running implements RunningMember {
  readonly clientUrls: readonly string[];
  readonly clientHttpUrls: readonly string[];
  readonly metricsUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly member: Member;
  readonly dialer: LocalDialer;
  readonly ready: Promise<void>;
  readonly ended: Promise<void>;
  readonly #env: RealEnv;
  readonly #ports: readonly OpenPort[];
  readonly #router: Router;
  readonly #auditFile: AuditFile | null;
  readonly #grpc: readonly H2GrpcServer[];
  readonly #site: Site;
  readonly #tlsWait: TlsWait;
  readonly #tracer: OtlpTracer | null;
  #stopping: Promise<void> | null = null;
  #end!: () => void;
  #failReady!: (err: Error) => void;

  constructor(
    env: RealEnv,
    member: Member,
    ports: readonly OpenPort[],
    { clientUrls, peers, options, expiries, configuredLimits, tlsWait, tracer }: Opened,
  ) {
    this.#env = env;
    this.member = member;
    this.#ports = ports;
    this.#tlsWait = tlsWait;
    this.#tracer = tracer;
    this.clientUrls = clientUrls;
    this.clientHttpUrls = ports.filter(({ serves }) => serves === 'http').map(({ url }) => url);
    this.metricsUrls = ports.filter(({ serves }) => serves === 'metrics').map(({ url }) => url);
    this.peerUrls = peers.urls;
    const { auditLogPath = moved.auditLogPath, warningUnaryMs = moved.warningUnaryMs } = options;
    this.#auditFile =
      auditLogPath === '' ? null : openAuditFile(auditLogPath, options.auditLogRotation ?? null, env.log);
    this.#router = new Router(member, env, {
      watchProgressMs: options.watchProgressNotifyMs ?? moved.watchProgressNotifyMs,
      recheckWatches: options.authRecheckWatches ?? moved.authRecheckWatches,
      clientFailover: member.config.clientFailover ?? true,
      configuredLimits,
      checkRestart: restartCheckOf(env, member, options),
      timeCalls: options.extensiveMetrics ?? false,
      ...(options.reflection === false ? {} : { reflection: loadSchema }),
      slowCalls: new SlowCalls(warningUnaryMs, env.log, env.clock),
      ...(tracer === null ? {} : { tracer }),
      ...(this.#auditFile === null ? {} : { auditSink: (line) => this.#auditFile?.write(line) }),
    });
    // Without a configured budget, the container's limit applies. It covers the whole process, so measure the whole process.
    if (!options.config?.memoryBudget) {
      member.memory.measure = usedBytes;
      member.memory.readLimit = memoryLimit;
    }
    const { clients } = member.memory;
    clients.onEvicted = (queue) => this.#router.cutOffs.note(cutOffOf(queue), env.log, env.clock.now());
    const grpcOptions = {
      memory: member.memory,
      receiveBytesMax: member.limits.maxRequestBytes + (512 << 10),
      concurrentStreamsMax: options.maxConcurrentStreams ?? GRPC_DEFAULTS.concurrentStreamsMax,
      pingMinMs: options.grpcKeepaliveMinTimeMs ?? GRPC_DEFAULTS.pingMinMs,
      keepaliveIntervalMs: options.grpcKeepaliveIntervalMs ?? GRPC_DEFAULTS.keepaliveIntervalMs,
      keepaliveTimeoutMs: options.grpcKeepaliveTimeoutMs ?? GRPC_DEFAULTS.keepaliveTimeoutMs,
    };
    this.dialer = new LocalDialer(this.#router, env, grpcOptions.receiveBytesMax, clients);
    const site = siteOf(member, env, this.#router, options, grpcOptions.receiveBytesMax, {
      certificates: () => expiries.list(),
      audit: this.#auditFile,
    });
    this.#site = site;
    const plainGrpc = new H2GrpcServer(this.#router, env, grpcOptions);
    // Plain HTTP/2 requests get the same pages as HTTP/1.1, but like in etcd only over TLS.
    const mixedGrpc = ports.some(isMixed) ? new H2GrpcServer(this.#router, env, grpcOptions, http2Of(site)) : plainGrpc;
    this.#grpc = mixedGrpc === plainGrpc ? [plainGrpc] : [plainGrpc, mixedGrpc];
    const knowsWhyNotReady = (): boolean => member.withholdsVote || member.isDiverged || member.hasLostPath;
    const lobby = new Lobby(site, this.#router.failed, knowsWhyNotReady);
    const windows = new SocketWindows(clients, process.platform === 'linux' ? readSendQueues : null);
    const http1 = httpServerOf(lobby, undefined, this.#router.failed, windows);
    tlsWait.onWaiting = () => {};
    const metrics = httpServerOf(
      waitingPodPagesOf(tlsWait, metricsPagesOf(site)),
      undefined,
      this.#router.failed,
      windows,
    );
    const serversOf = (port: OpenPort): PortServers => {
      const grpc = isMixed(port) ? mixedGrpc : plainGrpc;
      const { serves } = port;
      const hasGrpc = serves === 'all' || serves === 'grpc';
      return {
        connecting: () => grpc.connecting(),
        acceptHttp2: hasGrpc ? (socket, certificateName) => grpc.accept(socket, certificateName) : null,
        http1: serves === 'grpc' ? null : serves === 'metrics' ? metrics : http1,
      };
    };
    // Start the lobby only after two election timeouts. Most members are ready by then, and their clients never notice the lobby.
    const lobbyTimer = setTimeout(() => {
      for (const open of ports) if (open.serves !== 'metrics') open.port.serve(lobby.before(serversOf(open)));
    }, 2 * member.config.electionMs);
    const stopObserving = observeCollections();
    this.ended = new Promise((resolve) => {
      this.#end = () => {
        clearTimeout(lobbyTimer);
        expiries.close();
        http1.close();
        metrics.close();
        stopObserving();
        resolve();
      };
    });
    this.ready = new Promise((resolve, reject) => {
      this.#failReady = reject;
      member.onReady = () => {
        clearTimeout(lobbyTimer);
        tlsWait.close();
        this.#serve(serversOf);
        lobby.open();
        for (const user of unknownUsersOf(configuredLimits, member.guard))
          env.log.warn(`--client-limits: ${unknownUserWarning(user)}`);
        resolve();
      };
    });
    // Prevents an unhandled rejection if nobody waits for `ready`.
    this.ready.catch(() => {});
    member.onAnswering = () => {
      for (const grpc of this.#grpc) grpc.expectFlush();
    };
    member.onAnswered = () => {
      for (const grpc of this.#grpc) grpc.flush();
    };
    member.onEnded = () => {
      this.stop().catch((err: Error) => env.log.error('failed to stop', { error: err.message }));
    };
    member.start();
    for (const open of ports) {
      if (open.serves !== 'metrics') continue;
      open.port.serve(serversOf(open));
      env.log.info('serving metrics', { caller: 'store/embed/start-member.ts', address: open.url });
    }
  }

  #serve(serversOf: (port: OpenPort) => PortServers): void {
    const log = this.#env.log.with({ caller: 'store/embed/start-member.ts' });
    this.dialer.serving = true;
    for (const open of this.#ports) {
      const { serves, secure, port } = open;
      if (serves === 'metrics') continue;
      port.serve(serversOf(open));
      log.info('ready to serve client requests', { address: port.address });
      log.info(
        secure ? 'serving client traffic securely' : 'serving client traffic insecurely; this is strongly discouraged!',
        { traffic: serves === 'all' ? 'grpc+http' : serves, address: port.address },
      );
    }
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Stops in etcd's order, except that it does not wait for streams. */
  async #stop(): Promise<void> {
    this.#failReady(new Error('the member was stopped before it was ready'));
    this.#tlsWait.close();
    for (const { port } of this.#ports) port.stopAccepting();
    this.#router.stop();
    await Promise.all([
      ...this.#grpc.map((grpc) => new Promise<void>((done) => grpc.drain(DRAIN_MS, done))),
      new Promise<void>((done) => this.#site.drain(DRAIN_MS, done)),
      new Promise<void>((done) => this.dialer.drain(DRAIN_MS, done)),
    ]);
    await new Promise<void>((done) => this.member.stop(done));
    this.dialer.endOpenCalls();
    for (const { port } of this.#ports) port.destroy();
    await this.#auditFile?.close();
    await this.#tracer?.close();
    await new Promise<void>((done) => this.#env.close(done));
    this.#end();
  }
}

function openAuditFile(path: string, rotation: Rotation | null, log: Logger): AuditFile {
  try {
    return new AuditFile(path, rotation, log);
  } catch (err) {
    throw new ConfigError(`--audit-log-path=${path}: the file cannot be opened: ${(err as Error).message}`);
  }
}

/** Whether HTTP/2 connections carry both gRPC and pages. */
function isMixed({ serves, secure }: OpenPort): boolean {
  return serves === 'all' && secure;
}

function portGroups({
  listenClientUrls,
  listenClientHttpUrls = [],
  listenMetricsUrls = [],
}: StartOptions): PortGroup[] {
  return [
    {
      serves: listenClientHttpUrls.length > 0 ? 'grpc' : 'all',
      flag: 'listen-client-urls',
      urls: listenClientUrls ?? [DEFAULT_CLIENT_URL],
    },
    { serves: 'http', flag: 'listen-client-http-urls', urls: listenClientHttpUrls },
    { serves: 'metrics', flag: 'listen-metrics-urls', urls: listenMetricsUrls },
  ];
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

interface PeerPorts {
  /** URLs to listen on; undefined for the default. */
  readonly asked: readonly string[] | undefined;
  readonly peers: PeerAddresses;
  /** Why no peer can reach this member: the default port is in use, or it has only Unix sockets. It then starts only without peers. */
  readonly taken: ListenError | null;
}

/** Binds the ports for peers. If none is configured and the default is taken, uses any free port. */
async function takePeerPorts(
  env: RealEnv,
  options: StartOptions,
  dataDir: string,
  expiries: CertificateExpiries,
): Promise<PeerPorts> {
  const { config = {}, listenPeerUrls: asked, peerTls = {} } = options;
  try {
    const peers = await reservePeerPorts(env, asked ?? moved.listenPeerUrls, peerTls, dataDir, expiries);
    const hasOnlySockets = peers.addresses.length === 0 && peers.urls.length > 0;
    if (!hasOnlySockets) return { asked, peers, taken: null };
    const taken = new ListenError('unix', peers.urls.join(), new Error(TCP_ONLY));
    if ((config.initialCluster?.length ?? 0) > 1) throw taken;
    return { asked, peers, taken };
  } catch (err) {
    const hasPeers = asked ?? config.advertisePeerUrls ?? config.initialCluster ?? (config.membersFile || undefined);
    if (hasPeers !== undefined || !(err instanceof ListenError) || err.code !== 'EADDRINUSE') throw err;
    const anyPort = ['http://localhost:0'];
    return { asked: anyPort, peers: await reservePeerPorts(env, anyPort, peerTls, dataDir, expiries), taken: err };
  }
}

/** Fills in the defaults and the bound ports. */
function completeConfig(
  defaults: MemberConfig,
  given: Partial<MemberConfig>,
  clientUrls: readonly string[],
  peerUrls: readonly string[],
): MemberConfig {
  const name = given.name ?? defaults.name;
  const advertisePeerUrls = given.advertisePeerUrls ?? peerUrls;
  return {
    ...defaults,
    initialCluster: [{ name, peerUrls: advertisePeerUrls }],
    advertiseClientUrls: clientUrls,
    ...given,
    advertisePeerUrls,
  };
}

function open(env: RealEnv, config: MemberConfig, peers: PeerAddresses): Promise<Member> {
  return new Promise((resolve, reject) => {
    openMember(
      env,
      config,
      (err, member) => {
        if (member !== null) resolve(member);
        else reject(err ?? new Error('the member could not be opened'));
      },
      peers.addresses,
    );
  });
}

function listenPeers(member: Member, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    member.listen(address, (err) => {
      if (err === null) resolve();
      else reject(new ListenError('tcp', address, err));
    });
  });
}

/** Logs etcd's first line, with the fields that tools read from it. */
function logStart(
  log: Logger,
  config: MemberConfig,
  listenPeerUrls: readonly string[],
  listenClientUrls: readonly string[],
): void {
  log.info('starting an etcd server', {
    caller: 'store/embed/start-member.ts',
    'etcd-version': ETCD_VERSION,
    'keel-version': KEEL_VERSION,
    name: config.name,
    'data-dir': config.dataDir,
    'wal-dir': config.walDir,
    'member-dir': `${config.dataDir}/member`,
    'force-new-cluster': config.forceNewCluster,
    'heartbeat-interval': `${config.heartbeatMs}ms`,
    'election-timeout': `${config.electionMs}ms`,
    'initial-election-tick-advance': config.initialElectionTickAdvance,
    'snapshot-count': config.snapshotCount,
    'max-wals': config.maxWals,
    'snapshot-catchup-entries': config.snapshotCatchUpEntries,
    'initial-advertise-peer-urls': config.advertisePeerUrls,
    'listen-peer-urls': listenPeerUrls,
    'advertise-client-urls': config.advertiseClientUrls,
    'listen-client-urls': listenClientUrls,
    'initial-cluster': config.initialCluster
      .flatMap((member) => member.peerUrls.map((url) => `${member.name}=${url}`))
      .join(','),
    'initial-cluster-state': config.initialClusterState,
    'initial-cluster-token': config.initialClusterToken,
    'quota-backend-bytes': config.quotaBackendBytes,
    'memory-budget': config.memoryBudget,
    'max-request-bytes': config.maxRequestBytes,
    'pre-vote': config.preVote,
    'auto-compaction-mode': config.autoCompactionMode,
    'v2-deprecation': 'write-only',
  });
}

let schema: Promise<Reflector> | undefined;

function loadSchema(): Promise<Reflector> {
  schema ??= import('./schema.js').then((module) => module.loadSchema());
  return schema;
}
