/** Limits the requests in flight, so that no user can take all places. */

import { tooManyRequests } from '../../api/api-error.js';
import type { UserInfo } from '../../api/request.js';
import { serviceAccountOf } from '../authn/index.js';
import { PRIVILEGED_GROUP } from '../authz/index.js';

/** Users of controllers in other processes. Those of this process are in the privileged group. */
const CONTROLLERS = new Set(['system:kube-controller-manager', 'system:kube-scheduler']);

export class InflightLimit {
  readonly #max: number;
  readonly #byUser = new Map<string, number>();
  #taken = 0;

  /** @param max 0: no limit */
  constructor(max: number) {
    this.#max = max;
  }

  /**
   * Gives a place to a user who has fewer than are free: one user gets half of all, the next half of the rest. The
   * ServiceAccounts of a namespace count as one user, since one person can make any number of them.
   * @returns function that frees the place
   * @throws ApiError 429
   */
  enter({ username }: UserInfo): () => void {
    const namespace = serviceAccountOf(username)?.namespace;
    const key = namespace === undefined ? `user ${username}` : `namespace ${namespace}`;
    const own = this.#byUser.get(key) ?? 0;
    if (this.#max > 0 && own >= this.#max - this.#taken) {
      throw tooManyRequests('Too many requests, please try again later.', 1);
    }
    this.#add(key, 1);
    return () => this.#add(key, -1);
  }

  #add(key: string, places: number): void {
    const own = (this.#byUser.get(key) ?? 0) + places;
    this.#taken += places;
    if (own === 0) this.#byUser.delete(key);
    else this.#byUser.set(key, own);
  }
}

/** Whether the cluster depends on this user, who therefore needs no place. */
export function isExempt({ username, groups }: UserInfo): boolean {
  return groups.includes(PRIVILEGED_GROUP) || CONTROLLERS.has(username);
}
