import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { shellWord } from '../../../base/util/text/shell-word.js';
import type { Container, LifecycleHandler, Pod, Probe } from '../../api/api-types.js';
import type {
  AgentCommand,
  AgentLogLine,
  AgentLogQuery,
  AgentSession,
  AgentUsage,
} from '../../apiserver/http/index.js';
import { isAlive } from '../host/processes.js';
import type { Finding } from '../runtime/finding.js';
import type { FieldPaths } from '../runtime/ignored-fields.js';
import type { Image, Images } from '../runtime/images.js';
import { imageId } from '../runtime/images.js';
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
import { isFinal } from '../spec/phase.js';
import { namedPorts } from '../spec/ports.js';
import type { ContainerAccess } from './container-access.js';
import { ContainerRun, recordOf } from './container-run.js';
import { Holder } from './holder.js';
import { runHook } from './hook.js';
import { ignoredByProcesses } from './ignored-fields.js';
import { LogFile } from './log-file.js';
import { MemoryGuard } from './memory-guard.js';
import { dialInside } from './network/dial.js';
import type { PodNetwork } from './network/pod-network.js';
import { PodPorts } from './network/pod-ports.js';
import { probe as probeContainer } from './probe.js';
import { RunFolders } from './run-folders.js';
import { attachTo, execIn, outcomeOf } from './session.js';
import type { ContainerOptions } from './start-container.js';
import { startContainer } from './start-container.js';
import { sysctlScript } from './sysctls.js';
import { UsageMeter } from './usage-meter.js';
import { PodVolumes } from './volumes/pod-volumes.js';

export interface ProcessRuntimeOptions extends ContainerOptions {
  /** Absolute path; holds a folder for each pod. */
  readonly dir: string;
  /** Absolute path; holds a folder for each volume that was provisioned here. */
  readonly claimedDir?: string;
  readonly images: Images;
  /** Null if pods share the machine's. */
  readonly network: PodNetwork | null;
}

interface ProcessPod {
  pod: Pod;
  ip: string;
  readonly volumes: PodVolumes;
  paths: ReadonlyMap<string, string>;
  readonly runs: Map<string, ContainerRun>;
  readonly ports: PodPorts;
  /** Keeps the namespaces that the pod's containers share. */
  holder: Holder | null;
}

const CLOSE_GRACE_MS = 3000;
/** File in a pod's folder. */
const HOLDER = 'holder.json';

export class ProcessRuntime implements Runtime {
  readonly ignored: FieldPaths;
  readonly #options: ProcessRuntimeOptions;
  readonly #folders: RunFolders;
  readonly #now: () => number;
  readonly #pods = new Map<string, ProcessPod>();
  readonly #usage: UsageMeter;
  readonly #guard = new MemoryGuard(() => [...this.#pods.values()]);
  readonly #starting = new Set<Promise<unknown>>();
  #closed = false;

  constructor(options: ProcessRuntimeOptions) {
    this.#options = options;
    this.ignored = ignoredByProcesses(options);
    this.#folders = new RunFolders(options.dir);
    this.#now = () => options.context.clock.now();
    this.#usage = new UsageMeter(this.#now);
  }

  excuses({ about }: Finding): boolean {
    if (about === undefined) return false;
    // The start shows whether the machine has the program, and whether its kernel takes a value that is applied.
    if (about === 'program' || about === 'sysctl value') return true;
    // Without namespaces of its own, a pod's sysctls are ignored.
    if (about === 'unsafe sysctl') return !this.#options.namespaces?.shared;
    return this.#options.images.find(about.image) !== null;
  }

  async openPod(pod: Pod, ips: PodIps | null): Promise<Sandbox> {
    const known = this.#of(pod);
    known.ip = ips === null ? this.#options.hostIp : ips.take(pod.metadata.uid ?? '');
    known.holder = await this.#beforeClose(this.#hold(pod, known.ip));
    known.paths = await known.volumes.open(pod);
    return { ip: ips === null ? '' : known.ip, keptSince: known.holder?.keptSince };
  }

