import { parseDurationMs } from '../../../base/go/duration.js';
import { parseInitialCluster } from '../../../base/go/initial-cluster.js';
import type { MemberConfig, StartOptions } from '../../../index.js';
import { ConfigError, memberDefaults } from '../../../index.js';
import { validate as validateConfig } from '../../../store/server/index.js';
import { FALLBACK_RETENTION } from '../../../tools/config/fallback-retention.js';
import { byEitherName, featureGates, mustUseOneName } from '../flags/feature-gates.js';
import type { Flag, Parsed } from '../flags/flag-set.js';
import { FlagValueError } from '../flags/flag-set.js';
import type { FlagValue } from '../flags/flag-value.js';
import { parseValue } from '../flags/flag-value.js';
import type { LogConfig } from './logging.js';
import { logConfig, rotationOf } from './logging.js';
import { mustHaveProtections } from './protections.js';
import { currentFlags, serverFlags } from './server-flags.js';
import { tlsOptions } from './tls-config.js';

const HOUR_MS = 3_600_000;

export interface ServerConfig {
  readonly member: MemberConfig;
  readonly options: Omit<StartOptions, 'config'>;
  readonly log: LogConfig;
}

/**
 * Builds a member's options from its flags, and refuses what etcd refuses, with its messages.
 * @throws FlagValueError or ConfigError
 */
export function serverConfig(parsed: Parsed): ServerConfig {
  const get = <T>(name: string): T => byEitherName(parsed, name) as T;
  mustHaveProtections(parsed);
  mustHaveOneBootstrap(parsed);
  refuseUnsupportedFlags(parsed);
  mustUseOneName(parsed);
  const log = logConfig(get);
  mustHaveGoodUrls(parsed);
  const member = { ...memberDefaults(), ...taken(parsed, 'config'), ...memberConfig(parsed, get) };
  validateConfig(member);
  const options = { ...taken(parsed, 'option'), ...startOptions(get), ...tlsOptions(parsed) };
  return { member, options, log };
}

/** Collects the values that are options as they are. */
function taken(parsed: Parsed, home: 'config' | 'option'): Record<string, FlagValue> {
  const values: Record<string, FlagValue> = {};
  for (const flag of currentFlags) {
    const field = flag[home];
    if (field !== undefined) values[field] = byEitherName(parsed, flag.name);
  }
  return values;
}

/** Fields of the member's configuration that are made of several flags, or of a flag's text. */
function memberConfig(parsed: Parsed, get: <T>(name: string) => T): Partial<MemberConfig> {
  const name = get<string>('name');
  const defaults = memberDefaults(name);
  const gate = featureGates(parsed);
  const cost = get<number>('bcrypt-cost');
  const compactHashCheckMs = get<number>('compact-hash-check-time');
  if (compactHashCheckMs <= 0) {
    throw new FlagValueError(`--compact-hash-check-time must be >0 (set to ${compactHashCheckMs}ms)`);
  }
  return {
    dataDir: get<string>('data-dir') || defaults.dataDir,
    initialCluster: initialCluster(get('initial-cluster'), name, get('initial-advertise-peer-urls')),
    ...autoCompaction(get('auto-compaction-mode'), get('auto-compaction-retention')),
    ...(isAdaptive(parsed) && { autoCompactionRetention: HOUR_MS, compactNearQuota: true }),
    ...(parsed.given.has('allow-peer-tls-change') && { allowPeerTlsChange: get<boolean>('allow-peer-tls-change') }),
    // etcd treats 0 as the default.
    snapshotCount: get<number>('snapshot-count') || defaults.snapshotCount,
    snapshotCatchUpEntries: get<number>('snapshot-catchup-entries') || defaults.snapshotCatchUpEntries,
    authTokenTtlMs: get<number>('auth-token-ttl') * 1000 || defaults.authTokenTtlMs,
    compactionBatchLimit: Math.max(get<number>('compaction-batch-limit'), 0) || defaults.compactionBatchLimit,
    compactionSleepMs: get<number>('compaction-sleep-interval') || defaults.compactionSleepMs,
    maxWals: get<number>('max-wals') || Number.MAX_SAFE_INTEGER,
    initialCorruptCheck: gate('InitialCorruptCheck'),
    compactHashCheck: gate('CompactHashCheck'),
    leaseCheckpoint: gate('LeaseCheckpoint'),
    fastLeaseKeepAlive: gate('FastLeaseKeepAlive'),
    priorityRequest: gate('PriorityRequest'),
    setMemberLocalAddr: gate('SetMemberLocalAddr'),
    // etcd replaces a cost that bcrypt does not support with the default.
    bcryptCost: cost < 4 || cost > 31 ? defaults.bcryptCost : cost,
    onDiskDamage: oneOf('on-disk-damage', get('on-disk-damage'), ['repair', 'stop']) as 'repair' | 'stop',
    clusterVersionMax: get<string>('cluster-version-max') || null,
  };
}

const NO_LIMIT = 2 ** 32 - 1;

