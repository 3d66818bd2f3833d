/** DaemonSet controller: runs one pod on each eligible node. */

import type { DaemonSet, Node, Pod } from '../../api/api-types.js';
import type { Controller, ControllerContext, Draft, Informer, StartController } from '../../kit/index.js';
import { DAEMON_SETS, keyOf, lookUp, NODES, on, PODS, soonest } from '../../kit/index.js';
import { Children } from '../children.js';
import type { Failures } from '../failures.js';
import { runDuties } from '../failures.js';
import { PodControl, RECHECK_MS } from '../pod-control.js';
import { isTerminating, nextAvailable } from '../pods.js';
import { hashOf, REVISION_HASH, RevisionHistory } from '../revisions/history.js';
import { semanticallyEqual } from '../semantic-equality.js';
import { writeStatus } from '../write-status.js';
import { daemonPod, nodeOf } from './eligible.js';
import type { Plan, PlanInput } from './plan.js';
import { daemonStatus, placement, rolling } from './plan.js';

const NAME = 'daemonset-controller';
const WORKERS = 2;
/** Limit for pods created, and for pods deleted, in one sync. */
const BURST = 250;
/** Backoff for deleting finished pods on the same node: the first is deleted at once, then the wait doubles. */
const ENDED_MIN_MS = 1000;
const ENDED_MAX_MS = 15 * 60_000;

export const startDaemonSets: StartController = (context) => new DaemonSets(context).run();

class DaemonSets {
  readonly #context: ControllerContext;
  readonly #sets: Informer<DaemonSet>;
  readonly #nodes: Informer<Node>;
  readonly #control: PodControl;
  readonly #pods: Children<DaemonSet, Pod>;
  readonly #history: RevisionHistory;
  /** By uid and generation of the set, and node. */
  readonly #backoff = new Map<string, { until: number; wait: number }>();

  constructor(context: ControllerContext) {
    const { informers } = context;
    this.#context = context;
    this.#sets = informers.of(DAEMON_SETS);
    this.#nodes = informers.of(NODES);
    this.#control = new PodControl(context, context.recorder(NAME));
    const owned = { owners: this.#sets, kind: 'DaemonSet', expectations: this.#control.expectations };
    this.#pods = new Children(context, { ...owned, children: informers.of(PODS) });
    this.#history = new RevisionHistory(context, this.#sets, 'DaemonSet', REVISION_HASH);
  }

  run(): Controller {
    const everySet = () => this.#sets.list().map(keyOf);
    return runDuties(this.#context, {
      name: NAME,
      sources: [
        this.#control.ownersFrom(this.#sets),
        this.#pods,
        this.#history.revisions,
        // Heartbeats do not change which nodes are eligible.
        on(this.#nodes, (node, { old }) => (old !== undefined && isAlike(old, node) ? [] : everySet())),
      ],
      workers: WORKERS,
      sync: (key, failures) => this.#sync(key, failures),
    });
  }

  async #sync(key: string, failures: Failures): Promise<number | undefined> {
    const set = lookUp(this.#sets, key);
    if (set === undefined) this.#forgetBackoff();
    if (set === undefined || isTerminating(set)) return undefined;
    const { update, all, collisions } = await this.#history.sync(set, failures);
    const hash = hashOf(update, REVISION_HASH);
    const { expectations, rejections } = this.#control;
    // Checked before the pods are listed: a pod that appears while others are adopted would be missing from the list.
    const act = expectations.fulfilled(key);
    const pods = await this.#pods.claim(set, failures);
    const now = this.#context.clock.now();
    // Otherwise an update would try the same node for ever, if a policy protects the pod there.
    const nodes = rejections.inTurn(key, this.#nodes.list(), keyOf);
    const input: PlanInput = { set, nodes, pods, hash, now };
    const waits = [nextAvailable(pods, set.spec.minReadySeconds, now)];
    if (act) {
      const plan = placement(input);
      const ended = plan.ended.map((pod) => ({ pod, wait: this.#waitFor(set, pod, now) }));
      waits.push(...ended.map(({ wait }) => wait));
      plan.remove.push(...ended.filter(({ wait }) => wait === 0).map(({ pod }) => pod));
      await this.#carryOut(set, plan, hash, failures);
      // If creations or deletions are pending, leave the update to the next sync.
      if (expectations.fulfilled(key)) {
        await this.#carryOut(set, rolling(input), hash, failures);
        const used = new Set([hash, ...pods.map((pod) => pod.metadata.labels?.[REVISION_HASH] ?? '')]);
        await failures.keep(this.#history.truncate(set, all, used));
      }
    }
    await failures.keep(writeStatus(this.#context.client.resource(DAEMON_SETS), set, daemonStatus(input, collisions)));
    if (!act || !expectations.fulfilled(key)) waits.push(RECHECK_MS);
    return soonest(waits);
  }

  /** Returns the ms until a finished pod may be deleted. If it may be now, the next one on its node has to wait. */
  #waitFor(set: DaemonSet, pod: Pod, now: number): number {
    const node = nodeOf(pod) as string;
    const at = `${set.metadata.uid}/${set.metadata.generation}/${node}`;
    const known = this.#backoff.get(at);
    if (known !== undefined && known.until > now) return known.until - now;
    // After a long time without finished pods the backoff starts anew.
    const isCalm = known === undefined || now - known.until > 2 * ENDED_MAX_MS;
    const wait = isCalm ? ENDED_MIN_MS : Math.min(ENDED_MAX_MS, known.wait * 2);
    this.#backoff.set(at, { until: now + wait, wait });
    const [type, reason, found, deletion] =
      pod.status.phase === 'Failed'
        ? (['Warning', 'FailedDaemonPod', 'failed', 'kill'] as const)
        : (['Normal', 'SucceededDaemonPod', 'succeeded', 'delete'] as const);
    const message = `Found ${found} daemon pod ${keyOf(pod)} on node ${node}, will try to ${deletion} it`;
    this.#control.recorder.event(set, type, reason, message);
    return 0;
  }

  #forgetBackoff(): void {
    const uids = new Set(this.#sets.list().map(({ metadata }) => metadata.uid));
    for (const at of this.#backoff.keys()) if (!uids.has(at.split('/')[0])) this.#backoff.delete(at);
  }

  async #carryOut(set: DaemonSet, plan: Plan, hash: string, failures: Failures): Promise<void> {
    const create = plan.create.slice(0, BURST).map((node) => daemonPod(set, node, hash));
    const placeOf = (pod: Draft<Pod>) => nodeOf(pod as Pod) ?? '';
    await this.#control.change(set, { create, remove: plan.remove.slice(0, BURST), placeOf }, failures);
  }
}

function isAlike(a: Node, b: Node): boolean {
  return semanticallyEqual(a.metadata.labels, b.metadata.labels) && semanticallyEqual(a.spec.taints, b.spec.taints);
}
