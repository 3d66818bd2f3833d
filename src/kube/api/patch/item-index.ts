import { getOwn } from '../../../base/util/objects/own.js';
import { isJsonObject, jsonKey } from '../json-value.js';
import type { JsonValue } from '../object.js';

/**
 * Index of a list's items by merge key, or by value in a list of scalars, so that merging n items takes n steps, not
 * n².
 */
export class ItemIndex {
  readonly #key: string | undefined;
  readonly #places = new Map<string, number>();

  constructor(items: readonly JsonValue[], key: string | undefined) {
    this.#key = key;
    for (let i = 0; i < items.length; i++) this.add(items[i]!, i);
  }

  /** Ignores an item that is equal to an earlier one. */
  add(item: JsonValue, place: number): void {
    const id = this.#idOf(item);
    if (id !== undefined && !this.#places.has(id)) this.#places.set(id, place);
  }

  /** @returns -1 if no item equals this one */
  find(item: JsonValue): number {
    const id = this.#idOf(item);
    return id === undefined ? -1 : (this.#places.get(id) ?? -1);
  }

  has(item: JsonValue): boolean {
    return this.find(item) >= 0;
  }

  #idOf(item: JsonValue): string | undefined {
    const value = this.#key === undefined ? item : isJsonObject(item) ? getOwn(item, this.#key) : undefined;
    // No other JSON begins with a quotation mark.
    return typeof value === 'string' ? `"${value}` : value === undefined ? undefined : jsonKey(value);
  }
}
