import { createHash } from 'node:crypto';
import type { Container, LifecycleHandler, Pod, Probe } from '../../api/api-types.js';
import { secondsToMs } from '../../api/encoding/whole-json.js';
import type { AgentCommand, AgentLogLine, AgentLogQuery, AgentSession } from '../../apiserver/http/index.js';
import type { ControllerContext, KubeClock } from '../../kit/index.js';
import { sleep } from '../../kit/index.js';
import { checkNonRoot } from '../checks/non-root.js';
import { Images } from '../runtime/images.js';
import type { PodIps } from '../runtime/pod-ips.js';
import type {
  ContainerUsage,
  ProbeKind,
  ProbeOutcome,
  PulledImage,
  RunningContainer,
  Runtime,
  Sandbox,
  StartRequest,
} from '../runtime/runtime.js';
import { neverPullError, RuntimeError } from '../runtime/runtime.js';
import { ownVariables } from '../spec/environment.js';
import type { LogBuffer } from './log-book.js';
import { checkVolumes } from './references.js';
import type { SimRules } from './rules.js';
import { rulesOf, setsReadiness } from './rules.js';
import { SimContainer } from './sim-container.js';
import { runHandler } from './sim-handler.js';
import { attachSimulated, runSimulated } from './sim-session.js';
import { excusingSecrets, noteSecretMaker } from './unmade-secrets.js';

interface SimRun {
  readonly spec: Container;
  readonly current: SimContainer;
  readonly previous: LogBuffer | undefined;
}

interface SimPod {
  pod: Pod;
  readonly containers: Map<string, SimRun>;
}

/** Readiness by the pod's annotations, for a container that has no probe. */
const OWN_READINESS: Probe = { periodSeconds: 0.2, failureThreshold: 1 };

/** Simulates pods without running anything. One instance for each node. */
export class SimRuntime implements Runtime {
  readonly isSimulated = true;
  readonly #clock: KubeClock;
  readonly #random: () => number;
  readonly #context: ControllerContext | undefined;
  readonly #pods = new Map<string, SimPod>();
  readonly #images = new Set<string>();
  readonly #loaded: Images;

  /**
   * @param context reads the objects that pods name; without it they wait for none
   * @param images file of the images that the node has without a pull
   */
  constructor(clock: KubeClock, random: () => number, context?: ControllerContext, images?: string) {
    this.#loaded = new Images(images);
    this.#context = context;
    this.#clock = clock;
    this.#random = random;
  }

  async openPod(pod: Pod, ips: PodIps | null): Promise<Sandbox> {
    const { containers } = this.#of(pod);
    // Containers that were adopted have their volumes already.
    const context = this.#context;
    if (context !== undefined && containers.size === 0)
      await excusingSecrets(pod, context, (adapt) => checkVolumes(adapt(pod), context));
    // A simulated sandbox lasts as long as its pod, unless the pod has run on another runtime.
    const isLost = containers.size === 0 && pod.status.containerStatuses?.some(({ state }) => state.running);
    return { ip: ips === null ? '' : ips.take(pod.metadata.uid ?? ''), keptSince: isLost ? undefined : 0 };
  }

  podChanged(pod: Pod): void {
    const known = this.#pods.get(pod.metadata.uid ?? '');
    if (known !== undefined) known.pod = pod;
  }

  async closePod(uid: string): Promise<void> {
    this.#pods.delete(uid);
  }

