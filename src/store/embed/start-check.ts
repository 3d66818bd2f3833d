/** Checks the options of startMember. A JavaScript caller has no type checks, and often writes names and values as in the flags. */
import { fileURLToPath } from 'node:url';
import { tlsDefaults } from '../../base/env/tls/settings.js';
import type { LimitRule } from '../../base/store/client-limits.js';
import { LIMITS_MAX, LimitSyntaxError, parseLimit, splitLimits } from '../../base/store/client-limits.js';
import { nullLogger } from '../../base/util/interfaces/log.js';
import type { OptionNames } from '../../base/util/objects/option-check.js';
import { optionCheck } from '../../base/util/objects/option-check.js';
import { parseByteSize } from '../../base/util/text/byte-size.js';
import { ConfigError } from '../server/index.js';
import type { StartOptions } from './start-options.js';
import { memberDefaults, TRACING_DEFAULTS } from './start-options.js';

type Fields = Record<string, unknown>;

const TLS = { ...tlsDefaults, auto: false, autoYears: 1 };

/** A value of the right type for each option. */
const SAMPLE: Required<StartOptions> = {
  config: { ...memberDefaults(), allowPeerTlsChange: false },
  listenPeerUrls: [],
  listenClientUrls: [],
  listenClientHttpUrls: [],
  listenMetricsUrls: [],
  discoverySrv: '',
  discoverySrvName: '',
  clientTls: TLS,
  peerTls: TLS,
  logger: nullLogger,
  maxConcurrentStreams: 0,
  grpcKeepaliveMinTimeMs: 0,
  grpcKeepaliveIntervalMs: 0,
  grpcKeepaliveTimeoutMs: 0,
  corsOrigins: [],
  hostWhitelist: [],
  gateway: true,
  ui: true,
  reflection: true,
  gatewayLegacyErrors: false,
  profiles: false,
  extensiveMetrics: false,
  watchProgressNotifyMs: 0,
  authRecheckWatches: false,
  clientLimits: '',
  warningUnaryMs: 0,
  distributedTracing: TRACING_DEFAULTS,
  auditLogPath: '',
  auditLogRotation: { maxBytes: 0, maxAgeMs: 0, maxBackups: 0, localTime: false, compress: false },
  rereadOptions: async () => ({}),
  onFatal: () => {},
};

const CHOICES: Readonly<Record<string, readonly string[]>> = {
  initialClusterState: ['new', 'existing'],
  autoCompactionMode: ['periodic', 'revision'],
  onDiskDamage: ['repair', 'stop'],
  minVersion: ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'],
  maxVersion: ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'],
};

