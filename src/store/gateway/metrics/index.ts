import type { MemberApi } from '../../server/index.js';
import type { HttpHandler } from '../http.js';
import { httpError } from '../http.js';
import { callDurations, memberDurations } from './durations.js';
import type { HealthCounts } from './health.js';
import { healthMetrics } from './health.js';
import { memberMetrics } from './member.js';
import { prefixQuotaMetrics } from './prefix-quotas.js';
import { processMetrics } from './process.js';
import { Metrics } from './pulled.js';
import type { RpcCounts } from './rpc.js';
import { rpcMetrics } from './rpc.js';
import { runtimeMetrics } from './runtime.js';

export { HealthCounts } from './health.js';
export type { RpcCounts } from './rpc.js';
export { observeCollections } from './runtime.js';

/** Certificate in one of the member's files. */
export interface Expiry {
  readonly file: string;
  readonly commonName: string;
  readonly serial: string;
  /** Unix time in ms. */
  readonly notAfter: number;
}

export interface AuditCounts {
  readonly lostLines: number;
  readonly failedWrites: number;
}

/** GET /metrics in Prometheus' text format. All values are read at the request. */
export function metricsHandler(
  member: MemberApi,
  rpcs: RpcCounts | null,
  health: HealthCounts,
  extensive = false,
  certificates: () => Promise<readonly Expiry[]> = async () => [],
  audit: AuditCounts | null = null,
): HttpHandler {
  const metrics = new Metrics();
  processMetrics(metrics);
  runtimeMetrics(metrics, member);
  memberMetrics(metrics, member);
  memberDurations(metrics, member);
  prefixQuotaMetrics(metrics, member);
  healthMetrics(metrics, health);
  let expiries: readonly Expiry[] = [];
  metrics.gauges(
    'keel_certificate_expiration_timestamp_seconds',
    "Unix time at which a certificate expires, for each one in the member's certificate and CA files.",
    () =>
      expiries.map(({ file, commonName, serial, notAfter }) => ({
        labels: { file, common_name: commonName, serial },
        value: notAfter / 1000,
      })),
  );
  const ofAudit = (field: keyof AuditCounts) => () => (audit === null ? [] : [{ value: audit[field] }]);
  metrics.counters('keel_audit_lost_lines_total', 'Lines of the audit log that were dropped.', ofAudit('lostLines'));
  metrics.counters(
    'keel_audit_write_failures_total',
    'Failed attempts to write the audit log.',
    ofAudit('failedWrites'),
  );
  if (rpcs !== null) {
    rpcMetrics(metrics, rpcs, extensive);
    callDurations(metrics, rpcs);
  }
  const headers = { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' };
  const render = async (): Promise<string> => {
    expiries = await certificates();
    return metrics.text();
  };
  return (_, respond) => {
    render().then(
      (body) => respond({ status: 200, headers, body }),
      (err: Error) => respond(httpError(500, err.message)),
    );
  };
}
