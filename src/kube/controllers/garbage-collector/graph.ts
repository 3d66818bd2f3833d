/**
 * Graph of owners and dependents over all resources, by uid. Watches feed it, and it reports objects that need a check.
 * Owners that were referenced but not seen yet are in the graph with `observed: false`, because watches of different
 * resources have no common order.
 */
import type { KubeObject, OwnerReference } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';

export const FOREGROUND = 'foregroundDeletion';
export const ORPHAN = 'orphan';

export interface Identity {
  readonly uid: string;
  apiVersion: string;
  kind: string;
  /** For an owner not observed yet, the namespace of its dependent, even if the owner is cluster-scoped. */
  namespace: string;
  name: string;
}

export interface GraphNode extends Identity {
  observed: boolean;
  beingDeleted: boolean;
  /** True in foreground deletion: the object is deleted after its dependents. */
  deletingDependents: boolean;
  owners: readonly OwnerReference[];
  /** Uids of owners that are known to be deleted. They cannot be looked up once their kind is no longer served. */
  deletedOwners: readonly string[];
  readonly dependents: Set<GraphNode>;
}

export interface GraphListener {
  /** The object may have lost its owners: decide whether to delete it. */
  check(node: GraphNode): void;
  /** The object is being deleted, but its dependents stay: orphan them. */
  orphan(node: GraphNode): void;
  /** The dependent names an owner in another namespace. */
  invalidOwner(dependent: GraphNode, ref: OwnerReference): void;
}

export class OwnerGraph {
  readonly #nodes = new Map<string, GraphNode>();
  readonly #listener: GraphListener;

  constructor(listener: GraphListener) {
    this.#listener = listener;
  }

  get size(): number {
    return this.#nodes.size;
  }

  get(uid: string): GraphNode | undefined {
    return this.#nodes.get(uid);
  }

  /** Adds or updates an object. */
  put(object: KubeObject): void {
    const { uid = '', ownerReferences = [] } = object.metadata;
    if (uid === '') return;
    let node = this.#nodes.get(uid);
    if (node === undefined) {
      node = { ...identityOf(object), observed: true, beingDeleted: false, deletingDependents: false, ...none() };
      this.#nodes.set(uid, node);
    } else if (!node.observed) {
      Object.assign(node, identityOf(object), { observed: true });
      // Dependents that named it differently mean another object.
      for (const dependent of node.dependents) {
        if (this.#misnames(dependent, node)) this.#listener.check(dependent);
      }
    }
    this.#setOwners(node, ownerReferences);
    this.#transit(node, object);
  }

  /**
   * Reports that the live object does not exist. If it was never observed, other dependents may name another object
   * with the same uid: then the node stays and takes that identity.
   * @param isAbsent whether an identity is already known not to exist
   */
  absent(uid: string, isAbsent: (identity: Identity) => boolean): void {
    const node = this.#nodes.get(uid);
    if (node === undefined || node.observed) return this.remove(uid);
    for (const dependent of node.dependents) {
      const ref = dependent.owners.find((owner) => owner.uid === uid);
      if (ref === undefined) continue;
      const { apiVersion, kind, name } = ref;
      const other = { uid, apiVersion, kind, name, namespace: dependent.namespace };
      if (isAbsent(other)) continue;
      Object.assign(node, other);
      for (const each of node.dependents) if (each !== dependent) this.#listener.check(each);
      this.#listener.check(node);
      return;
    }
    this.remove(uid);
  }

  /** Removes a deleted object. */
  remove(uid: string): void {
    const node = this.#nodes.get(uid);
    if (node === undefined) return;
    this.#nodes.delete(uid);
    for (const ref of node.owners) this.#leave(node, ref);
    for (const dependent of node.dependents) {
      const isInScope = node.namespace === '' || node.namespace === dependent.namespace;
      if (node.observed && isInScope) dependent.deletedOwners = [...dependent.deletedOwners, uid];
      this.#listener.check(dependent);
    }
    for (const { uid: owner } of node.owners) {
      const above = this.#nodes.get(owner);
      if (above?.deletingDependents === true) this.#listener.check(above);
    }
  }

  #setOwners(node: GraphNode, refs: readonly OwnerReference[]): void {
    const before = node.owners;
    if (sameRefs(before, refs)) return;
    node.owners = refs;
    const now = new Map(refs.map((ref) => [ref.uid, ref]));
    node.deletedOwners = node.deletedOwners.filter((uid) => now.has(uid));
    const old = new Map(before.map((ref) => [ref.uid, ref]));
    for (const ref of before) {
      const after = now.get(ref.uid);
      if (after === undefined) this.#leave(node, ref);
      const unblocked = ref.blockOwnerDeletion === true && after?.blockOwnerDeletion !== true;
      const owner = this.#nodes.get(ref.uid);
      if (unblocked && owner?.deletingDependents === true) this.#listener.check(owner);
    }
    let doubtful = false;
    for (const ref of now.values()) {
      const known = old.get(ref.uid);
      if (known !== undefined && known.name === ref.name && known.kind === ref.kind) continue;
      if (this.#enter(node, ref)) doubtful = true;
    }
    if (doubtful) this.#listener.check(node);
  }

  /** @returns whether the reference does not match the owner with its uid */
  #enter(node: GraphNode, ref: OwnerReference): boolean {
    let owner = this.#nodes.get(ref.uid);
    if (owner === undefined) {
      const { apiVersion, kind, name, uid } = ref;
      const identity = { uid, apiVersion, kind, name, namespace: node.namespace };
      owner = { ...identity, observed: false, beingDeleted: false, deletingDependents: false, ...none() };
      this.#nodes.set(uid, owner);
      owner.dependents.add(node);
      this.#listener.check(owner);
      return false;
    }
    owner.dependents.add(node);
    // Added after its owner's foreground deletion began, so it was not checked then.
    if (owner.deletingDependents) this.#listener.check(node);
    return this.#misnames(node, owner);
  }

