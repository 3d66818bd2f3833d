/** Describes gRPC messages in the words of history/words.ts. It leaves out passwords and tokens. */
import * as wire from '../../base/wire/index.js';
import type { Kv, Subject } from '../history/index.js';
import { compareText, eventText, kvText, listText, opText, pairText, rangeText, txnText } from '../history/words.js';

const RPC_AT = new Map(wire.RPCS.map((rpc) => [rpc.path, rpc]));

export function methodOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function decodeRequest(path: string, request: Buffer): unknown {
  return RPC_AT.get(path)?.request.decode(request);
}

export function decodeReply(
  path: string,
  reply: Buffer,
): Partial<Pick<wire.WatchResponse, 'header' | 'events' | 'canceled'>> | undefined {
  return RPC_AT.get(path)?.response.decode(reply) as never;
}

export function requestText(path: string, request: Buffer): string {
  return REQUESTS.get(path)?.(decodeRequest(path, request) as never) ?? methodOf(path);
}

/** @param request a decoded request of this method */
export function subjectsOfRequest(method: string, request: unknown): Subject[] {
  const { key, rangeEnd, id, success, failure } = (request ?? {}) as wire.RangeRequest &
    wire.TxnRequest & { id: bigint };
  switch (method) {
    case 'Range':
    case 'RangeStream':
      return [{ key, rangeEnd }];
    case 'Put':
    case 'DeleteRange':
      return [{ key, rangeEnd, isChanged: true }];
    case 'Txn':
      return [...success, ...failure].flatMap((op) =>
        subjectsOfRequest(methodOf(PATH_OF_OP[op.kind] ?? ''), op.request),
      );
    case 'Watch': {
      const { kind, request: create } = request as wire.WatchRequest;
      return kind === wire.WatchKind.CREATE ? subjectsOfRequest('Range', create) : [];
    }
    default:
      return method.startsWith('Lease') ? [{ lease: String(id), isChanged: true }] : [];
  }
}

export function replyText(path: string, reply: Buffer): string {
  const message = decodeReply(path, reply);
  const revision = message?.header?.revision;
  return `${REPLIES.get(path)?.(message as never) ?? 'ok'}${revision ? `, revision ${revision}` : ''}`;
}

export function putText({ key, value, lease }: wire.PutRequest): string {
  return `put ${pairText({ key, value: value.toString(), lease: String(lease) })}`;
}

export function getText(request: wire.RangeRequest): string {
  return `${opText({ ...request, kind: 'range' })}${request.limit > 0 ? ` limit ${request.limit}` : ''}`;
}

export function deleteText(request: wire.DeleteRangeRequest): string {
  return `delete ${rangeText(request)}`;
}

export function txnRequestText({ compare, success, failure }: wire.TxnRequest): string {
  const inner = (op: wire.RequestOp): string => REQUESTS.get(PATH_OF_OP[op.kind] ?? '')?.(op.request as never) ?? '';
  return txnText(compare.map(conditionText), success.map(inner), failure.map(inner));
}

/** The lists are in the order of the enums CompareTarget and CompareResult. */
function conditionText(c: wire.Compare): string {
  const target = ['version', 'create', 'mod', 'value', 'lease'][c.target] ?? '?';
  const operand = [c.version, c.createRevision, c.modRevision, c.value.toString(), c.lease][c.target] ?? 0;
  return compareText(target, rangeText(c), ['=', '>', '<', '!='][c.result] ?? '?', operand);
}

function watchRequestText({ kind, request }: wire.WatchRequest): string {
  if (kind !== wire.WatchKind.CREATE) return kind === wire.WatchKind.CANCEL ? 'cancel a watch' : 'request progress';
  return `watch ${rangeText(request)} from ${request.startRevision > 0 ? `revision ${request.startRevision}` : 'now'}`;
}

function kvOf({ key, value, createRevision, modRevision, version, lease }: wire.KeyValue): Kv {
  return { key, value: value.toString(), create: createRevision, mod: modRevision, version, lease: String(lease) };
}

function rangeReplyText({ kvs, count }: wire.RangeResponse): string {
  return kvs.length === 0 && count > 0 ? `count ${count}` : listText(kvs, (kv) => kvText(kvOf(kv)));
}

function txnReplyText({ succeeded, responses }: wire.TxnResponse): string {
  const inner = (op: wire.ResponseOp): string => REPLIES.get(PATH_OF_OP[op.kind] ?? '')?.(op.response as never) ?? 'ok';
  return `${succeeded ? 'then' : 'else'} {${listText(responses, inner)}}`;
}

function watchReplyText({ created, canceled, compactRevision, cancelReason, events }: wire.WatchResponse): string {
  if (compactRevision > 0) return `compacted at ${compactRevision}`;
  if (canceled) return `canceled ${cancelReason}`.trim();
  if (events.length === 0) return created ? 'created' : 'progress';
  return listText(events, ({ type, kv }) =>
    eventText({ type: type === wire.EventType.DELETE ? 'delete' : 'put', kv: kvOf(kv as wire.KeyValue) }),
  );
}

function leaseReplyText({ id, ttl }: { id: bigint; ttl: number }): string {
  return `lease ${id} ${ttl > 0 ? `has a TTL of ${ttl} s` : 'is gone'}`;
}

const { KV, Lease, Watch, OpKind } = wire;

const PATH_OF_OP: Readonly<Record<number, string>> = {
  [OpKind.PUT]: KV.Put.path,
  [OpKind.RANGE]: KV.Range.path,
  [OpKind.DELETE_RANGE]: KV.DeleteRange.path,
  [OpKind.TXN]: KV.Txn.path,
};

const REQUESTS = new Map<string, (request: never) => string>([
  [KV.Put.path, putText],
  [KV.Range.path, getText],
  [KV.RangeStream.path, getText],
  [KV.DeleteRange.path, deleteText],
  [KV.Txn.path, txnRequestText],
  [KV.Compact.path, ({ revision }: wire.CompactionRequest) => `compact at revision ${revision}`],
  [Lease.LeaseGrant.path, ({ ttl }: wire.LeaseGrantRequest) => `grant a lease for ${ttl} s`],
  [Lease.LeaseRevoke.path, ({ id }: wire.LeaseRevokeRequest) => `revoke lease ${id}`],
  [Lease.LeaseKeepAlive.path, ({ id }: wire.LeaseKeepAliveRequest) => `renew lease ${id}`],
  [Watch.Watch.path, watchRequestText],
]);

const REPLIES = new Map<string, (reply: never) => string>([
  [KV.Range.path, rangeReplyText],
  [KV.DeleteRange.path, ({ deleted }: wire.DeleteRangeResponse) => `deleted ${deleted}`],
  [KV.Txn.path, txnReplyText],
  [Lease.LeaseGrant.path, leaseReplyText],
  [Lease.LeaseKeepAlive.path, leaseReplyText],
  [Watch.Watch.path, watchReplyText],
]);
