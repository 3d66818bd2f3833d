import { isUtf8 } from 'node:buffer';
import { quoteLatin1 } from '../../../base/go/quote.js';
import type { QuotaResource, QuotaRule } from '../../../base/store/quota-rules.js';
import type { RuleFigures } from '../../server/api.js';
import type { MemberApi } from '../../server/index.js';
import type { Metrics, Sample } from './pulled.js';

const LABELS = { bytes: 'bytes', keys: 'keys', bytesPerSecond: 'bytes_per_second' } as const;
const RESOURCES = Object.keys(LABELS) as QuotaResource[];

/** The labels name rules and not prefixes, because tenants choose how many prefixes there are. */
export function prefixQuotaMetrics(metrics: Metrics, { quotas }: MemberApi): void {
  const figures = metrics.shared(() => quotas.figures());
  const samples = (figureOf: (one: RuleFigures, resource: QuotaResource) => number | null): Sample[] =>
    figures().flatMap((one) =>
      RESOURCES.flatMap((resource) => {
        const value = figureOf(one, resource);
        return value === null ? [] : [{ labels: { pattern: labelOf(one.rule), resource: LABELS[resource] }, value }];
      }),
    );
  metrics.gauges(
    'keel_prefix_quota_limit',
    'Bytes, keys or bytes per second that each prefix of a pattern may have.',
    () => samples(({ rule }, resource) => rule[resource]),
  );
  metrics.gauges('keel_prefix_quota_used', 'Bytes or keys of the fullest prefix of a pattern.', () =>
    samples((one, resource) => (resource === 'bytesPerSecond' ? null : one[resource])),
  );
  metrics.counters(
    'keel_prefix_quota_rejected_total',
    'Writes that this member has rejected for the quota of a pattern.',
    () => samples(({ rule, rejected }, resource) => (rule[resource] === null ? null : rejected[resource])),
  );
}

function labelOf({ pattern }: QuotaRule): string {
  return isUtf8(pattern) ? pattern.toString() : quoteLatin1(pattern.toString('latin1'));
}
