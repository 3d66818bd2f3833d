/**
 * Runs one pod on its node, from its binding to its end.
 *
 *   opened --init containers, one by one--> containers --all ended for good--> over
 *      `---------- deletionTimestamp at any time: all told to end --> ended --> deleted for good
 *
 * `sync` does what `podActions` decides. It runs again whenever a start, a container or a timer ends.
 */

import type { Container, Pod, PodCondition } from '../../api/api-types.js';
import { secondsToMs } from '../../api/encoding/whole-json.js';
import type { EventRecorder, KubeClock, Logger } from '../../kit/index.js';
import { sandboxFindings } from '../checks/pod-checks.js';
import { firstRefusal } from '../runtime/finding.js';
import { fieldsSet, IGNORED_ON_ALL_NODES } from '../runtime/ignored-fields.js';
import type { PodIps } from '../runtime/pod-ips.js';
import type { ContainerRole, Runtime, Sandbox } from '../runtime/runtime.js';
import { RuntimeError } from '../runtime/runtime.js';
import { isFinal } from '../spec/phase.js';
import type { PodActions, PodStage } from './pod-actions.js';
import { podActions } from './pod-actions.js';
import type { ContainerHost, RestartBackoff } from './pod-container.js';
import { graceOf, PodContainer } from './pod-container.js';
import type { PodFailure } from './pod-status.js';
import { podStatus, refusedStatus } from './pod-status.js';
import type { StatusWriter } from './status-writer.js';

/** First wait for a missing volume or address, which mostly appears soon. Doubles up to the maximum. */
const OPEN_RETRY_MS = 500;
const OPEN_RETRY_MAX_MS = 10_000;
const REMOVE_RETRY_MS = 1000;
/** Time that a sidecar has left to stop after the other containers, at least. */
const SIDECAR_GRACE_MS = 2000;
/** Containers beyond which their events share a sync, and the wait for it: each sync looks at all of them. */
const MANY_CONTAINERS = 32;
const SHARED_SYNC_MS = 50;
/** Most fields that one event names. */
const IGNORED_MAX = 12;

export interface PodWorkerOptions {
  readonly runtime: Runtime;
  readonly clock: KubeClock;
  readonly log: Logger;
  readonly events: EventRecorder;
  readonly status: Pick<StatusWriter, 'set' | 'flush' | 'forget'>;
  readonly hostIp: string;
  /** Null while the node has no range; `sync` is called once it has one. */
  readonly ips: () => PodIps | null;
  readonly backoff: RestartBackoff;
  /** Takes the pod's volumes for this node. @throws RuntimeError while another node uses one */
  readonly attach?: (pod: Pod) => Promise<void>;
  /** Deletes the object for good, after the pod has ended. */
  readonly remove: (pod: Pod) => Promise<void>;
}

type TimerKind = 'deadline' | 'open' | 'remove' | 'sync';

export class PodWorker {
  readonly uid: string;
  #pod: Pod;
  readonly #options: PodWorkerOptions;
  readonly #host: ContainerHost;
  /** Init containers and sidecars. */
  readonly #inits: readonly PodContainer[];
  readonly #mains: readonly PodContainer[];
  #ephemerals: readonly PodContainer[] = [];
  readonly #timers = new Map<TimerKind, unknown>();
  readonly #startedAt: number;
  #podIp = '';
  #isOpen = false;
  #opening: Promise<void> | null = null;
  #openBackoffMs = 0;
  #openNotBefore = 0;
  #sent: readonly PodCondition[];
  #failure: PodFailure | null = null;
  #refusal: PodFailure | null = null;
  #resizeDeferred: string | undefined;
  /** End of the pod's grace period on the monotonic clock, ms; null as long as containers may be started. */
  #endsBy: number | null = null;
  #isRemoving = false;
  /** True while containers of an earlier kubelet are adopted, and after `stop`. */
  #isStopped = true;

