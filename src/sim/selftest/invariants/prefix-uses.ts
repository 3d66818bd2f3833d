import type { QuotaRule } from '../../../base/store/quota-rules.js';
import { encodeKeyValue } from '../../../base/wire/index.js';
import type { Member } from '../../../store/server/index.js';
import type { Kv } from '../../history/index.js';
import { quote } from '../../history/words.js';

/** They are nested, so that a key counts for several. */
const PREFIXES = ['k', 'k00', 'k001', 'k01'];
/** No client reaches these quotas, so they reject nothing. */
const RULES: readonly QuotaRule[] = PREFIXES.map((prefix) => ({
  pattern: Buffer.from(prefix),
  bytes: 2 ** 40,
  keys: 2 ** 40,
  bytesPerSecond: 2 ** 40,
}));
/** Bytes that the database needs for a row beside its content. */
const ROW_BYTES = 33;

/** Gives about half of the members quotas, in addition to the stored ones. The others show that no apply depends on them. */
export function maybeGiveQuotas({ memberId, quotas }: Member): void {
  if (memberId % 2n === 0n) return;
  const setRules = quotas.setRules.bind(quotas);
  quotas.setRules = (rules) => setRules([...rules, ...RULES]);
  quotas.setRules([]);
}

/** I29: finds a prefix whose use differs from a recount of the model's keys. */
export function wrongUse(member: Member, kvs: ReadonlyMap<string, Kv>): string | null {
  for (const use of member.quotas.uses()) {
    const prefix = use.prefix.toString('latin1');
    const own = [...kvs.values()].filter(({ key }) => key.startsWith(prefix));
    const bytes = own.reduce((sum, kv) => sum + ROW_BYTES + rowOf(kv).length, 0);
    if (use.keys !== own.length || use.bytes !== bytes)
      return `${use.keys} keys of ${use.bytes} bytes below ${quote(prefix)}; there are ${own.length} of ${bytes} bytes`;
  }
  return null;
}

function rowOf({ key, value, create, mod, version, lease }: Kv): Buffer {
  const numbers = { createRevision: create, modRevision: mod, version, lease: BigInt(lease) };
  return encodeKeyValue({ key, value: Buffer.from(value, 'latin1'), ...numbers });
}
