import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { DeleteQuery, Gvr } from '../../../../src/kube/kit/index.js';
import { isAlreadyExists, isConflict, isNotFound } from '../../../../src/kube/kit/index.js';
import type { SteadyClient } from './steady-client.js';
import { UnknownOutcome } from './steady-client.js';

export const SERIAL = 'chaos/serial';

/**
 * An object that one client alone writes, and what it was told of it. Every write has a number of its own, so that a
 * later look shows whether one that was answered has been lost. Names are never used again.
 */
export class TrackedObject {
  readonly gvr: Gvr;
  readonly namespace: string;
  readonly name: string;
  /** The object after the last acknowledged write; null before the first, and after a deletion. */
  last: KubeObject | null = null;
  removed = false;
  /** A create of unknown fate may still be on its way when the object has been deleted. */
  unsure = false;
  readonly #client: SteadyClient;
  readonly #problem: (text: string) => void;
  #serial = 0;

  constructor(client: SteadyClient, gvr: Gvr, first: KubeObject, problem: (text: string) => void) {
    this.#client = client;
    this.gvr = gvr;
    this.namespace = first.metadata.namespace ?? '';
    this.name = first.metadata.name ?? '';
    this.#problem = problem;
  }

  get title(): string {
    return `${this.gvr.plural}/${this.name}`;
  }

  get serial(): number {
    return this.#serial;
  }

  async create(object: KubeObject): Promise<void> {
    const annotations = { ...object.metadata.annotations, [SERIAL]: '1' };
    for (;;) {
      try {
        const first = { ...object, metadata: { ...object.metadata, annotations } };
        this.last = await this.#client.write(this.gvr, (all) => all.create(this.namespace, first));
        break;
      } catch (err) {
        if (err instanceof UnknownOutcome) {
          this.unsure = true;
          continue;
        }
        if (!isAlreadyExists(err) || !this.unsure) throw err;
        this.last = await this.#client.read(this.gvr, (all) => all.get(this.namespace, this.name));
        break;
      }
    }
    this.#serial = 1;
  }

  /** @param change is given a copy */
  async change(change: (object: KubeObject) => void): Promise<void> {
    for (let next = this.#serial + 1; ; ) {
      const found = await this.look();
      if (found === null) return;
      next = Math.max(next, serialOf(found)) + 1;
      const object = structuredClone(found);
      change(object);
      object.metadata.annotations = { ...object.metadata.annotations, [SERIAL]: String(next) };
      try {
        this.last = await this.#client.write(this.gvr, (all) => all.update(this.namespace, object));
        this.#serial = next;
        return;
      } catch (err) {
        if (!(err instanceof UnknownOutcome) && !isConflict(err)) throw err;
      }
    }
  }

  /** Reads the object. Returns null, and records a problem, if the written one is missing. */
  async look(): Promise<KubeObject | null> {
    let found: KubeObject;
    try {
      found = await this.#client.read(this.gvr, (all) => all.get(this.namespace, this.name));
    } catch (err) {
      if (!isNotFound(err)) throw err;
      this.#problem(`${this.title} is gone, and nobody deleted it`);
      return null;
    }
    if (serialOf(found) < this.#serial) {
      this.#problem(`${this.title}: write ${this.#serial} was answered, and ${serialOf(found)} is there`);
    }
    return found;
  }

  async remove(query: DeleteQuery = {}): Promise<void> {
    this.removed = true;
    for (;;) {
      try {
        await this.#client.write(this.gvr, (all) => all.delete(this.namespace, this.name, query));
        return;
      } catch (err) {
        if (isNotFound(err)) return;
        if (!(err instanceof UnknownOutcome) && !isConflict(err)) throw err;
      }
    }
  }
}

export function serialOf(object: KubeObject): number {
  return Number(object.metadata.annotations?.[SERIAL] ?? 0);
}
