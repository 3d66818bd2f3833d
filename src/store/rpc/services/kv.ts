import type {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  ResponsePart,
  TxnRequest,
} from '../../../base/wire/index.js';
import {
  CompactionResponse,
  EMPTY,
  encodeDeleteRangeResponse,
  encodePutResponse,
  encodeRangeFrames,
  encodeRangeResponse,
  encodeRows,
  encodeTxnFrames,
  encodeTxnResponse,
  KV,
  OpKind,
  RowTag,
} from '../../../base/wire/index.js';
import type { DeleteRangeResult, LargeRows, PutResult, RangeResult, TxnResult } from '../../mvcc/index.js';
import { checkDeleteRange, checkPut, checkRange, checkTxn } from '../../mvcc/index.js';
import type { MemberApi } from '../../server/index.js';
import { putCost, txnCost } from '../../server/index.js';
import type { ResponseOutline, UnaryCall } from '../call.js';
import { CHECK_STATUS } from '../errors.js';
import { headerOf } from '../header.js';
import { ChunkedResponse } from '../streaming/chunked-response.js';
import { RangeStreamCall } from '../streaming/range-stream.js';
import type { Route } from './route.js';
import { stream, unary } from './route.js';

/** etcdserverpb.KV. */
export const kvRoutes: Route[] = [
  unary(KV.Range, range, { access: 'by-request', onLearner: (request) => request.serializable }),
  stream(KV.RangeStream, (member, call, context) => new RangeStreamCall(member, call, context.responseEnv), {
    access: 'by-request',
  }),
  unary(KV.Put, put, { access: 'by-request' }),
  unary(KV.DeleteRange, deleteRange, { access: 'by-request' }),
  unary(KV.Txn, txn, { access: 'by-request' }),
  unary(KV.Compact, compact, { access: 'root' }),
];

const ONE_EMPTY_ROW = [EMPTY];

function range(member: MemberApi, request: RangeRequest, call: UnaryCall): void {
  const refused = checkRange(request);
  if (refused !== null) return call.refuse(CHECK_STATUS[refused]);
  member.range(request, call, call.respondWith(encodeRange));
}

function encodeRange(member: MemberApi, result: RangeResult, call: UnaryCall): Buffer | null {
  const { kvs, more, count, large } = result;
  const header = headerOf(member, result.revision);
  if (large === undefined) return encodeRangeResponse(header, kvs, more, count);
  return replyInParts(call, large, [RowTag.KVS], {
    frames: encodeRangeFrames(header, more, count),
    sample: () => encodeRangeResponse(header, ONE_EMPTY_ROW, more, count),
  });
}

function put(member: MemberApi, request: PutRequest, call: UnaryCall): void {
  if (!member.admits(putCost(request), call)) return;
  const refused = checkPut(request);
  if (refused !== null) return call.refuse(CHECK_STATUS[refused]);
  member.put(request, call.request, call, call.respondWith(encodePut));
}

function encodePut(member: MemberApi, { revision, prevKv, large }: PutResult, call: UnaryCall): Buffer | null {
  const header = headerOf(member, revision);
  const response = encodePutResponse(header, prevKv);
  if (large === undefined) return response;
  return replyInParts(call, large, [RowTag.KVS], {
    frames: [response, EMPTY],
    sample: () => encodePutResponse(header, EMPTY),
  });
}

function deleteRange(member: MemberApi, request: DeleteRangeRequest, call: UnaryCall): void {
  const refused = checkDeleteRange(request);
  if (refused !== null) return call.refuse(CHECK_STATUS[refused]);
  member.deleteRange(request, call.request, call, call.respondWith(encodeDeleteRange));
}

function encodeDeleteRange(member: MemberApi, result: DeleteRangeResult, call: UnaryCall): Buffer | null {
  const { deleted, prevKvs, large } = result;
  const header = headerOf(member, result.revision);
  const response = encodeDeleteRangeResponse(header, deleted, prevKvs);
  if (large === undefined) return response;
  return replyInParts(call, large, [RowTag.PREV_KVS], {
    frames: [response, EMPTY],
    sample: () => encodeDeleteRangeResponse(header, deleted, ONE_EMPTY_ROW),
  });
}

function txn(member: MemberApi, request: TxnRequest, call: UnaryCall): void {
  if (!member.admits(txnCost(request), call)) return;
  const { maxTxnOps } = member.limits;
  const refused = checkTxn(request, maxTxnOps);
  if (refused === 'too-many-ops') return call.refuse({ ...CHECK_STATUS[refused], exceeded: maxTxnOps });
  if (refused !== null) return call.refuse(CHECK_STATUS[refused]);
  member.txn(request, call.request, call, call.respondWith(encodeTxn));
}

function encodeTxn(member: MemberApi, result: TxnResult, call: UnaryCall): Buffer | null {
  const { succeeded, parts, large } = result;
  const header = headerOf(member, result.revision);
  if (large === undefined) return encodeTxnResponse(header, succeeded, parts);
  const { streamed = [] } = result;
  const gaps = new Map(streamed.map((part, i) => [part, large.sizes[i] as number]));
  const tags = streamed.map((part) => ('prevKvs' in part ? RowTag.PREV_KVS : RowTag.KVS));
  return replyInParts(call, large, tags, {
    frames: encodeTxnFrames(header, succeeded, parts, gaps),
    sample: () => encodeTxnResponse(header, succeeded, withEmptyRows(parts, gaps)),
  });
}

/** Copies the parts of a transaction's response, with one empty row in each gap. */
function withEmptyRows(parts: readonly ResponsePart[], gaps: ReadonlyMap<object, number>): ResponsePart[] {
  return parts.map((part) => {
    if (part.kind === OpKind.TXN) return { ...part, parts: withEmptyRows(part.parts, gaps) };
    return gaps.has(part) ? { ...part, kvs: ONE_EMPTY_ROW, prevKv: EMPTY, prevKvs: ONE_EMPTY_ROW } : part;
  });
}

/** Sends a large response. @param tags for each range, the tag of the field that holds its rows */
function replyInParts(call: UnaryCall, rows: LargeRows, tags: readonly number[], outline: ResponseOutline): null {
  const response = new ChunkedResponse(call.env, call.remote, rows, (chunk, range) =>
    encodeRows(tags[range] as number, chunk),
  );
  let bytes = 0;
  for (const frame of outline.frames) bytes += frame.length;
  for (const size of rows.sizes) bytes += size;
  if (call.isOver) rows.close();
  else response.start(call.replyInParts(outline, bytes, response));
  return null;
}

function compact(member: MemberApi, request: CompactionRequest, call: UnaryCall): void {
  member.compact(request, call.request, call, call.respondWith(encodeCompact));
}

function encodeCompact(member: MemberApi, result: { revision: number }): Buffer {
  return CompactionResponse.encode({ header: headerOf(member, result.revision) });
}
