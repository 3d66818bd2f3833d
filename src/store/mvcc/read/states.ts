import type { KeyValue } from '../../../base/wire/key-value.js';
import { decodeKeyValue } from '../../../base/wire/key-value.js';
import { EMPTY } from '../../../base/wire/reader.js';
import type { HitList } from '../keys/key-index.js';
import type { Leaf } from '../keys/leaf.js';
import type { Keyspace } from '../keyspace.js';
import type { StoredRow } from './chunk.js';

/** A key at one revision, without its value. It is encoded as the key's row in a response with keys_only. */
export class KeyState implements KeyValue, StoredRow {
  key = '';
  createRevision = 0;
  readonly modRevision: number;
  version = 0;
  readonly value: Buffer = EMPTY;
  lease = 0n;
  readonly sub: number;
  readonly storedBytes: number;
  /** Where the create revision, the version and the lease come from. The index has them only for a key's newest state. */
  knownFrom: 'index' | 'row' | null = null;

  constructor(main: number, sub: number, storedBytes: number) {
    this.modRevision = main;
    this.sub = sub;
    this.storedBytes = storedBytes;
  }

  get main(): number {
    return this.modRevision;
  }

  learnFrom(row: Buffer): void {
    const { createRevision, version, lease } = decodeKeyValue(row);
    this.createRevision = createRevision;
    this.version = version;
    this.lease = lease;
    this.knownFrom = 'row';
  }
}

/** Memory of a KeyState without the characters of its key. */
const STATE_BYTES = 128;

export function memoryOfState({ key }: KeyState): number {
  return STATE_BYTES + key.length;
}

/** Collects the states that a walk over the index finds. */
export class FoundStates implements HitList {
  readonly states: KeyState[] = [];
  count = 0;
  readonly #space: Keyspace;
  readonly #hasKeys: boolean;

  /** @param options `withKeys` asks for keys and leases too, which cost more than the numbers */
  constructor(space: Keyspace, options: { readonly withKeys: boolean }) {
    this.#space = space;
    this.#hasKeys = options.withKeys;
  }

  get length(): number {
    return this.states.length;
  }

  add(main: number, sub: number, size: number, leaf: Leaf, position: number): void {
    const state = new KeyState(main, sub, size);
    this.states.push(state);
    if (this.#hasKeys) state.key = leaf.key(position);
    const isNewest = leaf.main(position) === main && leaf.sub(position) === sub;
    if (!isNewest) return;
    if (this.#hasKeys) {
      const { leases } = this.#space;
      if (leases === null) return;
      if (leases.attachedCount > 0) state.lease = leases.leaseOf(state.key);
    }
    state.createRevision = leaf.created(position);
    state.version = leaf.version(position);
    state.knownFrom = 'index';
  }
}

interface PlainRows {
  addPlain(main: number, sub: number, storedBytes: number): void;
}

/** Passes the hits of a walk straight to a plain range's plan. Most ranges are plain, and a KeyState per key would make them 10% slower. */
export class FoundRows implements HitList {
  count = 0;
  length = 0;
  readonly #rows: PlainRows;

  constructor(rows: PlainRows) {
    this.#rows = rows;
  }

  add(main: number, sub: number, size: number): void {
    this.length++;
    this.#rows.addPlain(main, sub, size);
  }
}
