import { CallTable } from '../../../base/util/collections/call-table.js';
import type { Clock, Timers } from '../../../base/util/interfaces/env.js';
import type { PeerHub, RequestKind, RequestOf, ResponseOf } from '../../peer/index.js';
import type { ServerErrorCode } from '../errors.js';
import { isServerCode, refusal, ServerError } from '../errors.js';

/** Errors of the peer hub, when no response arrived. */
type PeerFailure = 'ERR_PEER_UNREACHABLE' | 'ERR_PEER_TIMEOUT';

export interface LeaderCallsParts {
  readonly env: { readonly clock: Clock; readonly timers: Timers };
  readonly raft: { readonly id: bigint; readonly leader: bigint };
  readonly hub: Pick<PeerHub, 'request'>;
}

/**
 * Errors after which the next leader may succeed: the leader was unreachable, lost leadership, or got no quorum in time.
 * Any other error is final, because a retry would return it again.
 */
const RETRIABLE: ReadonlySet<string> = new Set<ServerErrorCode | PeerFailure>([
  'ERR_NOT_LEADER',
  'ERR_NO_LEADER',
  'ERR_LEADER_CHANGED',
  'ERR_NOT_PRIMARY_LESSOR',
  'ERR_STOPPED',
  'ERR_TIMEOUT',
  'ERR_TIMEOUT_LEADER_FAIL',
  'ERR_TIMEOUT_CONNECTION_LOST',
  'ERR_TIMEOUT_WAIT_APPLIED',
  'ERR_DEADLINE',
  'ERR_TOO_MANY_REQUESTS',
  'ERR_PEER_UNREACHABLE',
  'ERR_PEER_TIMEOUT',
]);

/** Delay before a retry, ms. */
const RETRY_MS = 50;

/**
 * Sends the calls that only a leader can answer (lease renewal, remaining TTL, promotion) to the current leader, and retries
 * with the next leader until there is a response or the deadline passes.
 */
export class LeaderCalls {
  readonly #parts: LeaderCallsParts;
  /** For each attempt without a response, the function that abandons the attempt and starts the next. */
  readonly #open = new CallTable<() => void>();
  #attempts = 0;

  constructor(parts: LeaderCallsParts) {
    this.#parts = parts;
  }

  /** Asks the new leader at once. The old leader may be gone, or blocked on its disk, for longer than a lease lasts. */
  leaderChanged(): void {
    const open = [...this.#open.values()];
    this.#open.clear();
    for (const giveUp of open) this.#parts.env.timers.defer(giveUp);
  }

  /**
   * @param local answers if this member leads; fails with ERR_NOT_LEADER if it loses leadership meanwhile
   * @param until ms on the monotonic clock
   * @param onRetry called before the retry of an attempt that a leader may have executed
   */
  call<K extends RequestKind>(
    kind: K,
    body: RequestOf<K>,
    until: number,
    local: (cb: (err: ServerError | null, response: ResponseOf<K> | null) => void) => void,
    cb: (err: ServerError | null, response: ResponseOf<K> | null) => void,
    onRetry?: () => void,
  ): void {
    const { env, raft, hub } = this.#parts;
    const { leader } = raft;
    const again = (): void => this.call(kind, body, until, local, cb, onRetry);
    const retry = (): void => {
      env.timers.set(RETRY_MS, again);
    };
    const left = until - env.clock.now();
    if (left <= 0) return cb(refusal(leader === 0n ? 'ERR_NO_LEADER' : 'ERR_TIMEOUT'), null);
    if (leader === 0n) return retry();
    const giveUp = (): void => {
      onRetry?.();
      again();
    };
    const attempt = ++this.#attempts;
    this.#open.set(attempt, giveUp);
    if (leader === raft.id) {
      return local((err, response) => {
        if (!this.#open.delete(attempt)) return;
        if (err?.code === 'ERR_NOT_LEADER') retry();
        else cb(err, response);
      });
    }
    hub.request(leader, kind, body, left, (err, response) => {
      if (!this.#open.delete(attempt)) return;
      if (err === null) cb(null, response);
      else if (RETRIABLE.has(err.code)) {
        onRetry?.();
        retry();
      } else if (isServerCode(err.code)) cb(refusal(err.code), null);
      // An unknown error code comes from another version, or from a bug in the leader.
      else cb(new ServerError('ERR_INTERNAL', err.message), null);
    });
  }
}
