import type { Deployment, DeploymentStatus, Pod, ReplicaSet } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';
import type { EventRecorder, KubeClock, ResourceClient } from '../../kit/index.js';
import {
  ApiStatusError,
  controllerOf,
  isAlreadyExists,
  isConflict,
  isNamespaceTerminating,
  isNotFound,
} from '../../kit/index.js';
import type { Failures } from '../failures.js';
import { tryAll } from '../failures.js';
import { sameTemplate } from '../pod-template-hash.js';
import { isFinished } from '../pods.js';
import { deleteSeen } from '../seen-objects.js';
import { sameStatus, semanticallyEqual } from '../semantic-equality.js';
import { countedStatus, hasDeadline, isComplete, rolloutStatus, setCondition } from './conditions.js';
import { availableOf, DESIRED_REPLICAS, isRolling, numberIn, REVISION, replicasOf } from './numbers.js';
import { shares } from './proportions.js';
import { newSize, oldSizes } from './rolling.js';
import {
  findNewSet,
  highestRevision,
  isScaled,
  newSetAnnotations,
  newSetOf,
  sizeAnnotations,
  surplus,
} from './sets.js';

export interface RolloutParts {
  readonly deployments: ResourceClient<Deployment>;
  readonly sets: ResourceClient<ReplicaSet>;
  readonly clock: KubeClock;
  readonly recorder: EventRecorder;
  /** Returns the pods of a set, in any state. */
  readonly podsOf: (set: ReplicaSet) => readonly Pod[];
}

/** Sync of one Deployment. Keeps the objects that it has written, so that each step sees the one before. */
export class Rollout {
  readonly #parts: RolloutParts;
  #deployment: Deployment;
  /** All its sets, including the new one. */
  #sets: ReplicaSet[];
  readonly #failures: Failures;
  /** After a failed write of the Deployment, a later status would lack its conditions. */
  #isWritable = true;

  constructor(parts: RolloutParts, deployment: Deployment, sets: readonly ReplicaSet[], failures: Failures) {
    this.#failures = failures;
    this.#parts = parts;
    this.#deployment = deployment;
    this.#sets = [...sets];
  }

