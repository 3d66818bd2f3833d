/** StatefulSet controller: runs numbered pods with stable names and storage, started and stopped in order. */

import type { ControllerRevision, Pod, StatefulSet } from '../../api/api-types.js';
import type { Controller, ControllerContext, Informer, StartController } from '../../kit/index.js';
import { keyOf, lookUp, on, PERSISTENT_VOLUME_CLAIMS, PODS, STATEFUL_SETS, soonest } from '../../kit/index.js';
import { Children } from '../children.js';
import type { Failures } from '../failures.js';
import { runDuties } from '../failures.js';
import { RECHECK_MS } from '../pod-control.js';
import { isTerminating, nextAvailable } from '../pods.js';
import { Rejections } from '../rejections.js';
import { REVISION_HASH, RevisionHistory, templateOf } from '../revisions/history.js';
import { writeStatus } from '../write-status.js';
import { newPod, ordinalOf } from './identity.js';
import { NumberedPods } from './numbered-pods.js';
import type { Step } from './plan.js';
import { plan, setStatus } from './plan.js';

const NAME = 'statefulset-controller';
const WORKERS = 5;
const HASH_LABEL = 'controller.kubernetes.io/hash';

type BothRevisions = Readonly<Record<'current' | 'update', ControllerRevision>>;

export const startStatefulSets: StartController = (context) => new StatefulSets(context).run();

class StatefulSets {
  readonly #context: ControllerContext;
  readonly #sets: Informer<StatefulSet>;
  readonly #children: Children<StatefulSet, Pod>;
  readonly #history: RevisionHistory;
  readonly #pods: NumberedPods;
  readonly #rejections = new Rejections();

  constructor(context: ControllerContext) {
    const { informers } = context;
    this.#context = context;
    this.#sets = informers.of(STATEFUL_SETS);
    this.#children = new Children(context, { children: informers.of(PODS), owners: this.#sets, kind: 'StatefulSet' });
    this.#history = new RevisionHistory(context, this.#sets, 'StatefulSet', HASH_LABEL);
    this.#pods = new NumberedPods(context, context.recorder(NAME));
  }

  run(): Controller {
    // A claim is named `<template>-<set>-<ordinal>`, and may have no owner.
    const claims = on(this.#context.informers.of(PERSISTENT_VOLUME_CLAIMS), ({ metadata: { namespace, name = '' } }) =>
      this.#sets
        .list(namespace)
        .filter((set) => name.includes(`-${set.metadata.name}-`))
        .map(keyOf),
    );
    // A pod of another owner, such as an earlier set of this name, may have held a name that the set needs.
    const freedNames = on(this.#context.informers.of(PODS), (pod, { isDeleted }) =>
      isDeleted ? [keyOf(pod).replace(/-\d+$/, '')] : [],
    );
    return runDuties(this.#context, {
      name: NAME,
      sources: [on(this.#sets), this.#children, freedNames, this.#history.revisions, claims],
      workers: WORKERS,
      sync: (key, failures) => this.#sync(key, failures),
    });
  }

  async #sync(key: string, failures: Failures): Promise<number | undefined> {
    const set = lookUp(this.#sets, key);
    if (set === undefined) return void this.#rejections.forget(key);
    const { update, all, collisions } = await this.#history.sync(set, failures);
    const pods = await this.#children.claim(set, failures, (pod) => ordinalOf(set, pod) >= 0);
    const current = all.find((revision) => revision.metadata.name === set.status.currentRevision) ?? update;
    const names = { current: current.metadata.name ?? '', update: update.metadata.name ?? '' };
    const now = this.#context.clock.now();
    const input = { set, pods, ...names, now };
    const steps = plan(input);
    await this.#carryOut(set, steps, { current, update }, failures);
    await failures.keep(writeStatus(this.#context.client.resource(STATEFUL_SETS), set, setStatus(input, collisions)));
    const used = [...Object.values(names), ...pods.map((pod) => pod.metadata.labels?.[REVISION_HASH] ?? '')];
    if (!isTerminating(set)) await failures.keep(this.#history.truncate(set, all, new Set(used)));
    const recheck = steps.some((step) => step.do === 'create') ? RECHECK_MS : undefined;
    return soonest([nextAvailable(pods, set.spec.minReadySeconds, now), recheck]);
  }

  /** A step depends only on the earlier steps for the same pod. In an ordered set, the plan has no step that must wait. */
  async #carryOut(set: StatefulSet, steps: readonly Step[], revisions: BothRevisions, failures: Failures) {
    const byPod = new Map<string, Step[]>();
    for (const step of steps) {
      const ordinal = String(step.do === 'create' ? step.ordinal : ordinalOf(set, step.pod));
      byPod.set(ordinal, [...(byPod.get(ordinal) ?? []), step]);
    }
    const takeAll = async (ordinal: string): Promise<void> => {
      for (const step of byPod.get(ordinal)!) await this.#take(set, step, revisions);
    };
    await this.#rejections.write(keyOf(set), [...byPod.keys()], String, takeAll, failures);
  }

  async #take(set: StatefulSet, step: Step, revisions: BothRevisions): Promise<void> {
    switch (step.do) {
      case 'create': {
        const revision = revisions[step.revision];
        const pod = newPod(set, templateOf(revision), revision.metadata.name ?? '', step.ordinal);
        return this.#pods.create(set, pod);
      }
      case 'mend':
        return this.#pods.mend(set, step.pod, step.scaledDown);
      case 'replace': {
        const hasFailed = step.pod.status.phase === 'Failed';
        const state = hasFailed ? 'failed' : 'terminated';
        const message = `StatefulSet ${keyOf(set)} is recreating ${state} Pod ${step.pod.metadata.name}`;
        this.#pods.event(set, 'Warning', hasFailed ? 'RecreatingFailedPod' : 'RecreatingTerminatedPod', message);
        return this.#pods.delete(set, step.pod);
      }
      case 'delete':
        return this.#pods.delete(set, step.pod);
    }
  }
}
