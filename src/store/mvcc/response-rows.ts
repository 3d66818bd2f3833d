import type { RangeRequest } from '../../base/wire/range.js';
import { makeRangeRequest } from '../../base/wire/range.js';
import type { Keyspace } from './keyspace.js';
import type { SmallReads } from './read/single-key.js';
import { readKey } from './read/single-key.js';
import type { RangeResult, RowHolder, UnreadRows } from './types.js';

export interface PutResponseFields {
  revision: number;
  prevKv: Buffer | null;
}

export interface DeleteResponseFields {
  revision: number;
  deleted: number;
  prevKvs: readonly Buffer[];
}

/** The open transaction, with the number of changes that it has made so far. */
interface OpenTxn {
  readonly space: Keyspace;
  readonly revision: number;
  readonly count: number;
}

/**
 * Collects the rows that the response to a write needs. A single row that is in memory is added at once. For all other rows, only the
 * range and the number of changes before it are recorded, so an apply neither waits for the disk nor holds values.
 */
export class ResponseRows {
  readonly #smallReads: SmallReads;
  #unread: UnreadRows | null = null;

  constructor(smallReads: SmallReads) {
    this.#smallReads = smallReads;
  }

  /** Asks for a range as the transaction sees it now. Its revision has been checked. */
  add({ space, revision, count }: OpenTxn, req: RangeRequest, holder: RowHolder): void {
    const result = readKey(space, req, revision, this.#smallReads);
    if (result !== null) return fillIn(holder, result);
    this.#unread ??= { main: space.currentRev + 1, ranges: [], subs: [], holders: [] };
    this.#unread.ranges.push(req);
    this.#unread.subs.push(count);
    this.#unread.holders.push(holder);
  }

  /** Asks for the rows that the next operation replaces or deletes. */
  addPrevious(txn: OpenTxn, key: string, rangeEnd: string, holder: RowHolder): void {
    const req = makeRangeRequest();
    req.key = key;
    req.rangeEnd = rangeEnd;
    this.add(txn, req, holder);
  }

  /** Ends the transaction. @returns null if its response is complete */
  take(): UnreadRows | null {
    const unread = this.#unread;
    this.#unread = null;
    return unread;
  }
}

export function fillIn(holder: RowHolder, { kvs, more, count }: RangeResult): void {
  if ('prevKv' in holder) holder.prevKv = kvs[0] ?? null;
  else if ('prevKvs' in holder) holder.prevKvs = kvs;
  else [holder.kvs, holder.more, holder.count] = [kvs, more, count];
}