/** Maps flags, keys of etcd's configuration file and Node's TLS options to the startMember option, where its name differs. */
const ALIASES = {
  'initial-advertise-peer-urls': 'config.advertisePeerUrls',
  'heartbeat-interval': 'config.heartbeatMs',
  'election-timeout': 'config.electionMs',
  'corrupt-check-time': 'config.corruptCheckMs',
  'compact-hash-check-time': 'config.compactHashCheckMs',
  'compaction-sleep-interval': 'config.compactionSleepMs',
  'adaptive-compaction': 'config.compactNearQuota with config.autoCompactionRetention',
  'backup-retention': 'config.backupRetentionMs',
  'warning-apply-duration': 'config.warningApplyMs',
  'feature-gates': 'config.initialCorruptCheck, config.compactHashCheck or config.leaseCheckpoint',
  'compact-hash-check-enabled': 'config.compactHashCheck',
  'enable-lease-checkpoint': 'config.leaseCheckpoint',
  'enable-lease-checkpoint-persist': 'config.leaseCheckpoint',
  dir: 'config.dataDir',
  port: 'listenClientUrls',
  clientPort: 'listenClientUrls',
  clientUrls: 'listenClientUrls',
  peerPort: 'listenPeerUrls',
  peerUrls: 'listenPeerUrls',
  'watch-progress-notify-interval': 'watchProgressNotifyMs',
  'warning-unary-request-duration': 'warningUnaryMs',
  'enable-grpc-gateway': 'gateway',
  'enable-grpc-reflection': 'reflection',
  'enable-pprof': 'profiles',
  ...each(['tracing', 'enable-distributed-tracing'], 'distributedTracing'),
  'distributed-tracing-address': 'distributedTracing.address',
  'distributed-tracing-service-name': 'distributedTracing.serviceName',
  'distributed-tracing-instance-id': 'distributedTracing.instanceId',
  'distributed-tracing-sampling-rate': 'distributedTracing.samplingRate',
  metrics: 'extensiveMetrics',
  cors: 'corsOrigins',
  'audit-log-rotation-config-json': 'auditLogRotation',
  maxsize: 'auditLogRotation.maxBytes',
  ...each(
    ['log', 'log-level', 'log-outputs', 'log-format', 'enable-log-rotation', 'log-rotation-config-json'],
    'logger: new JsonLogger({ ... })',
  ),
  ...each(['tls', 'client-transport-security'], 'clientTls'),
  'peer-transport-security': 'peerTls',
  'self-signed-cert-validity': 'clientTls.autoYears or peerTls.autoYears',
  'cipher-suites': 'clientTls.ciphers or peerTls.ciphers',
  'tls-min-version': 'clientTls.minVersion or peerTls.minVersion',
  'tls-max-version': 'clientTls.maxVersion or peerTls.maxVersion',
  ...tlsAliases('clientTls', ''),
  ...tlsAliases('peerTls', 'peer-'),
  'client-crl-file': 'clientTls.crlFile',
  'client-cert-allowed-cn': 'clientTls.allowedCns',
  'client-cert-allowed-hostname': 'clientTls.allowedHostnames',
  'peer-client-cert-file': 'peerTls.clientCertFile',
  'peer-client-key-file': 'peerTls.clientKeyFile',
  'peer-crl-file': 'peerTls.crlFile',
  'peer-cert-allowed-cn': 'peerTls.allowedCns',
  'peer-cert-allowed-hostname': 'peerTls.allowedHostnames',
  'peer-skip-client-san-verification': 'peerTls.skipClientSanVerification',
};

function each(names: readonly string[], option: string): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, option]));
}

function tlsAliases(side: string, flag: string): Record<string, string> {
  return {
    ...each([`${flag}cert-file`, `${side}.cert`], `${side}.certFile`),
    ...each([`${flag}key-file`, `${side}.key`], `${side}.keyFile`),
    ...each([`${flag}trusted-ca-file`, `${side}.ca`, `${side}.caFile`], `${side}.trustedCaFile`),
    ...each([`${flag}client-cert-auth`, `${side}.requestCert`], `${side}.clientCertAuth`),
    ...each([`${flag}auto-tls`, `${side}.auto-tls`], `${side}.auto`),
  };
}

const checkNames = optionCheck('startMember', namesOf(SAMPLE) as OptionNames<StartOptions>, {
  aliases: ALIASES,
  error: ConfigError,
});

/**
 * Returns the options with their values converted to the declared types. A string is parsed as a list, a number or a boolean, as in a
 * flag, if it is unambiguous. Null and undefined count as absent.
 * @throws ConfigError
 */
export function checkedOptions(options: StartOptions): StartOptions {
  checkNames(options);
  return typed(options, SAMPLE, '') as StartOptions;
}

/** @throws ConfigError */
export function configuredLimitsOf({ clientLimits = '' }: StartOptions): LimitRule[] {
  const limits = splitLimits(clientLimits);
  if (limits.length > LIMITS_MAX) throw new ConfigError(`--client-limits: a member takes at most ${LIMITS_MAX} limits`);
  try {
    return limits.map(parseLimit);
  } catch (err) {
    throw err instanceof LimitSyntaxError ? new ConfigError(`--client-limits: ${err.message}`) : err;
  }
}

function namesOf(sample: unknown): unknown {
  if (!isGroup(sample) || sample === (nullLogger as unknown)) return true;
  return Object.fromEntries(Object.entries(sample).map(([name, inner]) => [name, namesOf(inner)]));
}

