import { randomInt } from 'node:crypto';
import type { RealEnvOptions } from '../../base/env/real-env.js';
import { RealEnv } from '../../base/env/real-env.js';
import { CertificateExpiries } from '../../base/env/tls/index.js';
import { poolsOf } from '../../base/memory/index.js';
import { requireNode } from '../../base/release/node-version.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import type { Pages } from '../gateway/index.js';
import { httpServerOf, tryRead, waitingPodPagesOf } from '../gateway/index.js';
import { DEFAULT_CLIENT_URL } from '../server/config.js';
import type { Member, MemberConfig } from '../server/index.js';
import { ETCD_VERSION, inspect, KEEL_VERSION, memberDefaults, TCP_ONLY, TlsWait } from '../server/index.js';
import { MEMTABLE_BYTES_MAX } from '../storage/backend/index.js';
import { warnOfBackupMemory } from './backup-budget.js';
import { checkBackup } from './backup-check.js';
import { discoverCluster } from './discovery.js';
import { ListenError } from './listen-url.js';
import type { OpenPort, PeerAddresses, PortGroup } from './listeners.js';
import { openClientPorts, reservePeerPorts } from './listeners.js';
import { localAddressOf } from './local-address.js';
import { memoryBudgetOf } from './memory-budget.js';
import { listenPeers, open, reopen } from './open-member.js';
import type { RunningMember } from './running-member.js';
import { Running } from './running-member.js';
import { checkedOptions, configuredLimitsOf } from './start-check.js';
import type { StartOptions } from './start-options.js';
import { moved, withLegacyOptions } from './start-options.js';
import { checkTlsIsUsed } from './tls-check.js';
import { openTracer } from './tracing.js';

export { isDataFailure } from '../server/index.js';
export type { RunningMember } from './running-member.js';

/** The block cache serves neighbouring rows. The rows that are read often are in the row cache, which can follow the load. */
const BLOCK_CACHE_BYTES_MAX = 2 << 20;

/**
 * Starts a member: opens its data directory (creates it if needed), binds its ports, and joins its cluster, then resolves. Clients are served
 * from `ready` on, and clients that connect earlier wait. With `config.autoRejoin` or `config.membersFile` and an empty directory, the
 * promise resolves only after the other members have responded. So start all members of a new cluster before you await any of them.
 * With `config.backupUrl` and an empty directory, it does not resolve while that backup has keys or cannot be listed, unless a cluster runs.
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
  checkTlsIsUsed(options);
  const configuredLimits = configuredLimitsOf(options);
  const memoryBudget = memoryBudgetOf(options.config?.memoryBudget);
  const { buffer } = poolsOf({ ...options.config, memoryBudget });
  // LevelDB's buffers stay small, because the allocator keeps their peak for each thread of the pool.
  const memtableBytes = Math.floor(Math.min(buffer, MEMTABLE_BYTES_MAX));
  const envOptions: RealEnvOptions = {
    guardsPaths: true,
    level: {
      // Each start draws a size. All members get the same writes, so with equal memtables they would all compact at the same moment.
      writeBufferSize: memtableBytes - randomInt(memtableBytes >> 2),
      cacheSize: Math.min(buffer, BLOCK_CACHE_BYTES_MAX),
      scanBytesMax: Math.ceil(buffer / 4),
    },
    ...(options.logger === undefined ? {} : { log: options.logger }),
    ...(options.onFatal === undefined ? {} : { fatal: options.onFatal }),
  };
  const env = makeEnv(envOptions);
  const ports: OpenPort[] = [];
  const expiries = new CertificateExpiries(env.log);
  let tlsWait: TlsWait | undefined;
  let hasAwaitedBackup = false;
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
    const serverName = discovers && !options.peerTls?.trustedCaFile ? { serverName: domain } : {};
    const peerTls = { ...serverName, ...options.peerTls };
    const { asked, peers, taken } = await takePeerPorts(env, { ...options, peerTls }, dataDir, expiries);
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
    const probePages = waitingPodPagesOf(tlsWait, null);
    const onBackupWait = (): void => {
      if (!hasAwaitedBackup) answerProbes(probePages, ports, ['metrics', 'all', 'http']);
      hasAwaitedBackup = true;
    };
    const openWith = (initialCluster: MemberConfig['initialCluster']): Promise<Member> =>
      open(env, { ...config, initialCluster }, peers, { onBackupWait });
    const openDiscovered = async (): Promise<Member> =>
      openWith(await discoverCluster(env, config, domain, discoverySrvName));
    const member = await (discovers ? openDiscovered() : openWith(config.initialCluster)).catch((err) => {
      // A restart needs no DNS, unless the store that lists the peers is damaged.
      if (domain === '' || discovers || err.code !== 'ERR_DAMAGED') throw err;
      env.log.warn('looking for peers in DNS', { error: err.message });
      return openDiscovered();
    });
    try {
      const { voters, learners } = member.configuration;
      if (taken !== null && voters.length + learners.length > 1) throw taken;
      await listenPeers(member, peers);
      const reopening = { makeEnv: () => makeEnv(envOptions), config, peerUrls: peers.urls, peerTls, expiries };
      return new Running(
        { env, member, tlsWait },
        { ports, clientUrls, peerUrls: peers.urls, options, expiries, configuredLimits, tracer },
        (lost) => reopen(lost, reopening),
      );
    } catch (err) {
      await new Promise<void>((done) => member.stop(done));
      throw err;
    }
  } catch (err) {
    tlsWait?.close();
    expiries.close();
    for (const { port } of ports) port.destroy();
    const isReplaced = hasAwaitedBackup && env.disk.guard.check() !== null;
    await new Promise<void>((done) => env.close(done));
    if (!isReplaced) throw err;
    // The lock and the guard belong to the empty directory, so the volume that has taken its place needs a new start.
    env.log.info('the empty data directory was replaced, and the member starts again');
    return startMemberOn(makeEnv, given);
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
    answerProbes(waitingPodPagesOf(tlsWait, null), ports, ['metrics']);
  };
}

/** Serves the pages on these kinds of ports until the member is open, and closes all other connections. */
function answerProbes(pages: Pages, ports: readonly OpenPort[], kinds: readonly OpenPort['serves'][]): void {
  const probes = httpServerOf(pages);
  for (const { serves, port } of ports)
    port.serve({ acceptHttp2: null, http1: kinds.includes(serves) ? probes : null });
}

/** Whether no member has written to the directory, so that the start needs to know the initial cluster. */
function isNew({ promise, etcd, unfinished }: ReturnType<typeof inspect>): boolean {
  return promise === null && etcd === 'none' && unfinished === null;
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
