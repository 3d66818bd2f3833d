import type { JsonObject } from '../api/object.js';
import { timeText } from '../api/time-text.js';
import type { ControllerContext, EventRecorder } from '../kit/index.js';
import {
  ApiStatusError,
  DISRUPTION_BUDGETS,
  isNotFound,
  NAMESPACES,
  NODES,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  PODS,
  REPLICA_SETS,
  REPLICATION_CONTROLLERS,
  SERVICES,
  STATEFUL_SETS,
  STORAGE_CLASSES,
} from '../kit/index.js';
import type { ClaimPlan } from './cache.js';
import { SchedulerCache } from './cache.js';
import { bindClaims, claimPlanner, unboundClaims } from './claim-binding.js';
import { addEventHandlers } from './event-handlers.js';
import { fitMessage, preemptionMessage } from './fit-error.js';
import type { Unschedulable } from './placement.js';
import { placePod } from './placement.js';
import type { PodInfo } from './pod-info.js';
import { choosePreemption } from './preemption.js';
import { SchedulingQueue } from './queue.js';

/** Bindings in flight; at this number no further pod is scheduled. */
const BINDINGS_MAX = 32;
/** Pods scheduled in a row before other work of this process gets a turn. */
const PODS_PER_TURN = 16;

/** Time for which a pod that could not be preempted is not chosen again. */
const SPARED_MS = 60_000;

const WATCHED = [
  NODES,
  PODS,
  NAMESPACES,
  DISRUPTION_BUDGETS,
  PERSISTENT_VOLUMES,
  PERSISTENT_VOLUME_CLAIMS,
  STORAGE_CLASSES,
  SERVICES,
  REPLICA_SETS,
  REPLICATION_CONTROLLERS,
  STATEFUL_SETS,
];

