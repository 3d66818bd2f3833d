/** Maximum number of keys in one call, as all its results are handled in one turn. */
const KEYS_MAX = 128;

type Values = (Buffer | undefined)[];

interface Read {
  readonly keys: Buffer[];
  readonly cb: (err: unknown, values: Values) => void;
}

/**
 * Combines the point reads of a turn: a call to the store costs as much as reading ten rows, and a round of ReadIndex
 * releases hundreds of requests at once. Call `issue` before a write, so that earlier reads do not see it.
 */
export class GatheredReads {
  readonly #getMany: (keys: Buffer[]) => Promise<Values>;
  #waiting: Read[] = [];
  #keys = 0;

  constructor(getMany: (keys: Buffer[]) => Promise<Values>) {
    this.#getMany = getMany;
  }

  add(keys: Buffer[], cb: Read['cb']): void {
    if (this.#keys > 0 && this.#keys + keys.length > KEYS_MAX) this.issue();
    if (this.#waiting.length === 0) queueMicrotask(() => this.issue());
    this.#waiting.push({ keys, cb });
    this.#keys += keys.length;
  }

  /** Sends the gathered reads to the store. */
  issue(): void {
    if (this.#waiting.length === 0) return;
    const reads = this.#waiting;
    this.#waiting = [];
    this.#keys = 0;
    this.#getMany(reads.length === 1 ? (reads[0] as Read).keys : reads.flatMap(({ keys }) => keys)).then(
      (values) => respond(reads, values),
      (err: unknown) => {
        // An unreadable row fails the whole call: repeat each read alone.
        if (reads.length === 1) for (const { cb } of reads) process.nextTick(cb, err, []);
        else for (const read of reads) this.#alone(read);
      },
    );
  }

  #alone({ keys, cb }: Read): void {
    this.#getMany(keys).then(
      (values) => process.nextTick(cb, null, values),
      (err: unknown) => process.nextTick(cb, err, []),
    );
  }
}

/** Calls back outside the promise, so that an error thrown by a callback is uncaught, not a rejection. */
function respond(reads: Read[], values: Values): void {
  let at = 0;
  for (const { keys, cb } of reads) {
    const own = reads.length === 1 ? values : values.slice(at, at + keys.length);
    at += keys.length;
    process.nextTick(cb, null, own);
  }
}
