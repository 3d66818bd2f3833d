import type { KubeObject } from '../../api/object.js';
import { withResourceVersion } from './codec.js';
import { EncodedObject } from './encoded-object.js';

/** A write of this server whose event has not come. */
export interface OwnWrite {
  /** Returns the object with the revision that it got: the same one each time. */
  at(revision: number): Written;
}

export interface Written {
  readonly object: KubeObject;
  readonly encoded: EncodedObject;
}

interface Pending extends OwnWrite {
  readonly value: Buffer;
}

/** Objects that this server is writing, by key: their events carry the same bytes, which need no decoding. */
export class OwnWrites {
  readonly #pending = new Map<string, Pending[]>();

  /**
   * @param value the object's stored form; the object must not change any more
   * @param willCome whether an event will take it
   */
  begin(key: string, value: Buffer, object: KubeObject, willCome: boolean): OwnWrite {
    let made: Written | undefined;
    const at = (revision: number): Written => {
      if (made?.encoded.revision !== revision) {
        const written = withResourceVersion(object, revision);
        made = { object: written, encoded: EncodedObject.of(written, value) };
      }
      return made;
    };
    const write = { value, at };
    // The next write of an object may begin before the event of the last one has come.
    if (willCome) this.#pending.set(key, [...(this.#pending.get(key) ?? []), write]);
    return write;
  }

  /** Forgets a write that failed: it has no event. */
  failed(key: string, write: OwnWrite): void {
    this.#keep(
      key,
      (this.#pending.get(key) ?? []).filter((one) => one !== write),
    );
  }

  /** @returns the object of an event, if it is the one that was written here */
  take(key: string, value: Buffer, modRevision: number): EncodedObject | undefined {
    const writes = this.#pending.get(key) ?? [];
    const found = writes.findIndex((write) => write.value.equals(value));
    if (found < 0) return undefined;
    this.#keep(key, writes.slice(found + 1));
    return writes[found]!.at(modRevision).encoded;
  }

  #keep(key: string, writes: Pending[]): void {
    if (writes.length === 0) this.#pending.delete(key);
    else this.#pending.set(key, writes);
  }

  clear(): void {
    this.#pending.clear();
  }
}
