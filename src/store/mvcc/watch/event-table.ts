import type { KeyChange } from '../keys/histories.js';
import type { State } from '../keys/key-entry.js';

/** Events per block. Fixed-size blocks avoid the copy that a single array would need whenever it grows. */
const BLOCK_EVENTS = 64;
/** An event is two records, its change and its previous state. A record is main (8 bytes), mark and size. */
const RECORD_BYTES = 16;
export const TABLE_EVENT_BYTES = 2 * RECORD_BYTES;
const MARK = 8;
const SIZE = 12;

const NO_STATE: State = { main: 0, sub: 0, size: 0 };

/** The revisions and sizes of the rows of events, in memory that the garbage collector does not scan. */
export class EventTable {
  length = 0;
  readonly #blocks: DataView[] = [];

  get memoryBytes(): number {
    return this.#blocks.length * BLOCK_EVENTS * TABLE_EVENT_BYTES;
  }

  add(change: KeyChange, previous: State | null): void {
    if (this.length === this.#blocks.length * BLOCK_EVENTS)
      this.#blocks.push(new DataView(new ArrayBuffer(BLOCK_EVENTS * TABLE_EVENT_BYTES)));
    const block = this.#blockOf(this.length);
    const at = offsetOf(this.length++);
    write(block, at, change, change.isDelete ? 1 : 0);
    write(block, at + RECORD_BYTES, previous ?? NO_STATE, 0);
  }

  main(position: number): number {
    return this.#blockOf(position).getFloat64(offsetOf(position), true);
  }

  sub(position: number): number {
    return this.#blockOf(position).getUint32(offsetOf(position) + MARK, true) >>> 1;
  }

  change(position: number): KeyChange {
    return read(this.#blockOf(position), offsetOf(position));
  }

  previous(position: number): State | null {
    const state = read(this.#blockOf(position), offsetOf(position) + RECORD_BYTES);
    return state.size === 0 ? null : state;
  }

  /** Removes the events above a revision. The others keep their order. */
  removeAbove(main: number): void {
    const { length } = this;
    this.length = 0;
    for (let i = 0; i < length; i++) if (this.main(i) <= main) this.add(this.change(i), this.previous(i));
    this.#blocks.length = Math.ceil(this.length / BLOCK_EVENTS);
  }

  #blockOf(position: number): DataView {
    return this.#blocks[Math.floor(position / BLOCK_EVENTS)] as DataView;
  }
}

function offsetOf(position: number): number {
  return (position % BLOCK_EVENTS) * TABLE_EVENT_BYTES;
}

function write(block: DataView, at: number, { main, sub, size }: State, tombstoneBit: 0 | 1): void {
  block.setFloat64(at, main, true);
  block.setUint32(at + MARK, sub * 2 + tombstoneBit, true);
  block.setUint32(at + SIZE, size, true);
}

function read(block: DataView, at: number): KeyChange {
  const mark = block.getUint32(at + MARK, true);
  return {
    main: block.getFloat64(at, true),
    sub: mark >>> 1,
    size: block.getUint32(at + SIZE, true),
    isDelete: (mark & 1) === 1,
  };
}
