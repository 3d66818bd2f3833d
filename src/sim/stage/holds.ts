/** Counts the faults that hold each thing, so that it comes back with the end of the last one. */
export class Holds {
  readonly #counts = new Map<string, number>();

  /** @returns whether this is the first */
  add(name: string): boolean {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
    return this.#counts.get(name) === 1;
  }

  /** @returns whether this was the last */
  remove(name: string): boolean {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) - 1);
    return !this.has(name);
  }

  has(name: string): boolean {
    return (this.#counts.get(name) ?? 0) > 0;
  }
}
