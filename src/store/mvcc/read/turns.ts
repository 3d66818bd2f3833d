/** Queue in which clients take turns, so that one with many items delays another by at most one item each time. */
export class Turns<T extends { readonly client: string }> {
  /** The first client has the next turn. Its items keep their order. */
  readonly #clients = new Map<string, Set<T>>();

  get isEmpty(): boolean {
    return this.#clients.size === 0;
  }

  add(item: T): void {
    const items = this.#clients.get(item.client) ?? new Set();
    this.#clients.set(item.client, items.add(item));
  }

  delete(item: T): void {
    const items = this.#clients.get(item.client);
    if (items?.delete(item) && items.size === 0) this.#clients.delete(item.client);
  }

  take(): T | undefined {
    for (const [client, items] of this.#clients) {
      const item = items.values().next().value as T;
      items.delete(item);
      this.#clients.delete(client);
      if (items.size > 0) this.#clients.set(client, items);
      return item;
    }
    return undefined;
  }
}
