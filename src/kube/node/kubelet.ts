/** Node agent: registers its node, and runs the pods that are bound to it. */

import type { Node, Pod } from '../api/api-types.js';
import { hasCondition } from '../api/conditions.js';
import type { ApiClient, ControllerContext, EventRecorder } from '../kit/index.js';
import { ApiEventRecorder, ApiStatusError, isNotFound, NODES, PODS } from '../kit/index.js';
import { NodeHeartbeat } from './node-heartbeat.js';
import type { NodeFacts } from './node-object.js';
import type { RestartBackoff } from './pod-container.js';
import { RESTART_BACKOFF } from './pod-container.js';
import { PodIps } from './pod-ips.js';
import type { PodFailure } from './pod-status.js';
import { isFinal } from './pod-status.js';
import { PodWorker } from './pod-worker.js';
import { hasGrown, RESIZE_PENDING, sizedAs, sizedAsReported } from './resize.js';
import type { Runtime } from './runtime.js';
import { StatusWriter } from './status-writer.js';

export interface NodeOptions {
  readonly backoff?: Partial<RestartBackoff>;
  /** Interval of heartbeats, ms. Default 10 s. */
  readonly leaseMs?: number;
  /** Name of this process, if others might run a node of the same name; see NodeClaim. */
  readonly process?: string;
  /** Client for events only: they are many, and must not delay requests that pods wait for. Default: the context's. */
  readonly events?: ApiClient;
  /**
   * Judges pods that name their node themselves or are resized, beside the others on the node.
   * @returns reason and message of the status that the pod fails with; null if it may run
   */
  readonly admit?: (pod: Pod, node: Node, others: readonly Pod[]) => PodFailure | null;
}

export interface KubeletOptions extends NodeOptions {
  readonly context: ControllerContext;
  readonly facts: NodeFacts;
  readonly runtime: Runtime;
  /** Addresses for pods while the node has no range, or that is full. */
  readonly spareIps?: PodIps;
}

const BY_NODE = 'node';

export class Kubelet {
  readonly facts: NodeFacts;
  readonly runtime: Runtime;
  readonly #context: ControllerContext;
  readonly #backoff: RestartBackoff;
  readonly #admit: NodeOptions['admit'];
  readonly #events: EventRecorder;
  readonly #status: StatusWriter;
  readonly #heartbeat: NodeHeartbeat;
  readonly #workers = new Map<string, PodWorker>();
  /** Pods whose resize waits for room, by uid, with the resources that they ask for. */
  readonly #deferred = new Map<string, Pod>();
  readonly #handlers: (() => void)[] = [];
  readonly #spareIps: PodIps | undefined;
  #ips: PodIps | null = null;
  #stopped = false;

