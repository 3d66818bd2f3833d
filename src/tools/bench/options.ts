import type { TlsOptions } from '../../client/index.js';
import { parseEndpoint } from '../../client/transport/endpoint.js';
import type { Noun } from './results/result.js';

export const VALUE_BYTES_MAX = 10 << 20;

/** Plain puts, linearizable reads of single keys, or both. */
export interface RequestLoad {
  readonly work: 'puts' | 'reads' | 'mixed';
  /** Only a mixed work has it: from 1 to 99. */
  readonly readPercent?: number;
  readonly valueBytes: number;
  readonly clients: number;
  /** Null for as many as suit the clients and the endpoints. */
  readonly connections: number | null;
  readonly keys: number;
  /** Of the measurement, or of each step of a sweep. */
  readonly durationMs: number;
  /** Requests a second; Infinity for as many as the members take. */
  readonly rate: number;
  /** Without a rate, a limit makes the load a sweep. */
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
  readonly p99LimitMs?: number | null;
  readonly warmWrites: number;
  /** At most as many as there are nodes, and as there are pods. */
  readonly clients: number;
  readonly compacts: boolean;
}

export type Load = RequestLoad | KubernetesLoad;

const NOUNS = { puts: 'puts', reads: 'reads', mixed: 'requests', kubernetes: 'writes' } as const;

export const nounOf = ({ work }: Pick<Load, 'work'>): Noun => NOUNS[work];

export const readPercentOf = ({ work, readPercent = 0 }: RequestLoad): number => (work === 'reads' ? 100 : readPercent);

/** Also takes the settings of a result, in whose JSON an infinite rate is null. */
export const isSweep = ({ p99LimitMs, rate }: { p99LimitMs?: number | null; rate?: number | null }): boolean =>
  Boolean(p99LimitMs) && !Number.isFinite(rate);

export const requestsAt = (rate: number, durationMs: number): number =>
  Math.max(1, Math.round((rate * durationMs) / 1000));

export interface BenchOptions {
  readonly load: Load;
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
