import type { LeaderKey, Rpc, TxnRequest } from '../../../../base/wire/index.js';
import { Election, KV, Lock, OpKind } from '../../../../base/wire/index.js';
import { NAME_BYTES_MAX } from './tally.js';

/**
 * Returns the prefix under which a key is counted: its first two path segments, such as `/registry/pods/`, or the first segment if there
 * is no second. A key without a path is cut before its first digit, so that `job-17` and `job-18` count together.
 */
export function prefixOf(key: string): string {
  const head = key.length > NAME_BYTES_MAX ? key.slice(0, NAME_BYTES_MAX) : key;
  const first = head.indexOf('/', 1);
  if (first >= 0) return head.slice(0, Math.max(first, head.indexOf('/', first + 1)) + 1);
  for (let i = 0; i < head.length; i++) {
    const code = head.charCodeAt(i);
    if (code >= 0x30 && code <= 0x39) return head.slice(0, i);
  }
  return head;
}

/** Key that a request is about; undefined if it names none. A transaction is about its first key. */
export function keyOf({ service }: Rpc, request: unknown): string | undefined {
  if (request === null) return undefined;
  const fields = request as { key?: string; name?: string; leader?: LeaderKey | null };
  if (service === KV.Put.service)
    return fields.key ?? ('compare' in fields ? firstKey(request as TxnRequest) : undefined);
  if (service !== Lock.Lock.service && service !== Election.Leader.service) return undefined;
  return fields.name === undefined ? (fields.key ?? fields.leader?.key) : `${fields.name}/`;
}

function firstKey({ compare, success, failure }: TxnRequest): string | undefined {
  const op = success[0] ?? failure[0];
  if (op === undefined) return compare[0]?.key;
  return op.kind === OpKind.TXN ? firstKey(op.request) : op.request?.key;
}
