import type { Rotation } from '../../base/env/logs/rotating-file.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import * as server from '../server/config.js';
import type { TlsOptions } from './listeners.js';

/** Settings of the ports and the rpcs. The settings of the member itself are in `config`. */
export interface StartOptions {
  /**
   * Configuration of the member; absent fields have etcd's defaults. By default the cluster is this member alone. Give at
   * least `dataDir`.
   */
  readonly config?: Partial<MemberConfig>;
  /**
   * URLs for the other members. Default `http://localhost:2380`, or any free port if that is taken and this member has no
   * peers. An empty list is for a member that never has peers.
   */
  readonly listenPeerUrls?: readonly string[];
  /**
   * `http://host:port` (port 0 picks a free one) or `unix://path`; `https` and `unixs` over TLS. Default
   * `http://localhost:2379`. An empty list makes the member reachable only within this process, by `dialer`.
   */
  readonly listenClientUrls?: readonly string[];
  /** URLs for HTTP. If given, `listenClientUrls` serve gRPC alone. Default none. */
  readonly listenClientHttpUrls?: readonly string[];
  /** Additional URLs for /metrics and the health checks, served from the start on. */
  readonly listenMetricsUrls?: readonly string[];
  /** --discovery-srv: domain whose SRV records list the peers, in place of `config.initialCluster`. Default '': none. */
  readonly discoverySrv?: string;
  /** --discovery-srv-name: suffix of those records' names. Default ''. */
  readonly discoverySrvName?: string;
  /** TLS for `https` and `unixs` URLs. */
  readonly clientTls?: TlsOptions;
  /** TLS for `https` peer URLs, both to listen on and to dial. */
  readonly peerTls?: TlsOptions;
  /** Default: JSON lines to stderr. `nullLogger` logs nothing, and `new JsonLogger({ level: 'warn' })` only warnings and errors. */
  readonly logger?: Logger;
  /** --max-concurrent-streams of a connection; 0: no limit (default). */
  readonly maxConcurrentStreams?: number;
  /** --grpc-keepalive-min-time, ms: clients that ping more often are disconnected. Default 5 s. */
  readonly grpcKeepaliveMinTimeMs?: number;
  /** --grpc-keepalive-interval and -timeout, ms. Default two hours and 20 s. */
  readonly grpcKeepaliveIntervalMs?: number;
  readonly grpcKeepaliveTimeoutMs?: number;
  /** --cors: origins whose pages may use the JSON API; `*` for all. Default: the cluster's own. */
  readonly corsOrigins?: readonly string[];
  /** --host-whitelist: host names that clients may use over plain HTTP. Default every name. */
  readonly hostWhitelist?: readonly string[];
  /** --enable-grpc-gateway: JSON API below /v3/. Default true. */
  readonly gateway?: boolean;
  /** --ui: the web UI at /ui/. Default true. */
  readonly ui?: boolean;
  /** --enable-grpc-reflection: serves the schema of the API to any client, for tools like grpcurl. Default true. */
  readonly reflection?: boolean;
  /** Whether the gateway writes errors like etcd 3.5. Default false. */
  readonly gatewayLegacyErrors?: boolean;
  /** --enable-pprof: profiles below /debug/pprof/. Default false. */
  readonly profiles?: boolean;
  /** --metrics=extensive: every rpc is timed. Default false. */
  readonly extensiveMetrics?: boolean;
  /** Interval of progress notifications of watchers, ms. Default 10 minutes. */
  readonly watchProgressNotifyMs?: number;
  /** Ends an open stream when its caller loses access. Default true. With false, the stream goes on as in etcd. */
  readonly authRecheckWatches?: boolean;
  /** --client-limits: permanent rate limits in requests per second, such as `user:ann=100,address:10.0.0.7=0`. Default '': none. */
  readonly clientLimits?: string;
  /** Unary requests that take longer than this many ms are logged. Default 300. */
  readonly warningUnaryMs?: number;
  /**
   * --enable-distributed-tracing: sends spans to an OpenTelemetry collector. `{}` has etcd's defaults, which are the address
   * `localhost:4317`, the service name `etcd`, no instance id, and a sampling rate of 0 in a million. Default: no tracing.
   */
  readonly distributedTracing?: {
    readonly address?: string;
    readonly serviceName?: string;
    readonly instanceId?: string;
    readonly samplingRate?: number;
  };
  /** File of the audit log. Default '': none. */
  readonly auditLogPath?: string;
  /** Rotation of the audit log. Default: none. */
  readonly auditLogRotation?: Rotation;
  /** Returns the options that the next start would have, for the rpc Keel.CheckRestart. Default: those of this start. */
  readonly rereadOptions?: () => Promise<StartOptions>;
  /**
   * Called after a failed fsync or a broken invariant. The member's state on disk is then safe, but its state in memory is not. The
   * default logs the error, also on stderr, and exits with code 1. Any other handler must stop using the member.
   * It is also called, with the code ERR_PATH_LOST, if the data directory is deleted, moved, replaced or overwritten while the member runs.
   * The default does not exit then, and the member serves again if its files come back. With any other handler, the member stays stopped.
   */
  readonly onFatal?: (err: Error) => void;
}

export const TRACING_DEFAULTS = { address: 'localhost:4317', serviceName: 'etcd', instanceId: '', samplingRate: 0 };

/** Options of startMember that are also accepted in `config`, with their defaults. */
export const moved = {
  listenPeerUrls: [server.DEFAULT_PEER_URL] as readonly string[],
  watchProgressNotifyMs: 600_000,
  authRecheckWatches: true,
  warningUnaryMs: 300,
  auditLogPath: '',
};

/** Configuration of a member. A few of its fields can also be given directly as options of startMember. */
export type MemberConfig = server.MemberConfig & Readonly<typeof moved>;

/** Returns a configuration with etcd's defaults. */
export function memberDefaults(name?: string): MemberConfig {
  return { ...server.memberDefaults(name), ...moved };
}

/** Copies the `moved` options from `config` to the top level. An option that is given at the top level wins. */
export function withLegacyOptions(options: StartOptions): StartOptions {
  const names = Object.keys(moved) as (keyof typeof moved)[];
  const inConfig = names.filter((name) => options[name] === undefined && options.config?.[name] !== undefined);
  return { ...options, ...Object.fromEntries(inConfig.map((name) => [name, options.config?.[name]])) };
}
