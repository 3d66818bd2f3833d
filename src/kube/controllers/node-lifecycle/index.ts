/** Monitors the heartbeats of nodes, marks lost nodes, and taints them. Source: Kubernetes node life cycle. */

import type { Lease, Node, Pod } from '../../api/api-types.js';
import { conditionOf, withCondition } from '../../api/conditions.js';
import { equalJson } from '../../api/json-value.js';
import { timeText } from '../../api/time-text.js';
import type { Controller, ControllerContext, EventRecorder, Informer, StartController } from '../../kit/index.js';
import { isConflict, isNotFound, LEASES, NODES, on, PODS, reads, runController } from '../../kit/index.js';
import { isFinished } from '../pods.js';
import { EvictionPace, isAllDown } from './pace.js';
import { isEvicting, wantedTaints } from './taints.js';

const NAME = 'node-lifecycle-controller';
const EVERY_MS = 5000;
/** Time to the next check if this one has changed a node. */
const SOON_MS = 100;
const GRACE_MS = 40_000;
/** The same for nodes that have never sent one. */
const STARTUP_GRACE_MS = 60_000;
const LEASE_NAMESPACE = 'kube-node-lease';
const HEALTH = ['Ready', 'MemoryPressure', 'DiskPressure', 'PIDPressure'];
export const ON_NODE = 'on-node';

/** @param graceMs time without a heartbeat after which a node is lost (--node-monitor-grace-period) */
export function nodeLifecycle(graceMs = GRACE_MS): StartController {
  return (context) => new NodeLifecycle(context, graceMs).run();
}

/** Adds the index ON_NODE to an informer of pods. */
export function indexByNode(pods: Informer<Pod>): Informer<Pod> {
  pods.addIndex(ON_NODE, (pod) => (pod.spec.nodeName ? [pod.spec.nodeName] : []));
  return pods;
}

class NodeLifecycle {
  readonly #context: ControllerContext;
  readonly #graceMs: number;
  readonly #nodes: Informer<Node>;
  readonly #leases: Informer<Lease>;
  readonly #pods: Informer<Pod>;
  readonly #events: EventRecorder;
  /** Last heartbeat of each node, and when it arrived by our clock: clocks of different machines are never compared. */
  readonly #signs = new Map<string, { sign: string; at: number }>();
  /** Nodes whose pods have been marked as not ready. */
  readonly #told = new Set<string>();
  readonly #pace = new EvictionPace();
  #wasAllDown = false;

  constructor(context: ControllerContext, graceMs: number) {
    this.#context = context;
    this.#graceMs = graceMs;
    this.#nodes = context.informers.of(NODES);
    this.#leases = context.informers.of(LEASES);
    this.#pods = indexByNode(context.informers.of(PODS));
    this.#events = context.recorder('node-controller');
  }

  /** Checks all nodes at once, under one key. */
  run(): Controller {
    const queue = this.#context.queue(NAME);
    queue.add('nodes');
    return runController(this.#context, {
      name: NAME,
      queue,
      sources: [
        on(this.#nodes, (node, { old, isDeleted }) => {
          if (old !== undefined) return equalJson(factsOf(old), factsOf(node)) ? [] : ['nodes'];
          const { name } = node.metadata;
          if (isDeleted) this.#recordEvent(node, 'RemovingNode', `Removing Node ${name} from Controller`);
          else this.#recordEvent(node, 'RegisteredNode', `Registered Node ${name} in Controller`);
          return ['nodes'];
        }),
        reads(this.#leases),
        reads(this.#pods),
      ],
      sync: () => this.#checkAll(),
    });
  }

