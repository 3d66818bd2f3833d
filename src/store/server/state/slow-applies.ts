import { DurationsBy, exponential } from '../../../base/util/collections/histogram.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import type { LogFields, Logger } from '../../../base/util/interfaces/log.js';
import { Sampler } from '../../../base/util/time/sampler.js';
import {
  CompactionRequest,
  decodeDeleteRangeRequest,
  decodeInternalRequest,
  decodePutRequest,
  decodeTxnRequest,
  describeRequest,
  InternalKind,
  LeaseRevokeRequest,
} from '../../../base/wire/index.js';
import type { Entry } from '../../raft/index.js';

/** Times each apply, and counts and logs the applies that exceed --warning-apply-duration. Only slow entries are decoded again. */
export class SlowApplies {
  /** Number of slow applies and reads since the start. */
  count = 0;
  /** Durations of applies, by InternalKind. */
  readonly durations = new DurationsBy<number>(0.0001, 20);
  /** Unix time in seconds at which the last compaction ended, and the durations of all compactions in ms. */
  compactedAt = 0;
  readonly compactionTimes = exponential(100, 2, 14);
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #expectedMs: number;
  #at = 0;
  readonly #sampler = new Sampler();

  constructor(clock: Clock, log: Logger, expectedMs: number) {
    this.#clock = clock;
    this.#log = log.with({ caller: 'store/server/state/applier.ts' });
    this.#expectedMs = expectedMs;
  }

  begin(): void {
    this.#at = this.#clock.now();
  }

  /** Notes the start of a compaction. @returns the function to call at its end */
  compacting(): () => void {
    const startedAt = this.#clock.now();
    return () => {
      this.compactionTimes.observe(this.#clock.now() - startedAt);
      this.compactedAt = Math.floor(this.#clock.wall() / 1000);
    };
  }

  /** Measures the time since `begin` or since the previous entry. @param kind NONE for an entry that is not a request */
  applied(entry: Entry, kind: number, isSuccess: boolean): void {
    const now = this.#clock.now();
    const took = now - this.#at;
    this.#at = now;
    if (kind !== InternalKind.NONE) this.durations.of(kind).observe(took, isSuccess);
    if (took <= this.#expectedMs) return;
    this.#warn(took, () => ({
      prefix: '',
      request: entry.dataBytes === 0 ? '' : described(entry),
      index: entry.index,
    }));
    this.#at = this.#clock.now();
  }

  /** Counts and logs a read if it was slow. etcd reports slow reads as slow applies too. */
  read(prefix: string, request: object, tookMs: number): void {
    if (tookMs > this.#expectedMs) this.#warn(tookMs, () => ({ prefix, request: describeRequest(request) }));
  }

  #warn(tookMs: number, fields: () => LogFields): void {
    this.count++;
    if (!this.#sampler.take(this.#clock.now())) return;
    this.#log.warn('apply request took too long', {
      took: `${tookMs.toFixed(3)}ms`,
      'expected-duration': `${this.#expectedMs}ms`,
      ...fields(),
    });
  }
}

/** Describes the request without its values. */
function described(entry: Entry): string {
  try {
    const { kind, body } = decodeInternalRequest(entry.data);
    const decode = DECODE[kind];
    return decode === undefined ? `kind:${kind}` : `${decode[0]}:<${describeRequest(decode[1](body))}>`;
  } catch {
    return '';
  }
}

const DECODE: Readonly<Record<number, readonly [name: string, decode: (body: Buffer) => unknown]>> = {
  [InternalKind.PUT]: ['put', decodePutRequest],
  [InternalKind.DELETE_RANGE]: ['delete_range', decodeDeleteRangeRequest],
  [InternalKind.TXN]: ['txn', decodeTxnRequest],
  [InternalKind.COMPACTION]: ['compaction', (body) => CompactionRequest.decode(body)],
  [InternalKind.LEASE_REVOKE]: ['lease_revoke', (body) => LeaseRevokeRequest.decode(body)],
};
