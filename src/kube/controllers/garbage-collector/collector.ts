import type { KubeObject, OwnerReference } from '../../api/object.js';
import type { ControllerContext, EventRecorder, ResourceClient, WorkQueue } from '../../kit/api.js';
import { orNull } from '../../kit/api-status-error.js';
import { tryAll } from '../failures.js';
import { deleteSeen, patchSeen } from '../seen-objects.js';
import { UNREADABLE_RECHECK_MS } from '../unreadable.js';
import type { GraphNode, Identity } from './graph.js';
import { blockingDependents, FOREGROUND, ORPHAN, OwnerGraph } from './graph.js';
import { Monitors } from './monitors.js';

/** Size of each cache: absent owners, and owners that orphaned their dependents. The oldest entries are dropped. */
const REMEMBERED_MAX = 500;

const ORPHANING = 'orphan/';

type Owner = 'solid' | 'dangling' | 'waiting';

/** A cluster-scoped object names a namespaced owner, which cannot be found. The object is left alone. */
class UnresolvableOwner extends Error {}

/** Deletes and orphans objects that the graph reports, after reading the live object: the graph may lag. */
export class Collector {
  readonly monitors: Monitors;
  readonly graph: OwnerGraph;
  readonly #context: ControllerContext;
  /** Uids of objects to check, and `orphan/<uid>` of those whose dependents stay. */
  readonly #queue: WorkQueue;
  readonly #absent = new Set<string>();
  /** Uids of owners that orphaned their dependents. Dependents discovered later are orphaned as well. */
  readonly #orphaned = new Set<string>();

  constructor(context: ControllerContext, recorder: EventRecorder, queue: WorkQueue) {
    this.#context = context;
    this.#queue = queue;
    this.graph = new OwnerGraph({
      check: (node) => queue.add(node.uid),
      orphan: (node) => queue.add(ORPHANING + node.uid),
      invalidOwner: (dependent, ref) => {
        const { namespace } = dependent;
        const owner = `[${ref.apiVersion}/${ref.kind}, namespace: ${namespace}, name: ${ref.name}, uid: ${ref.uid}]`;
        const message = `ownerRef ${owner} does not exist in namespace "${namespace}"`;
        recorder.event(referenceTo(dependent), 'Warning', 'OwnerRefInvalidNamespace', message);
      },
    });
    this.monitors = new Monitors(context, this.graph);
  }

  sync(key: string): Promise<void> {
    return key.startsWith(ORPHANING) ? this.#orphan(key.slice(ORPHANING.length)) : this.#check(key);
  }