  /** @returns the Deployment as last written */
  async run(): Promise<Deployment> {
    const { spec, metadata } = this.#deployment;
    if (metadata.deletionTimestamp !== undefined) await this.#updateCounts();
    else {
      await this.#notePause();
      if (spec?.paused === true || isScaled(this.#deployment, this.#sets)) await this.#resize();
      else if (isRolling(this.#deployment)) await this.#roll();
      else await this.#recreate();
    }
    return this.#deployment;
  }

  get #newSet(): ReplicaSet | undefined {
    return findNewSet(this.#deployment, this.#sets);
  }

  get #oldSets(): ReplicaSet[] {
    const newSet = this.#newSet;
    return this.#sets.filter((set) => set !== newSet);
  }

  async #roll(): Promise<void> {
    const newSet = await this.#provideNewSet();
    if (newSet === undefined) return;
    const size = newSize(this.#deployment, this.#sets, replicasOf(newSet));
    // Either grow or shrink in one sync, so that old pods go only when the effect of the new ones is known.
    if (!(await this.#scale(newSet, size))) {
      const sizes = oldSizes(this.#deployment, newSet, this.#oldSets);
      for (const [set, wanted] of sizes) await this.#scale(set, wanted);
      if (sizes.size === 0 && isComplete(this.#deployment, this.#deployment.status)) await this.#forget();
    }
    await this.#updateRolloutStatus();
  }

  async #recreate(): Promise<void> {
    await this.#noteRevision();
    let scaled = false;
    for (const set of this.#oldSets) scaled = (await this.#scale(set, 0)) || scaled;
    // Terminating pods count too: new ones might need what they hold.
    const stopping = this.#oldSets.some(
      (set) => (set.status.replicas ?? 0) > 0 || this.#parts.podsOf(set).some((pod) => !isFinished(pod)),
    );
    if (!scaled && !stopping) {
      const newSet = await this.#provideNewSet();
      if (newSet === undefined) return;
      await this.#scale(newSet, replicasOf(this.#deployment));
      if (isComplete(this.#deployment, this.#deployment.status)) await this.#forget();
    }
    await this.#updateRolloutStatus();
  }

  /** Adjusts the sets of a scaled or paused Deployment, without advancing the rollout. */
  async #resize(): Promise<void> {
    await this.#noteRevision();
    const newSet = this.#newSet;
    const oldSets = this.#oldSets;
    const active = this.#sets.filter((set) => replicasOf(set) > 0);
    const replicas = replicasOf(this.#deployment);
    const only = active.length === 1 ? active[0] : active.length === 0 ? (newSet ?? latest(oldSets)) : undefined;
    if (only !== undefined) await this.#scale(only, replicas);
    else if (newSet !== undefined && isSaturated(newSet, replicas)) {
      for (const set of oldSets) await this.#scale(set, 0);
    } else if (isRolling(this.#deployment)) {
      for (const [set, size] of shares(this.#deployment, active)) await this.#scale(set, size);
    }
    if (this.#deployment.spec.paused === true) await this.#forget();
    await this.#updateCounts();
  }

  /** Records a pause in the condition Progressing. The deadline stops with it, and starts anew afterwards. */
  async #notePause(): Promise<void> {
    if (!hasDeadline(this.#deployment)) return;
    const progressing = conditionOf(this.#deployment, 'Progressing');
    if (progressing?.reason === 'ProgressDeadlineExceeded') return;
    const noted = progressing?.reason === 'DeploymentPaused';
    const paused = this.#deployment.spec.paused === true;
    if (paused === noted) return;
    await this.#updateProgress(
      paused
        ? ['Unknown', 'DeploymentPaused', 'Deployment is paused']
        : ['Unknown', 'DeploymentResumed', 'Deployment is resumed'],
    );
  }

  /** Gives the new set, if it exists, the highest revision and the Deployment's annotations. */
  async #noteRevision(): Promise<ReplicaSet | undefined> {
    const found = this.#newSet;
    if (found === undefined) return undefined;
    const revision = highestRevision(this.#oldSets) + 1n;
    const annotations = newSetAnnotations(this.#deployment, found, revision);
    const minReadySeconds = this.#deployment.spec.minReadySeconds ?? 0;
    let set = found;
    if (
      !semanticallyEqual(annotations, found.metadata.annotations ?? {}) ||
      minReadySeconds !== (found.spec.minReadySeconds ?? 0)
    ) {
      const changed = {
        ...found,
        metadata: { ...found.metadata, annotations },
        spec: { ...found.spec, minReadySeconds },
      };
      set = (await this.#writeSet(found, changed)) ?? found;
    }
    const known = conditionOf(this.#deployment, 'Progressing') !== undefined;
    const news: EventText | null =
      known || !hasDeadline(this.#deployment)
        ? null
        : ['True', 'FoundNewReplicaSet', `Found new replica set "${set.metadata.name}"`];
    await this.#updateProgress(news, set.metadata.annotations?.[REVISION]);
    return set;
  }

  /** @returns undefined if the namespace is being deleted */
  async #provideNewSet(): Promise<ReplicaSet | undefined> {
    const found = await this.#noteRevision();
    if (found !== undefined) return found;
    const { sets: client, recorder } = this.#parts;
    const { namespace = '', uid } = this.#deployment.metadata;
    const collisions = this.#deployment.status.collisionCount;
    const draft = newSetOf(this.#deployment, collisions);
    draft.spec.replicas = newSize(this.#deployment, this.#sets, 0);
    const revision = highestRevision(this.#sets) + 1n;
    draft.metadata.annotations = {
      ...newSetAnnotations(this.#deployment, draft, revision),
      ...sizeAnnotations(this.#deployment),
    };
    let made: ReplicaSet;
    let mine = false;
    try {
      made = await client.create(namespace, draft);
    } catch (err) {
      if (isNamespaceTerminating(err)) return undefined;
      if (!isAlreadyExists(err)) {
        const message = `Failed to create new replica set "${draft.metadata.name}": ${(err as Error).message}`;
        if (hasDeadline(this.#deployment)) await this.#updateProgress(['False', 'ReplicaSetCreateError', message]);
        recorder.event(this.#deployment, 'Warning', 'ReplicaSetCreateError', message);
        throw err;
      }
      made = await client.get(namespace, draft.metadata.name ?? '');
      mine = controllerOf(made)?.uid === uid && sameTemplate(made.spec.template, this.#deployment.spec.template);
      if (!mine) {
        // Another set has this name: the next attempt uses another hash.
        const status = { ...this.#deployment.status, collisionCount: (collisions ?? 0) + 1 };
        await this.#writeStatus(status);
        throw new ApiStatusError(409, 'Conflict', (err as Error).message);
      }
    }
    this.#sets.push(made);
    const { name } = made.metadata;
    if (!mine && replicasOf(made) > 0) {
      const message = `Scaled up replica set ${name} from 0 to ${replicasOf(made)}`;
      recorder.event(this.#deployment, 'Normal', 'ScalingReplicaSet', message);
    }
    const told = !mine && hasDeadline(this.#deployment);
    const news: EventText | null = told ? ['True', 'NewReplicaSetCreated', `Created new replica set "${name}"`] : null;
    await this.#updateProgress(news, made.metadata.annotations?.[REVISION]);
    return made;
  }

  /** @returns whether it had another size, also if the write has failed */
  async #scale(set: ReplicaSet, size: number): Promise<boolean> {
    const before = replicasOf(set);
    const wanted = sizeAnnotations(this.#deployment);
    const annotations = { ...set.metadata.annotations, ...wanted };
    // Leave empty sets unchanged.
    if (size === before && (size === 0 || semanticallyEqual(annotations, set.metadata.annotations ?? {}))) return false;
    const written = await this.#writeSet(set, {
      ...set,
      metadata: { ...set.metadata, annotations },
      spec: { ...set.spec, replicas: size },
    });
    if (size === before || written === undefined) return size !== before;
    const direction = size > before ? 'up' : 'down';
    const message = `Scaled ${direction} replica set ${set.metadata.name} from ${before} to ${size}`;
    this.#parts.recorder.event(this.#deployment, 'Normal', 'ScalingReplicaSet', message);
    return true;
  }

  /** A conflict ends the sync, whose decisions may not suit the changed object. @returns undefined after another failure */
  async #attempt<T>(write: Promise<T>): Promise<T | undefined> {
    try {
      return await write;
    } catch (err) {
      if (isConflict(err) || isNotFound(err)) throw err;
      this.#failures.add(err);
      return undefined;
    }
  }

  async #writeSet(before: ReplicaSet, changed: ReplicaSet): Promise<ReplicaSet | undefined> {
    const written = await this.#attempt(this.#parts.sets.update(changed.metadata.namespace ?? '', changed));
    this.#sets = this.#sets.map((set) => (set === before ? (written ?? set) : set));
    return written;
  }

  async #forget(): Promise<void> {
    const remove = async (set: ReplicaSet): Promise<void> => {
      await deleteSeen(this.#parts.sets, set);
      this.#sets = this.#sets.filter((other) => other !== set);
    };
    await this.#failures.keep(tryAll(surplus(this.#deployment, this.#oldSets), remove));
  }

  /** Updates the condition Progressing and the revision annotation during a sync. */
  async #updateProgress(
    news: EventText | null,
    revision = this.#deployment.metadata.annotations?.[REVISION],
  ): Promise<void> {
    const { metadata, status } = this.#deployment;
    const conditions = status.conditions ?? [];
    const told = news === null ? conditions : setCondition(conditions, 'Progressing', news, this.#parts.clock.now());
    if (semanticallyEqual(told, conditions) && revision === metadata.annotations?.[REVISION]) return;
    const annotations =
      revision === undefined ? metadata.annotations : { ...metadata.annotations, [REVISION]: revision };
    const object = { ...this.#deployment, metadata: { ...metadata, ...(annotations && { annotations }) } };
    // An update of the status subresource changes annotations, too.
    await this.#writeDeployment({ ...object, status: { ...status, conditions: told } });
  }

  async #updateCounts(): Promise<void> {
    await this.#writeStatus(countedStatus(this.#deployment, this.#newSet, this.#oldSets, this.#parts.clock.now()));
  }

  async #updateRolloutStatus(): Promise<void> {
    await this.#writeStatus(rolloutStatus(this.#deployment, this.#newSet, this.#oldSets, this.#parts.clock.now()));
  }

  async #writeStatus(status: DeploymentStatus): Promise<void> {
    if (!sameStatus(this.#deployment.status, status)) await this.#writeDeployment({ ...this.#deployment, status });
  }

  async #writeDeployment(changed: Deployment): Promise<void> {
    if (!this.#isWritable) return;
    const written = await this.#attempt(
      this.#parts.deployments.update(changed.metadata.namespace ?? '', changed, 'status'),
    );
    this.#isWritable = written !== undefined;
    this.#deployment = written ?? this.#deployment;
  }
}

type EventText = readonly [string, string, string];

function latest(sets: readonly ReplicaSet[]): ReplicaSet | undefined {
  return [...sets].sort(
    (a, b) => Date.parse(b.metadata.creationTimestamp ?? '') - Date.parse(a.metadata.creationTimestamp ?? ''),
  )[0];
}

/** Whether this set alone has all wanted replicas, and they are available. */
function isSaturated(set: ReplicaSet, replicas: number): boolean {
  return numberIn(set, DESIRED_REPLICAS) === replicas && replicasOf(set) === replicas && availableOf(set) === replicas;
}
