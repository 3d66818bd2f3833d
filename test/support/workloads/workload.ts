/**
 * A workload is a store and what clients do to it, as plain JSON. Its requests have the fields of the .proto files, with
 * short forms for what is large or not known yet:
 *
 *   key, range_end   `#12` is the store's key number 12
 *   value            `*300` is a value of 300 bytes
 *   revisions        `now-3` and `compact+1`, as in the differential test
 */
import type { Json } from '../clients/etcd-proto.js';

export interface Store {
  readonly keys: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The leases have the ids from 1 on, and share the first `leasedKeys` keys. */
  readonly leases: number;
  readonly leasedKeys: number;
  /** Revisions after the first writing of all keys. Each rewrites `changes` scattered keys, and some delete one. */
  readonly revisions: number;
  readonly changes: number;
}

export interface Action {
  /** For example `KV/Range`. */
  readonly rpc: string;
  readonly request: Json;
  /** Each client has a connection of its own. The clients take the members in turn. */
  readonly clients: number;
  /** Calls of each client, or its watchers on one stream. */
  readonly calls: number;
  /** Calls that a client has open at a time. Watchers are always created one after the other. */
  readonly atOnce: number;
  /** Whether each call moves on to the next keys and the next lease. Otherwise all calls send the same request. */
  readonly moves: boolean;
  readonly gzip: boolean;
  /** Whether the clients share a slow line. */
  readonly isSlow: boolean;
  readonly windowBytes: number;
  /** A reader loses its connection once, after so many bytes. It then repeats its calls, or resumes its watches. 0: never. */
  readonly breaksAfter: number;
}

/** The actions of a step overlap. A step ends when all calls are answered, and all watchers have caught up. */
export type Step = readonly Action[];

export interface Workload {
  readonly members: number;
  /** 0: none. */
  readonly budgetMiB: number;
  readonly store: Store;
  readonly steps: readonly Step[];
}

export const WATCH = 'Watch/Watch';
export const COMPACT = 'KV/Compact';

/** Returns the reads and writes of a request as a transaction would name them, from all branches. */
export function operationsOf({ rpc, request }: Pick<Action, 'rpc' | 'request'>): Json[] {
  if (rpc.startsWith('KV/Range')) return [{ request_range: request }];
  if (rpc === 'KV/Put') return [{ request_put: request }];
  if (rpc === 'KV/DeleteRange') return [{ request_delete_range: request }];
  if (rpc !== 'KV/Txn') return [];
  const ops = [request.success ?? [], request.failure ?? []].flat() as Json[];
  return ops.flatMap((op) => (op.request_txn ? operationsOf({ rpc, request: op.request_txn as Json }) : [op]));
}

export function writes(action: Action): boolean {
  const changesKeys = operationsOf(action).some((op) => op.request_range === undefined);
  return changesKeys || [COMPACT, 'Lease/LeaseGrant', 'Lease/LeaseRevoke'].includes(action.rpc);
}

/** Different writes that are sent at once get their revisions by chance. Equal writes give the same answers in any order. */
export function races(action: Action): boolean {
  const isConcurrent = action.clients * action.atOnce > 1;
  return writes(action) && action.moves && isConcurrent && action.rpc !== 'Lease/LeaseGrant';
}

/** Returns the number of a key such as `#12`, or NaN for any other key. */
export function indexOf(key: unknown): number {
  return typeof key === 'string' && key.startsWith('#') ? Number(key.slice(1)) : Number.NaN;
}

/** Returns how many of the store's keys a request's `key` and `range_end` cover. */
export function widthOf({ key, range_end }: Json, { keys }: Store): number {
  if (range_end === undefined) return 1;
  const end = indexOf(range_end);
  return Math.max(1, (Number.isNaN(end) ? keys : end) - (indexOf(key) || 0));
}

export function describeAction({ rpc, request, clients, calls, atOnce, moves, gzip, isSlow, breaksAfter }: Action) {
  const traits = [
    `${clients} x ${calls}`,
    atOnce > 1 && `${atOnce} at once`,
    moves && 'moving',
    gzip && 'gzip',
    isSlow && 'slow line',
    breaksAfter > 0 && 'reconnecting',
  ];
  return `${rpc} ${JSON.stringify(request).slice(0, 300)} (${traits.filter(Boolean).join(', ')})`;
}
