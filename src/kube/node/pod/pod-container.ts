/** Starts, probes and stops one container of a pod, and keeps its status and back-off. pod-actions.ts decides when. */
import { formatDurationMs } from '../../../base/go/duration.js';
import type { Container, ContainerState, ContainerStatus, LifecycleHandler, Pod, Probe } from '../../api/api-types.js';
import { secondsToMs } from '../../api/encoding/whole-json.js';
import { timeText } from '../../api/time-text.js';
import type { EventRecorder, KubeClock } from '../../kit/index.js';
import { imageFindings, START_ERROR, startFindings } from '../checks/container-checks.js';
import { hookFindings, portError, withoutPassedHandlers } from '../checks/handler-checks.js';
import type { Finding } from '../runtime/finding.js';
import { firstRefusal } from '../runtime/finding.js';
import type { ContainerRole, Exit, ProbeKind, ProbeOutcome, RunningContainer, Runtime } from '../runtime/runtime.js';
import { RuntimeError } from '../runtime/runtime.js';
import { expandAll, variablesOf } from '../spec/environment.js';
import { ContainerProbes, PROOF_MS } from './container-probes.js';
import type { ContainerFacts } from './pod-actions.js';
import { restartPolicyOf } from './pod-actions.js';

export interface RestartBackoff {
  readonly firstMs: number;
  readonly maxMs: number;
  /** Run time after which a container's back-off starts over. */
  readonly resetMs: number;
}

export const RESTART_BACKOFF: RestartBackoff = { firstMs: 10_000, maxMs: 300_000, resetMs: 600_000 };
/** Retry interval for a container whose configuration is invalid. */
const CONFIG_RETRY_MS = 10_000;
/**
 * Time until a container with a new image is stopped. A kubelet is slow enough for a client to find the pod still ready
 * after its change, and Kubernetes' conformance tests rely on that.
 */
const REPLACE_MS = 1000;
/** Time that a container has left to stop after its preStop hook, at least. */
const AFTER_HOOK_MS = 2000;
const SPEC_FIELDS: Readonly<Record<ContainerRole, string>> = {
  init: 'initContainers',
  sidecar: 'initContainers',
  main: 'containers',
  ephemeral: 'ephemeralContainers',
};

/** Exit status of a container that the runtime could not start. */
const START_ERROR_CODE = 128;
/** Reasons for which no pull is tried, with the reason of the event that explains each. */
const IMAGE_EVENTS: Readonly<Record<string, string>> = {
  InvalidImageName: 'InspectFailed',
  ErrImageNeverPull: 'ErrImageNeverPull',
};

type TimerKind = 'start' | 'pull' | 'hook' | 'proof' | 'replace';

/** A container's pod, and what all pods of the node share. */
export interface ContainerHost {
  readonly runtime: Runtime;
  readonly clock: KubeClock;
  readonly events: EventRecorder;
  readonly backoff: RestartBackoff;
  readonly pod: () => Pod;
  readonly podIp: () => string;
  /** Called after each change of the container, and when its back-off is over. */
  readonly sync: () => void;
}

export class PodContainer implements ContainerFacts {
  readonly role: ContainerRole;
  spec: Container;
  state: ContainerState;
  ready = false;
  /** Passed its startup probe, and its postStart hook. */
  started = false;
  hasBegun = false;
  isReplaced = false;
  hasFailedProbe = false;
  readonly #host: ContainerHost;
  #lastState: ContainerState = {};
  /** Status from before the present start, which is shown until the container has proved that it runs. */
  #before: ContainerStatus | null = null;
  /** Status of an init container in an earlier sandbox, if the API server lets it leave `terminated` no more. */
  #completed: ContainerStatus | null = null;
  #restarts = 0;
  #id = '';
  #imageId = '';
  /** Image of the present or last run; undefined if the container has never run. */
  #image: string | undefined;
  /** Image to which the back-offs belong. */
  #triedImage: string | undefined;
  /** How far a simulated container had come when this kubelet took it over. */
  #found = { started: false, ready: false };
  #running: RunningContainer | null = null;
  #starting: Promise<void> | null = null;
  #isStopping = false;
  #probes: ContainerProbes | null = null;
  /** End of the last grace period on the monotonic clock, ms; null while the container may be started. */
  #endsBy: number | null = null;
  #exitedAt = 0;
  #backoffMs = 0;
  #pullBackoffMs = 0;
  /** Earliest next start on the monotonic clock, ms. */
  #notBefore = 0;
  #isAbandoned = false;
  readonly #timers = new Map<TimerKind, unknown>();

