import type { Member } from '../../../store/server/index.js';
import type { LogRevision } from '../../history/index.js';
import { contrast, quote } from '../../history/words.js';
import { keysAt } from './replica-model.js';

const NO_LEASE = '0';

/**
 * Finds a key that a member's lessor has attached to another lease than the model did at the member's revision. No hash covers
 * the attachments, so a wrong one would otherwise show only when its lease ends.
 */
export function wrongAttachment(
  member: Member,
  log: readonly LogRevision[],
): { key: string; difference: string } | null {
  const { lessor } = member.inside;
  const kvs = keysAt(log, member.revision);
  const attachedKeys = lessor.list().flatMap((id) => lessor.keysOf(id));
  for (const key of [...kvs.keys(), ...attachedKeys]) {
    const expected = kvs.get(key)?.lease ?? NO_LEASE;
    const found = String(lessor.leaseOf(key));
    if (found !== expected) return { key, difference: contrast(textOf(key, expected), textOf(key, found)) };
  }
  return null;
}

function textOf(key: string, lease: string): string {
  return `${quote(key)} with ${lease === NO_LEASE ? 'no lease' : `lease ${lease}`}`;
}
