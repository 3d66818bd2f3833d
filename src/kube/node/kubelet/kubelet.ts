/** Node agent: registers its node, and runs the pods that are bound to it. */

import type { Node, Pod } from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import type { ApiClient, ControllerContext, EventRecorder } from '../../kit/index.js';
import { ApiEventRecorder, ApiStatusError, isNotFound, NODES, PODS } from '../../kit/index.js';
import { admissionFindings } from '../checks/pod-checks.js';
import type { RestartBackoff } from '../pod/pod-container.js';
import { RESTART_BACKOFF } from '../pod/pod-container.js';
import type { PodFailure } from '../pod/pod-status.js';
import { PodWorker } from '../pod/pod-worker.js';
import { hasGrown, RESIZE_PENDING, sizedAs, sizedAsReported } from '../pod/resize.js';
import { StatusWriter } from '../pod/status-writer.js';
import { firstRefusal } from '../runtime/finding.js';
import { PodIps } from '../runtime/pod-ips.js';
import type { Runtime } from '../runtime/runtime.js';
import { isFinal } from '../spec/phase.js';
import { NodeHeartbeat } from './node-heartbeat.js';
import type { NodeFacts } from './node-object.js';
import { UnaskedPods } from './unasked-pods.js';
import { VolumeAttacher } from './volume-attacher.js';

export interface NodeOptions {
  readonly backoff?: Partial<RestartBackoff>;
  /** Interval of heartbeats, ms. Default 10 s. */
  readonly leaseMs?: number;
  /** Name of this process, if others might run a node of the same name; see NodeClaim. */
  readonly process?: string;
  /** Client for events only: they are many, and must not delay requests that pods wait for. Default: the context's. */
  readonly events?: ApiClient;
  /**
   * Judges a pod that is new or resized, beside the others on the node.
   * @returns reason and message of the status that the pod fails with; null if it may run
   */
  readonly admit?: (pod: Pod, node: Node, others: readonly Pod[]) => PodFailure | null;
  /** Patterns of --allowed-unsafe-sysctls. */
  readonly unsafeSysctls?: readonly string[];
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
  readonly #unsafeSysctls: readonly string[];
  readonly #events: EventRecorder;
  readonly #status: StatusWriter;
  readonly #volumes: VolumeAttacher;
  readonly #unasked: UnaskedPods;
  readonly #heartbeat: NodeHeartbeat;
  readonly #workers = new Map<string, PodWorker>();
  /** Pods whose resize waits for room, by uid, with the resources that they ask for. */
  readonly #deferred = new Map<string, Pod>();
  /** The latest versions of new pods that did not fit on the cached Node, by uid, while the Node is read again. */
  readonly #pendingAdmission = new Map<string, Pod>();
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
    this.#unsafeSysctls = options.unsafeSysctls ?? [];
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
    this.#volumes = new VolumeAttacher(context);
    this.#unasked = new UnaskedPods(context.informers.of(NODES), this.#events);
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
            this.#retryUnasked();
            if (!isOwn(node)) return;
            this.#heartbeat.onNode(node);
            this.#retryResizes();
          },
          delete: (node) => (isOwn(node) ? this.#heartbeat.onNode(null) : this.#retryUnasked()),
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
      // The leftovers may be the volumes of a pod that the server cannot read. The next start removes them otherwise.
      if (pods.unreadable?.().length) return;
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
    this.#unasked.clear();
    this.#pendingAdmission.clear();
    this.#ips = null;
  }

  /** Stops without a last status: the cluster sees the node fall silent. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const remove of this.#handlers.splice(0)) remove();
    this.#status.stop();
    this.#pendingAdmission.clear();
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
    if (this.#pendingAdmission.has(uid)) return void this.#pendingAdmission.set(uid, pod);
    // A pod that has a start time was admitted before, perhaps by an earlier release.
    const { startTime, phase } = pod.status;
    if (startTime !== undefined || isFinal(phase) || pod.metadata.deletionTimestamp) return this.#add(pod, null);
    if (this.#unasked.holds(pod)) return;
    const findings = admissionFindings(pod, this.#unsafeSysctls);
    const refusal = firstRefusal(pod, findings, { runtime: this.runtime, events: this.#events });
    if (refusal !== null || this.#judge(pod) === null) return this.#add(pod, refusal);
    this.#pendingAdmission.set(uid, pod);
    this.#judgeAgain(uid).catch((err: Error) => {
      this.#context.log.error('admitting a pod failed', { pod: uid, error: err.stack });
    });
  }

  #retryUnasked(): void {
    for (const pod of this.#unasked.list()) this.#onPod(pod);
  }

  /** The scheduler may have seen a label or a resource of the Node that has not reached this cache yet. */
  async #judgeAgain(uid: string): Promise<void> {
    const nodes = this.#context.client.resource(NODES);
    const node = await nodes.get('', this.name).catch(() => undefined);
    const pod = this.#pendingAdmission.get(uid);
    this.#pendingAdmission.delete(uid);
    if (pod !== undefined) this.#add(pod, this.#judge(pod, node));
  }

  #add(pod: Pod, refusal: PodFailure | null): void {
    const uid = pod.metadata.uid ?? '';
    this.#unasked.forget(uid);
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
      attach: (opened) => this.#volumes.attach(opened),
      remove: (gone) => this.#remove(gone),
    });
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

  /** @returns why the pod does not fit beside the other pods of the node, or null */
  #judge(pod: Pod, node = this.#context.informers.of(NODES).get('', this.name)): PodFailure | null {
    if (node === undefined) return null;
    const others = [...this.#workers.values()]
      .filter((worker) => worker.isAdmitted && worker.uid !== pod.metadata.uid)
      .map((worker) => worker.pod);
    return this.#admit?.(pod, node, others) ?? null;
  }

  #onGone(pod: Pod): void {
    const uid = pod.metadata.uid ?? '';
    this.#pendingAdmission.delete(uid);
    this.#unasked.forget(uid);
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
