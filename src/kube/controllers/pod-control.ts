/** Creates and deletes pods for an owner, and reports this in Events. */

import type { Pod, PodTemplateSpec } from '../api/api-types.js';
import type { KubeObject } from '../api/object.js';
import type { ControllerContext, Draft, EventRecorder, Informer, ResourceClient, Source } from '../kit/index.js';
import { controllerRef, Expectations, isNamespaceTerminating, keyOf, on, PODS } from '../kit/index.js';
import type { Failures } from './failures.js';
import { tryAll } from './failures.js';
import { Rejections } from './rejections.js';
import { deleteSeen } from './seen-objects.js';

/** An informer that lists again never reports a pod that came and went meanwhile, so an owner that waits for pods also polls. */
export const RECHECK_MS = 60_000;

export interface PodChanges {
  readonly create: readonly Draft<Pod>[];
  readonly remove: readonly Pod[];
  /** Returns what sets a pod apart, such as its node. Default: the pods are all alike. */
  readonly placeOf?: (pod: Draft<Pod>) => string;
  readonly beforeDelete?: (pod: Pod) => Promise<void>;
}

export class PodControl {
  readonly recorder: EventRecorder;
  /** Pods that `change` created or deleted, and the informer does not show yet. By key of the owner. */
  readonly expectations: Expectations;
  readonly rejections = new Rejections();
  readonly #client: ResourceClient<Pod>;

  constructor(context: ControllerContext, recorder: EventRecorder) {
    this.#client = context.client.resource(PODS);
    this.expectations = new Expectations(context.clock);
    this.recorder = recorder;
  }

  /** Queues changed owners, and expects nothing more of deleted ones: a new one may get the same name. */
  ownersFrom(owners: Informer): Source {
    return on(owners, (owner, { isDeleted }) => {
      if (isDeleted) {
        this.expectations.forget(keyOf(owner));
        this.rejections.forget(keyOf(owner));
      }
      return [keyOf(owner)];
    });
  }

  /** Creates and deletes many pods, and expects that the informer will show it. @returns the numbers of successes */
  async change(
    owner: KubeObject,
    { create, remove, placeOf = () => '', beforeDelete }: PodChanges,
    failures: Failures,
  ): Promise<{ readonly created: number; readonly removed: number }> {
    if (create.length + remove.length === 0) return { created: 0, removed: 0 };
    const key = keyOf(owner);
    this.expectations.expect(key, create.length, remove.map(keyOf));
    let removed = 0;
    const removeOne = async (pod: Pod): Promise<void> => {
      let isGoing = false;
      try {
        await beforeDelete?.(pod);
        isGoing = await this.delete(owner, pod);
        removed++;
      } finally {
        if (!isGoing) this.expectations.deleted(key, keyOf(pod));
      }
    };
    const removals = failures.keep(tryAll(remove, (pod) => this.rejections.note(key, placeOf(pod), removeOne(pod))));
    let vain = 0;
    const createOne = async (pod: Draft<Pod>): Promise<void> => {
      if ((await this.create(owner, pod)) === null) vain++;
    };
    const created = await this.rejections.write(key, create, placeOf, createOne, failures);
    // Pods that failed or were not tried will not appear, nor those refused by a namespace that is being deleted.
    this.expectations.added(key, create.length - created + vain);
    await removals;
    return { created, removed };
  }

  /**
   * @returns null if the namespace is being deleted and the pod is not needed
   * @throws the server's error, after an Event on the owner
   */
  async create(owner: KubeObject, pod: Draft<Pod>): Promise<Pod | null> {
    try {
      const made = await this.#client.create(owner.metadata.namespace ?? '', pod);
      this.recorder.event(owner, 'Normal', 'SuccessfulCreate', `Created pod: ${made.metadata.name}`);
      return made;
    } catch (err) {
      if (isNamespaceTerminating(err)) return null;
      this.recorder.event(owner, 'Warning', 'FailedCreate', `Error creating: ${(err as Error).message}`);
      throw err;
    }
  }

  /** @returns false if the pod was gone already */
  async delete(owner: KubeObject, pod: Pod): Promise<boolean> {
    try {
      const wasThere = await deleteSeen(this.#client, pod);
      if (wasThere) this.recorder.event(owner, 'Normal', 'SuccessfulDelete', `Deleted pod: ${pod.metadata.name}`);
      return wasThere;
    } catch (err) {
      this.recorder.event(owner, 'Warning', 'FailedDelete', `Error deleting: ${(err as Error).message}`);
      throw err;
    }
  }
}

/** Makes a pod from a template. Its name begins with the owner's. */
export function podOfTemplate(owner: KubeObject, template: PodTemplateSpec): Draft<Pod> {
  const { labels, annotations, finalizers } = template?.metadata ?? {};
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      generateName: `${owner.metadata.name}-`,
      namespace: owner.metadata.namespace ?? '',
      labels: { ...labels },
      ...(annotations === undefined ? {} : { annotations: { ...annotations } }),
      ...(finalizers === undefined ? {} : { finalizers: [...finalizers] }),
      ownerReferences: [controllerRef(owner)],
    },
    spec: structuredClone(template?.spec),
  };
}