  /** @param reason why the container waits at first */
  constructor(spec: Container, role: ContainerRole, reason: string, host: ContainerHost) {
    this.spec = spec;
    this.#triedImage = spec.image;
    this.role = role;
    this.state = { waiting: { reason } };
    this.#host = host;
  }

  get name(): string {
    return this.spec.name;
  }

  get isActive(): boolean {
    return this.#running !== null || this.#starting !== null;
  }

  get hasRun(): boolean {
    const { state, lastState } = this.#before ?? { state: this.state, lastState: this.#lastState };
    return state.waiting === undefined || lastState?.terminated !== undefined;
  }

  get isOutdated(): boolean {
    return this.#running !== null && this.#image !== this.spec.image;
  }

  get exitCode(): number | undefined {
    return this.isActive ? undefined : (this.state.terminated ?? this.#lastState.terminated)?.exitCode;
  }

  get status(): ContainerStatus {
    if (this.#completed !== null && this.state.terminated === undefined) return this.#completed;
    if (this.#before !== null) return this.#before;
    const { requests, limits } = this.spec.resources ?? {};
    return {
      name: this.name,
      image: this.#image ?? this.spec.image ?? '',
      imageID: this.#imageId,
      ...(this.#id === '' ? {} : { containerID: this.#id }),
      // An init container is ready once it has done its work, and an ephemeral one never is.
      ready: this.role === 'init' ? this.state.terminated?.exitCode === 0 : this.ready && this.role !== 'ephemeral',
      started: this.started,
      restartCount: this.#restarts,
      // A resize takes effect as soon as the kubelet grants it.
      ...(requests && { allocatedResources: requests }),
      resources: { ...(requests && { requests }), ...(limits && { limits }) },
      state: this.state,
      lastState: this.#lastState,
    };
  }

  /**
   * Continues from the status that an earlier kubelet reported.
   * @param adopt also takes over the container, or records its end if it no longer runs
   */
  restore({ state = {}, lastState = {}, ...status }: ContainerStatus, adopt: boolean): void {
    const { clock, runtime } = this.#host;
    this.#restarts = status.restartCount ?? 0;
    if (this.#restarts > 0) this.#backoffMs = 1;
    this.#lastState = lastState;
    this.#id = status.containerID ?? '';
    this.#imageId = status.imageID ?? '';
    if (this.#id !== '') this.#image = status.image;
    if (state.terminated !== undefined) {
      this.state = { terminated: state.terminated };
      this.#exitedAt = Date.parse(state.terminated.finishedAt ?? '') || 0;
    }
    this.hasBegun = this.hasRun;
    if (state.running === undefined || !adopt) return;
    // Keep it ready until a probe says otherwise: a running server must not lose its clients.
    this.ready = status.ready === true;
    this.started = status.started === true;
    if (runtime.isSimulated) this.#found = { started: this.started, ready: this.ready };
    const startedAt = Date.parse(state.running.startedAt ?? '') || clock.now();
    const running = runtime.adopt(this.#request(this.spec), this.#id, startedAt);
    if (running !== null) this.#onRunning(running);
    else this.#onExit({ exitCode: 137, startedAt, finishedAt: clock.now() });
  }

  /** Ceases to count a run that began before the sandbox was made. @param since ms since the epoch */
  enterSandbox(since: number): void {
    const last = this.state.terminated ?? this.#lastState.terminated;
    // A status has whole seconds.
    if (this.isActive || Date.parse(last?.startedAt ?? '') + 1000 > since) return;
    this.hasBegun = false;
    const mayShowRestart = restartPolicyOf(this.#host.pod(), this.spec) === 'Always';
    if (this.role === 'init' && this.exitCode === 0 && !mayShowRestart) this.#completed = this.status;
  }

  /** Starts the container, or sets a timer for the end of its back-off. */
  start(): void {
    if (this.#triedImage !== this.spec.image) {
      this.#triedImage = this.spec.image;
      this.#backoffMs = this.#pullBackoffMs = this.#notBefore = 0;
    }
    const { clock, backoff } = this.#host;
    const before = this.status;
    if (this.state.terminated !== undefined) {
      this.#lastState = this.state;
      // The wall clock may have been set back since the exit.
      const wait = this.#backoffMs - Math.max(0, clock.now() - this.#exitedAt);
      if (wait > 0) return this.#crashed(wait);
      this.state = { waiting: { reason: 'ContainerCreating' } };
    }
    const wait = this.#notBefore - clock.elapsed();
    if (wait > 0) return this.#after('start', wait, this.#host.sync);
    if (this.#lastState.terminated !== undefined) {
      this.#restarts++;
      this.#backoffMs = this.#backoffMs <= 1 ? backoff.firstMs : Math.min(backoff.maxMs, this.#backoffMs * 2);
    }
    this.#before = before;
    this.isReplaced = false;
    this.hasFailedProbe = false;
    this.#starting = this.#start().finally(() => {
      this.#starting = null;
      this.#host.sync();
    });
  }

  /** Stops the container soon, unless its spec names the running image again by then. */
  replace(): void {
    if (!this.#timers.has('replace')) this.#after('replace', REPLACE_MS, () => this.#replace());
  }

  /**
   * Stops the container for good. Only an earlier time changes anything if this is repeated.
   * @param by end of the grace period on the monotonic clock, ms
   */
  end(by: number): void {
    if (this.#endsBy !== null && by >= this.#endsBy) return;
    this.#endsBy = by;
    this.#stop(Math.max(0, by - this.#host.clock.elapsed()));
  }

  /** Ends the wait of a container that will not be started any more. */
  giveUp(): void {
    this.#before = null;
    if (this.state.waiting === undefined) return;
    const message = 'The container could not be located when the pod was terminated';
    const unknown = { exitCode: 137, reason: 'ContainerStatusUnknown', message };
    this.state = { terminated: this.#lastState.terminated ?? unknown };
    if (this.#restarts === 0) this.#lastState = {};
  }

  /** Resolves when the container neither runs nor is being started. */
  async whenEnded(): Promise<void> {
    await this.#starting;
    await this.#running?.exited;
  }

  /** Ends all reports and timers; a running container is left as it is. */
  abandon(): void {
    this.#isAbandoned = true;
    for (const timer of this.#timers.values()) this.#host.clock.clearTimeout(timer);
    this.#probes?.stop();
  }

  #replace(): void {
    this.#timers.delete('replace');
    if (!this.isOutdated || this.#endsBy !== null) return;
    this.isReplaced = true;
    const message =
      this.role === 'sidecar'
        ? `Init container ${this.name} definition changed`
        : `Container ${this.name} definition changed, will be restarted`;
    this.#stop(graceOf(this.#host.pod()), message);
  }

  #crashed(wait: number): void {
    const { name = '', namespace = '', uid = '' } = this.#host.pod().metadata;
    const pod = `${name}_${namespace}(${uid})`;
    const backoff = formatDurationMs(this.#backoffMs);
    const message = `back-off ${backoff} restarting failed container=${this.name} pod=${pod}`;
    this.#before = null;
    this.state = { waiting: { reason: 'CrashLoopBackOff', message } };
    this.#notBefore = this.#host.clock.elapsed() + wait;
    this.#warn('BackOff', `Back-off restarting failed container ${this.name} in pod ${pod}`);
    this.#after('start', wait, this.#host.sync);
  }

  async #start(): Promise<void> {
    const { runtime, clock, pod } = this.#host;
    // The spec may get another image during the start.
    const { spec } = this;
    try {
      // What has run before is not checked again, since an earlier release may have started it.
      if (spec.image !== this.#image) this.#check(imageFindings(pod(), spec));
      await this.#pull(spec);
      if (this.#isAbandoned || this.#endsBy !== null) return;
      if (this.#image === undefined) this.#check(startFindings(pod(), spec));
      const running = await runtime.start(this.#request(spec));
      const graceMs = this.#endsBy === null ? null : Math.max(0, this.#endsBy - clock.elapsed());
      if (this.#isAbandoned) {
        if (graceMs !== null) running.stop(graceMs);
        return;
      }
      this.#event('Created', `Created container: ${this.name}`);
      this.#image = spec.image;
      this.#onRunning(running);
      this.#event('Started', `Started container ${this.name}`);
      if (graceMs !== null) this.#stop(graceMs);
    } catch (err) {
      if (!this.#isAbandoned) this.#onFailedStart(err as Error);
    }
  }

  /** @throws RuntimeError for the first finding that the runtime does not excuse */
  #check(findings: Iterable<Finding>): void {
    const refusal = firstRefusal(this.#host.pod(), findings, this.#host);
    if (refusal !== null) throw new RuntimeError(refusal.reason, refusal.message);
  }

  async #pull(spec: Container): Promise<void> {
    const { runtime, clock, pod } = this.#host;
    const { image = '' } = spec;
    const before = clock.now();
    const { imageId, present, sizeBytes } = await runtime.pull(pod(), spec);
    if (this.#isAbandoned) return;
    this.#imageId = imageId;
    this.#pullBackoffMs = 0;
    if (present) return this.#event('Pulled', `Container image "${image}" already present on machine`);
    const took = `${clock.now() - before}ms`;
    const size = `Image size: ${sizeBytes} bytes.`;
    this.#event('Pulling', `Pulling image "${image}"`);
    this.#event('Pulled', `Successfully pulled image "${image}" in ${took} (${took} including waiting). ${size}`);
  }

  #onFailedStart(err: Error): void {
    this.#before = null;
    const { clock, backoff } = this.#host;
    const reason = err instanceof RuntimeError ? err.reason : 'RunContainerError';
    if (reason === START_ERROR) return this.#onStartError(err.message);
    this.state = { waiting: { reason, message: err.message } };
    if (this.#lastState.terminated !== undefined) this.#restarts = Math.max(0, this.#restarts - 1);
    if (reason !== 'ErrImagePull') {
      this.#notBefore = clock.elapsed() + CONFIG_RETRY_MS;
      const explanation = IMAGE_EVENTS[reason];
      if (explanation !== undefined) this.#warn(explanation, err.message);
      return this.#warn('Failed', `Error: ${explanation === undefined ? err.message : reason}`);
    }
    const image = this.#triedImage;
    this.#pullBackoffMs = Math.min(backoff.maxMs, this.#pullBackoffMs * 2 || backoff.firstMs);
    this.#notBefore = clock.elapsed() + this.#pullBackoffMs;
    this.#event('Pulling', `Pulling image "${image}"`);
    this.#warn('Failed', `Failed to pull image "${image}": ${err.message}`);
    this.#warn('Failed', 'Error: ErrImagePull');
    this.#after('pull', Math.min(1000, this.#pullBackoffMs / 2), () => {
      if (this.state.waiting?.reason !== reason) return;
      const message = `Back-off pulling image "${image}": ${reason}: ${err.message}`;
      this.state = { waiting: { reason: 'ImagePullBackOff', message } };
      this.#event('BackOff', `Back-off pulling image "${image}"`);
      this.#warn('Failed', 'Error: ImagePullBackOff');
      this.#host.sync();
    });
  }

  #onStartError(message: string): void {
    const now = this.#host.clock.now();
    this.#event('Created', `Created container: ${this.name}`);
    this.#warn('Failed', `Error: ${message}`);
    this.#onExit({ exitCode: START_ERROR_CODE, reason: START_ERROR, message, startedAt: now, finishedAt: now });
  }

  #onRunning(running: RunningContainer): void {
    const { pod, sync } = this.#host;
    this.#running = running;
    this.#isStopping = false;
    this.hasBegun = true;
    this.#id = running.id;
    this.#notBefore = 0;
    this.state = { running: { startedAt: timeText(running.startedAt) } };
    void running.exited.then((exit) => {
      this.#onExit(exit);
      sync();
    });
    const spec = withoutPassedHandlers(this.spec, this.#found);
    const probes = this.#makeProbes(spec);
    this.#probes = probes;
    const hook = spec.lifecycle?.postStart;
    if (hook === undefined) probes.start();
    else {
      this.#hook(hook).then(
        () => probes.start(),
        (err: Error) => {
          if (this.#isAbandoned || this.#running !== running) return;
          this.#warn('FailedPostStartHook', `PostStartHook failed: ${err.message}`);
          this.#stop(graceOf(pod()));
        },
      );
    }
    // After the probes' own timers, which may say more at the same time.
    this.#after('proof', PROOF_MS, () => this.#prove());
  }

  #makeProbes(container: Container): ContainerProbes {
    const { runtime, clock, pod, sync } = this.#host;
    const readinessProbe = container.readinessProbe ?? runtime.readiness?.(pod(), container);
    const spec = { ...container, ...(readinessProbe && { readinessProbe }) };
    return new ContainerProbes(clock, spec, (kind, probe) => this.#probe(kind, probe), {
      onStarted: () => {
        this.started = true;
        sync();
      },
      onReady: (ready) => {
        if (this.ready === ready) return;
        this.ready = ready;
        this.#before = null;
        sync();
      },
      onFailure: (kind, { message, isError }) => {
        const name = kind.charAt(0).toUpperCase() + kind.slice(1);
        const result = isError ? 'errored and resulted in unknown state' : 'failed';
        if (message !== '') this.#warn('Unhealthy', `${name} probe ${result}: ${message}`);
      },
      onUnhealthy: (kind) => this.#restart(kind),
    });
  }

  async #probe(kind: ProbeKind, probe: Probe): Promise<ProbeOutcome> {
    const { runtime, pod } = this.#host;
    const message = portError(pod(), this.name, probe);
    if (message !== null) return { ok: false, isError: true, message };
    const command = probe.exec?.command && expandAll(probe.exec.command, Object.fromEntries(variablesOf(this.spec)));
    return runtime.probe(pod().metadata.uid ?? '', this.name, kind, command ? { ...probe, exec: { command } } : probe);
  }

  async #hook(hook: LifecycleHandler): Promise<void> {
    const { runtime, pod } = this.#host;
    this.#check(hookFindings(hook));
    const message = portError(pod(), this.name, hook);
    if (message !== null) throw new Error(message);
    return runtime.hook(pod().metadata.uid ?? '', this.name, hook);
  }

  #prove(): void {
    if (this.#before === null) return;
    this.#before = null;
    this.#host.sync();
  }

  #restart(kind: ProbeKind): void {
    const probe = kind === 'startup' ? this.spec.startupProbe : this.spec.livenessProbe;
    const { clock, backoff, pod } = this.#host;
    // A kubelet forgets the failed probe if the run was shorter than the previous back-off (its doBackOff).
    const ranMs = clock.now() - (this.#running?.startedAt ?? 0);
    const previousBackoffMs = this.#backoffMs > backoff.firstMs ? this.#backoffMs / 2 : 0;
    this.hasFailedProbe = previousBackoffMs === 0 || ranMs >= previousBackoffMs;
    const outlook = restartPolicyOf(pod(), this.spec) === 'Never' ? '' : ', will be restarted';
    const message = `Container ${this.name} failed ${kind} probe${outlook}`;
    this.#stop(graceOf(pod(), probe?.terminationGracePeriodSeconds), message);
  }

  #onExit({ exitCode, signal, reason, message, startedAt, finishedAt }: Exit): void {
    // A kubelet does not report the exit of a container that it stops for a new image or after a failed probe. The API
    // server would also let no container leave the state `terminated` against its restart policy.
    const ready = this.isReplaced && this.ready && !this.spec.readinessProbe;
    this.#before = this.isReplaced || this.hasFailedProbe ? { ...this.status, ready } : null;
    this.#host.clock.clearTimeout(this.#timers.get('proof'));
    this.#running = null;
    this.hasBegun = true;
    this.#probes?.stop();
    this.ready = false;
    this.started = false;
    this.#isStopping = false;
    this.#exitedAt = finishedAt;
    if (finishedAt - startedAt > this.#host.backoff.resetMs) this.#backoffMs = 0;
    this.state = {
      terminated: {
        exitCode,
        ...(signal === undefined ? {} : { signal }),
        reason: reason ?? (exitCode === 0 ? 'Completed' : 'Error'),
        ...(message === undefined ? {} : { message }),
        startedAt: timeText(startedAt),
        finishedAt: timeText(finishedAt),
        ...(this.#id === '' ? {} : { containerID: this.#id }),
      },
    };
  }

  /** Runs preStop, then stops the container, all within the grace period. @param message of the event */
  #stop(graceMs: number, message = `Stopping container ${this.name}`): void {
    const running = this.#running;
    if (running === null) return;
    if (this.#isStopping) return running.stop(graceMs);
    this.#isStopping = true;
    // Keep it ready as long as it answers: a Service without other endpoints goes on.
    this.#probes?.stop(['startup', 'liveness']);
    this.#event('Killing', message);
    const hook = this.spec.lifecycle?.preStop;
    if (hook === undefined || graceMs === 0) return running.stop(graceMs);
    const { clock } = this.#host;
    const began = clock.elapsed();
    const late = new Promise<void>((resolve) => this.#after('hook', graceMs, resolve));
    const hooked = this.#hook(hook).catch((err: Error) => {
      if (!this.#isAbandoned) this.#warn('FailedPreStopHook', `PreStopHook failed: ${err.message}`);
    });
    void Promise.race([hooked, late]).then(() => {
      running.stop(Math.max(AFTER_HOOK_MS, graceMs - (clock.elapsed() - began)));
    });
  }

  #request(container: Container) {
    const { pod, podIp } = this.#host;
    return { pod: pod(), container, role: this.role, restart: this.#restarts, podIp: podIp() };
  }

  get #fieldPath(): string {
    return `spec.${SPEC_FIELDS[this.role]}{${this.name}}`;
  }

  #event(reason: string, message: string): void {
    this.#host.events.event(this.#host.pod(), 'Normal', reason, message, this.#fieldPath);
  }

  #warn(reason: string, message: string): void {
    this.#host.events.event(this.#host.pod(), 'Warning', reason, message, this.#fieldPath);
  }

  /** Sets the timer for a purpose, in place of the last one. */
  #after(purpose: TimerKind, ms: number, act: () => void): void {
    if (this.#isAbandoned) return;
    const { clock } = this.#host;
    clock.clearTimeout(this.#timers.get(purpose));
    this.#timers.set(purpose, clock.setTimeout(act, ms));
  }
}

/** Grace period in ms. @param seconds overrides the pod's own */
export function graceOf({ metadata, spec }: Pod, seconds?: number): number {
  return secondsToMs(seconds ?? metadata.deletionGracePeriodSeconds ?? spec.terminationGracePeriodSeconds ?? 30);
}
