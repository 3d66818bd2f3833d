import type { Bytes } from './bytes.js';
import { prefixEnd, toBase64 } from './bytes.js';
import { read, write } from './call.js';
import type { KeyRange } from './kv.js';
import type { Header, RangeAnswer, TxnAnswer } from './messages.js';
import { scan } from './scan.js';
import { endedWatches } from './watch.js';

/** Keel stores quotas and limits below this prefix. `keelctl undo` would not bring them back. */
export const RESERVED = '__keel/';

const CHANGED = 'Nothing was deleted: these keys have changed since they were counted.';
const INTERRUPTED =
  'Nothing was deleted: the page has not followed the store all the time since it counted these keys.';
const GONE = 'These keys are gone, perhaps by this request. The list Deletions shows how to take that back.';

/** The keys of a prefix at one revision, about which the user is asked. */
export interface DeletePlan {
  readonly prefix: Bytes;
  readonly revision: number;
  readonly keys: number;
  readonly leased: number;
  readonly endedWatches: number;
}

export interface Deleted {
  readonly revision: number;
  readonly keys: number;
}

interface DeleteAnswer {
  readonly header: Header;
  readonly responses?: readonly { readonly response_delete_range: { readonly deleted?: string } }[];
}

/** Returns the ranges of a prefix without Keel's own keys, which an etcd would delete with the others. */
function partsOf(prefix: Bytes): { from: Bytes; end: Bytes }[] {
  if (prefix === '') throw new Error('The whole store cannot be deleted here.');
  if (prefix.startsWith(RESERVED)) {
    throw new Error('These keys hold the quotas and limits of Keel. Remove them with keelctl quota and keelctl limit.');
  }
  if (!RESERVED.startsWith(prefix)) return [{ from: prefix, end: prefixEnd(prefix) }];
  return [
    { from: prefix, end: RESERVED },
    { from: prefixEnd(RESERVED), end: prefixEnd(prefix) },
  ];
}

function rangesOf(prefix: Bytes): KeyRange[] {
  return partsOf(prefix).map(({ from, end }) => ({ key: toBase64(from), range_end: toBase64(end) }));
}

/** Counts the keys of a prefix, and tells whether the comparisons hold at the same revision. */
async function count(prefix: Bytes, compare: readonly object[]) {
  const counts = rangesOf(prefix).map((range) => ({ request_range: { ...range, count_only: true } }));
  const answer = await read<TxnAnswer>('kv/txn', { compare, success: counts, failure: counts });
  const keys = (answer.responses ?? []).reduce((sum, one) => sum + Number(one.response_range?.count ?? 0), 0);
  return { keys, revision: Number(answer.header.revision), holds: answer.succeeded === true };
}

export async function planDelete(prefix: Bytes, stop: AbortSignal): Promise<DeletePlan> {
  const before = endedWatches();
  const noLeases = rangesOf(prefix).map((range) => ({ ...range, target: 'LEASE', result: 'EQUAL', lease: '0' }));
  const { keys, revision, holds } = await count(prefix, noLeases);
  let leased = 0;
  for (const part of holds ? [] : partsOf(prefix)) {
    // With keys_only, etcd 3.7 leaves out the leases.
    for await (const { entries } of scan({ ...part, revision }, stop)) {
      leased += entries.filter(({ lease }) => lease !== '0').length;
    }
  }
  return { prefix, revision, keys, leased, endedWatches: before };
}

/**
 * Deletes the keys of a plan in one transaction, whose guard fails if a key was added or changed since the plan. No comparison sees a
 * deleted key, so the keys are counted again first. If a key goes between that count and the transaction, the others are deleted.
 * @throws Error, with a sentence for the user, if this request has deleted nothing
 */
export async function deletePrefix(plan: DeletePlan): Promise<Deleted> {
  const { prefix, revision } = plan;
  const { keys } = await count(prefix, []);
  if (plan.endedWatches !== endedWatches()) throw new Error(INTERRUPTED);
  if (keys !== plan.keys) throw new Error(CHANGED);
  const ranges = rangesOf(prefix);
  const { header, responses = [] } = await write<DeleteAnswer>('kv/txn', {
    compare: ranges.map((range) => ({ ...range, target: 'MOD', result: 'LESS', mod_revision: String(revision + 1) })),
    success: ranges.map((range) => ({ request_delete_range: range })),
  });
  const deleted = responses.reduce((sum, one) => sum + Number(one.response_delete_range.deleted ?? 0), 0);
  if (deleted > 0) return { revision: Number(header.revision), keys: deleted };
  // A browser sends a request again if its connection closes before the response, so the first one may have deleted the keys.
  const counted = { max_create_revision: revision, keys_only: true, limit: 1 };
  const left = await Promise.all(ranges.map((range) => read<RangeAnswer>('kv/range', { ...range, ...counted })));
  throw new Error(left.some(({ kvs = [] }) => kvs.length > 0) ? CHANGED : GONE);
}
