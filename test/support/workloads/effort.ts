/** Cuts down the clients and calls of drawn actions, by a rough estimate of etcd's CPU time in microseconds. */
import type { Json } from '../clients/etcd-proto.js';
import type { Action, Store, Workload } from './workload.js';
import { operationsOf, WATCH, widthOf } from './workload.js';

const ACTION_MICROS = 400_000;
/** For the watchers of one action, until the workload ends. */
const WATCHERS_MICROS = 1_200_000;
const CALL_MICROS = 300;
/** An action has no gzip if it would add this much to a single call or watcher. */
const GZIP_MICROS_MAX = 2_000_000;

export function affordable(workload: Workload): Workload {
  const { store, members } = workload;
  // What watchers cost depends on the writes after them, so the last step comes first.
  const later: Action[] = [];
  const cut = (action: Action): Action => {
    const micros = (gzip: boolean): number =>
      action.rpc === WATCH
        ? watcherMicros({ ...action, gzip }, later, store)
        : members * callMicros({ ...action, gzip }, store);
    const gzip = action.gzip && micros(true) - micros(false) < GZIP_MICROS_MAX;
    const allowed = Math.ceil((action.rpc === WATCH ? WATCHERS_MICROS : ACTION_MICROS) / micros(gzip));
    const clients = Math.min(action.clients, allowed);
    const calls = Math.min(action.calls, Math.floor(allowed / clients));
    const result = { ...action, gzip, clients, calls, atOnce: Math.min(action.atOnce, calls) };
    later.push(result);
    return result;
  };
  const steps = [...workload.steps].reverse().map((step) => step.map(cut));
  return { ...workload, steps: steps.reverse() };
}

function sendMicros(bytes: number, { gzip }: Action): number {
  return 1.5 + bytes / (gzip ? 30 : 300);
}

function valueBytesOf(put: Json, store: Store): number {
  return put.ignore_value ? store.valueBytes : Number(String(put.value).slice(1));
}

function callMicros(action: Action, store: Store): number {
  const { rpc, request } = action;
  const rowBytes = store.keyBytes + store.valueBytes;
  let micros = action.gzip ? 2 * CALL_MICROS : CALL_MICROS;
  if (rpc === 'Lease/LeaseLeases') micros += 2 * store.leases;
  if (rpc === 'Lease/LeaseTimeToLive' && request.keys) micros += (5 * store.leasedKeys) / store.leases;
  for (const compare of comparesOf(request)) micros += widthOf(compare, store) * (2 + rowBytes / 1000);
  for (const op of operationsOf(action)) {
    const { request_range: range, request_put: put, request_delete_range: deletion } = op as Record<string, Json>;
    if (range) micros += rangeMicros(range, action, store);
    if (put) micros += 30 + 4 * sendMicros(valueBytesOf(put, store) + (put.prev_kv ? rowBytes : 0), action);
    if (deletion) micros += widthOf(deletion, store) * (deletion.prev_kv ? sendMicros(rowBytes, action) : 0.5);
  }
  return micros;
}

function comparesOf(txn: Json): Json[] {
  const ops = [txn.success ?? [], txn.failure ?? []].flat() as Json[];
  const nested = ops.flatMap((op) => (op.request_txn ? comparesOf(op.request_txn as Json) : []));
  return [...((txn.compare ?? []) as Json[]), ...nested];
}

function rangeMicros(range: Json, action: Action, store: Store): number {
  const width = widthOf(range, store);
  const sent = range.count_only ? 0 : Math.min(width, Number(range.limit ?? width));
  const looksAtAll = Object.keys(range).some((name) => /^(sort|min|max)_/.test(name));
  const read = looksAtAll ? width : sent;
  const sentBytes = store.keyBytes + (range.keys_only ? 0 : store.valueBytes);
  return 0.2 * width + read * (1.5 + store.valueBytes / 3000) + sent * sendMicros(sentBytes, action);
}

function watcherMicros(action: Action, later: readonly Action[], store: Store): number {
  const creation = action.request.create_request as Json | undefined;
  if (creation === undefined) return CALL_MICROS;
  const width = widthOf(creation, store);
  const eventMicros = (valueBytes: number): number => {
    const previous = creation.prev_kv ? 5 + sendMicros(store.valueBytes, action) : 0;
    return previous + sendMicros(store.keyBytes + valueBytes, action);
  };
  let micros = 4 * CALL_MICROS;
  if (creation.start_revision !== undefined && creation.start_revision !== 'now+1') {
    micros += width * (1 + (store.revisions * store.changes) / store.keys) * eventMicros(store.valueBytes);
  }
  const responseMicros = action.gzip ? CALL_MICROS : 20;
  let deleted = 0;
  for (const other of later) {
    const calls = other.clients * other.calls;
    if (other.rpc === 'Lease/LeaseRevoke') deleted += (store.leasedKeys / store.leases) * (other.moves ? calls : 1);
    const ops = operationsOf(other) as Record<string, Json>[];
    for (const { request_put: put, request_delete_range: deletion } of ops) {
      if (deletion) deleted += widthOf(deletion, store) * (other.moves ? calls : 1);
      // Only some of the watchers that move along the keys see a put.
      const share = action.moves ? width / store.keys : 1;
      if (put) micros += share * calls * (responseMicros + eventMicros(valueBytesOf(put, store)));
    }
  }
  return micros + Math.min(width, deleted) * eventMicros(0);
}
