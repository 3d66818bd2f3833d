/**
 * The spans that etcd makes inside of a call, with its names and attributes (etcdserver/v3_server.go, v3rpc/watch.go). Each attribute
 * is listed here, so that no value and no password can enter a span.
 */
import type { SpanAttributes } from '../../../../base/util/interfaces/env.js';
import type { RangeRequest, Rpc, TxnRequest, WatchCreateRequest } from '../../../../base/wire/index.js';
import { KV, Lease, OpKind, Watch } from '../../../../base/wire/index.js';
import { isTxnReadonly } from '../../../mvcc/index.js';

export interface Operation {
  readonly name: string;
  /** @param result the member's response; null if there is none */
  attributesOf(request: never, result: never): SpanAttributes;
}

/** Longer keys are cut, which bounds the memory of the spans that wait for the collector. */
const KEY_BYTES_MAX = 1024;

const OP_TYPES = {
  [OpKind.RANGE]: 'range',
  [OpKind.PUT]: 'put',
  [OpKind.DELETE_RANGE]: 'delete_range',
  [OpKind.TXN]: 'txn',
  [OpKind.NONE]: '',
};

type KeyRange = Pick<RangeRequest, 'key' | 'rangeEnd'>;
type WithId = { readonly id: bigint };

export const OPERATIONS: ReadonlyMap<Rpc, Operation> = new Map([
  operation(KV.Range, 'range', (request: RangeRequest) => ({ ...ofRead(request), keys_only: request.keysOnly })),
  operation(KV.RangeStream, 'range_streaming', ofRead),
  operation(KV.Put, 'put', ({ key }: { key: string }) => ({ key: textOf(key) })),
  operation(KV.DeleteRange, 'delete_range', ofKeyRange),
  operation(KV.Txn, 'txn', ofTxn),
  operation(KV.Compact, 'compact', ({ physical, revision }: { physical: boolean; revision: number }) => ({
    is_physical: physical,
    rev: revision,
  })),
  operation(Lease.LeaseGrant, 'lease_grant', (request: WithId & { ttl: number }, granted: WithId | null) => ({
    id: (granted ?? request).id,
    ttl: request.ttl,
  })),
  operation(Lease.LeaseRevoke, 'lease_revoke', ({ id }: WithId) => ({ id })),
  operation(Lease.LeaseKeepAlive, 'lease_renew', ({ id }: WithId) => ({ id })),
  operation(Watch.Watch, 'watch', ofWatch),
]);

function operation(rpc: Rpc, name: string, attributesOf: Operation['attributesOf']): [Rpc, Operation] {
  return [rpc, { name, attributesOf }];
}

function ofKeyRange({ key, rangeEnd }: KeyRange): SpanAttributes {
  return { range_begin: textOf(key), range_end: textOf(rangeEnd) };
}

function ofRead(request: RangeRequest): SpanAttributes {
  return { ...ofKeyRange(request), rev: request.revision, limit: request.limit, count_only: request.countOnly };
}

function ofTxn(request: TxnRequest): SpanAttributes {
  const { compare, success, failure } = request;
  const keys = success.map((op) => (op.kind === OpKind.TXN ? '' : (op.request?.key ?? '')));
  return {
    compare_first_key: textOf(compare.find(({ key }) => key !== '')?.key ?? ''),
    success_first_key: textOf(keys.find((key) => key !== '') ?? ''),
    success_first_type: OP_TYPES[success.find(({ kind }) => kind !== OpKind.NONE)?.kind ?? OpKind.NONE],
    success_first_lease: success.find((op) => op.kind === OpKind.PUT)?.request.lease ?? -1,
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: isTxnReadonly(request),
  };
}

function ofWatch(request: WatchCreateRequest): SpanAttributes {
  return {
    key: textOf(request.key),
    range_end: textOf(request.rangeEnd),
    start_rev: request.startRevision,
    progress_notify: request.progressNotify,
    prev_kv: request.prevKv,
    fragment: request.fragment,
  };
}

/** A collector refuses a whole batch for one string that is not UTF-8, so other bytes become U+FFFD. @param key latin1 */
function textOf(key: string): string {
  return Buffer.from(key.slice(0, KEY_BYTES_MAX), 'latin1').toString('utf8');
}