  #recordEvent(node: Node, reason: string, what: string): void {
    this.#events.event(node, 'Normal', reason, `Node ${node.metadata.name} event: ${what}`);
  }

  /** @returns ms until the next check */
  async #checkAll(): Promise<number> {
    const now = this.#context.clock.elapsed();
    const before = this.#nodes.list();
    // When the first node is heard again, the others get a whole grace period too.
    if (this.#wasAllDown && !isAllDown(before)) for (const last of this.#signs.values()) last.at = now;
    const changes: boolean[] = [];
    for (const node of before) changes.push(await this.#quietly(node, () => this.#checkHealth(node)));
    const nodes = this.#nodes.list();
    this.#wasAllDown = isAllDown(nodes);
    // The informer may show only some of the nodes that were lost just now, so the next check judges their zones.
    const waiting = this.#wasAllDown || changes.includes(true) ? [] : nodes.filter(awaitsEviction);
    const due = this.#pace.due(nodes, waiting, now);
    for (const node of nodes) {
      const taint = async (): Promise<void> => {
        await this.#taint(node, due.has(node) || (isEvicting(node) && !this.#wasAllDown));
        if (due.has(node)) this.#pace.begin(node, now);
      };
      changes.push(await this.#quietly(node, taint));
      changes.push(await this.#quietly(node, () => this.#markPodsNotReady(node)));
    }
    const names = new Set(before.map(({ metadata }) => metadata.name));
    for (const name of this.#signs.keys()) if (!names.has(name)) this.#signs.delete(name);
    return changes.includes(true) ? SOON_MS : Math.min(EVERY_MS, this.#graceMs / 4);
  }

  /** Keeps a failure from the other nodes. @returns whether to check again soon */
  async #quietly(node: Node, act: () => Promise<unknown>): Promise<boolean> {
    try {
      return (await act()) === true;
    } catch (err) {
      if (isConflict(err)) return true;
      const { log } = this.#context;
      if (!isNotFound(err)) log.warn('node check failed', { node: node.metadata.name, error: String(err) });
      return false;
    }
  }

  /** @returns whether the node was lost just now */
  async #checkHealth(node: Node): Promise<boolean> {
    const { name = '' } = node.metadata;
    const { clock, client } = this.#context;
    const now = clock.elapsed();
    const ready = conditionOf(node, 'Ready');
    const renewed = this.#leases.get(LEASE_NAMESPACE, name)?.spec.renewTime ?? '';
    // The status Unknown was written by this controller, so it is not a heartbeat.
    const heartbeat = ready?.status === 'Unknown' ? '' : (ready?.lastHeartbeatTime ?? '');
    const sign = `${node.metadata.uid} ${renewed} ${heartbeat}`;
    const last = this.#signs.get(name);
    if (last === undefined || (last.sign !== sign && ready?.status !== 'Unknown') || isRenewed(last.sign, sign)) {
      this.#signs.set(name, { sign, at: now });
      return false;
    }
    if (now - last.at <= (ready === undefined ? STARTUP_GRACE_MS : this.#graceMs)) return false;
    let conditions = node.status.conditions ?? [];
    for (const type of HEALTH) {
      const before = conditions.find((each) => each.type === type);
      if (before?.status === 'Unknown') continue;
      const lost =
        before === undefined
          ? { reason: 'NodeStatusNeverUpdated', message: 'Kubelet never posted node status.' }
          : { reason: 'NodeStatusUnknown', message: 'Kubelet stopped posting node status.' };
      conditions = withCondition(conditions, { type, status: 'Unknown', ...lost }, clock.now());
    }
    if (equalJson(conditions, node.status.conditions ?? [])) return false;
    const status = { ...node.status, conditions };
    await client.resource(NODES).update('', { ...node, status }, 'status');
    return true;
  }

  async #taint(node: Node, evict: boolean): Promise<void> {
    const { clock, client } = this.#context;
    const wanted = wantedTaints(node, evict, timeText(clock.now()));
    if (equalJson(wanted, node.spec.taints ?? [])) return;
    const changed = structuredClone(node);
    if (wanted.length === 0) delete changed.spec.taints;
    else changed.spec = { ...changed.spec, taints: wanted };
    await client.resource(NODES).update('', changed);
  }

  /** Marks the pods of a node that is not ready as not ready, so that Services send them no traffic. */
  async #markPodsNotReady(node: Node): Promise<void> {
    const { clock, client } = this.#context;
    const { name = '' } = node.metadata;
    const ready = conditionOf(node, 'Ready');
    if (ready === undefined || ready.status === 'True') return void this.#told.delete(name);
    if (!this.#told.has(name))
      this.#events.event(node, 'Normal', 'NodeNotReady', `Node ${name} status is now: NodeNotReady`);
    this.#told.add(name);
    for (const pod of this.#pods.byIndex(ON_NODE, name)) {
      if (isFinished(pod) || conditionOf(pod, 'Ready')?.status !== 'True') continue;
      const conditions = withCondition(pod.status.conditions ?? [], { type: 'Ready', status: 'False' }, clock.now());
      const changed = { ...pod, status: { ...pod.status, conditions } };
      await client.resource(PODS).update(pod.metadata.namespace ?? '', changed, 'status');
      this.#events.event(pod, 'Warning', 'NodeNotReady', 'Node is not ready');
    }
  }
}

function awaitsEviction(node: Node): boolean {
  const ready = conditionOf(node, 'Ready')?.status;
  return (ready === 'False' || ready === 'Unknown') && !isEvicting(node);
}

/** Returns what a check depends on, without the times of heartbeats. */
function factsOf({ spec, status }: Node): unknown {
  return [spec, (status?.conditions ?? []).map((condition) => [condition.type, condition.status])];
}

/**
 * Whether the node was replaced or has renewed its Lease. Heartbeats in its status count only while that is not
 * Unknown.
 */
function isRenewed(before: string, now: string): boolean {
  return before.split(' ')[0] !== now.split(' ')[0] || before.split(' ')[1] !== now.split(' ')[1];
}
