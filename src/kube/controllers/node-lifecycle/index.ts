/** Monitors the heartbeats of nodes, marks lost nodes, and taints them. Source: Kubernetes node life cycle. */

import type { Lease, Node, Pod } from '../../api/api-types.js';
import { conditionOf, withCondition } from '../../api/conditions.js';
import { equalJson } from '../../api/json-value.js';
import { timeText } from '../../api/time-text.js';
import type { Controller, ControllerContext, EventRecorder, Informer, StartController } from '../../kit/index.js';
import { isConflict, keyOf, LEASES, NODES, on, orNull, PODS, reads } from '../../kit/index.js';
import type { Failures } from '../failures.js';
import { runDuties, tryAll } from '../failures.js';
import { isFinished, isReady } from '../pods.js';
import { Rejections } from '../rejections.js';
import { patchSeen } from '../seen-objects.js';
import { EvictionPace, isAllDown } from './pace.js';
import { isEvicting, wantedTaints } from './taints.js';

const NAME = 'node-lifecycle-controller';
const EVERY_MS = 5000;
/** Time to the next check if this one has changed a node. */
const SOON_MS = 100;
const GRACE_MS = 50_000;
/** The same for nodes that have never sent one. */
const STARTUP_GRACE_MS = 60_000;
const LEASE_NAMESPACE = 'kube-node-lease';
const HEALTH = ['Ready', 'MemoryPressure', 'DiskPressure', 'PIDPressure'];
/** Labels that are also kept under their former name, with the prefix `beta.`, for the pods that still select by it. */
const RENAMED_LABELS = ['kubernetes.io/os', 'kubernetes.io/arch'];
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
  readonly #signs = new Map<string, { sign: string; at: number; liveRenewal?: string }>();
  /** Nodes whose pods have been marked as not ready. */
  readonly #told = new Set<string>();
  readonly #rejections = new Rejections();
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
    return runDuties(this.#context, {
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
      sync: (_, failures) => this.#checkAll(failures),
    });
  }

  #recordEvent(node: Node, reason: string, what: string): void {
    this.#events.event(node, 'Normal', reason, `Node ${node.metadata.name} event: ${what}`);
  }

  /** @returns ms until the next check */
  async #checkAll(failures: Failures): Promise<number> {
    const now = this.#context.clock.elapsed();
    const before = this.#nodes.list();
    // When the first node is heard again, the others get a whole grace period too.
    if (this.#wasAllDown && !isAllDown(before)) for (const last of this.#signs.values()) last.at = now;
    let hasNews = false;
    const checkHealth = async (node: Node): Promise<void> => {
      try {
        if (await this.#checkHealth(node)) hasNews = true;
      } catch (err) {
        hasNews ||= isConflict(err);
        throw err;
      }
    };
    await failures.keep(tryAll(before, (node) => orNull(checkHealth(node))));
    const nodes = this.#nodes.list();
    this.#wasAllDown = isAllDown(nodes);
    // The informer may show only some of the nodes that were lost just now, so the next check judges their zones.
    const waiting = this.#wasAllDown || hasNews ? [] : nodes.filter(awaitsEviction);
    // A node that cannot be tainted must not keep the turn of its zone.
    const due = this.#pace.due(nodes, this.#rejections.inTurn(NAME, waiting, keyOf), now);
    const taint = async (node: Node): Promise<void> => {
      if (!due.has(node)) return this.#taint(node, isEvicting(node) && !this.#wasAllDown);
      await this.#rejections.note(NAME, keyOf(node), this.#taint(node, true));
      this.#pace.begin(node, now);
    };
    await failures.keep(tryAll(nodes, (node) => orNull(taint(node))));
    await failures.keep(tryAll(nodes, (node) => this.#label(node)));
    const unready = nodes.flatMap((node) => this.#podsToMark(node));
    await failures.keep(tryAll(unready, (pod) => orNull(this.#markNotReady(pod))));
    const names = new Set(before.map(({ metadata }) => metadata.name));
    for (const name of this.#signs.keys()) if (!names.has(name)) this.#signs.delete(name);
    return hasNews ? SOON_MS : Math.min(EVERY_MS, this.#graceMs / 4);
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
    // Our informer of Leases may be what has fallen silent.
    const liveRenewal = (await orNull(client.resource(LEASES).get(LEASE_NAMESPACE, name)))?.spec.renewTime;
    if (liveRenewal !== undefined && liveRenewal !== (last.liveRenewal ?? renewed)) {
      this.#signs.set(name, { sign, at: now, liveRenewal });
      return false;
    }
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

  async #label(node: Node): Promise<void> {
    const labels = outdatedLabels(node);
    if (Object.keys(labels).length === 0) return;
    await patchSeen(this.#context.client.resource(NODES), node, 'merge', { metadata: { labels } });
  }

  /** Returns the pods that count as ready although their node is not. Services would send them traffic. */
  #podsToMark(node: Node): Pod[] {
    const { name = '' } = node.metadata;
    const ready = conditionOf(node, 'Ready');
    if (ready === undefined || ready.status === 'True') {
      this.#told.delete(name);
      return [];
    }
    if (!this.#told.has(name))
      this.#events.event(node, 'Normal', 'NodeNotReady', `Node ${name} status is now: NodeNotReady`);
    this.#told.add(name);
    return this.#pods.byIndex(ON_NODE, name).filter((pod) => !isFinished(pod) && isReady(pod));
  }

  async #markNotReady(pod: Pod): Promise<void> {
    const { clock, client } = this.#context;
    const conditions = withCondition(pod.status.conditions ?? [], { type: 'Ready', status: 'False' }, clock.now());
    const changed = { ...pod, status: { ...pod.status, conditions } };
    await client.resource(PODS).update(pod.metadata.namespace ?? '', changed, 'status');
    this.#events.event(pod, 'Warning', 'NodeNotReady', 'Node is not ready');
  }
}

/** Returns the beta labels that are missing or differ from their successors, with the values that they should have. */
function outdatedLabels({ metadata: { labels = {} } }: Node): Record<string, string> {
  const outdated = RENAMED_LABELS.filter((name) => name in labels && labels[name] !== labels[`beta.${name}`]);
  return Object.fromEntries(outdated.map((name) => [`beta.${name}`, labels[name]!]));
}

function awaitsEviction(node: Node): boolean {
  const ready = conditionOf(node, 'Ready')?.status;
  return (ready === 'False' || ready === 'Unknown') && !isEvicting(node);
}

/** Returns what a check depends on, without the times of heartbeats. */
function factsOf(node: Node): unknown {
  const conditions = (node.status?.conditions ?? []).map(({ type, status }) => [type, status]);
  return [node.spec, conditions, outdatedLabels(node)];
}

/**
 * Whether the node was replaced or has renewed its Lease. Heartbeats in its status count only while that is not
 * Unknown.
 */
function isRenewed(before: string, now: string): boolean {
  return before.split(' ')[0] !== now.split(' ')[0] || before.split(' ')[1] !== now.split(' ')[1];
}
