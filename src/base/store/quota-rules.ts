/** Quotas of prefixes, as `keelctl quota` sets them and a member enforces them. */

/** Keel's own keys begin with this. They count for no quota. */
export const RESERVED_PREFIX = '__keel/';
/** The first key after those with RESERVED_PREFIX. */
export const RESERVED_END = '__keel0';
export const QUOTA_RULES_MAX = 1000;
export const PATTERN_BYTES_MAX = 512;

/**
 * A key counts for every prefix of it that has a rule, so a total for `/tenants/` holds beside the quota of each tenant. If several patterns
 * match the same prefix, only one rule holds for it: the one that has a name where the others have their first `*`.
 * A bound of null is no bound.
 */
export interface QuotaRule {
  /** A prefix. A segment that is `*`, and is followed by a slash, stands for any one segment. */
  readonly pattern: Buffer;
  readonly bytes: number | null;
  readonly keys: number | null;
  readonly bytesPerSecond: number | null;
}

export type QuotaResource = 'bytes' | 'keys' | 'bytesPerSecond';

/** The use of one prefix that a rule matches. */
export interface QuotaUse {
  readonly rule: QuotaRule;
  readonly prefix: Buffer;
  readonly bytes: number;
  readonly keys: number;
  /** Writes that this member has rejected for the prefix. */
  readonly rejected: number;
}

/** Says what is wrong with a pattern, and how to mend it. Returns null for a valid one. */
export function patternProblem(pattern: Buffer): string | null {
  const text = pattern.toString('latin1');
  if (text === '') return 'the prefix is empty; --quota-backend-bytes bounds the whole store';
  if (text.length > PATTERN_BYTES_MAX) return `a prefix has at most ${PATTERN_BYTES_MAX} bytes`;
  if (text.startsWith(RESERVED_PREFIX)) return `the keys below ${RESERVED_PREFIX} are Keel's own, and have no quota`;
  if (/[^/]\*|\*(?!\/)/.test(text))
    return 'a * stands for a whole segment and needs a slash after it, as in /tenants/*/';
  return null;
}