  #leave(node: GraphNode, ref: OwnerReference): void {
    const owner = this.#nodes.get(ref.uid);
    if (owner === undefined) return;
    owner.dependents.delete(node);
    if (!owner.observed && owner.dependents.size === 0) this.#nodes.delete(owner.uid);
  }

  #misnames(dependent: GraphNode, owner: GraphNode): boolean {
    const ref = dependent.owners.find(({ uid }) => uid === owner.uid);
    if (ref === undefined) return false;
    if (owner.namespace !== '' && owner.namespace !== dependent.namespace) {
      if (owner.observed) this.#listener.invalidOwner(dependent, ref);
      return true;
    }
    const group = (apiVersion: string) => parseApiVersion(apiVersion).group;
    return ref.name !== owner.name || ref.kind !== owner.kind || group(ref.apiVersion) !== group(owner.apiVersion);
  }

  #transit(node: GraphNode, { metadata }: KubeObject): void {
    const { deletionTimestamp, finalizers = [] } = metadata;
    if (deletionTimestamp === undefined) return;
    const wasWaiting = node.deletingDependents;
    node.beingDeleted = true;
    // A second deletion may change the propagation policy.
    node.deletingDependents = finalizers.includes(FOREGROUND);
    if (finalizers.includes(ORPHAN)) return this.#listener.orphan(node);
    if (wasWaiting || !node.deletingDependents) return;
    for (const dependent of node.dependents) this.#listener.check(dependent);
    this.#listener.check(node);
  }
}

function identityOf(object: KubeObject): Identity {
  const { uid = '', name = '', namespace = '' } = object.metadata;
  return { uid, apiVersion: object.apiVersion, kind: object.kind, namespace, name };
}

function none(): Pick<GraphNode, 'owners' | 'deletedOwners' | 'dependents'> {
  return { owners: [], deletedOwners: [], dependents: new Set() };
}

function sameRefs(a: readonly OwnerReference[], b: readonly OwnerReference[]): boolean {
  return (
    a.length === b.length &&
    a.every((ref, i) => {
      const other = b[i]!;
      return (
        ref.uid === other.uid &&
        ref.name === other.name &&
        ref.kind === other.kind &&
        ref.apiVersion === other.apiVersion &&
        ref.blockOwnerDeletion === other.blockOwnerDeletion
      );
    })
  );
}

/** Returns the dependents that block the foreground deletion of their owner. */
export function blockingDependents(node: GraphNode): GraphNode[] {
  return [...node.dependents].filter((dependent) =>
    dependent.owners.some(({ uid, blockOwnerDeletion }) => uid === node.uid && blockOwnerDeletion === true),
  );
}