/** Options for which '' or NaN is refused. Their defaults could delete backup files that should stay, or start a second cluster. */
const NEVER_GUESSED = ['backupRetentionMs', 'initialClusterState'];

/** The options about whose values this process has been warned. */
const warned = new Set<string>();

function typed(value: unknown, sample: unknown, path: string): unknown {
  const name = path.slice(path.lastIndexOf('.') + 1);
  const refuse = (want: string): never => {
    const given = typeof value === 'string' ? `, not ${JSON.stringify(value.slice(0, 80))}` : '';
    throw new ConfigError(`startMember: ${path || 'the options'} must be ${want}${given}`);
  };
  if (name === 'logger') {
    return typeof (value as Fields).with === 'function' ? value : refuse('a Logger, such as new JsonLogger()');
  }
  if (name === 'initialCluster') {
    const isList = Array.isArray(value) && value.every((one) => typeof one?.name === 'string' && one.peerUrls);
    if (!isList) return refuse("a list like [{ name: 'a', peerUrls: ['http://host:2380'] }]");
    return value.map((one) => ({ name: one.name, peerUrls: typed(one.peerUrls, [], `${path}[].peerUrls`) }));
  }
  if (Array.isArray(sample)) {
    if (typeof value === 'string') return value.split(',').flatMap((part) => part.trim() || []);
    return Array.isArray(value) && value.every((one) => typeof one === 'string') ? value : refuse('a list of strings');
  }
  if (isGroup(sample)) {
    if (!isGroup(value)) return refuse('an object');
    const given = Object.keys(sample).filter((key) => !isAbsent(value[key], sample[key], key));
    const fields = given.map((key) => [key, typed(value[key], sample[key], path === '' ? key : `${path}.${key}`)]);
    return { ...(name === 'tuning' ? sample : {}), ...Object.fromEntries(fields) };
  }
  if (typeof sample === 'number') {
    // Refuse a string: the flag reads a bare number as hours and this option as ms, so the string would be ambiguous.
    if (name === 'autoCompactionRetention' && typeof value !== 'number') return refuse('a number of ms or revisions');
    if (name === 'memoryBudget' && typeof value === 'string') {
      return parseByteSize(value) ?? refuse('a number of bytes, or a size such as "256MiB"');
    }
    const number = typeof value === 'bigint' || /^-?\d+$/.test(String(value)) ? Number(value) : value;
    if (typeof number === 'number' && !Number.isNaN(number)) return number;
    return refuse(name.endsWith('Ms') ? 'a number of milliseconds' : 'a number');
  }
  if (typeof sample === 'boolean') {
    if (!value || /^(false|0)$/.test(String(value))) return false;
    return /^(true|1)$/.test(String(value)) || refuse('true or false');
  }
  if (typeof sample === 'function') return typeof value === 'function' ? value : refuse('a function');
  if (value instanceof URL && value.protocol === 'file:') return fileURLToPath(value);
  if (typeof value !== 'string') return refuse(name.endsWith('File') ? 'the path of a file' : 'a string');
  return CHOICES[name]?.includes(value) === false ? refuse(`one of ${CHOICES[name].join(', ')}`) : value;
}

/** Null and undefined count as absent. For a number or a choice, so do NaN and '', which an unset environment variable produces. */
function isAbsent(value: unknown, sample: unknown, name: string): boolean {
  if (value === undefined || value === null) return true;
  const isUnset = value === '' || Number.isNaN(value);
  const isNumberOrChoice = typeof sample === 'number' || name in CHOICES;
  if (!isUnset || !isNumberOrChoice || NEVER_GUESSED.includes(name)) return false;
  const warning = `startMember: ${name} is ${value === '' ? 'empty' : 'NaN'}, so the default applies`;
  if (!warned.has(name)) process.emitWarning(warning, { code: 'WARN_INVALID_OPTION' });
  warned.add(name);
  return true;
}

function isGroup(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
