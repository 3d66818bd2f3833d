import { text } from 'node:stream/consumers';
import type { KeelClient, StatusResult, TlsOptions } from '../../../client/index.js';
import { parseEndpoint } from '../../../client/transport/endpoint.js';
import type { Context } from '../../ctl/context.js';
import { requestMember } from '../../member-request.js';

export interface EndpointStatus extends StatusResult {
  readonly endpoint: string;
}

const PAGE_TIMEOUT_MS = 5000;

/** A hash delays the writes of the member that computes it, so a follower is preferred. */
export function referenceAmong(statuses: readonly EndpointStatus[]): EndpointStatus {
  const follower = statuses.find(({ header, leader }) => header.memberId !== leader);
  return follower ?? (statuses[0] as EndpointStatus);
}

function metricOf(page: string | null, name: string): number | null {
  const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(page ?? '')?.[1];
  return value === undefined ? null : Number(value);
}

/** The cluster under trial, as its endpoints show it. */
export class Etcd {
  readonly client: KeelClient;
  readonly endpoints: readonly string[];
  readonly #tls: TlsOptions | undefined;

  /** @throws Fail for wrong flags */
  constructor(context: Context) {
    this.client = context.client;
    this.endpoints = context.endpoints;
    this.#tls = context.clientOptions().tls;
  }

  async status(endpoint: string): Promise<EndpointStatus> {
    return { ...(await this.client.maintenance.status(endpoint)), endpoint };
  }

  /** Reads the cluster's revision, by default with a linearizable read. The read looks up one key in the index. */
  async revision(options: { serializable?: boolean; timeoutMs?: number } = {}): Promise<number> {
    return (await this.client.get('\0', { ...options, countOnly: true })).header.revision;
  }

  /** Picks the member to compare with among those that answer now, and that have reached a revision. @throws if there is none */
  async referenceMember(revision: number): Promise<EndpointStatus> {
    const results = await Promise.allSettled(this.endpoints.map((endpoint) => this.status(endpoint)));
    const statuses = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    if (statuses.length === 0) throw (results[0] as PromiseRejectedResult).reason;
    const current = statuses.filter(({ header }) => header.revision >= revision);
    if (current.length === 0) throw new Error(`no endpoint that answers has reached revision ${revision}`);
    return referenceAmong(current);
  }

  /** @returns a member's quota, which is Infinity if it is turned off, or null if the member does not tell it */
  async quotaBytes({ endpoint, dbSizeQuota }: EndpointStatus): Promise<number | null> {
    // The status of etcd 3.5 lacks the quota.
    const quota = dbSizeQuota || metricOf(await this.page(endpoint, '/metrics'), 'etcd_server_quota_backend_bytes');
    if (!quota) return null;
    return quota < 0 ? Number.POSITIVE_INFINITY : quota;
  }

  /** Reads a member's memory and CPU time from its metrics. Either is null if its client port does not serve them. */
  async usage(endpoint: string): Promise<{ memoryBytes: number | null; cpuSeconds: number | null }> {
    const page = await this.page(endpoint, '/metrics');
    return {
      memoryBytes: metricOf(page, 'process_resident_memory_bytes'),
      cpuSeconds: metricOf(page, 'process_cpu_seconds_total'),
    };
  }

  /** @returns the body of a page at the client port, or null if it cannot be had */
  async page(endpoint: string, path: string): Promise<string | null> {
    const { target, secure } = parseEndpoint(endpoint, this.#tls !== undefined);
    if (!target.startsWith('dns:')) return null;
    const scheme = (secure ?? this.#tls !== undefined) ? 'https' : 'http';
    try {
      const url = new URL(`${scheme}://${target.slice('dns:'.length)}${path}`);
      const response = await requestMember(url, { timeoutMs: PAGE_TIMEOUT_MS, tls: this.#tls });
      const body = await text(response);
      return response.statusCode === 200 ? body : null;
    } catch {
      // The trial does without these figures.
      return null;
    }
  }
}