/** Assigns pods to nodes: one decision at a time, bindings in parallel (kube-scheduler). */
export class Scheduler {
  readonly #context: ControllerContext;
  readonly #events: EventRecorder;
  readonly #cache: SchedulerCache;
  readonly #queue: SchedulingQueue;
  /** Until when each such pod is spared, by uid. */
  readonly #spared = new Map<string, number>();
  #handlers: readonly (() => void)[] = [];
  #running: Promise<void> | null = null;
  #stopped = false;
  #bindings = 0;
  /** Continues the loop, which waits for a pod or a binding. */
  #resume = (): void => {};

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#events = context.recorder('default-scheduler');
    this.#cache = new SchedulerCache(context.informers);
    this.#queue = new SchedulingQueue(context.clock, () => this.#resume());
  }

  start(): void {
    const { informers } = this.#context;
    this.#handlers = addEventHandlers(informers, this.#cache, this.#queue);
    void Promise.all(WATCHED.map((gvr) => informers.of(gvr).whenSynced())).then(() => {
      this.#running = this.#run();
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const remove of this.#handlers) remove();
    this.#queue.stop();
    this.#resume();
    await this.#running;
  }

  async #run(): Promise<void> {
    for (let attempts = 1; !this.#stopped; attempts++) {
      while (!this.#stopped && (this.#bindings >= BINDINGS_MAX || !this.#queue.isActive)) {
        await new Promise<void>((resolve) => {
          this.#resume = resolve;
        });
      }
      const pod = this.#queue.pop();
      if (pod !== undefined) this.#schedule(pod, attempts);
      if (attempts % PODS_PER_TURN === 0) await new Promise<void>((resolve) => setImmediate(resolve));
    }
  }

  #schedule(pod: PodInfo, attempts: number): void {
    try {
      const decision = placePod(pod, this.#cache, this.#context.random, attempts);
      if (!('node' in decision)) return this.#fail(pod, decision);
      this.#cache.place(pod, decision.node, true);
      void this.#bind(pod, decision.node, this.#planClaims(pod, decision.node));
    } catch (err) {
      this.#context.log.error('scheduling a pod failed', { pod: pod.key, error: (err as Error).stack });
      this.#queue.retry(pod.uid);
    }
  }

  /** @returns undefined if all claims of the pod are bound */
  #planClaims({ pod }: PodInfo, name: string): ClaimPlan | undefined {
    const claims = unboundClaims(pod, this.#cache.informers);
    const chosen = this.#cache.node(name);
    return claims.length === 0 ? undefined : chosen && claimPlanner(claims, this.#cache)(chosen.node);
  }

  async #bindClaims({ pod, uid }: PodInfo, plan: ClaimPlan): Promise<void> {
    this.#cache.claimPlans.add(plan);
    try {
      await bindClaims(this.#context, pod, plan, () => !this.#stopped && this.#cache.isAssumed(uid));
    } catch (err) {
      // An error 404 is about a volume or a claim here, and must not be taken for the end of the pod.
      throw new Error(`binding volumes: ${(err as Error).message}`, { cause: err });
    } finally {
      this.#cache.claimPlans.delete(plan);
    }
  }

  /** A pod that waits for its volumes does not count as a binding: a missing provisioner would stop all scheduling. */
  async #bind(pod: PodInfo, node: string, plan: ClaimPlan | undefined): Promise<void> {
    const { client, log } = this.#context;
    const { name = '', namespace = '', uid = '' } = pod.pod.metadata;
    try {
      if (plan !== undefined) await this.#bindClaims(pod, plan);
      this.#bindings++;
      const binding = {
        apiVersion: 'v1',
        kind: 'Binding',
        metadata: { name, namespace, uid },
        target: { apiVersion: 'v1', kind: 'Node', name: node },
      };
      await client
        .resource(PODS)
        .post(namespace, name, 'binding', binding)
        .finally(() => {
          this.#bindings--;
          this.#resume();
        });
      this.#queue.remove(uid);
      this.#events.event(pod.pod, 'Normal', 'Scheduled', `Successfully assigned ${pod.key} to ${node}`);
    } catch (err) {
      this.#cache.forget(uid);
      if (this.#stopped) return;
      if (isNotFound(err)) return this.#queue.remove(uid);
      log.warn('binding a pod failed', { pod: pod.key, node, error: (err as Error).message });
      // The failed binding frees the resources that were reserved for the pod.
      this.#queue.onClusterEvent('pod-deleted');
      if (err instanceof ApiStatusError && err.code === 409 && pod.pod.metadata.deletionTimestamp !== undefined) return;
      this.#queue.retry(uid);
    }
  }

  /** Handles a pod that fits no node: preempts others if that helps, and reports the reasons. */
  #fail(pod: PodInfo, decision: Unschedulable): void {
    const preemption = decision.nodes > 0 ? this.#preempt(pod, decision) : { message: '', node: '' };
    const message = fitMessage(decision.nodes, decision.reasons, decision.reason) + preemption.message;
    this.#queue.addUnschedulable(pod.uid, decision.requeueOn);
    this.#events.event(pod.pod, 'Warning', 'FailedScheduling', message);
    void this.#reportUnschedulable(pod, message, preemption.node);
  }

  /** @returns the node that the pod is nominated for, or '', and why preemption does not help */
  #preempt(pod: PodInfo, { nodes, resolvable }: Unschedulable): { message: string; node: string } {
    const { spec, status } = pod.pod;
    if (spec.preemptionPolicy === 'Never') {
      return { message: ' preemption: not eligible due to preemptionPolicy=Never.', node: '' };
    }
    const nominated = this.#cache.node(status.nominatedNodeName ?? '');
    const isTerminating = ({ priority, pod: { metadata } }: PodInfo): boolean =>
      priority < pod.priority && metadata.deletionTimestamp !== undefined;
    if (nominated !== undefined && [...nominated.pods].some(isTerminating)) {
      const message = ' preemption: not eligible due to a terminating pod on the nominated node.';
      return { message, node: nominated.name };
    }
    const budgets = this.#context.informers.of(DISRUPTION_BUDGETS).list();
    for (const [uid, until] of this.#spared) if (until <= this.#context.clock.elapsed()) this.#spared.delete(uid);
    const chosen = choosePreemption(pod, resolvable, this.#cache, budgets, ({ uid }) => this.#spared.has(uid));
    if (chosen === null) {
      const reasons = new Map([
        ['Preemption is not helpful for scheduling', nodes - resolvable.length],
        ['No preemption victims found for incoming pod', resolvable.length],
      ]);
      return { message: preemptionMessage(nodes, reasons), node: '' };
    }
    this.#cache.nominate(pod, chosen.node);
    for (const victim of chosen.victims) void this.#evict(victim, pod, chosen.node);
    return { message: '', node: chosen.node };
  }

  async #evict(victim: PodInfo, pod: PodInfo, node: string): Promise<void> {
    const { client, log } = this.#context;
    const { name = '', namespace = '', uid = '' } = victim.pod.metadata;
    const condition = {
      type: 'DisruptionTarget',
      status: 'True',
      reason: 'PreemptionByScheduler',
      message: 'default-scheduler: preempting to accommodate a higher priority pod',
      observedGeneration: victim.pod.metadata.generation ?? null,
      lastTransitionTime: this.#now(),
    };
    try {
      await this.#patchStatus(victim, { conditions: [condition] });
      await client.resource(PODS).delete(namespace, name, { preconditions: { uid } });
      this.#events.event(victim.pod, 'Normal', 'Preempted', `Preempted by pod ${pod.uid} on node ${node}`);
    } catch (err) {
      if (isNotFound(err)) return;
      log.warn('preempting a pod failed', { pod: victim.key, error: (err as Error).message });
      // The preemptor looks for other victims, or gives up its nomination, which keeps other pods off the node.
      this.#spared.set(uid, this.#context.clock.elapsed() + SPARED_MS);
      this.#queue.onClusterEvent('pod-deleted');
    }
  }

  /** Writes the PodScheduled condition and the nominated node, if they changed. */
  async #reportUnschedulable(pod: PodInfo, message: string, nominatedNodeName: string): Promise<void> {
    const { conditions = [], nominatedNodeName: current = '' } = pod.pod.status;
    const known = conditions.find((one: { type: string }) => one.type === 'PodScheduled');
    const hasMoved = nominatedNodeName !== current;
    if (known?.reason === 'Unschedulable' && known.message === message && !hasMoved) return;
    const condition = {
      type: 'PodScheduled',
      status: 'False',
      reason: 'Unschedulable',
      message,
      observedGeneration: pod.pod.metadata.generation ?? null,
      lastProbeTime: null,
      lastTransitionTime: (known?.status === 'False' && known.lastTransitionTime) || this.#now(),
    };
    try {
      const nomination = hasMoved ? { nominatedNodeName: nominatedNodeName || null } : {};
      await this.#patchStatus(pod, { conditions: [condition], ...nomination });
    } catch (err) {
      const fields = { pod: pod.key, error: (err as Error).message };
      if (!isNotFound(err)) this.#context.log.warn('updating the status of an unschedulable pod failed', fields);
    }
  }

  async #patchStatus({ pod }: PodInfo, status: JsonObject): Promise<void> {
    const { name = '', namespace = '', uid = '' } = pod.metadata;
    const body = { metadata: { uid }, status };
    await this.#context.client.resource(PODS).patch(namespace, name, 'strategic', body, { subresource: 'status' });
  }

  #now(): string {
    return timeText(this.#context.clock.now());
  }
}