  async pull(pod: Pod, container: Container): Promise<PulledImage> {
    const image: string = container.image ?? '';
    const rules = rulesOf(pod, container, 'main');
    const present = this.#images.has(image) || (container.imagePullPolicy === 'Never' && this.#loaded.lists(image));
    if (rules.pullError === null && present && container.imagePullPolicy !== 'Always') {
      return { imageId: imageId(image), sizeBytes: 0, present: true };
    }
    if (container.imagePullPolicy === 'Never' && !present) throw neverPullError(image);
    if (rules.pullDelayMs > 0) await sleep(this.#clock, rules.pullDelayMs);
    if (rules.pullError !== null) throw new RuntimeError('ErrImagePull', rules.pullError);
    this.#images.add(image);
    return { imageId: imageId(image), sizeBytes: 0, present: false };
  }

  async start(request: StartRequest): Promise<RunningContainer> {
    checkNonRoot(request.pod, request.container);
    const context = this.#context;
    if (context !== undefined) {
      await excusingSecrets(request.pod, context, (adapt) =>
        ownVariables({ ...request, container: adapt(request.container), hostIp: '' }, context),
      );
      // Without an answer, pods go on waiting for their Secrets.
      await noteSecretMaker(request.pod, context).catch(() => {});
    }
    const { startDelayMs } = rulesOf(request.pod, request.container, request.role);
    if (startDelayMs > 0) await sleep(this.#clock, startDelayMs);
    const id = createHash('sha256').update(`${this.#random()}|${this.#clock.now()}`).digest('hex');
    return this.#play(request, `sim://${id}`, this.#clock.now());
  }

  adopt(request: StartRequest, id: string, startedAt: number): RunningContainer | null {
    return id.startsWith('sim://') ? this.#play(request, id, startedAt) : null;
  }

  readiness(pod: Pod, container: Container): Probe | undefined {
    return setsReadiness(pod, container) ? OWN_READINESS : undefined;
  }

  async probe(uid: string, name: string, kind: ProbeKind, probe: Probe): Promise<ProbeOutcome> {
    const run = this.#pods.get(uid)?.containers.get(name);
    if (run === undefined) return { ok: false, message: 'the container is gone' };
    const { spec, current: container } = run;
    const { liveMs, readyDelayMs, ready } = container.rules();
    const age = this.#clock.now() - container.startedAt;
    let message = '';
    if (kind === 'liveness') {
      if (liveMs !== null && age >= liveMs) message = 'the simulated container does not answer any more';
    } else if (age < readyDelayMs || (kind === 'readiness' && !ready)) {
      message = 'the simulated container is not ready yet';
    }
    if (message === '' && probe.exec) {
      message = await runHandler(this.#clock, spec, probe.exec.command ?? [], secondsToMs(probe.timeoutSeconds ?? 1));
    }
    return { ok: message === '', message: probe === OWN_READINESS ? '' : message };
  }

  async hook(uid: string, name: string, { sleep: pause, exec }: LifecycleHandler): Promise<void> {
    const seconds = pause?.seconds ?? 0;
    if (seconds > 0) await sleep(this.#clock, secondsToMs(seconds));
    const spec = this.#pods.get(uid)?.containers.get(name)?.spec;
    const failure = exec && spec && (await runHandler(this.#clock, spec, exec.command ?? []));
    if (failure) throw new Error(failure);
  }

  async logs(
    uid: string,
    query: AgentLogQuery,
    onLine: (line: AgentLogLine) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const container = this.#pods.get(uid)?.containers.get(query.container);
    const book = query.previous ? container?.previous : container?.current.log;
    if (book === undefined) {
      throw new RuntimeError('NoLog', `no log of container ${query.container} is kept`);
    }
    await book.read(query, onLine, signal);
  }

  async run(uid: string, command: AgentCommand): Promise<AgentSession> {
    const container = this.#pods.get(uid)?.containers.get(command.container)?.current;
    if (container === undefined || container.isOver) {
      throw new RuntimeError('NotRunning', `container ${command.container} is not running`);
    }
    if (command.command.length > 0) return runSimulated(this.#clock, command);
    return attachSimulated(
      container.log,
      container.exited.then(({ exitCode }) => exitCode),
      command,
    );
  }

  async dial(_uid: string, port: number): Promise<never> {
    throw new Error(`connection refused: nothing listens on port ${port} of a simulated pod`);
  }

  usage(uid: string): readonly ContainerUsage[] {
    return [...(this.#pods.get(uid)?.containers ?? [])].flatMap(([name, { current }]) => {
      const { cpuMillis, memoryBytes } = current.rules();
      return current.isOver ? [] : [{ name, cpuMillis, memoryBytes }];
    });
  }

  #of(pod: Pod): SimPod {
    const uid = pod.metadata.uid ?? '';
    let known = this.#pods.get(uid);
    if (known === undefined) this.#pods.set(uid, (known = { pod, containers: new Map() }));
    return known;
  }

  #play({ pod, container, role, restart }: StartRequest, id: string, startedAt: number): SimContainer {
    const known = this.#of(pod);
    known.pod = pod;
    const { name } = container;
    const previous = known.containers.get(name)?.current.log;
    const rules = (): SimRules => rulesOf(known.pod, container, role);
    const current = new SimContainer(id, this.#clock, rules, restart, startedAt);
    known.containers.set(name, { spec: container, current, previous });
    return current;
  }
}

function imageId(image: string): string {
  return `sim://sha256:${createHash('sha256').update(image).digest('hex')}`;
}
