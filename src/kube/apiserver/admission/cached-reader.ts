/**
 * ObjectReader that answers from memory. The first read of a kind starts a watch of it. Like the store, it fails
 * with 500 where an object cannot be read, so that admission does not go on without a policy or quota.
 */

import type { KubeObject } from '../../api/object.js';
import type { Kind, Kinds, ObjectReader } from '../kinds/kind.js';
import { findIn } from '../rest/live-reader.js';
import type { Resources } from '../rest/resource.js';
import type { WatchedKindOptions } from '../rest/watched-kind.js';
import { WatchedKind } from '../rest/watched-kind.js';

/** Longest wait for the first list of a watch, in ms; after that the store is read. */
const SYNC_MS = 1000;

export class CachedReader implements ObjectReader {
  readonly #kinds: Kinds;
  readonly #resources: Resources;
  readonly #live: ObjectReader;
  readonly #options: WatchedKindOptions;
  readonly #watched = new Map<Kind, WatchedKind>();

  constructor(kinds: Kinds, resources: Resources, live: ObjectReader, options: WatchedKindOptions = {}) {
    this.#kinds = kinds;
    this.#resources = resources;
    this.#live = live;
    this.#options = options;
  }

  /**
   * Returns the watch of a kind, to follow its changes. Undefined if the server does not have the kind.
   * @param version default: the preferred one
   */
  watched(group: string, plural: string, version?: string): WatchedKind | undefined {
    const kind = findIn(this.#kinds, group, plural, version);
    if (kind === undefined) return undefined;
    let watched = this.#watched.get(kind);
    if (watched === undefined) {
      watched = new WatchedKind(this.#resources.of(kind), this.#options).start();
      this.#watched.set(kind, watched);
    }
    return watched;
  }

  /** Ends the watches of custom kinds whose definition was deleted or changed. */
  dropUnserved(): void {
    for (const [kind, watched] of this.#watched) {
      if (this.#kinds.find(kind.group, kind.version, kind.plural) === kind) continue;
      watched.stop();
      this.#watched.delete(kind);
    }
  }

  /** Returns a shared object: do not change it. */
  async get(
    group: string,
    plural: string,
    namespace: string,
    name: string,
    version?: string,
  ): Promise<KubeObject | null> {
    const watched = this.watched(group, plural, version);
    if (watched === undefined) return null;
    if (!watched.synced && !(await watched.whenSynced(SYNC_MS))) {
      return this.#live.get(group, plural, namespace, name, version);
    }
    watched.mustBeReadable(namespace, name);
    return watched.get(namespace, name) ?? null;
  }

  async list(group: string, plural: string, namespace: string, version?: string): Promise<KubeObject[]> {
    const watched = this.watched(group, plural, version);
    if (watched === undefined) return [];
    if (!watched.synced && !(await watched.whenSynced(SYNC_MS)))
      return this.#live.list(group, plural, namespace, version);
    const within = namespace === '' ? undefined : namespace;
    watched.mustBeReadable(within);
    return [...watched.list(within)];
  }

  stop(): void {
    for (const watched of this.#watched.values()) watched.stop();
  }
}
