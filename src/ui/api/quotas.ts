import type { Bytes } from './bytes.js';
import { fromBase64 } from './bytes.js';
import { read } from './call.js';

/** The most prefixes that Keel.Quota lists. */
const USES_MAX = 10_000;

/** The bounds of one prefix, and its use as the quota counts it. A bound that is undefined does not apply. */
export interface Quota {
  readonly bytes: number;
  readonly keys: number;
  readonly bytesMax: number | undefined;
  readonly keysMax: number | undefined;
  readonly bytesPerSecond: number | undefined;
}

export interface Quotas {
  readonly byPrefix: ReadonlyMap<Bytes, Quota>;
  /** If not, only the prefixes that are nearest to their quotas are known. */
  readonly isComplete: boolean;
}

type Bound = { readonly max?: string } | null;

interface QuotaAnswer {
  readonly quotas?: readonly { pattern: string; bytes?: Bound; keys?: Bound; bytes_per_second?: Bound }[];
  readonly uses?: readonly { prefix: string; pattern: string; bytes?: string; keys?: string }[];
  readonly prefixes?: string;
}

/** Needs Keel, and the role root. The server decides which pattern applies to a prefix. */
export async function readQuotas(): Promise<Quotas> {
  const { quotas = [], uses = [], prefixes = 0 } = await read<QuotaAnswer>('keel/quota', { limit: USES_MAX });
  const rules = new Map(quotas.map((rule) => [rule.pattern, rule]));
  const maxOf = (bound: Bound | undefined): number | undefined => (bound ? Number(bound.max ?? 0) : undefined);
  const byPrefix = new Map<Bytes, Quota>();
  for (const { prefix, pattern, bytes = 0, keys = 0 } of uses) {
    const rule = rules.get(pattern);
    byPrefix.set(fromBase64(prefix), {
      bytes: Number(bytes),
      keys: Number(keys),
      bytesMax: maxOf(rule?.bytes),
      keysMax: maxOf(rule?.keys),
      bytesPerSecond: maxOf(rule?.bytes_per_second),
    });
  }
  return { byPrefix, isComplete: uses.length >= Number(prefixes) };
}