  async #hold(pod: Pod, ip: string): Promise<Holder | null> {
    const { namespaces, network } = this.#options;
    if (!namespaces?.shared) return null;
    const dir = this.#folders.pod(pod.metadata.uid ?? '');
    await mkdir(dir, { recursive: true, mode: 0o700 });
    if (this.#isFromOtherNetwork(pod)) {
      Holder.find(join(dir, HOLDER))?.end();
      await rm(join(dir, HOLDER));
    }
    const plug = this.#hasNetwork(pod) ? network?.plug(ip) : undefined;
    const kinds = [...namespaces.shared, ...(plug ? ['--net'] : []), ...(pod.spec.hostIPC === true ? [] : ['--ipc'])];
    return Holder.open(join(dir, HOLDER), kinds, `${plug ?? ''}\n${sysctlScript(pod, plug !== undefined)}`);
  }

  /** Ends what the containers of a pod shared, once they have ended. */
  async #release(known: ProcessPod): Promise<void> {
    if (known.holder === null) return;
    known.holder.end();
    known.holder = null;
    if (this.#hasNetwork(known.pod)) await this.#options.network?.unplug(known.ip);
  }

  /** Whether the pod has an interface of its own. */
  #hasNetwork(pod: Pod): boolean {
    return this.#options.network !== null && pod.spec.hostNetwork !== true;
  }

  /** Whether the pod was opened by an earlier process that had another kind of network for it. */
  #isFromOtherNetwork(pod: Pod): boolean {
    const holder = Holder.find(join(this.#folders.pod(pod.metadata.uid ?? ''), HOLDER));
    return holder !== null && holder.hasNetwork !== this.#hasNetwork(pod);
  }

  podChanged(pod: Pod): void {
    const known = this.#pods.get(pod.metadata.uid ?? '');
    if (known === undefined) return;
    known.pod = pod;
    known.volumes.changed(pod);
    // Its address may soon be another pod's.
    if (isFinal(pod.status.phase)) void this.#release(known);
  }

  async closePod(uid: string): Promise<void> {
    const known = this.#pods.get(uid);
    this.#pods.delete(uid);
    const runs = [...(known?.runs.values() ?? [])];
    await Promise.all(runs.map((run) => ended(run, 0)));
    for (const run of runs) this.#usage.forget(run.id);
    await known?.volumes.close();
    if (known !== undefined) await this.#release(known);
    await this.#remove(uid);
  }

  /** Ends and removes leftovers of all pods except these. */
  async keepOnly(uids: ReadonlySet<string>): Promise<void> {
    for (const uid of this.#folders.pods()) {
      if (uids.has(uid) || this.#pods.has(uid)) continue;
      for (const name of this.#folders.containers(uid)) await this.#endStray(uid, name);
      await this.#remove(uid);
    }
  }

  async #remove(uid: string): Promise<void> {
    const dir = this.#folders.pod(uid);
    Holder.find(join(dir, HOLDER))?.end();
    await rm(dir, { recursive: true, force: true, maxRetries: 5 });
  }

  /**
   * Ends all containers; their pods may go on after the next start.
   * @param strays also containers of an earlier process that were not adopted. False if another process holds the node
   */
  async close(strays = true): Promise<void> {
    this.#closed = true;
    await Promise.allSettled(this.#starting);
    const all = [...this.#allRuns(), ...(strays ? this.#strays() : [])];
    await Promise.all(all.map((run) => ended(run, CLOSE_GRACE_MS)));
    for (const uid of strays ? this.#folders.pods() : this.#pods.keys()) {
      Holder.find(join(this.#folders.pod(uid), HOLDER))?.end();
    }
    this.#guard.stop();
  }

  async pull(_pod: Pod, container: Container): Promise<PulledImage> {
    const image = this.#image(container);
    return { imageId: imageId(image), sizeBytes: 0, present: container.imagePullPolicy !== 'Always' };
  }

  start(request: StartRequest): Promise<RunningContainer> {
    return this.#beforeClose(this.#start(request));
  }

  /** `close` waits for it, so that it leaves nothing behind. */
  #beforeClose<T>(work: Promise<T>): Promise<T> {
    const started = work.finally(() => this.#starting.delete(started));
    this.#starting.add(started);
    return started;
  }

  async #start(request: StartRequest): Promise<RunningContainer> {
    if (this.#closed) throw new RuntimeError('RunContainerError', 'the node is being stopped');
    const { pod, container } = request;
    const known = this.#of(pod);
    const uid = pod.metadata.uid ?? '';
    if (!known.runs.has(container.name)) await this.#endStray(uid, container.name);
    const image = this.#image(container);
    const dir = await this.#folders.next(uid, container.name);
    const hasNetwork = this.#hasNetwork(pod);
    const place = { dir, image, volumes: known.paths, holder: known.holder?.pid ?? null, hasNetwork };
    try {
      const run = await startContainer({ ...request, podIp: known.ip }, place, this.#options);
      known.runs.set(container.name, run);
      return run;
    } catch (err) {
      // A run that never started has no log, and must not take the place of the last one.
      await rm(dir, { recursive: true, force: true });
      throw err;
    }
  }

  adopt({ pod, container }: StartRequest, id: string): RunningContainer | null {
    const [dir] = this.#folders.of(pod.metadata.uid ?? '', container.name);
    if (dir === undefined || recordOf(dir)?.id !== id) return null;
    const run = ContainerRun.adopt(dir, this.#now);
    if (run !== null && this.#isFromOtherNetwork(pod)) {
      // Start it anew, in the network that the node has now.
      run.stop(0);
      return null;
    }
    if (run !== null) this.#of(pod).runs.set(container.name, run);
    return run;
  }

  async probe(uid: string, name: string, _kind: ProbeKind, probe: Probe): Promise<ProbeOutcome> {
    const access = this.#access(uid, name);
    return access === null ? { ok: false, message: 'the container is gone' } : probeContainer(probe, access);
  }

  async hook(uid: string, name: string, handler: LifecycleHandler): Promise<void> {
    const access = this.#access(uid, name);
    if (access === null) throw new Error('the container is gone');
    await runHook(handler, access, this.#options.context.clock);
  }

  async logs(
    uid: string,
    query: AgentLogQuery,
    onLine: (line: AgentLogLine) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const current = query.previous ? undefined : this.#pods.get(uid)?.runs.get(query.container);
    if (current !== undefined) return current.log.read(query, onLine, signal);
    const dir = this.#folders.of(uid, query.container)[query.previous ? 1 : 0];
    if (dir === undefined) throw new RuntimeError('NoLog', `no log of container ${query.container} is kept`);
    const log = new LogFile(join(dir, 'log'), { now: this.#now });
    log.close();
    await log.read(query, onLine, signal);
  }

  async run(uid: string, command: AgentCommand): Promise<AgentSession> {
    const run = this.#running(uid, command.container);
    if (run === null) throw new RuntimeError('NotRunning', `container ${command.container} is not running`);
    return command.command.length > 0 ? execIn(run, this.#options.namespaces, command) : attachTo(run, command);
  }

  async dial(uid: string, port: number): Promise<Duplex> {
    const known = this.#pods.get(uid);
    if (known === undefined) throw new Error('the pod does not run here');
    const running = [...known.runs.values()].filter((run) => !run.isOver);
    if (this.#hasNetwork(known.pod) && known.holder !== null) return dialInside(known.holder.pid, known.ip, port);
    return known.ports.dial(known.ip, port, running);
  }

  usage(uid: string): readonly ContainerUsage[] {
    const runs = [...(this.#pods.get(uid)?.runs ?? [])].filter(([, run]) => !run.isOver);
    return runs.map(([name, { id, record, startedAt }]) => ({ name, ...this.#usage.of(id, record.pid, startedAt) }));
  }

  nodeUsage(): AgentUsage {
    return this.#usage.machine();
  }

  #allRuns(): ContainerRun[] {
    return [...this.#pods.values()].flatMap((known) => [...known.runs.values()]);
  }

  #of(pod: Pod): ProcessPod {
    const uid = pod.metadata.uid ?? '';
    let known = this.#pods.get(uid);
    if (known === undefined) {
      const { context, namespaces, claimedDir } = this.#options;
      const mountMemory = async (folder: string, options: readonly string[]): Promise<void> => {
        const at = shellWord(folder);
        await this.#pods.get(uid)?.holder?.run(`mountpoint -q ${at} || mount -t tmpfs -o ${options} keel ${at}`);
      };
      const volumes = new PodVolumes({
        dir: this.#folders.pod(uid),
        context,
        claimedDir,
        hasViews: namespaces !== null,
        ...(namespaces?.shared && { mountMemory }),
      });
      const own = { paths: new Map(), runs: new Map(), ports: new PodPorts(), holder: null };
      known = { pod, ip: pod.status.podIP ?? '', volumes, ...own };
      this.#pods.set(uid, known);
    }
    return known;
  }

  #running(uid: string, name: string): ContainerRun | null {
    const run = this.#pods.get(uid)?.runs.get(name);
    return run === undefined || run.isOver ? null : run;
  }

  /** Running containers of an earlier process that nobody has adopted. */
  #strays(): ContainerRun[] {
    const strays: ContainerRun[] = [];
    for (const uid of this.#folders.pods()) {
      for (const name of this.#folders.containers(uid)) {
        const [dir] = this.#folders.of(uid, name);
        const record = dir === undefined ? null : recordOf(dir);
        if (dir === undefined || record === null || this.#pods.get(uid)?.runs.has(name)) continue;
        const stray = isAlive(record.pid, record.began) ? ContainerRun.adopt(dir, this.#now) : null;
        if (stray !== null) strays.push(stray);
      }
    }
    return strays;
  }

  /** Ends a container that an earlier process started, but could not report. */
  async #endStray(uid: string, name: string): Promise<void> {
    const [dir] = this.#folders.of(uid, name);
    const stray = dir === undefined ? null : ContainerRun.adopt(dir, this.#now);
    if (stray !== null) await ended(stray, 0);
  }

  /** @throws RuntimeError ErrImagePull, ErrImageNeverPull */
  #image({ image = '', imagePullPolicy }: Container): Image {
    const { images } = this.#options;
    let found: Image | null;
    try {
      found = images.find(image);
    } catch (err) {
      throw new RuntimeError('ErrImagePull', (err as Error).message);
    }
    if (found !== null) return found;
    if (imagePullPolicy === 'Never') throw neverPullError(image);
    throw new RuntimeError('ErrImagePull', `${image}: not found: ${images.advice(image)}`);
  }

  #access(uid: string, name: string): ContainerAccess | null {
    const known = this.#pods.get(uid);
    const run = this.#running(uid, name);
    if (known === undefined || run === null) return null;
    return {
      host: known.ip,
      ports: namedPorts(known.pod, name),
      run: (command, timeoutMs) => {
        const asked = { container: name, command, stdin: false, tty: false };
        return outcomeOf(execIn(run, this.#options.namespaces, asked), timeoutMs);
      },
    };
  }
}

function ended(run: ContainerRun, graceMs: number): Promise<unknown> {
  run.stop(graceMs);
  return run.exited;
}
