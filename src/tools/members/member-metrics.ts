/** Reads what a member tells only over HTTP at its client port. */
import { text } from 'node:stream/consumers';
import type { StatusResult, TlsOptions } from '../../client/index.js';
import { parseEndpoint } from '../../client/transport/endpoint.js';
import { requestMember } from '../../cluster/member-request.js';

const PAGE_TIMEOUT_MS = 5000;

/** @returns the body of a page at the client port, or null if it cannot be had */
export async function memberPage(endpoint: string, path: string, tls: TlsOptions | undefined): Promise<string | null> {
  const { target, secure } = parseEndpoint(endpoint, tls !== undefined);
  if (!target.startsWith('dns:')) return null;
  const scheme = (secure ?? tls !== undefined) ? 'https' : 'http';
  try {
    const url = new URL(`${scheme}://${target.slice('dns:'.length)}${path}`);
    const response = await requestMember(url, { timeoutMs: PAGE_TIMEOUT_MS, tls });
    const body = await text(response);
    return response.statusCode === 200 ? body : null;
  } catch {
    // The callers do without these figures.
    return null;
  }
}

export function metricOf(page: string | null, name: string): number | null {
  const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(page ?? '')?.[1];
  return value === undefined ? null : Number(value);
}

/** @returns a member's quota, which is Infinity if it is turned off, or null if the member does not tell it */
export async function memberQuota(
  { dbSizeQuota }: StatusResult,
  endpoint: string,
  tls: TlsOptions | undefined,
): Promise<number | null> {
  // The status of etcd 3.5 lacks the quota.
  const quota = dbSizeQuota || metricOf(await memberPage(endpoint, '/metrics', tls), 'etcd_server_quota_backend_bytes');
  if (!quota) return null;
  return quota < 0 ? Number.POSITIVE_INFINITY : quota;
}
