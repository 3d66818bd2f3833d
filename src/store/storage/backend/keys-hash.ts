/** A complete `KeysHash`, as the counters of a store and the header of a snapshot have it. */
export interface StoredKeysHash {
  readonly since: number;
  readonly base: number;
  readonly written: number;
}

/**
 * Running hash of the keys alone. Unlike the state hash it can begin at any entry, so members whose stores came from etcd can have it in
 * common. Only hashes that began at the same entry can be compared.
 */
export class KeysHash {
  /** Index of the entry at which it began. */
  readonly since: number;
  /** Hash of the rows as they were at `since`. It is null until they have all been read. */
  base: number | null;
  /** Sum of the checksums of the rows that were written since. Each covers its revision, so the sum needs no order. */
  written: number;

  constructor({ since, base = null, written = 0 }: { since: number; base?: number | null; written?: number }) {
    this.since = since;
    this.base = base;
    this.written = written;
  }

  put(crc: number): void {
    this.written = (this.written + crc) | 0;
  }

  /** Returns what to store with the state at `index`, if anything. */
  storedAt(index: number): StoredKeysHash | undefined {
    const { since, base, written } = this;
    return base === null || index < since ? undefined : { since, base, written };
  }
}

export function isStoredKeysHash(value: unknown): value is StoredKeysHash {
  const { since, base, written } = (value ?? {}) as Partial<StoredKeysHash>;
  return [since, base, written].every(Number.isSafeInteger);
}
