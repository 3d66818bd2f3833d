import type { RangeRequest, TxnRequest } from '../../../../../src/base/wire/index.js';
import { rowFieldBytes } from '../../../../../src/base/wire/index.js';
import type {
  Caller,
  LargeRows,
  MvccOptions,
  MvccStore,
  RangeResult,
  TxnResult,
} from '../../../../../src/store/mvcc/index.js';

type Result = RangeResult | TxnResult;

/** Stands for the folder of spill files. */
export const SPILL: NonNullable<MvccOptions['spill']> = {
  write: (blocks) => ({ read: (number) => Buffer.from(blocks[number]!), remove: () => {} }),
};

/** Client of one range or read-only transaction, which takes a large response only as far as the test tells it to. */
export class Reader {
  /** The response with all its rows, a refusal or an error; null until the read is over. */
  outcome: Result | string | Error | null = null;
  large: LargeRows | null = null;
  #result: Result | null = null;
  /** For each range, the rows that were taken and the bytes that are still to come. */
  #taken: Buffer[][] = [];
  #bytesLeft: number[] = [];
  #isTaking = false;
  #droppedAt = 0;
  /** Takes the newest chunk back, after the store has reclaimed its memory. */
  #undo: (() => void) | null = null;

  constructor(store: MvccStore, req: RangeRequest | TxnRequest, caller: Caller) {
    if ('compare' in req) store.txnLater(req, this.#answered, caller);
    else store.rangeLater(req, this.#answered, caller);
  }

  get isAnswered(): boolean {
    return this.outcome !== null || this.large !== null;
  }

  readonly #answered = (err: Error | null, result: Result | string | null): void => {
    if (this.isAnswered) throw new Error('the read has called back twice');
    if (err !== null || typeof result === 'string' || result?.large === undefined) {
      this.outcome = err ?? result;
      return;
    }
    this.#result = result;
    this.large = result.large;
    this.#bytesLeft = [...result.large.sizes];
    this.#taken = result.large.sizes.map(() => []);
  };

  /** Asks for the next chunk, if there is one. */
  take(): void {
    const { large } = this;
    if (large === null || this.outcome !== null || this.#isTaking) return;
    this.#isTaking = true;
    this.#undo?.();
    this.#undo = null;
    large.next((err, rows) => {
      this.#isTaking = false;
      if (err !== null) return this.#end(err);
      const at = this.#bytesLeft.findIndex((bytes) => bytes !== 0);
      const [count, bytesLeft] = [this.#taken[at]!.length, this.#bytesLeft[at]!];
      for (const row of rows) {
        this.#taken[at]!.push(Buffer.from(row));
        this.#bytesLeft[at]! -= rowFieldBytes(row.length);
      }
      if (rows.length === 0 || this.#bytesLeft[at]! < 0) throw new Error('the rows do not have the announced size');
      if (this.#bytesLeft.every((bytes) => bytes === 0)) return this.#end(this.#whole());
      // Each chunk is dropped only once, or readers that take turns would never get ahead.
      const isRepeat = this.#droppedAt === bytesLeft;
      large.makeReclaimable!(() => {
        if (isRepeat) return;
        this.#droppedAt = bytesLeft;
        this.#undo = () => {
          large.rewind!();
          this.#taken[at]!.length = count;
          this.#bytesLeft[at] = bytesLeft;
        };
      });
    });
  }

  /** Leaves in the middle of a large response. */
  leave(): void {
    if (this.large !== null && this.outcome === null) this.#end('abandoned');
  }

  #whole(): Result {
    const result = this.#result!;
    if (!('parts' in result)) return { ...result, kvs: this.#taken[0]! };
    return { ...result, parts: result.parts.map((part, i) => ({ ...part, kvs: this.#taken[i]! })) };
  }

  #end(outcome: Reader['outcome']): void {
    this.outcome = outcome;
    this.large!.close();
  }
}

/** Lets the readers take their responses to the end. */
export function readAll(subject: { readonly loop: { run(): void } }, readers: readonly Reader[]): void {
  for (let round = 0; readers.some(({ outcome }) => outcome === null); round++) {
    if (round > 100_000) throw new Error('a read never ends');
    for (const reader of readers) reader.take();
    subject.loop.run();
  }
}