/** Options of startMember that are made of several flags, or of a flag's text. */
function startOptions(get: <T>(name: string) => T): StartOptions {
  const streams = get<number>('max-concurrent-streams');
  const interval = get<number>('grpc-keepalive-interval');
  const timeout = get<number>('grpc-keepalive-timeout');
  const pings = interval > 0 && timeout > 0;
  const progress = get<number>('watch-progress-notify-interval');
  const { watchProgressNotifyMs, warningUnaryMs } = memberDefaults();
  return {
    watchProgressNotifyMs: progress > 0 ? progress : watchProgressNotifyMs,
    warningUnaryMs: get<number>('warning-unary-request-duration') || warningUnaryMs,
    maxConcurrentStreams: streams >= NO_LIMIT ? 0 : streams,
    grpcKeepaliveIntervalMs: pings ? interval : Number.MAX_SAFE_INTEGER,
    ...(pings ? { grpcKeepaliveTimeoutMs: timeout } : {}),
    ...(get<string>('cors') === '' ? {} : { corsOrigins: get<string>('cors').split(',').filter(Boolean) }),
    hostWhitelist: get<string>('host-whitelist').split(',').filter(Boolean),
    // etcd enables profiles at level debug too.
    profiles: get<boolean>('enable-pprof') || get('log-level') === 'debug',
    extensiveMetrics: get('metrics') === 'extensive',
    ...auditRotation(get('audit-log-rotation-config-json')),
    ...(get<boolean>('enable-distributed-tracing') && {
      distributedTracing: {
        address: get<string>('distributed-tracing-address'),
        serviceName: get<string>('distributed-tracing-service-name'),
        instanceId: get<string>('distributed-tracing-instance-id'),
        samplingRate: get<number>('distributed-tracing-sampling-rate'),
      },
    }),
  };
}

function mustHaveGoodUrls({ values, given, file }: Parsed): void {
  const get = (name: string): readonly string[] => values.get(name) as readonly string[];
  const listened = ['listen-peer-urls', 'listen-client-urls', 'listen-client-http-urls', 'listen-metrics-urls'];
  for (const url of listened.flatMap(get)) mustBeBindable(url);
  for (const name of ['initial-advertise-peer-urls', 'advertise-client-urls']) mustBeReachable(name, get(name));
  if (file === undefined && given.has('listen-client-urls') && !given.has('advertise-client-urls')) {
    throw new FlagValueError('--advertise-client-urls is required when --listen-client-urls is set explicitly');
  }
}

function auditRotation(text: string): Pick<StartOptions, 'auditLogRotation'> {
  return text === '' ? {} : { auditLogRotation: rotationOf(text) };
}

function mustHaveOneBootstrap({ values, given }: Parsed): void {
  const set = ['initial-cluster', 'discovery', 'discovery-endpoints', 'discovery-srv'].filter(
    (name) => given.has(name) && values.get(name) !== '',
  );
  if (set.length > 1) {
    throw new FlagValueError(
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"',
    );
  }
  if ((values.get('discovery-token') === '') !== (values.get('discovery-endpoints') === '')) {
    throw new FlagValueError('both --discovery-token and --discovery-endpoints must be set');
  }
}

/** Refuses flags of features that are not built, unless they repeat the default. */
function refuseUnsupportedFlags({ values, given }: Parsed): void {
  for (const flag of serverFlags) {
    if (flag.unbuilt === undefined || !given.has(flag.name)) continue;
    if (!isDefault(flag, values.get(flag.name))) throw new FlagValueError(`--${flag.name}: ${flag.unbuilt}`);
  }
}

function isDefault(flag: Flag, value: FlagValue | undefined): boolean {
  return JSON.stringify(value) === JSON.stringify(parseValue(flag, flag.initial));
}

/** Checks that a listener binds an address, not a name that could resolve to any. */
function mustBeBindable(url: string): void {
  const host = /^https?:\/\/(\[[^\]]*\]|[^:/]*):/.exec(url)?.[1];
  if (host === undefined || host === 'localhost' || host === '' || /^[\d.]+$/.test(host) || host.startsWith('['))
    return;
  throw new FlagValueError(`expected IP in URL for binding (${url})`);
}

/** Refuses advertised URLs without a host, which are usually the result of an unset variable. */
function mustBeReachable(flag: string, urls: readonly string[]): void {
  const bare = urls.find((url) => /^https?:\/\/:/.test(url));
  if (bare === undefined) return;
  throw new FlagValueError(
    `--${flag} ${JSON.stringify(urls.join(','))} must be "host:port" (unexpected empty host (${bare}))`,
  );
}

function oneOf(flag: string, value: string, allowed: readonly string[]): string {
  if (allowed.includes(value)) return value;
  throw new FlagValueError(`invalid value "${value}" for flag -${flag}: must be one of ${allowed.join(', ')}`);
}

function initialCluster(text: string, name: string, advertise: readonly string[]): MemberConfig['initialCluster'] {
  try {
    const members = parseInitialCluster(text);
    return members.length === 0 ? [{ name, peerUrls: advertise }] : members;
  } catch (err) {
    throw new FlagValueError(`error setting up initial cluster: ${(err as Error).message}`);
  }
}

/** Whether --adaptive-compaction is set, and no retention or mode of the user's replaces it. */
function isAdaptive({ values, given }: Parsed): boolean {
  const hasOwnRetention =
    given.has('auto-compaction-retention') && values.get('auto-compaction-retention') !== FALLBACK_RETENTION;
  return (
    values.get('adaptive-compaction') === true && values.get('auto-compaction-mode') === 'periodic' && !hasOwnRetention
  );
}

function autoCompaction(
  mode: string,
  retention: string,
): Pick<MemberConfig, 'autoCompactionMode' | 'autoCompactionRetention'> {
  if (mode !== 'periodic' && mode !== 'revision') throw new FlagValueError(`unknown auto-compaction-mode "${mode}"`);
  if (/^(?:\+?\d+)?$/.test(retention)) {
    const unit = mode === 'revision' ? 1 : HOUR_MS;
    return { autoCompactionMode: mode, autoCompactionRetention: Number(retention) * unit };
  }
  const ms = parseDurationMs(retention);
  if (typeof ms === 'string') throw new FlagValueError(`error parsing CompactionRetention: ${ms}`);
  // etcd takes a duration's nanoseconds for the number of revisions.
  return { autoCompactionMode: mode, autoCompactionRetention: mode === 'revision' ? Math.round(ms * 1e6) : ms };
}

export { ConfigError };
