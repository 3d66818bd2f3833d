import type { MembersResponse } from '../../peer/index.js';
import { urlsKey } from '../requests/peer-urls.js';

/** Follows the members with data that answer an empty member, to tell a cluster that was stopped from one that is out of reach. */
export class Witnesses {
  /** The last response of each member that still answers, by urlsKey. */
  readonly #answering = new Map<string, MembersResponse>();
  /** The clusters whose answering members were all stopping when one of them last answered. */
  readonly #stopping = new Set<string>();

  /** @param response is null if the request has failed */
  note(urls: readonly string[], response: MembersResponse | null): void {
    this.#answering.delete(urlsKey(urls));
    if (response === null || response.members.length === 0) return;
    this.#answering.set(urlsKey(urls), response);
    const { clusterId } = response;
    if (this.#of(clusterId).every(({ list }) => list?.state === 'stopping')) this.#stopping.add(clusterId);
    else this.#stopping.delete(clusterId);
  }

  hasStopped(clusterId: string): boolean {
    return this.#stopping.has(clusterId) && this.#of(clusterId).length === 0;
  }

  #of(clusterId: string): MembersResponse[] {
    return [...this.#answering.values()].filter((response) => response.clusterId === clusterId);
  }
}
