import type { ClusterRole, Role, RoleBinding } from '../../api/api-types.js';
import type { Kinds } from '../kinds/kind.js';
import type { Resources } from '../rest/resource.js';
import type { ChangeListener, WatchedKindOptions } from '../rest/watched-kind.js';
import { WatchedKind } from '../rest/watched-kind.js';

export const RBAC_GROUP = 'rbac.authorization.k8s.io';

/** Keeps roles and bindings in memory by a watch of each of the four kinds. */
export class WatchedRbac {
  readonly #roles: WatchedKind;
  readonly #clusterRoles: WatchedKind;
  readonly #roleBindings: WatchedKind;
  readonly #clusterRoleBindings: WatchedKind;

  constructor(kinds: Kinds, resources: Resources, options: WatchedKindOptions = {}) {
    const watched = (plural: string) => {
      const kind = kinds.findResource(RBAC_GROUP, plural);
      if (kind === undefined) throw new TypeError(`no kind ${plural}.${RBAC_GROUP}`);
      return new WatchedKind(resources.of(kind), options);
    };
    this.#roles = watched('roles');
    this.#clusterRoles = watched('clusterroles');
    this.#roleBindings = watched('rolebindings');
    this.#clusterRoleBindings = watched('clusterrolebindings');
  }

  start(): this {
    for (const kind of this.#all()) kind.start();
    return this;
  }

  stop(): void {
    for (const kind of this.#all()) kind.stop();
  }

  /** False until all roles and bindings are loaded: before that no request can be denied. */
  get synced(): boolean {
    return this.#all().every((kind) => kind.synced);
  }

  /** @returns whether everything was loaded within `ms` */
  async whenSynced(ms: number): Promise<boolean> {
    return (await Promise.all(this.#all().map((kind) => kind.whenSynced(ms)))).every((synced) => synced);
  }

  role(namespace: string, name: string): Role | undefined {
    return this.#roles.get(namespace, name) as Role | undefined;
  }
  clusterRole(name: string): ClusterRole | undefined {
    return this.#clusterRoles.get('', name) as ClusterRole | undefined;
  }
  /**
   * Reports every existing binding, then each change. Null stands for a binding that did not exist before or was
   * deleted.
   */
  onBinding(listener: (binding: RoleBinding | null, old: RoleBinding | null) => void): void {
    for (const kind of [this.#clusterRoleBindings, this.#roleBindings]) kind.onChange(listener as ChangeListener);
  }

  #all(): readonly WatchedKind[] {
    return [this.#roles, this.#clusterRoles, this.#roleBindings, this.#clusterRoleBindings];
  }
}
