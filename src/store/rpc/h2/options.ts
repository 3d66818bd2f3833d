import type { MemoryBudget } from '../../../base/memory/index.js';

export interface GrpcServerOptions {
  /** Largest message that a client may send, bytes. */
  readonly receiveBytesMax: number;
  /** --max-concurrent-streams; 0: no limit. */
  readonly concurrentStreamsMax: number;
  /** --grpc-keepalive-min-time, ms. A client that pings more often is disconnected. */
  readonly pingMinMs: number;
  /** --grpc-keepalive-interval and --grpc-keepalive-timeout, ms: the server's pings on idle connections. */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** The member's memory budget, which bounds what connections hold. Default: none. */
  readonly memory?: MemoryBudget;
}

export const GRPC_DEFAULTS: GrpcServerOptions = {
  receiveBytesMax: 1_572_864 + (512 << 10),
  concurrentStreamsMax: 0,
  pingMinMs: 5000,
  keepaliveIntervalMs: 2 * 60 * 60 * 1000,
  keepaliveTimeoutMs: 20_000,
};
