import type { Clock } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';
import { Sampler } from '../../../base/util/sampler.js';
import {
  decodeDeleteRangeRequest,
  decodeInternalRequest,
  decodePutRequest,
  decodeTxnRequest,
  describeRequest,
  InternalKind,
} from '../../../base/wire/index.js';
import type { Entry } from '../../raft/index.js';

/** Counts and logs entries whose apply takes longer than --warning-apply-duration. Only those are decoded again. */
export class SlowApplies {
  /** Number of slow applies since the start. */
  count = 0;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #log: Logger;
  readonly #expectedMs: number;
  #at = 0;
  readonly #sampler = new Sampler();

  constructor(clock: Pick<Clock, 'now'>, log: Logger, expectedMs: number) {
    this.#clock = clock;
    this.#log = log.with({ caller: 'store/server/state/applier.ts' });
    this.#expectedMs = expectedMs;
  }

  begin(): void {
    this.#at = this.#clock.now();
  }

  /** Measures from `begin` or the previous entry to now. */
  applied(entry: Entry): void {
    const now = this.#clock.now();
    const took = now - this.#at;
    this.#at = now;
    if (took <= this.#expectedMs) return;
    this.count++;
    if (!this.#sampler.take(now)) return;
    this.#log.warn('apply request took too long', {
      took: `${took.toFixed(3)}ms`,
      'expected-duration': `${this.#expectedMs}ms`,
      prefix: '',
      request: entry.dataBytes === 0 ? '' : described(entry),
      index: entry.index,
    });
    this.#at = this.#clock.now();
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
};
