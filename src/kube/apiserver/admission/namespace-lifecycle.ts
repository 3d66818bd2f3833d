/**
 * Refuses to create objects in a namespace that does not exist or is being deleted, and to delete the system
 * namespaces.
 */

import type { ResourceName } from '../../api/api-error.js';
import { conflict, forbidden, notFound } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';

const NAMESPACES = { group: '', plural: 'namespaces' };
const IMMORTAL = ['default', 'kube-system', 'kube-public'];
/** Time after a deletion during which the cache may not show it yet, so that the namespace is read live. */
const DOUBT_MS = 30_000;

export class NamespaceLifecycle implements AdmissionPlugin {
  readonly name = 'NamespaceLifecycle';
  readonly #cached: ObjectReader;
  readonly #live: ObjectReader;
  readonly #now: () => number;
  /** Namespaces deleted through this server, with the end of their DOUBT_MS. */
  readonly #doubts = new Map<string, number>();

  /** @param now returns the time in ms */
  constructor(cached: ObjectReader, live: ObjectReader, now: () => number = Date.now) {
    this.#cached = cached;
    this.#live = live;
    this.#now = now;
  }

  async admit(request: AdmissionRequest): Promise<void> {
    const { kind, operation, namespace, object: sent, oldObject } = request;
    const name = request.name || oldObject?.metadata.name || sent?.metadata?.generateName || '';
    const resource = { group: kind.group, plural: kind.plural };
    if (kind.group === '' && kind.plural === 'namespaces') {
      if (operation !== 'DELETE') return;
      if (IMMORTAL.includes(name)) throw forbidden(resource, name, 'this namespace may not be deleted');
      this.#doubt(name);
      return;
    }
    // An object can outlive a namespace that was removed by force, and its finalizers must still be removable.
    if (!kind.namespaced || namespace === '' || operation === 'DELETE' || operation === 'UPDATE') return;
    // LocalSubjectAccessReviews may ask about a namespace that does not exist.
    if (kind.plural === 'localsubjectaccessreviews') return;
    const seen = await this.#find(namespace);
    if (seen === null) throw notFound(NAMESPACES, namespace);
    if (operation !== 'CREATE') return;
    mustBeActive(seen, resource, name);
    request.guardNamespace?.({
      resourceVersion: seen.metadata.resourceVersion ?? '',
      recheck: async () => {
        const current = await this.#live.get('', 'namespaces', '', namespace);
        if (current === null) throw notFound(NAMESPACES, namespace);
        mustBeActive(current, resource, name);
        if (current.metadata.uid === seen.metadata.uid) return current.metadata.resourceVersion ?? '';
        // The object was admitted by the labels and quotas of a namespace that is gone.
        throw conflict(resource, name, `the namespace ${namespace} was deleted and created again; please try again`);
      },
    });
  }

  /** Reads a namespace live if the cache may miss its deletion. */
  #find(namespace: string): Promise<KubeObject | null> {
    return (this.#isInDoubt(namespace) ? this.#live : this.#cached).get('', 'namespaces', '', namespace);
  }

  #doubt(name: string): void {
    const now = this.#now();
    for (const [other, until] of this.#doubts) if (until <= now) this.#doubts.delete(other);
    this.#doubts.set(name, now + DOUBT_MS);
  }

  #isInDoubt(name: string): boolean {
    const until = this.#doubts.get(name);
    return until !== undefined && until > this.#now();
  }
}

/** @throws ApiError 403 for the new object with this name */
function mustBeActive({ metadata, status }: KubeObject, resource: ResourceName, name: string): void {
  if (status?.phase !== 'Terminating' && metadata.deletionTimestamp === undefined) return;
  const why = `unable to create new content in namespace ${metadata.name} because it is being terminated`;
  const message = `namespace ${metadata.name} is being terminated`;
  throw forbidden(resource, name, why, [{ reason: 'NamespaceTerminating', message, field: 'metadata.namespace' }]);
}