  /** Deletes the object if no owner is left, or continues its foreground deletion. */
  async #check(uid: string): Promise<void> {
    const node = this.graph.get(uid);
    if (node === undefined) return;
    // The object is being deleted already, and does not wait for dependents.
    if (node.beingDeleted && !node.deletingDependents) return;
    const client = await this.#clientOf(node);
    const namespace = node.observed ? node.namespace : this.#namespaceOf(node);
    const live = await orNull(client.get(namespace, node.name));
    if (live === null || live.metadata.uid !== uid) {
      remember(this.#absent, absentKey(node, namespace));
      this.graph.absent(uid, (other) => this.#absent.has(absentKey(other, this.#namespaceOf(other))));
      return;
    }
    // The watch has not shown the object yet, and may never do so if it is deleted now: check again later.
    if (!node.observed) this.#queue.addRateLimited(uid);
    if (node.deletingDependents) return this.#afterDependents(node, client, live);
    if ((live.metadata.ownerReferences ?? []).length === 0) return;
    try {
      await this.#judge(node, client, live);
    } catch (err) {
      if (!(err instanceof UnresolvableOwner)) throw err;
      this.#context.log.warn(err.message, { kind: node.kind, object: node.name });
    }
  }

  /** Removes the owner from its dependents, then its orphan finalizer. */
  async #orphan(uid: string): Promise<void> {
    const node = this.graph.get(uid);
    if (node === undefined) return;
    await tryAll(node.dependents, async (dependent) => {
      const client = await this.#clientOf(dependent);
      const live = await orNull(client.get(dependent.namespace, dependent.name));
      if (live === null || live.metadata.uid !== dependent.uid) return;
      await this.#keepOwners(client, live, (ref) => ref.uid !== uid);
    });
    remember(this.#orphaned, uid);
    const client = await this.#clientOf(node);
    // An unreadable object may be a dependent, and would be deleted for its missing owner once it is readable.
    if (this.monitors.lacksSome(node.namespace)) return this.#queue.addAfter(ORPHANING + uid, UNREADABLE_RECHECK_MS);
    await this.#dropFinalizer(client, node, ORPHAN);
  }

  async #judge(node: GraphNode, client: ResourceClient, live: KubeObject): Promise<void> {
    const refs = live.metadata.ownerReferences ?? [];
    if (refs.some((ref) => this.#orphaned.has(ref.uid))) {
      await this.#keepOwners(client, live, (ref) => !this.#orphaned.has(ref.uid));
      // Other owners may remain.
      return this.#queue.add(node.uid);
    }
    const states = new Map<OwnerReference, Owner>();
    for (const ref of refs) states.set(ref, await this.#stateOf(ref, node));
    const any = (state: Owner) => refs.some((ref) => states.get(ref) === state);
    if (any('solid')) {
      if (any('dangling') || any('waiting')) {
        await this.#keepOwners(client, live, (ref) => states.get(ref) === 'solid');
      }
      return;
    }
    const { finalizers = [] } = live.metadata;
    // An owner that was added or removed meanwhile prevents the deletion.
    const ifUnchanged = true;
    if (any('waiting') && node.dependents.size > 0) {
      // Dependents that wait for their own dependents may form a cycle. No longer blocking the owner breaks it.
      const isBlocking = refs.some((ref) => ref.blockOwnerDeletion);
      if (isBlocking && [...node.dependents].some((dependent) => dependent.deletingDependents)) {
        const ownerReferences = refs.map((ref) => ({ ...ref, blockOwnerDeletion: false }));
        await this.#patchOwners(client, live, ownerReferences);
        return this.#queue.add(node.uid);
      }
      await deleteSeen(client, live, { propagationPolicy: 'Foreground', ifUnchanged });
      return;
    }
    const propagationPolicy = finalizers.includes(ORPHAN)
      ? 'Orphan'
      : finalizers.includes(FOREGROUND)
        ? 'Foreground'
        : 'Background';
    await deleteSeen(client, live, { propagationPolicy, ifUnchanged });
  }

  async #stateOf(ref: OwnerReference, dependent: GraphNode): Promise<Owner> {
    // An undo brings an owner back with its uid, so what is remembered of that owner no longer counts.
    const seen = this.graph.get(ref.uid);
    const mayBeBack = seen?.observed === true && !seen.beingDeleted;
    if (!mayBeBack && dependent.deletedOwners.includes(ref.uid)) return 'dangling';
    const resource = await this.#resource(ref.apiVersion, ref.kind);
    if (resource.namespaced && dependent.namespace === '') {
      throw new UnresolvableOwner('an object without a namespace names an owner that has one');
    }
    const namespace = resource.namespaced ? dependent.namespace : '';
    const key = absentKey(ref, namespace);
    if (!mayBeBack && this.#absent.has(key)) return 'dangling';
    const owner = await orNull(this.#context.client.resource(resource.gvr).get(namespace, ref.name));
    if (owner === null || owner.metadata.uid !== ref.uid) {
      remember(this.#absent, key);
      return 'dangling';
    }
    const { deletionTimestamp, finalizers = [] } = owner.metadata;
    return deletionTimestamp !== undefined && finalizers.includes(FOREGROUND) ? 'waiting' : 'solid';
  }

  async #afterDependents(node: GraphNode, client: ResourceClient, live: KubeObject): Promise<void> {
    if (!(live.metadata.finalizers ?? []).includes(FOREGROUND)) return;
    const blocking = blockingDependents(node);
    if (blocking.length === 0) return this.#dropFinalizer(client, node, FOREGROUND);
    for (const dependent of blocking) if (!dependent.deletingDependents) this.#queue.add(dependent.uid);
  }

  async #dropFinalizer(client: ResourceClient, node: GraphNode, finalizer: string): Promise<void> {
    const { namespace, name, uid } = node;
    const live = await orNull(client.get(namespace, name));
    if (live === null || live.metadata.uid !== uid) return;
    const { finalizers = [] } = live.metadata;
    if (!finalizers.includes(finalizer)) return;
    const metadata = { finalizers: finalizers.filter((each) => each !== finalizer) };
    await patchSeen(client, live, 'merge', { metadata }, { ifUnchanged: true });
  }

  async #keepOwners(client: ResourceClient, live: KubeObject, keep: (ref: OwnerReference) => boolean): Promise<void> {
    const refs = live.metadata.ownerReferences ?? [];
    const kept = refs.filter(keep);
    if (kept.length < refs.length) await this.#patchOwners(client, live, kept);
  }

  /**
   * Replaces the owner references by a merge patch, which custom resources support, too. The resourceVersion protects
   * changes that others made to the list.
   */
  async #patchOwners(client: ResourceClient, live: KubeObject, refs: readonly OwnerReference[]): Promise<void> {
    await patchSeen(client, live, 'merge', { metadata: { ownerReferences: refs } }, { ifUnchanged: true });
  }

  async #clientOf(node: GraphNode): Promise<ResourceClient> {
    return this.#context.client.resource((await this.#resource(node.apiVersion, node.kind)).gvr);
  }

  /**
   * Returns the real namespace: an owner known only by reference has that of its dependent, even if it is
   * cluster-scoped.
   */
  #namespaceOf({ apiVersion, kind, namespace }: Identity): string {
    return this.monitors.resourceOf(apiVersion, kind)?.namespaced === true ? namespace : '';
  }

  async #resource(apiVersion: string, kind: string) {
    const known = this.monitors.resourceOf(apiVersion, kind);
    if (known !== undefined) return known;
    await this.monitors.refresh();
    const found = this.monitors.resourceOf(apiVersion, kind);
    // An unknown kind does not mean that the owner is absent: its API server may be unavailable.
    if (found === undefined) throw new Error(`no resource of kind ${kind} in ${apiVersion}`);
    return found;
  }
}

function remember(keys: Set<string>, key: string): void {
  keys.add(key);
  if (keys.size > REMEMBERED_MAX) keys.delete(keys.values().next().value as string);
}

function absentKey(of: { apiVersion: string; kind: string; name: string; uid: string }, namespace: string): string {
  return [of.uid, of.apiVersion, of.kind, namespace, of.name].join('|');
}

function referenceTo({ apiVersion, kind, namespace, name, uid }: GraphNode): KubeObject {
  return { apiVersion, kind, metadata: { ...(namespace === '' ? {} : { namespace }), name, uid } };
}
