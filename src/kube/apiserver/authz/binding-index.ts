/** Finds the bindings of a user without reading all of them at every request. */

import type { RoleBinding, Subject } from '../../api/api-types.js';
import type { UserInfo } from '../../api/request.js';
import { serviceAccountOf } from '../authn/service-account.js';
import type { WatchedRbac } from './rbac-source.js';

export interface Match {
  readonly binding: RoleBinding;
  /** First subject of the binding that matches the user. */
  readonly subject: Subject;
}

/** Index of bindings by subject. A changed binding costs only its own subjects. */
export class BindingIndex {
  /** By namespace ('' for cluster role bindings), subject, and name of the binding. */
  readonly #byNamespace = new Map<string, Map<string, Map<string, Match>>>();

  constructor(source: WatchedRbac) {
    source.onBinding((binding, old) => {
      if (old !== null) this.#remove(old, binding);
      if (binding !== null) this.#add(binding);
    });
  }

  /** @param namespace '' for the cluster role bindings */
  *matches(user: UserInfo, namespace: string): Generator<Match> {
    const bySubject = this.#byNamespace.get(namespace);
    if (bySubject === undefined) return;
    yield* bySubject.get(`User ${user.username}`)?.values() ?? [];
    for (const group of user.groups) yield* bySubject.get(`Group ${group}`)?.values() ?? [];
    const account = serviceAccountOf(user.username);
    if (account !== null) yield* bySubject.get(accountKey(account.namespace, account.name))?.values() ?? [];
  }

  #add(binding: RoleBinding): void {
    const { namespace = '', name = '' } = binding.metadata;
    let bySubject = this.#byNamespace.get(namespace);
    if (bySubject === undefined) this.#byNamespace.set(namespace, (bySubject = new Map()));
    for (const subject of binding.subjects ?? []) {
      const key = keyOf(subject, namespace);
      let matches = bySubject.get(key);
      if (matches === undefined) bySubject.set(key, (matches = new Map()));
      if (matches.get(name)?.binding !== binding) matches.set(name, { binding, subject });
    }
  }

  /** @param next the new version of the binding, or null: entries of its subjects stay */
  #remove(binding: RoleBinding, next: RoleBinding | null): void {
    const { namespace = '', name = '' } = binding.metadata;
    const bySubject = this.#byNamespace.get(namespace);
    const kept = new Set((next?.subjects ?? []).map((subject) => keyOf(subject, namespace)));
    for (const subject of binding.subjects ?? []) {
      const key = keyOf(subject, namespace);
      const matches = bySubject?.get(key);
      if (matches !== undefined && !kept.has(key) && matches.delete(name) && matches.size === 0) bySubject?.delete(key);
    }
    if (bySubject?.size === 0) this.#byNamespace.delete(namespace);
  }
}

function keyOf({ kind, name, namespace }: Subject, home: string): string {
  return kind === 'ServiceAccount' ? accountKey(namespace || home, name) : `${kind} ${name}`;
}

function accountKey(namespace: string, name: string): string {
  return `ServiceAccount ${namespace}/${name}`;
}
