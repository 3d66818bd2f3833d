import type { Pod, ReplicaSet, ReplicationController } from '../../api/api-types.js';
import type { Controller, ControllerContext, Draft, Gvr, Informer, StartController } from '../../kit/index.js';
import { controllerOf, lookUp, PODS, soonest } from '../../kit/index.js';
import type { ChildrenOptions } from '../children.js';
import { Children } from '../children.js';
import { Failures, runDuties } from '../failures.js';
import { PodControl, podOfTemplate, RECHECK_MS } from '../pod-control.js';
import { isActive, isTerminating, nextAvailable } from '../pods.js';
import { writeStatus } from '../write-status.js';
import { podsToDelete } from './deletion-order.js';
import type { Failure } from './status.js';
import { replicaStatus } from './status.js';

type AnySet = ReplicaSet | ReplicationController;

export interface ReplicasKind<T extends AnySet = AnySet> extends Pick<ChildrenOptions<T>, 'kind' | 'selector'> {
  readonly name: string;
  /** Source component of its Events. */
  readonly component: string;
  readonly gvr: Gvr<T>;
}

const WORKERS = 5;
/** Limit for pods created or deleted in one sync. */
const BURST = 500;

export function startReplicas<T extends AnySet>(kind: ReplicasKind<T>): StartController {
  return (context) => new Replicas(context, kind).run();
}

class Replicas {
  readonly #context: ControllerContext;
  readonly #kind: ReplicasKind;
  readonly #sets: Informer<AnySet>;
  readonly #pods: Informer<Pod>;
  readonly #children: Children<AnySet, Pod>;
  readonly #control: PodControl;

  constructor(context: ControllerContext, kind: ReplicasKind) {
    this.#context = context;
    this.#kind = kind;
    this.#sets = context.informers.of(kind.gvr);
    this.#pods = context.informers.of(PODS);
    this.#control = new PodControl(context, context.recorder(kind.component));
    const { expectations } = this.#control;
    const options = { ...kind, children: this.#pods, owners: this.#sets, counts: isActive, expectations };
    this.#children = new Children(context, options);
  }

  run(): Controller {
    return runDuties(this.#context, {
      name: this.#kind.name,
      sources: [this.#control.ownersFrom(this.#sets), this.#children],
      workers: WORKERS,
      sync: (key, failures) => this.#sync(key, failures),
    });
  }

  async #sync(key: string, failures: Failures): Promise<number | undefined> {
    const { clock, client } = this.#context;
    const set = lookUp(this.#sets, key);
    if (set === undefined) return undefined;
    const act = this.#control.expectations.fulfilled(key) && !isTerminating(set);
    const mine = await this.#children.claim(set, failures);
    const error = act ? await this.#scale(set, mine) : null;
    const now = clock.now();
    // While expectations are pending nothing is tried, so nothing new is known: keep the earlier failure.
    const failure = act ? failureOf(set, mine, error) : knownFailure(set);
    if (error !== null) failures.add(error);
    await failures.keep(writeStatus(client.resource(this.#kind.gvr), set, replicaStatus(set, mine, failure, now)));
    const recheck = this.#control.expectations.fulfilled(key) && act ? undefined : RECHECK_MS;
    return soonest([nextAvailable(mine, set.spec.minReadySeconds, now), recheck]);
  }

  /** @returns the first error, or null */
  async #scale(set: AnySet, mine: readonly Pod[]): Promise<Error | null> {
    const missing = replicasOf(set) - mine.length;
    const create = Array<Draft<Pod>>(Math.min(Math.max(0, missing), BURST)).fill(
      podOfTemplate(set, set.spec.template!),
    );
    const now = this.#context.clock.now();
    const remove = missing < 0 ? podsToDelete(mine, this.#family(set), Math.min(-missing, BURST), now) : [];
    const failures = new Failures();
    await this.#control.change(set, { create, remove }, failures);
    return failures.first ?? null;
  }

  /** Returns the pods of all sets with the same owner. Nodes with the most of them lose a pod first. */
  #family(set: AnySet): Pod[] {
    const owner = controllerOf(set);
    const siblings = owner === undefined ? [set] : this.#sets.byIndex('owner', owner.uid);
    return siblings.flatMap((sibling) => this.#pods.byIndex('owner', sibling.metadata.uid ?? ''));
  }
}

function replicasOf(set: AnySet): number {
  return set.spec.replicas ?? 0;
}

function failureOf(set: AnySet, mine: readonly Pod[], error: Error | null): Failure | null {
  if (error === null) return null;
  return { reason: mine.length < replicasOf(set) ? 'FailedCreate' : 'FailedDelete', message: error.message };
}

function knownFailure(set: AnySet): Failure | null {
  return set.status.conditions?.find(({ type }) => type === 'ReplicaFailure') ?? null;
}
