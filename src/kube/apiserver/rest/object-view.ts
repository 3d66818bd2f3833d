import { copyJson, equalJson } from '../../api/json-value.js';
import type { KubeObject } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import type { Kind } from '../kinds/kind.js';
import type { StoreEvent, StoreSpec } from '../registry/index.js';
import { ChangeEvent, EncodedObject, isComplete, markComplete } from '../registry/index.js';

/** Settings of a kind's store. */
export function storeSpecOf(kind: Kind): StoreSpec {
  return {
    dir: kind.storageDir,
    apiVersion: kind.storedApiVersion ?? apiVersionOf(kind),
    kind: kind.kind,
    group: kind.group,
    plural: kind.plural,
    namespaced: kind.namespaced,
    ...(kind.ttlSeconds === undefined ? {} : { ttlSeconds: kind.ttlSeconds }),
    ...(kind.setDefaults !== undefined && isStoredVersion(kind) ? { setDefaults: kind.setDefaults } : {}),
  };
}

/** Whether stored objects are of this version as they are. Not so for custom resources, whose schema may change. */
function isStoredVersion(kind: Kind): boolean {
  return kind.fromStored === undefined && (kind.storedApiVersion ?? apiVersionOf(kind)) === apiVersionOf(kind);
}

/**
 * Stored objects in one kind's version, with its defaults. Stored objects are shared, so each is converted once and the
 * result is shared too. An object that needs no conversion is returned itself.
 */
export class ObjectView {
  readonly #kind: Kind;
  readonly #apiVersion: string;
  readonly #storedApiVersion: string;
  readonly #isStored: boolean;
  readonly #shown = new WeakMap<KubeObject, KubeObject>();
  readonly #encoded = new WeakMap<EncodedObject, EncodedObject>();
  readonly #events = new WeakMap<StoreEvent, StoreEvent>();

  constructor(kind: Kind) {
    this.#kind = kind;
    this.#apiVersion = apiVersionOf(kind);
    this.#storedApiVersion = kind.storedApiVersion ?? this.#apiVersion;
    this.#isStored = isStoredVersion(kind);
  }

  /** Converts a stored object. The result is shared: it must not be changed. */
  of(stored: KubeObject): KubeObject {
    const isOwn = stored.kind === this.#kind.kind && stored.apiVersion === this.#apiVersion;
    if (this.#isStored && isOwn && isComplete(stored)) return stored;
    let shown = this.#shown.get(stored);
    if (shown === undefined) {
      shown = this.#show(stored);
      this.#shown.set(stored, shown);
    }
    return shown;
  }

  /** Converts an object without parsing it, if it needs no conversion. */
  encoded(stored: EncodedObject): EncodedObject {
    if (stored.problem !== undefined) return stored;
    const { kind, setDefaults } = this.#kind;
    const hasDefaults = stored.isComplete || setDefaults === undefined;
    if (this.#isStored && hasDefaults && stored.kind === kind && stored.apiVersion === this.#apiVersion) return stored;
    let shown = this.#encoded.get(stored);
    if (shown === undefined) {
      const { object } = stored;
      const converted = this.of(object);
      shown = converted === object ? stored : EncodedObject.of(converted);
      this.#encoded.set(stored, shown);
    }
    return shown;
  }

  event(event: StoreEvent): StoreEvent {
    if (event.type === 'BOOKMARK' || event.encoded === undefined) return this.#bookmark(event);
    const encoded = this.encoded(event.encoded);
    if (encoded === event.encoded) return event;
    let shown = this.#events.get(event);
    if (shown === undefined) {
      shown = new ChangeEvent(event.type, encoded);
      this.#events.set(event, shown);
    }
    return shown;
  }

  /** Converts an object with its defaults to the stored version. May share parts with its argument. */
  stored(object: KubeObject): KubeObject {
    if (this.#isStored) return markComplete(object);
    const stored = this.#kind.toStored?.(object) ?? object;
    return stored.apiVersion === this.#storedApiVersion ? stored : { ...stored, apiVersion: this.#storedApiVersion };
  }

  #show(stored: KubeObject): KubeObject {
    const object = this.#converted(stored);
    const { setDefaults } = this.#kind;
    if (setDefaults === undefined) return object;
    const full = copyJson(object);
    setDefaults(full);
    return equalJson(full, object) ? object : full;
  }

  #converted(stored: KubeObject): KubeObject {
    const { fromStored, kind } = this.#kind;
    const object = fromStored?.(stored) ?? stored;
    if (object.apiVersion === this.#apiVersion && object.kind === kind) return object;
    return { ...object, apiVersion: this.#apiVersion, kind };
  }

  #bookmark(event: StoreEvent): StoreEvent {
    const { metadata } = event.object;
    return { ...event, object: { kind: this.#kind.kind, apiVersion: this.#apiVersion, metadata } };
  }
}
