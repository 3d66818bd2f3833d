import type { OpRecord, Violation } from './history.js';
import { isLinearizable } from './history.js';
import type { Rule } from './rules.js';
import { describe } from './words.js';

/**
 * Checks that revisions never decrease for a client: in responses of linearizable operations from any member, and in
 * serializable reads from the same member, even across its crashes.
 */
export function checkMonotonic(records: readonly OpRecord[]): Violation[] {
  const violations: Violation[] = [];
  const linear = new Map<number, OpRecord>();
  const local = new Map<string, OpRecord>();
  for (const record of [...records].sort((a, b) => a.invoke - b.invoke)) {
    if (record.outcome !== 'ok' || !record.response || record.op.kind === 'log') continue;
    if (isLinearizable(record.op)) compare(linear, record.client, record, 'revision of a client');
    compare(local, `${record.client} ${record.member}`, record, 'revision of a member');
  }
  return violations;

  function compare<K>(last: Map<K, OpRecord>, key: K, record: OpRecord, rule: Rule): void {
    const before = last.get(key);
    const revision = record.response!.revision;
    if (before && revision < before.response!.revision) {
      const message = `the revision fell from ${before.response!.revision} to ${revision}\n  ${describe(before)}\n  ${describe(record)}`;
      violations.push({ rule, message, ops: [before.id, record.id], revisions: [revision] });
    } else {
      last.set(key, record);
    }
  }
}