  constructor(options: KubeletOptions) {
    const { context, facts, runtime } = options;
    const { client, clock, log } = context;
    this.#context = context;
    this.facts = facts;
    this.runtime = runtime;
    this.#admit = options.admit;
    this.#spareIps = options.spareIps;
    this.#backoff = { ...RESTART_BACKOFF, ...options.backoff };
    this.#events = new ApiEventRecorder({
      client: options.events ?? client,
      clock,
      log,
      component: 'kubelet',
      host: facts.name,
    });
    this.#status = new StatusWriter(context);
    this.#heartbeat = new NodeHeartbeat({
      ...options,
      client,
      clock,
      log,
      // Wait for all pods, so that their addresses are reserved before new ones are given out.
      onRange: (cidr) =>
        void context.informers
          .of(PODS)
          .whenSynced()
          .then(() => this.#onRange(cidr)),
      onHeld: () => this.#onHeld(),
      onLost: () => this.#onLost(),
    });
  }

  get name(): string {
    return this.facts.name;
  }

  /** Whether this process runs the node. Another one may have taken it over. */
  get isOurs(): boolean {
    return this.#heartbeat.held;
  }

  /** Resolves when the first attempt after start() to register the Node has ended. */
  registered(): Promise<void> {
    return this.#heartbeat.settled();
  }

  start(): void {
    const pods = this.#context.informers.of(PODS);
    pods.addIndex(BY_NODE, (pod) => (pod.spec.nodeName ? [pod.spec.nodeName] : []));
    this.#context.informers.of(NODES);
    this.#heartbeat.start();
  }

  #onHeld(): void {
    const { informers } = this.#context;
    const pods = informers.of(PODS);
    const nodes = informers.of(NODES);
    void Promise.all([pods.whenSynced(), nodes.whenSynced()]).then(() => {
      if (this.#stopped || !this.isOurs || this.#handlers.length > 0) return;
      const isOwn = ({ metadata }: Node): boolean => metadata.name === this.name;
      this.#handlers.push(
        nodes.onChange({
          add: (node) => isOwn(node) && this.#heartbeat.onNode(node),
          update: (_, node) => {
            if (!isOwn(node)) return;
            this.#heartbeat.onNode(node);
            this.#retryResizes();
          },
          delete: (node) => isOwn(node) && this.#heartbeat.onNode(null),
        }),
        pods.onChange({
          add: (pod) => this.#onPod(pod),
          update: (old, pod) => {
            // A new pod with the same name: the deletion of the old one was missed.
            if (old.metadata.uid !== pod.metadata.uid) this.#onGone(old);
            this.#onPod(pod);
          },
          delete: (pod) => this.#onGone(pod),
        }),
      );
      this.runtime.keepOnly?.(new Set(this.#workers.keys())).catch((err: Error) => {
        this.#context.log.warn('cleaning up after earlier pods failed', { node: this.name, error: err.message });
      });
    });
  }

  /** Ends all pods here: the process that took the node over starts them anew. */
  #onLost(): void {
    for (const remove of this.#handlers.splice(0)) remove();
    for (const worker of this.#workers.values()) worker.gone();
    this.#workers.clear();
    this.#deferred.clear();
    this.#ips = null;
  }

  /** Stops without a last status: the cluster sees the node fall silent. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const remove of this.#handlers.splice(0)) remove();
    this.#status.stop();
    for (const worker of this.#workers.values()) {
      worker.stop();
      this.#spareIps?.release(worker.uid);
    }
    this.#workers.clear();
    await this.#heartbeat.stop();
  }

  get workers(): Iterable<PodWorker> {
    return this.#workers.values();
  }

  #onRange(cidr: string): void {
    try {
      const ips = new PodIps(cidr, { spare: this.#spareIps });
      for (const pod of this.#context.informers.of(PODS).byIndex(BY_NODE, this.name)) {
        const { podIP, phase } = pod.status;
        if (podIP && !isFinal(phase) && pod.spec.hostNetwork !== true) ips.keep(pod.metadata.uid ?? '', podIP);
      }
      this.#ips = ips;
    } catch (err) {
      this.#context.log.error('the range of the node is not usable', { node: this.name, error: String(err) });
      return;
    }
    for (const worker of [...this.#workers.values()]) worker.sync();
  }

  #onPod(pod: Pod): void {
    if (pod.spec.nodeName !== this.name) return;
    const uid = pod.metadata.uid ?? '';
    const known = this.#workers.get(uid);
    if (known !== undefined) {
      this.#update(known, pod);
      return this.#retryResizes();
    }
    if (pod.status.podIP && !pod.spec.hostNetwork) this.#spareIps?.keep(uid, pod.status.podIP);
    const { clock, log } = this.#context;
    const wasDeferred = hasCondition(pod, RESIZE_PENDING);
    const worker = new PodWorker(wasDeferred ? sizedAsReported(pod) : pod, {
      runtime: this.runtime,
      clock,
      log,
      events: this.#events,
      status: this.#status,
      hostIp: this.facts.address,
      ips: () => this.#ips ?? this.#spareIps ?? null,
      backoff: this.#backoff,
      remove: (gone) => this.#remove(gone),
    });
    const refusal = this.#refusalOf(pod);
    this.#workers.set(uid, worker);
    if (refusal !== null) worker.refuse(refusal);
    else if (wasDeferred) this.#update(worker, pod);
    else worker.sync();
  }

  /** Passes a new version of a pod on. The pod keeps its resources while the node has no room for larger ones. */
  #update(worker: PodWorker, pod: Pod): void {
    const refusal = hasGrown(pod, worker.pod) ? this.#judge(pod) : null;
    const lacking = refusal?.reason.match(/^OutOf(.+)/)?.[1];
    if (lacking === undefined) {
      this.#deferred.delete(worker.uid);
      return worker.update(pod);
    }
    this.#deferred.set(worker.uid, pod);
    worker.update(sizedAs(pod, worker.pod), `Node didn't have enough resource: ${lacking}`);
  }

  #retryResizes(): void {
    for (const [uid, pod] of [...this.#deferred]) {
      const worker = this.#workers.get(uid);
      if (worker === undefined) this.#deferred.delete(uid);
      else this.#update(worker, pod);
    }
  }

  #refusalOf(pod: Pod): PodFailure | null {
    return hasCondition(pod, 'PodScheduled') || pod.status.startTime !== undefined ? null : this.#judge(pod);
  }

  /** @returns why the pod does not fit beside the other pods of the node, or null */
  #judge(pod: Pod): PodFailure | null {
    const node = this.#context.informers.of(NODES).get('', this.name);
    if (node === undefined) return null;
    const others = [...this.#workers.values()]
      .map((worker) => worker.pod)
      .filter(({ metadata, status }) => metadata.uid !== pod.metadata.uid && !isFinal(status.phase));
    return this.#admit?.(pod, node, others) ?? null;
  }

  #onGone(pod: Pod): void {
    const uid = pod.metadata.uid ?? '';
    const worker = this.#workers.get(uid);
    if (worker === undefined) return;
    this.#workers.delete(uid);
    this.#status.forget(uid);
    worker.gone();
    this.#retryResizes();
  }

  async #remove(pod: Pod): Promise<void> {
    const { name = '', namespace = '', uid = '' } = pod.metadata;
    try {
      const query = { gracePeriodSeconds: 0, preconditions: { uid } };
      await this.#context.client.resource(PODS).delete(namespace, name, query);
    } catch (err) {
      const isReplaced = err instanceof ApiStatusError && err.code === 409;
      if (isNotFound(err) || isReplaced) return;
      throw err;
    }
  }
}
