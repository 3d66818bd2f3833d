import { text } from 'node:stream/consumers';
import { parseEndpoint } from '../../../client/endpoint.js';
import type { KeelClient, StatusResult, TlsOptions } from '../../../client/index.js';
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

  /** Picks the member to compare with among those that answer now. @throws the error of an endpoint if none does */
  async referenceMember(): Promise<EndpointStatus> {
    const results = await Promise.allSettled(this.endpoints.map((endpoint) => this.status(endpoint)));
    const statuses = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    if (statuses.length === 0) throw (results[0] as PromiseRejectedResult).reason;
    return referenceAmong(statuses);
  }

  /** Reads a member's memory and CPU time from its metrics. Either is null if its client port does not serve them. */
  async usage(endpoint: string): Promise<{ memoryBytes: number | null; cpuSeconds: number | null }> {
    const page = (await this.page(endpoint, '/metrics')) ?? '';
    const metric = (name: string): number | null => {
      const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(page)?.[1];
      return value === undefined ? null : Number(value);
    };
    return { memoryBytes: metric('process_resident_memory_bytes'), cpuSeconds: metric('process_cpu_seconds_total') };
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
