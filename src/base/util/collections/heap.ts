import { assert } from '../assert.js';

export interface HeapItem {
  /** The item's position, which only the heap changes; -1 while the item is in no heap. */
  heapIndex: number;
}

/** A binary heap with the first item on top. Each item knows its position, so that moving or removing it needs no search. */
export class Heap<T extends HeapItem> {
  readonly #isBefore: (a: T, b: T) => boolean;
  #items: T[] = [];

  constructor(isBefore: (a: T, b: T) => boolean) {
    this.#isBefore = isBefore;
  }

  /** All items, in no particular order. */
  get items(): readonly T[] {
    return this.#items;
  }

  peek(): T | undefined {
    return this.#items[0];
  }

  pop(): T | undefined {
    const first = this.#items[0];
    if (first !== undefined) this.remove(first);
    return first;
  }

  /** Adds the item, or moves it after a change of what it is ordered by. */
  place(item: T): void {
    if (item.heapIndex === -1) item.heapIndex = this.#items.push(item) - 1;
    this.#siftDown(this.#siftUp(item.heapIndex));
  }

  remove(item: T): void {
    const index = item.heapIndex;
    if (index === -1) return;
    assert(this.#items[index] === item, 'heap: an item is not at its heapIndex');
    item.heapIndex = -1;
    const last = this.#items.pop() as T;
    if (last === item) return;
    this.#put(last, index);
    this.#siftDown(this.#siftUp(index));
  }

  clear(): void {
    for (const item of this.#items) item.heapIndex = -1;
    this.#items = [];
  }

  #put(item: T, index: number): void {
    this.#items[index] = item;
    item.heapIndex = index;
  }

  /** @returns the item's new position */
  #siftUp(from: number): number {
    const item = this.#items[from] as T;
    let index = from;
    while (index > 0) {
      const above = (index - 1) >> 1;
      const parent = this.#items[above] as T;
      if (!this.#isBefore(item, parent)) break;
      this.#put(parent, index);
      index = above;
    }
    this.#put(item, index);
    return index;
  }

  #siftDown(from: number): void {
    const items = this.#items;
    const item = items[from] as T;
    let index = from;
    for (;;) {
      let child = 2 * index + 1;
      if (child >= items.length) break;
      if (child + 1 < items.length && this.#isBefore(items[child + 1] as T, items[child] as T)) child++;
      const lower = items[child] as T;
      if (!this.#isBefore(lower, item)) break;
      this.#put(lower, index);
      index = child;
    }
    this.#put(item, index);
  }
}
