/** Creates and deletes pods for an owner, and reports this in Events. */

import type { Pod, PodTemplateSpec } from '../api/api-types.js';
import type { KubeObject } from '../api/object.js';
import type { ControllerContext, Draft, EventRecorder, Informer, ResourceClient, Source } from '../kit/index.js';
import {
  controllerRef,
  Expectations,
  isConflict,
  isNamespaceTerminating,
  isNotFound,
  keyOf,
  on,
  PODS,
  slowStart,
} from '../kit/index.js';

/** An informer that lists again never reports a pod that came and went meanwhile, so an owner that waits for pods also polls. */
export const RECHECK_MS = 60_000;

export class PodControl {
  readonly recorder: EventRecorder;
  /** Pods that `change` created or deleted, and the informer does not show yet. By key of the owner. */
  readonly expectations: Expectations;
  readonly #client: ResourceClient<Pod>;

  constructor(context: ControllerContext, recorder: EventRecorder) {
    this.#client = context.client.resource(PODS);
    this.expectations = new Expectations(context.clock);
    this.recorder = recorder;
  }

  /** Queues changed owners, and expects nothing more of deleted ones: a new one may get the same name. */
  ownersFrom(owners: Informer): Source {
    return on(owners, (owner, { isDeleted }) => {
      if (isDeleted) this.expectations.forget(keyOf(owner));
      return [keyOf(owner)];
    });
  }

  /** Creates and deletes many pods, and expects that the informer will show it. */
  async change(
    owner: KubeObject,
    create: readonly Draft<Pod>[],
    remove: readonly Pod[],
    beforeDelete?: (pod: Pod) => Promise<void>,
  ): Promise<{ readonly created: number /** First one, or null. */; readonly error: Error | null }> {
    if (create.length + remove.length === 0) return { created: 0, error: null };
    const key = keyOf(owner);
    this.expectations.expect(key, create.length, remove.map(keyOf));
    const removals = Promise.allSettled(
      remove.map(async (pod) => {
        let isGoing = false;
        try {
          await beforeDelete?.(pod);
          isGoing = await this.delete(owner, pod);
        } finally {
          if (!isGoing) this.expectations.deleted(key, keyOf(pod));
        }
      }),
    );
    let vain = 0;
    const { done, error } = await slowStart(create.length, async (i) => {
      if ((await this.create(owner, create[i]!)) === null) vain++;
    });
    // Pods that failed or were not tried will not appear, nor those refused by a namespace that is being deleted.
    this.expectations.added(key, create.length - done + vain);
    const failed = (await removals).find((result) => result.status === 'rejected');
    return { created: done, error: (error ?? failed?.reason ?? null) as Error | null };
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

  /** Deletes the pod with this uid, never another of the same name. @returns false if it was already gone */
  async delete(owner: KubeObject, pod: Pod): Promise<boolean> {
    const { namespace = '', name = '', uid = '' } = pod.metadata;
    try {
      await this.#client.delete(namespace, name, { preconditions: { uid } });
      this.recorder.event(owner, 'Normal', 'SuccessfulDelete', `Deleted pod: ${name}`);
      return true;
    } catch (err) {
      // On a conflict another pod has the name: this one is gone as well.
      if (isNotFound(err) || isConflict(err)) return false;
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
