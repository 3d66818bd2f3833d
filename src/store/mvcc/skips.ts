import { decodeKeyValue } from '../../base/wire/key-value.js';
import type { RequestOp, TxnRequest } from '../../base/wire/txn.js';
import { OpKind } from '../../base/wire/txn.js';

/** A store goes on at revision `to`, although its history has ended at revision `from`. */
export interface Jump {
  readonly from: number;
  readonly to: number;
}

/** @returns the revision from which a row of the bucket `key` jumps, or 0 if it is another row */
export function jumpOrigin(row: Buffer): number {
  const { key, createRevision } = decodeKeyValue(row);
  return key === '' ? createRevision : 0;
}

/**
 * The revisions that recoveries have jumped over. A client that names one has seen writes which are lost, so it is told that the revision
 * is compacted, and reads everything again. No apply may depend on this class, since etcd and Keel 0.12.0 apply the same log without it.
 */
export class Skips {
  /** The newest comes first. */
  readonly #jumps: Jump[] = [];

  /** Adds a row of the key ''. */
  add(to: number, row: Buffer): void {
    const from = jumpOrigin(row);
    if (from === 0) return;
    this.#jumps.push({ from, to });
    this.#jumps.sort((a, b) => b.to - a.to);
  }

  /** @returns the jump that has skipped a revision */
  over(revision: number): Jump | undefined {
    for (const jump of this.#jumps) if (jump.from < revision && revision < jump.to) return jump;
    return undefined;
  }

  /** Whether a transaction has a range at a skipped revision, in any branch. */
  isReadBy({ success, failure }: TxnRequest): boolean {
    if (this.#jumps.length === 0) return false;
    const reads = ({ kind, request }: RequestOp): boolean =>
      kind === OpKind.RANGE ? this.over(request.revision) !== undefined : kind === OpKind.TXN && this.isReadBy(request);
    return success.some(reads) || failure.some(reads);
  }

  /** Goes back from a revision by a number of revisions, among which the skipped ones do not count. */
  before(revision: number, count: number): number {
    let reached = revision - count;
    for (const { from, to } of this.#jumps) if (reached < to && to <= revision) reached -= to - from - 1;
    return reached;
  }

  /** Counts the revisions after `older` and up to `newer` that were not skipped. */
  distance(older: number, newer: number): number {
    let count = newer - older;
    for (const { from, to } of this.#jumps) count -= Math.max(0, Math.min(to - 1, newer) - Math.max(from, older));
    return count;
  }
}
