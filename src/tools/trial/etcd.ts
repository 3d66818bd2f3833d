import type { KeelClientOptions, StatusResult, TlsOptions } from '../../client/index.js';
import { KeelClient } from '../../client/index.js';
import { memberPage, memberQuota, metricOf } from '../members/member-metrics.js';

type ClientOptions = Omit<KeelClientOptions, 'tls'> & { readonly tls?: TlsOptions };

export interface EndpointStatus extends StatusResult {
  readonly endpoint: string;
}

/** A hash delays the writes of the member that computes it, so a follower is preferred. */
export function referenceAmong(statuses: readonly EndpointStatus[]): EndpointStatus {
  const follower = statuses.find(({ header, leader }) => header.memberId !== leader);
  return follower ?? (statuses[0] as EndpointStatus);
}

/** The cluster under trial, as its endpoints show it. */
export class Etcd {
  readonly client: KeelClient;
  readonly endpoints: readonly string[];
  readonly #options: ClientOptions;

  /** @param options those of `client` */
  constructor(client: KeelClient, endpoints: readonly string[], options: ClientOptions) {
    this.client = client;
    this.endpoints = endpoints;
    this.#options = options;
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
    if (current.length === 0) throw new Error(`no endpoint that responds has reached revision ${revision}`);
    return referenceAmong(current);
  }

  /** Reads a snapshot, and discards it. It has its own connection, since on a slow link other answers would wait behind its bytes. */
  async drainSnapshot(endpoint: string, signal: AbortSignal): Promise<void> {
    const client = new KeelClient({ ...this.#options, endpoints: [endpoint] });
    try {
      for await (const _chunk of client.maintenance.snapshot(endpoint, { signal }));
    } finally {
      await client.close();
    }
  }

  /** @returns a member's quota, which is Infinity if it is turned off, or null if the member does not tell it */
  quotaBytes(status: EndpointStatus): Promise<number | null> {
    return memberQuota(status, status.endpoint, this.#options.tls);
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
  page(endpoint: string, path: string): Promise<string | null> {
    return memberPage(endpoint, path, this.#options.tls);
  }
}
