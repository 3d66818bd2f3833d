import type { Timers } from '../../../base/util/interfaces/env.js';
import type { MemberApi } from '../../server/index.js';
import type { StreamCall } from '../call.js';
import { SERVER_STATUS } from '../errors.js';

/** Number of consecutive checks that must find no leader before the streams are ended, as in etcd. */
const CHECKS_MAX = 3;

/** Ends the streams that require a leader (metadata `hasleader: true`) when the cluster has lost it. */
export class LeaderCheck {
  readonly #member: MemberApi;
  readonly #timers: Timers;
  readonly #streams = new Set<StreamCall>();
  #timer: unknown = null;
  #misses = 0;

  constructor(member: MemberApi, timers: Timers) {
    this.#member = member;
    this.#timers = timers;
  }

  add(call: StreamCall): void {
    this.#streams.add(call);
    if (this.#timer === null) this.#arm();
  }

  delete(call: StreamCall): void {
    this.#streams.delete(call);
  }

  stop(): void {
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    this.#timer = null;
    this.#streams.clear();
  }

  #arm(): void {
    this.#timer = this.#timers.set(this.#member.limits.electionTimeoutMs, () => this.#check());
  }

  #check(): void {
    this.#timer = null;
    this.#misses = this.#member.hasLeader ? 0 : this.#misses + 1;
    if (this.#misses >= CHECKS_MAX) {
      this.#misses = 0;
      for (const call of [...this.#streams]) call.end(SERVER_STATUS.ERR_NO_LEADER);
      this.#streams.clear();
    }
    if (this.#streams.size > 0) this.#arm();
    else this.#misses = 0;
  }
}
