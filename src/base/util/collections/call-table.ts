/** Slots that an empty table may keep. */
const KEPT_SLOTS = 1024;

/**
 * A Map by number for calls in progress, in the order in which they were added. A Map that lives long leaves outgrown copies of
 * itself in V8's old generation, where they keep every call that has passed through it alive until a full collection. This
 * one's Map holds only the numbers of slots.
 */
export class CallTable<T> {
  readonly #slots = new Map<number, number>();
  readonly #values: (T | undefined)[] = [];
  readonly #free: number[] = [];

  get size(): number {
    return this.#slots.size;
  }

  has(id: number): boolean {
    return this.#slots.has(id);
  }

  get(id: number): T | undefined {
    const slot = this.#slots.get(id);
    return slot === undefined ? undefined : this.#values[slot];
  }

  set(id: number, value: T): void {
    const slot = this.#slots.get(id) ?? this.#free.pop() ?? this.#values.length;
    this.#values[slot] = value;
    this.#slots.set(id, slot);
  }

  delete(id: number): boolean {
    const slot = this.#slots.get(id);
    if (slot === undefined) return false;
    this.#slots.delete(id);
    this.#values[slot] = undefined;
    this.#free.push(slot);
    if (this.#slots.size === 0 && this.#values.length > KEPT_SLOTS) this.clear();
    return true;
  }

  clear(): void {
    this.#slots.clear();
    this.#values.length = 0;
    this.#free.length = 0;
  }

  *values(): Generator<T> {
    for (const slot of this.#slots.values()) yield this.#values[slot] as T;
  }

  *[Symbol.iterator](): Generator<[number, T]> {
    for (const [id, slot] of this.#slots) yield [id, this.#values[slot] as T];
  }
}
