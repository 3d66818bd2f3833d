/**
 * The newest change of one limit or quota, in the form in which members send and store it:
 *
 *   __keel/limits/user:ann       {"stamp":1800000000000,"callsPerSecond":5,"seconds":3600,"until":1800003600000}
 *   __keel/quotas//registry/     {"stamp":1800000000000,"bytes":1000000,"keys":null,"bytesPerSecond":null}
 *   __keel/quotas//old/          {"stamp":1800000000000,"removed":true}
 *
 * Later releases may add fields, so unknown fields are kept.
 */
import type { LimitedClient, LimitRule } from '../../../base/store/client-limits.js';
import { clientText, LimitSyntaxError, parseClient } from '../../../base/store/client-limits.js';
import type { QuotaRule } from '../../../base/store/quota-rules.js';
import { patternProblem, RESERVED_PREFIX } from '../../../base/store/quota-rules.js';
import type { RuleEdits } from '../api.js';

export const LIMIT_KEYS = `${RESERVED_PREFIX}limits/`;
export const QUOTA_KEYS = `${RESERVED_PREFIX}quotas/`;
export const VALUE_BYTES_MAX = 1024;
/** A longer limit is cut to a hundred years, so that its end in ms stays exact. */
const SECONDS_MAX = 100 * 365 * 86_400;

export type Rule =
  /** `until` is Unix time in ms, on the clock of the member that has set the limit. */
  | { readonly kind: 'limit'; readonly limit: LimitRule; readonly seconds: number; readonly until: number }
  | { readonly kind: 'quota'; readonly quota: QuotaRule }
  | { readonly kind: 'removal' };

export interface Change {
  /** latin1, like `value`. */
  readonly key: string;
  readonly value: string;
  /** Orders the changes of a key. It is Unix time in ms, raised above the stamp of each change that this one is known to follow. */
  readonly stamp: number;
  readonly rule: Rule;
}

/** The fields of a value besides its stamp. */
export type Fields = Readonly<Record<string, unknown>>;
export const REMOVED: Fields = { removed: true };

/** Lists the new fields of each key. A key that is both removed and set is set. @param wall Unix time in ms */
export function fieldsByKey(edits: RuleEdits, wall: number): Map<string, Fields> {
  const byKey = new Map<string, Fields>();
  if (edits.kind === 'limits') {
    const seconds = Math.min(edits.seconds, SECONDS_MAX);
    for (const client of edits.remove) byKey.set(limitKey(client), REMOVED);
    for (const limit of edits.set)
      byKey.set(limitKey(limit), { callsPerSecond: limit.callsPerSecond, seconds, until: wall + 1000 * seconds });
  } else {
    for (const pattern of edits.remove) byKey.set(QUOTA_KEYS + pattern.toString('latin1'), REMOVED);
    for (const { pattern, ...bounds } of edits.set) byKey.set(QUOTA_KEYS + pattern.toString('latin1'), bounds);
  }
  return byKey;
}

/** @returns null if the key or the fields are invalid */
export function makeChange(key: string, stamp: number, fields: Fields): Change | null {
  return parseChange(key, JSON.stringify({ stamp, ...fields }));
}

/** @returns null for a damaged or foreign key or value */
export function parseChange(key: string, value: string): Change | null {
  const fields = value.length > VALUE_BYTES_MAX ? null : parseObject(value);
  if (fields === null || !isCount(fields.stamp)) return null;
  let rule: Rule | null = null;
  if (key.startsWith(LIMIT_KEYS)) rule = limitOf(key, fields);
  else if (key.startsWith(QUOTA_KEYS)) rule = quotaOf(key, fields);
  return rule === null ? null : { key, value, stamp: fields.stamp, rule };
}

/** Whether `a` replaces `b`. The order is total, so that all members keep the same change, in whatever order they hear of them. */
export function isNewer(a: Change, b: Change): boolean {
  if (a.stamp !== b.stamp) return a.stamp > b.stamp;
  if (isRemoval(a) !== isRemoval(b)) return isRemoval(a);
  return a.value > b.value;
}

export function isRemoval({ rule }: Change): boolean {
  return rule.kind === 'removal';
}

function limitKey(client: LimitedClient): string {
  return LIMIT_KEYS + Buffer.from(clientText(client)).toString('latin1');
}

function limitOf(key: string, { removed, callsPerSecond, seconds, until }: Fields): Rule | null {
  let client: LimitedClient;
  try {
    client = parseClient(Buffer.from(key.slice(LIMIT_KEYS.length), 'latin1').toString());
  } catch (err) {
    if (!(err instanceof LimitSyntaxError)) throw err;
    return null;
  }
  // No command could remove a limit whose key spells an address in another way.
  if (limitKey(client) !== key) return null;
  if (removed === true) return { kind: 'removal' };
  if (!isCount(callsPerSecond) || !isCount(seconds) || !isCount(until)) return null;
  return { kind: 'limit', limit: { ...client, callsPerSecond }, seconds, until };
}

function quotaOf(key: string, { removed, bytes, keys, bytesPerSecond }: Fields): Rule | null {
  const pattern = Buffer.from(key.slice(QUOTA_KEYS.length), 'latin1');
  if (patternProblem(pattern) !== null) return null;
  if (removed === true) return { kind: 'removal' };
  if (!isBound(bytes) || !isBound(keys) || !isBound(bytesPerSecond)) return null;
  return { kind: 'quota', quota: { pattern, bytes, keys, bytesPerSecond } };
}

function parseObject(text: string): Fields | null {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === 'object' ? (parsed as Fields | null) : null;
  } catch {
    return null;
  }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isBound(value: unknown): value is number | null {
  return value === null || isCount(value);
}
