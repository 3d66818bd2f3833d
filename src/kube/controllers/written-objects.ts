/** Objects that a controller has written, for use until a lagging informer shows them. A source that queues nothing. */

import type { KubeObject } from '../api/object.js';
import type { Informer, Source } from '../kit/index.js';
import { keyOf, lookUp, on } from '../kit/index.js';

export class Written<T extends KubeObject> implements Source {
  readonly #informer: Informer<T>;
  /** By key. `object` is null if we deleted it, and `uid` is the one that it had. */
  readonly #notes = new Map<string, { object: T | null; uid: string }>();

  constructor(informer: Informer<T>) {
    this.#informer = informer;
  }

  whenSynced(): Promise<void> {
    return this.#informer.whenSynced();
  }

  follow(): () => void {
    const source = on(this.#informer, (object, { isDeleted }) => {
      this.#seen(object, isDeleted);
      return [];
    });
    return source.follow(() => {});
  }

  /** Records an object as the server returned it. */
  put(object: T): void {
    const key = keyOf(object);
    this.#notes.set(key, { object, uid: object.metadata.uid ?? '' });
    const known = lookUp(this.#informer, key);
    if (known !== undefined) this.#seen(known, false);
  }

  removed(object: T): void {
    const key = keyOf(object);
    if (lookUp(this.#informer, key) === undefined) this.#notes.delete(key);
    else this.#notes.set(key, { object: null, uid: object.metadata.uid ?? '' });
  }

  /** Returns an object that the informer shows, in our version if that is newer. */
  get(key: string): T | undefined {
    const seen = lookUp(this.#informer, key);
    if (seen === undefined) this.#notes.delete(key);
    return this.#notes.get(key)?.object ?? seen;
  }

  /** Lists the objects of a namespace that `belongs` accepts. Ours replace the informer's older versions. */
  list(namespace: string, belongs: (object: T) => boolean): T[] {
    const objects = this.#informer.list(namespace).filter((object) => !this.#notes.has(keyOf(object)));
    for (const { object } of this.#notes.values()) {
      if (object !== null && object.metadata.namespace === namespace) objects.push(object);
    }
    return objects.filter(belongs);
  }

  #seen(object: T, isDeleted: boolean): void {
    const key = keyOf(object);
    const note = this.#notes.get(key);
    if (note === undefined) return;
    const { uid = '', resourceVersion = '0' } = object.metadata;
    if (isDeleted) {
      if (uid === note.uid) this.#notes.delete(key);
      return;
    }
    const isNewer =
      Number(resourceVersion) >= Number(note.object?.metadata.resourceVersion ?? Number.POSITIVE_INFINITY);
    if (isNewer || uid !== note.uid) this.#notes.delete(key);
  }
}
