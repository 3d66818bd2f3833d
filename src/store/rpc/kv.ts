import type {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../base/wire/index.js';
import {
  CompactionResponse,
  encodeDeleteRangeResponse,
  encodePutResponse,
  encodeRangeFrames,
  encodeRangeResponse,
  encodeTxnFrames,
  encodeTxnResponse,
  KV,
} from '../../base/wire/index.js';
import type { DeleteRangeResult, PutResult, RangeResult, TxnResult } from '../mvcc/index.js';
import { checkDeleteRange, checkPut, checkRange, checkTxn } from '../mvcc/index.js';
import type { MemberApi } from '../server/index.js';
import { putCost, txnCost } from '../server/index.js';
import type { UnaryCall } from './call.js';
import { CHECK_STATUS } from './errors.js';
import { headerOf } from './header.js';
import { LargeAnswer } from './large-answer.js';
import { RangeStreamCall } from './range-stream.js';
import type { Route } from './route.js';
import { stream, unary } from './route.js';

/** etcdserverpb.KV. */
export const kvRoutes: Route[] = [
  unary(KV.Range, 'by-request', range, (request) => request.serializable),
  stream(KV.RangeStream, 'by-request', (member, call, context) => new RangeStreamCall(member, call, context)),
  unary(KV.Put, 'by-request', put),
  unary(KV.DeleteRange, 'by-request', deleteRange),
  unary(KV.Txn, 'by-request', txn),
  unary(KV.Compact, 'root', compact),
];

const ONE_EMPTY_ROW = [Buffer.alloc(0)];

function range(member: MemberApi, request: RangeRequest, call: UnaryCall): void {
  const refused = checkRange(request);
  if (refused !== null) return call.refuse(CHECK_STATUS[refused]);
  member.range(request, call, call.answer(encodeRange));
}

function encodeRange(member: MemberApi, result: RangeResult, call: UnaryCall): Buffer | null {
  const { kvs, more, count, large } = result;
  const header = headerOf(member, result.revision);
  if (large === undefined) return encodeRangeResponse(header, kvs, more, count);
  new LargeAnswer(call, large).start({
    frames: encodeRangeFrames(header, more, count),
    sample: () => encodeRangeResponse(header, ONE_EMPTY_ROW, more, count),
  });
  return null;
}

function put(member: MemberApi, request: PutRequest, call: UnaryCall): void {
  if (!member.admits(putCost(request), call)) return;
  const refused = checkPut(request);
  if (refused !== null) return call.refuse(CHECK_STATUS[refused]);
  member.put(request, call.request, call, call.answer(encodePut));
}

function encodePut(member: MemberApi, result: PutResult): Buffer {
  return encodePutResponse(headerOf(member, result.revision), result.prevKv);
}

function deleteRange(member: MemberApi, request: DeleteRangeRequest, call: UnaryCall): void {
  const refused = checkDeleteRange(request);
  if (refused !== null) return call.refuse(CHECK_STATUS[refused]);
  member.deleteRange(request, call.request, call, call.answer(encodeDeleteRange));
}

function encodeDeleteRange(member: MemberApi, result: DeleteRangeResult): Buffer {
  return encodeDeleteRangeResponse(headerOf(member, result.revision), result.deleted, result.prevKvs);
}

function txn(member: MemberApi, request: TxnRequest, call: UnaryCall): void {
  if (!member.admits(txnCost(request), call)) return;
  const refused = checkTxn(request, member.limits.maxTxnOps);
  if (refused !== null) return call.refuse(CHECK_STATUS[refused]);
  member.txn(request, call.request, call, call.answer(encodeTxn));
}

function encodeTxn(member: MemberApi, result: TxnResult, call: UnaryCall): Buffer | null {
  const { succeeded, parts, large } = result;
  const header = headerOf(member, result.revision);
  if (large === undefined) return encodeTxnResponse(header, succeeded, parts);
  new LargeAnswer(call, large).start({
    frames: encodeTxnFrames(header, succeeded, parts, large.sizes),
    sample: () =>
      encodeTxnResponse(
        header,
        succeeded,
        parts.map((part) => ({ ...part, kvs: ONE_EMPTY_ROW })),
      ),
  });
  return null;
}

function compact(member: MemberApi, request: CompactionRequest, call: UnaryCall): void {
  member.compact(request, call.request, call, call.answer(encodeCompact));
}

function encodeCompact(member: MemberApi, result: { revision: number }): Buffer {
  return CompactionResponse.encode({ header: headerOf(member, result.revision) });
}
