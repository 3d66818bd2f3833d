/** Objects that others own by selector, such as the pods of ReplicaSets. */

import type { KubeObject } from '../api/object.js';
import type { LabelSelector } from '../api/selectors/label-selector.js';
import { labelSelectorOf, matchesLabels } from '../api/selectors/label-selector.js';
import type { ControllerContext, Expectations, Informer, Source } from '../kit/index.js';
import { claim, controllerOf, isControlledBy, keyOf, orNull } from '../kit/index.js';
import type { Failures } from './failures.js';
import { semanticallyEqual } from './semantic-equality.js';

export interface ChildrenOptions<O extends KubeObject = KubeObject, C extends KubeObject = KubeObject> {
  readonly children: Informer<C>;
  readonly owners: Informer<O>;
  /** Kind of the owners. */
  readonly kind: string;
  /** Default: `spec.selector`. */
  selector?(owner: O): LabelSelector;
  /** Leaves out children that do not count, such as pods that have ended. */
  counts?(child: C): boolean;
  /** Told of each child that appears, and of each whose deletion has begun. */
  readonly expectations?: Expectations;
}

const ORPHANS = 'orphans';

/** Queues the owners of a changed child: its controller or, for an orphan, every owner whose selector matches it. */
export class Children<O extends KubeObject = KubeObject, C extends KubeObject = KubeObject> implements Source {
  readonly #context: ControllerContext;
  readonly #options: ChildrenOptions<O, C>;

  constructor(context: ControllerContext, options: ChildrenOptions<O, C>) {
    this.#context = context;
    this.#options = options;
    options.children.addIndex(ORPHANS, (child) =>
      controllerOf(child) === undefined ? [child.metadata.namespace ?? ''] : [],
    );
  }

  whenSynced(): Promise<void> {
    return this.#options.children.whenSynced();
  }

  /** Returns the children that an owner has or may adopt. The objects are shared: do not change them. */
  candidates({ metadata }: O): C[] {
    const { children, counts = () => true } = this.#options;
    const orphans = children.byIndex(ORPHANS, metadata.namespace ?? '');
    return [...children.byIndex('owner', metadata.uid ?? ''), ...orphans].filter(counts);
  }

  /**
   * Returns the owner's children. Adopts matching orphans, and releases children that its selector no longer matches.
   * An orphan whose adoption has failed counts as a child: the next attempt adopts it, so it must not be replaced.
   * @param isMember further condition for a child, besides the selector
   */
  async claim(owner: O, failures: Failures, isMember: (child: C) => boolean = () => true): Promise<C[]> {
    const { client } = this.#context;
    const { children, owners } = this.#options;
    const { namespace = '', name = '' } = owner.metadata;
    const matches = (child: C): boolean => this.#matches(owner, child) && isMember(child);
    const childClient = client.resource(children.gvr);
    let liveOwner: Promise<O> | undefined;
    const readOwner = () => (liveOwner ??= client.resource(owners.gvr).get(namespace, name));
    const claimed: C[] = [];
    for (const child of this.candidates(owner)) {
      const isWanted = matches(child);
      const isSettled = isWanted === isControlledBy(child, owner);
      const written = isSettled
        ? undefined
        : await failures.keep(claim({ owner, children: [child], matches, childClient, readOwner }));
      claimed.push(...(written ?? (isWanted ? [child] : [])));
    }
    // An owner that could not be read may be gone, and then the orphans are not its children.
    if (liveOwner !== undefined) await orNull(liveOwner);
    return claimed;
  }

  follow(add: (ownerKey: string) => void): () => void {
    const { children, owners, expectations } = this.#options;
    const addMatching = (child: C): void => {
      for (const owner of owners.list(child.metadata.namespace ?? '')) {
        if (this.#matches(owner, child)) add(keyOf(owner));
      }
    };
    const removed = (child: C): void => {
      const key = this.#ownerKeyOf(child);
      if (key === undefined) return;
      expectations?.deleted(key, keyOf(child));
      add(key);
    };
    return children.onChange({
      add: (child) => {
        // A controller that has just started also sees pods whose deletion began before.
        if (child.metadata.deletionTimestamp !== undefined) return removed(child);
        const key = this.#ownerKeyOf(child);
        if (key !== undefined) {
          expectations?.added(key);
          add(key);
        } else if (controllerOf(child) === undefined) addMatching(child);
      },
      update: (old, child) => {
        if (old.metadata.resourceVersion === child.metadata.resourceVersion) return;
        const hasMoved = controllerOf(old)?.uid !== controllerOf(child)?.uid;
        const before = hasMoved ? this.#ownerKeyOf(old) : undefined;
        if (before !== undefined) add(before);
        if (child.metadata.deletionTimestamp !== undefined) return removed(child);
        const key = this.#ownerKeyOf(child);
        if (key !== undefined) return add(key);
        if (controllerOf(child) !== undefined) return;
        if (hasMoved || !semanticallyEqual(old.metadata.labels, child.metadata.labels)) addMatching(child);
      },
      delete: removed,
    });
  }

  #matches(owner: O, child: C): boolean {
    const { selector = ({ spec }: O) => labelSelectorOf(spec?.selector) } = this.#options;
    return matchesLabels(selector(owner), child.metadata.labels);
  }

  #ownerKeyOf(child: C): string | undefined {
    const ref = controllerOf(child);
    if (ref?.kind !== this.#options.kind) return undefined;
    const owner = this.#options.owners.get(child.metadata.namespace ?? '', ref.name);
    return owner?.metadata.uid === ref.uid ? keyOf(owner) : undefined;
  }
}
