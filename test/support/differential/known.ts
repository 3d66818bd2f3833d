import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Json } from '../clients/etcd-proto.js';
import { encode, methodOf } from '../clients/etcd-proto.js';
import { REPO_ROOT } from '../programs/binaries.js';
import type { Answer } from './answers.js';

/** The comparable part of both servers' answers: only member ids and terms are left out. */
export interface Answers {
  readonly rpc: string;
  readonly req: Json;
  readonly keel: Answer;
  readonly etcd: Answer;
  /** The revisions at which there was a compaction. */
  readonly compactions: ReadonlySet<number>;
}

/**
 * Known differences of a real etcd 3.7; the reasons stand in test/testdata/differences/differential.txt, by
 * these names. Each rule is as narrow as it can be: it looks at both answers.
 */
const RULES: Readonly<Record<string, (answers: Answers) => boolean>> = {
  'hash of a compaction': ({ rpc, req, compactions }) =>
    rpc === 'Maintenance/HashKV' && compactions.has(Number(req.revision ?? 0)),
  'lease of a bare key': ({ req, keel, etcd }) =>
    JSON.stringify(req).includes('"keys_only":true') && withoutBareLeases(keel) === withoutBareLeases(etcd),
  'hash revision beyond 2^53': ({ keel, etcd }) =>
    keel.body?.hash_revision === String(-Number.MAX_SAFE_INTEGER) && keel.body.hash === etcd.body?.hash,
  'wrong wire type': ({ keel }) => keel.text.includes('wrong wireType'),
  'stream sorted by a target': ({ rpc, req, keel }) =>
    rpc === 'KV/RangeStream' &&
    !req.sort_order &&
    Boolean(req.sort_target) &&
    (Boolean(req.limit) || Number(keel.body?.count) > 10 || keel.text.includes('sort orders')),
  'permission granted again': ({ rpc, keel, etcd }) => rpc === 'Auth/RoleGet' && differsByDuplicates(keel, etcd),
};

/**
 * Whether Keel lists each of etcd's ranges once, with a type that etcd has for that range. Permissions with the same key may come in
 * any order, because etcd's sort is not stable.
 */
function differsByDuplicates(keel: Answer, etcd: Answer): boolean {
  const ours = (keel.body?.perm ?? []) as Json[];
  const theirs = (etcd.body?.perm ?? []) as Json[];
  const rangeOf = ({ key, range_end }: Json): string => JSON.stringify([key, range_end]);
  const rest = (answer: Answer, perms: Json[]) => ({
    ...answer,
    body: { ...answer.body, perm: [...new Set(perms.map(({ key }) => key))] },
  });
  return (
    isDeepStrictEqual(rest(keel, ours), rest(etcd, theirs)) &&
    isDeepStrictEqual(ours.map(rangeOf).sort(), [...new Set(theirs.map(rangeOf))].sort()) &&
    ours.every((perm) => theirs.some((other) => isDeepStrictEqual(perm, other)))
  );
}

/** Answer as JSON, without the leases of rows that have no value. */
function withoutBareLeases(answer: Answer): string {
  return JSON.stringify(answer, (name, rows) =>
    name === 'kvs' ? rows.map((kv: Json) => (kv.value === undefined ? { ...kv, lease: undefined } : kv)) : rows,
  );
}

/**
 * Returns the request to which etcd must respond as Keel does to `req`. Each range with a limit and a sort target, but no order, gets
 * the ascending order. So this difference needs no rule that would excuse other responses too.
 * @returns `bytes` itself if there is no such range
 */
export function withSortOrders(rpc: string, req: Json, bytes: Buffer): Buffer {
  const lacksOrder = (range: Json) => Number(range.limit) > 0 && Boolean(range.sort_target) && !range.sort_order;
  const encoded = (message: Json) => encode(methodOf(rpc).request, message);
  // The field is appended, since the bytes may have been damaged on purpose.
  if (rpc === 'KV/Range' && lacksOrder(req)) return Buffer.concat([bytes, encoded({ sort_order: 1 })]);
  if (rpc !== 'KV/Txn') return bytes;
  const text = JSON.stringify(req, (name, op) =>
    name === 'request_range' && lacksOrder(op) ? { ...op, sort_order: 1 } : op,
  );
  return text === JSON.stringify(req) ? bytes : encoded(JSON.parse(text));
}

/** @returns the name of the line that lists this difference, or null */
export function knownDifference(answers: Answers): string | null {
  for (const [name, applies] of Object.entries(RULES)) {
    if (applies(answers)) return name;
  }
  return null;
}

/** The names in the list, with their reasons. */
export const LISTED: ReadonlyMap<string, string> = new Map(
  readFileSync(join(REPO_ROOT, 'test', 'testdata', 'differences', 'differential.txt'), 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => line.split(' -- ') as [string, string]),
);