  constructor(pod: Pod, options: PodWorkerOptions) {
    const { spec, status } = pod;
    this.uid = pod.metadata.uid ?? '';
    this.#pod = pod;
    this.#options = options;
    this.#host = { ...options, pod: () => this.#pod, podIp: () => this.#podIp, sync: () => this.#onContainer() };
    const { initContainers = [], containers } = spec;
    const reason = initContainers.length > 0 ? 'PodInitializing' : 'ContainerCreating';
    this.#inits = initContainers.map((one) =>
      this.#container(one, one.restartPolicy === 'Always' ? 'sidecar' : 'init', reason),
    );
    this.#mains = containers.map((one) => this.#container(one, 'main', reason));
    this.#ephemerals = this.#ephemeralsOf(pod);
    this.#startedAt = Date.parse(status.startTime ?? '') || options.clock.now();
    this.#sent = status.conditions ?? [];
    this.#podIp = status.podIP ?? '';
    const { initContainerStatuses = [], containerStatuses = [], ephemeralContainerStatuses = [] } = status;
    const named = this.#byName();
    for (const known of [...initContainerStatuses, ...containerStatuses, ...ephemeralContainerStatuses]) {
      named.get(known.name)?.restore(known, !isFinal(status.phase));
    }
    this.#isStopped = false;
  }

  get pod(): Pod {
    return this.#pod;
  }

  /** Whether the pod takes up room on the node. */
  get isAdmitted(): boolean {
    return this.#refusal === null && !isFinal(this.#pod.status.phase);
  }

  get podIp(): string {
    return this.#podIp;
  }

  /** @param resizeDeferred why the pod has not got the resources that it asks for */
  update(pod: Pod, resizeDeferred?: string): void {
    this.#pod = pod;
    this.#resizeDeferred = resizeDeferred;
    this.#options.runtime.podChanged?.(pod);
    this.#ephemerals = this.#ephemeralsOf(pod);
    const named = this.#byName();
    for (const spec of [...(pod.spec.initContainers ?? []), ...pod.spec.containers]) {
      const container = named.get(spec.name);
      if (container !== undefined) container.spec = spec;
    }
    this.sync();
  }

  /** Fails the pod, of which nothing was started. */
  refuse(failure: PodFailure): void {
    this.#options.events.event(this.#pod, 'Warning', failure.reason, failure.message);
    this.#refusal = failure;
    this.#end(0);
    this.sync();
  }

  /** Ends the pod at once, because its object was deleted from the API. */
  gone(): void {
    if (this.#isRemoving) return;
    this.#end(0);
    const ended = Promise.all([this.#opening, ...this.#all().map((one) => one.whenEnded())]);
    this.stop();
    // Keep the present range: by then the node may be lost, or held again with addresses given out anew.
    const ips = this.#options.ips();
    void ended.then(() => this.#close(ips));
  }

  /** Ends all reports and starts; running containers are left as they are. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers.values()) this.#options.clock.clearTimeout(timer);
    for (const container of this.#all()) container.abandon();
  }

  /** Never throws: it is called from promises, where one odd pod would end the process. */
  sync(): void {
    try {
      if (!this.#isStopped) this.#sync();
    } catch (err) {
      this.#options.log.error('syncing a pod failed', { pod: this.uid, error: (err as Error).stack });
    }
  }

  #onContainer(): void {
    if (this.#inits.length + this.#mains.length + this.#ephemerals.length <= MANY_CONTAINERS) return this.sync();
    if (this.#isStopped || this.#timers.has('sync')) return;
    this.#after('sync', SHARED_SYNC_MS, () => {
      this.#timers.delete('sync');
      this.sync();
    });
  }

  #sync(): void {
    const isDeleted = this.#pod.metadata.deletionTimestamp !== undefined;
    if (isDeleted) this.#terminate();
    if (this.#isLive()) this.#checkDeadline();
    if (this.#isLive() && this.#actions().result !== null) this.#end(graceOf(this.#pod));
    if (this.#isLive() && !this.#isOpen) this.#open();
    const { start, replace, stop, giveUp } = this.#actions();
    for (const container of start) container.start();
    for (const container of replace) container.replace();
    for (const container of stop) container.end(this.#deadlineOf(container));
    for (const container of giveUp) container.giveUp();
    // A final phase never changes.
    if (!isFinal(this.#pod.status.phase)) this.#report();
    if (isDeleted && !this.#isRemoving && this.#isIdle()) {
      this.#isRemoving = true;
      void this.#remove();
    }
  }

  #isLive(): boolean {
    return this.#endsBy === null && !isFinal(this.#pod.status.phase);
  }

  #actions(): PodActions<PodContainer> {
    return podActions(this.#pod, this.#stage(), this.#all());
  }

  #stage(): PodStage {
    if (this.#endsBy !== null) return this.#options.clock.elapsed() < this.#endsBy ? 'ending' : 'overdue';
    return this.#isOpen && this.#isLive() ? 'open' : 'closed';
  }

  #all(): PodContainer[] {
    return [...this.#inits, ...this.#mains, ...this.#ephemerals];
  }

  #byName(): Map<string, PodContainer> {
    return new Map(this.#all().map((one) => [one.name, one]));
  }

  #container(spec: Container, role: ContainerRole, reason = 'ContainerCreating'): PodContainer {
    return new PodContainer(spec, role, reason, this.#host);
  }

  /** Ephemeral containers are never removed from a pod. */
  #ephemeralsOf({ spec }: Pod): PodContainer[] {
    const named = this.#byName();
    return (spec.ephemeralContainers ?? []).map((one) => named.get(one.name) ?? this.#container(one, 'ephemeral'));
  }

  #checkDeadline(): void {
    const { activeDeadlineSeconds } = this.#pod.spec;
    if (activeDeadlineSeconds === undefined) return;
    const left = this.#startedAt + secondsToMs(activeDeadlineSeconds) - this.#options.clock.now();
    if (left > 0) return this.#after('deadline', left, () => this.sync());
    const message = 'Pod was active on the node longer than the specified deadline';
    this.#failure = { reason: 'DeadlineExceeded', message };
    this.#options.events.event(this.#pod, 'Normal', this.#failure.reason, message);
    this.#end(graceOf(this.#pod));
  }

  #open(): void {
    const { clock, hostIp, events } = this.#options;
    const wait = this.#openNotBefore - clock.elapsed();
    if (wait > 0) return this.#after('open', wait, () => this.sync());
    const isOnHost = this.#pod.spec.hostNetwork === true;
    const ips = isOnHost ? null : this.#options.ips();
    if (this.#opening !== null || (ips === null && !isOnHost)) return;
    const opened = this.#checkAndOpen(ips).then(
      ({ ip, keptSince }) => {
        this.#podIp = isOnHost ? hostIp : ip;
        this.#isOpen = true;
        // A container that has survived the last kubelet has kept its sandbox too.
        const since = keptSince ?? (this.#all().some((one) => one.isActive) ? 0 : Infinity);
        for (const one of this.#all()) one.enterSandbox(since);
        this.#reportIgnored();
      },
      (err: Error) => {
        const isKnown = err instanceof RuntimeError;
        const message = isKnown ? err.message : `Failed to create pod sandbox: ${err.message}`;
        events.event(this.#pod, 'Warning', isKnown ? err.reason : 'FailedCreatePodSandBox', message);
        this.#openBackoffMs = Math.min(OPEN_RETRY_MAX_MS, this.#openBackoffMs * 2 || OPEN_RETRY_MS);
        this.#openNotBefore = clock.elapsed() + this.#openBackoffMs;
      },
    );
    this.#opening = opened.finally(() => {
      this.#opening = null;
      this.sync();
    });
  }

  async #checkAndOpen(ips: PodIps | null): Promise<Sandbox> {
    // A pod that has run is not checked again, since an earlier release may have started it.
    const findings = this.#all().some((one) => one.hasRun) ? [] : sandboxFindings(this.#pod);
    const refusal = firstRefusal(this.#pod, findings, this.#options);
    if (refusal !== null) throw new RuntimeError(refusal.reason, refusal.message);
    const sandbox = await this.#options.runtime.openPod(this.#pod, ips);
    // Only now are the claims sure to be bound.
    await this.#options.attach?.(this.#pod);
    return sandbox;
  }

  #reportIgnored(): void {
    const { runtime, events } = this.#options;
    if (this.#all().some((one) => one.hasRun)) return;
    const fields = fieldsSet(this.#pod, [...IGNORED_ON_ALL_NODES, ...(runtime.ignored ?? [])]);
    if (fields.length === 0) return;
    const more = fields.length > IGNORED_MAX ? `, and ${fields.length - IGNORED_MAX} more` : '';
    const message = `These fields have no effect on this node: ${fields.slice(0, IGNORED_MAX).join(', ')}${more}`;
    events.event(this.#pod, 'Warning', 'FieldsIgnored', message);
  }

  #terminate(): void {
    const graceMs = graceOf(this.#pod);
    // Only a deletion with a shorter grace period changes anything.
    if (this.#endsBy === null || this.#options.clock.elapsed() + graceMs < this.#endsBy) this.#end(graceMs);
  }

  #end(graceMs: number): void {
    const now = this.#options.clock.elapsed();
    this.#endsBy = now + graceMs;
    if (graceMs === 0) for (const container of this.#all()) container.end(now);
  }

  /** Time at which a container that is stopped now is killed, on the monotonic clock. */
  #deadlineOf({ role }: PodContainer): number {
    const now = this.#options.clock.elapsed();
    const by = this.#endsBy ?? now;
    return role === 'sidecar' ? Math.max(by, now + SIDECAR_GRACE_MS) : by;
  }

  #isIdle(): boolean {
    return this.#opening === null && !this.#all().some((one) => one.isActive);
  }

  async #remove(): Promise<void> {
    const { status, log, remove } = this.#options;
    await status.flush(this.uid);
    while (!this.#isStopped) {
      try {
        await remove(this.#pod);
        status.forget(this.uid);
        break;
      } catch (err) {
        log.warn('deleting a pod that has ended failed', { pod: this.uid, error: (err as Error).message });
        await new Promise<void>((resolve) => this.#after('remove', REMOVE_RETRY_MS, resolve));
      }
    }
    // Finalizers may keep the object, but nothing of the pod remains here.
    await this.#close(this.#options.ips());
  }

  async #close(ips: PodIps | null): Promise<void> {
    this.stop();
    const { runtime, log } = this.#options;
    // A command that still runs there may write meanwhile. The next start of the node removes the rest.
    await runtime.closePod(this.uid).catch((err: Error) => {
      log.warn('cleaning up after a pod failed', { pod: this.uid, error: err.message });
    });
    ips?.release(this.uid);
  }

  #report(): void {
    if (this.#refusal !== null) {
      return this.#options.status.set(this.#pod, refusedStatus(this.#refusal, this.#startedAt));
    }
    const { awaited, result } = this.#actions();
    const status = podStatus({
      awaited,
      result,
      pod: this.#pod,
      inits: this.#inits,
      mains: this.#mains,
      ephemerals: this.#ephemerals,
      isIdle: this.#isIdle(),
      podIp: this.#podIp,
      hostIp: this.#options.hostIp,
      startedAt: this.#startedAt,
      now: this.#options.clock.now(),
      sent: this.#sent,
      failure: this.#failure,
      resizeDeferred: this.#resizeDeferred,
    });
    this.#sent = status.conditions ?? [];
    this.#options.status.set(this.#pod, status);
    if (isFinal(status.phase)) void this.#releaseAddress();
  }

  /**
   * Releases the address of a finished pod, whose status still shows it. The final status is sent first, or two pods
   * would appear to have the address.
   */
  async #releaseAddress(): Promise<void> {
    const ips = this.#options.ips();
    await this.#options.status.flush(this.uid);
    if (!this.#isStopped && this.#isIdle()) ips?.release(this.uid);
  }

  /** Sets the timer for a purpose, in place of the last one. */
  #after(purpose: TimerKind, ms: number, act: () => void): void {
    const { clock } = this.#options;
    clock.clearTimeout(this.#timers.get(purpose));
    this.#timers.set(purpose, clock.setTimeout(act, ms));
  }
}
