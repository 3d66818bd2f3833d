/** Round-robin queue. A client with many items delays another client by at most one item each time. */
export class FairQueue<T extends { readonly client: unknown }> {
  /** The first client has the next turn. Its items keep their order. */
  readonly #clients = new Map<unknown, Set<T>>();

  get isEmpty(): boolean {
    return this.#clients.size === 0;
  }

  add(item: T): void {
    const items = this.#clients.get(item.client) ?? new Set();
    this.#clients.set(item.client, items.add(item));
  }

  /** @returns whether the item was queued */
  delete(item: T): boolean {
    const items = this.#clients.get(item.client);
    if (!items?.delete(item)) return false;
    if (items.size === 0) this.#clients.delete(item.client);
    return true;
  }

  peek(): T | undefined {
    const [items] = this.#clients.values();
    return items?.values().next().value;
  }

  take(): T | undefined {
    const item = this.peek();
    if (item === undefined) return undefined;
    const items = this.#clients.get(item.client)!;
    items.delete(item);
    this.#clients.delete(item.client);
    if (items.size > 0) this.#clients.set(item.client, items);
    return item;
  }
}
