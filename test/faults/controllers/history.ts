import type { Event } from '../../../src/base/wire/index.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { isOwnedBy, nameOf, nodeOf, ownersOf, titleOf, uidOf } from './objects.js';

export interface Write {
  readonly atMs: number;
  readonly actor: string;
  readonly before: KubeObject | undefined;
  readonly after: KubeObject | undefined;
  /** The object after the write, or its last state if the write has removed it. */
  readonly object: KubeObject;
}

export type Entry = Write | { readonly atMs: number; readonly text: string };

/**
 * All that the store has held in a run, and what the controllers can have known of it.
 *
 * Kubernetes' controllers act on stale caches, so few of their limits hold at every moment. The cluster is "at rest" when no
 * request or event is under way, and every cache is therefore current. It stays "calm" from then until something happens
 * that may rightly mislead a controller, such as a failing pod or a lost response. Lag, crashes and rejections leave it calm.
 */
export class History {
  readonly timeline: Entry[] = [];
  /** All objects as they were at each rest. */
  readonly rests: (readonly KubeObject[])[] = [[]];
  revision = 0;
  /** The wall time of the last rest. */
  restMs = 0;
  isCalm = false;
  /** The titles of the objects of which a policy rejects each write by a controller. */
  readonly protectedTitles = new Set<string>();
  /** The uids of the objects that were created while the request of a controller was under way, with that controller. */
  readonly unseen = new Map<string, string>();
  #restRevision = 0;
  /** By key in the store. */
  readonly #objects = new Map<string, KubeObject>();
  /** By uid. */
  readonly #versions = new Map<string, KubeObject[]>();
  readonly #removed = new Set<string>();

  record({ kv }: Event, actor: string): Write {
    const { key, value, modRevision } = kv!;
    const before = this.#objects.get(key);
    const after: KubeObject | undefined = value.length === 0 ? undefined : JSON.parse(value.toString());
    this.revision = modRevision;
    if (after === undefined) {
      this.#objects.delete(key);
      this.#removed.add(uidOf(before!));
    } else {
      after.metadata.resourceVersion = String(modRevision);
      this.#objects.set(key, after);
      this.#versions.set(uidOf(after), [...this.versionsOf(uidOf(after)), after]);
    }
    const write = { atMs: performance.now(), actor, before, after, object: (after ?? before)! };
    this.timeline.push(write);
    return write;
  }

  note(text: string): void {
    this.timeline.push({ atMs: performance.now(), text });
  }

  /** Notes that the controllers have seen all writes up to this revision. */
  rest(revision: number): void {
    if (revision !== this.revision) return;
    if (!this.isAtRest) this.rests.push(this.all());
    this.#restRevision = revision;
    this.restMs = Date.now();
    this.isCalm = true;
  }

  get isAtRest(): boolean {
    return this.#restRevision === this.revision;
  }

  disturb(): void {
    this.isCalm = false;
  }

  /** The policy for a node also covers its daemons, so that the creation of a pod with a random name can be rejected. */
  isProtected(object: KubeObject): boolean {
    return this.protectedTitles.has(titleOf(object)) || this.protectedTitles.has(`Node ${nodeOf(object)}`);
  }

  all(kind?: string): KubeObject[] {
    return [...this.#objects.values()].filter((object) => kind === undefined || object.kind === kind);
  }

  named(kind: string, name: string): KubeObject | undefined {
    return this.all(kind).find((object) => nameOf(object) === name);
  }

  withUid(uid: string): KubeObject | undefined {
    return this.#removed.has(uid) ? undefined : this.versionsOf(uid).at(-1);
  }

  controllerOf(object: KubeObject): KubeObject | undefined {
    return this.withUid(ownersOf(object).find(({ controller }) => controller)?.uid ?? '');
  }

  ownedBy(owner: KubeObject, kind?: string): KubeObject[] {
    return this.all(kind).filter((object) => isOwnedBy(object, owner));
  }

  versionsOf(uid: string): readonly KubeObject[] {
    return this.#versions.get(uid) ?? [];
  }

  /** Returns the object as it was at the last rest. No cache holds an older version. */
  atRest(object: KubeObject): KubeObject | undefined {
    return this.allAtRest().find((known) => uidOf(known) === uidOf(object));
  }

  allAtRest(): readonly KubeObject[] {
    return this.rests.at(-1)!;
  }

  /** Returns each version of the object that a controller may be acting on. */
  viewsOf(object: KubeObject): KubeObject[] {
    const versions = this.versionsOf(uidOf(object));
    return versions.slice(versions.indexOf(this.atRest(object) ?? versions[0]!));
  }
}
