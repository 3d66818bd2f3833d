import { makeRangeRequest } from '../../../base/wire/index.js';
import type { Member } from '../../../store/server/index.js';
import type { Kv, LogRevision, Subject } from '../../history/index.js';
import { sameKv } from '../../history/model.js';
import { contrast, kvText, quote } from '../../history/words.js';
import { kvOf } from '../workload/requests.js';
import { keysAt } from './replica-model.js';

/** Contrasts a member's revision with the right one, together with the first key in which their states differ. */
export function stateDifference(
  member: Member,
  log: readonly LogRevision[],
  revision: number,
): { difference: string; subjects: Subject[] } {
  const expected = keysAt(log, revision);
  const seen = keysOf(member) ?? expected;
  const key = [...expected.keys(), ...seen.keys()].find(
    (one) => !sameKv(expected.get(one) ?? null, seen.get(one) ?? null),
  );
  const keyText = (kvs: Map<string, Kv>): string =>
    key === undefined ? '' : kvs.has(key) ? ` and ${kvText(kvs.get(key))}` : ` and no key ${quote(key)}`;
  const difference = contrast(
    `revision ${revision}${keyText(expected)}`,
    `revision ${member.revision}${keyText(seen)}`,
  );
  return { difference, subjects: key === undefined ? [] : [{ key }] };
}

function keysOf(member: Member): Map<string, Kv> | null {
  try {
    const result = member.inside.mvcc.range({ ...makeRangeRequest(), key: '\0', rangeEnd: '\0' });
    return typeof result === 'string' ? null : new Map((result.kvs.map(kvOf) as Kv[]).map((kv) => [kv.key, kv]));
  } catch {
    // A store in a wrong state may be unreadable. The wrong revision is still the failure to report.
    return null;
  }
}
