import type { TlsOptions } from '../../client/index.js';
import { parseEndpoint } from '../../client/transport/endpoint.js';

export const VALUE_BYTES_MAX = 10 << 20;

export interface RequestLoad {
  readonly work: 'puts';
  readonly valueBytes: number;
  readonly clients: number;
  /** Null for as many as suit the clients and the endpoints. */
  readonly connections: number | null;
  readonly keys: number;
  /** Of the measurement, or of each step of a sweep. */
  readonly durationMs: number;
  /** Puts a second; Infinity for as many as the members take. */
  readonly rate: number;
  /** Null unless the load is a sweep. */
  readonly p99LimitMs: number | null;
  readonly faults: readonly Fault[];
  readonly compacts: boolean;
}

export interface Fault {
  /** As the user wrote it. */
  readonly text: string;
  readonly kind: 'kill' | 'pause' | 'cut' | 'slow' | 'slow-disk';
  readonly role: 'leader' | 'follower';
  readonly atMs: number;
  /** Null if the fault lasts until the end. */
  readonly forMs: number | null;
  /** The delay of a slow network link or disk. */
  readonly byMs: number;
}

export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

export interface KubernetesLoad {
  readonly work: 'kubernetes';
  readonly nodes: number;
  readonly pods: number;
  /** Each write of a pod draws its size from this range. */
  readonly podBytes: SizeRange;
  readonly writes: number;
  /** Measured writes a second; Infinity for as many as the members take. */
  readonly rate: number;
  readonly warmWrites: number;
  /** At most as many as there are nodes, and as there are pods. */
  readonly clients: number;
  readonly compacts: boolean;
}

export interface BenchOptions {
  readonly load: RequestLoad | KubernetesLoad;
  readonly etcd: string | undefined;
  readonly dir: string;
  /** The size of each cluster that is started. */
  readonly members: number;
  /** Whether the members that are started use TLS. */
  readonly hasTls: boolean;
  /** Cluster that runs already; null if one is to be started. */
  readonly target: Target | null;
}

export type Target = {
  readonly endpoints: readonly string[];
  readonly auth?: { readonly name: string; readonly password: string };
  readonly tls?: TlsOptions;
};

/** @throws if the load cannot connect to such an endpoint */
export function addressOf(endpoint: string, { tls }: Target): { host: string; port: number; isTls: boolean } {
  const { target, secure } = parseEndpoint(endpoint, tls !== undefined);
  const [, host, port = '443'] = /^dns:\[?(.+?)\]?(?::(\d+))?$/.exec(target) ?? [];
  if (host === undefined) throw new Error(`${endpoint}: keel bench needs a TCP port`);
  return { host, port: Number(port), isTls: secure ?? tls !== undefined };
}
