/**
 * Container runtime of a kubelet. It runs containers and pods' sandboxes; the kubelet decides when they are started,
 * stopped and restarted, and reports their status. Times are ms since the epoch.
 */
import type { Duplex } from 'node:stream';
import type { Container, LifecycleHandler, Pod, Probe } from '../../api/api-types.js';
import type {
  AgentCommand,
  AgentLogLine,
  AgentLogQuery,
  AgentSession,
  AgentUsage,
} from '../../apiserver/http/index.js';
import type { Finding } from './finding.js';
import type { FieldPaths } from './ignored-fields.js';
import type { PodIps } from './pod-ips.js';

export interface Exit {
  readonly exitCode: number;
  readonly signal?: number;
  /** Default: Completed for exit code 0, else Error. Also `OOMKilled`. */
  readonly reason?: string;
  readonly message?: string;
  readonly startedAt: number;
  readonly finishedAt: number;
}

export interface RunningContainer {
  /** `sim://...` */
  readonly id: string;
  readonly startedAt: number;
  /** Never rejects. */
  readonly exited: Promise<Exit>;
  /** Asks the container to stop, and kills it after the grace period. `exited` tells when it has ended. */
  stop(graceMs: number): void;
}

export interface StartRequest {
  readonly pod: Pod;
  readonly container: Container;
  readonly role: ContainerRole;
  /** 0 for the first start. */
  readonly restart: number;
  readonly podIp: string;
}

/** Sidecars are init containers that keep running. Ephemeral containers join a running pod for debugging. */
export type ContainerRole = 'init' | 'sidecar' | 'main' | 'ephemeral';

export interface PulledImage {
  readonly imageId: string;
  readonly sizeBytes: number;
  /** The image was already on the machine. */
  readonly present: boolean;
}

/** Failure to create a container by its spec: `CreateContainerConfigError`, `ErrImagePull`, `RunContainerError`. */
export class RuntimeError extends Error {
  override readonly name = 'RuntimeError';
  readonly reason: string;

  constructor(reason: string, message: string) {
    super(message);
    this.reason = reason;
  }
}

export function neverPullError(image: string): RuntimeError {
  return new RuntimeError('ErrImageNeverPull', `Container image "${image}" is not present with pull policy of Never`);
}

export interface ProbeOutcome {
  readonly ok: boolean;
  /** Reason of a failure; '' is not reported. */
  readonly message: string;
  /** The probe could not be run, which counts neither as a success nor as a failure. */
  readonly isError?: boolean;
}

export type ProbeKind = 'startup' | 'liveness' | 'readiness';

export interface ContainerUsage extends AgentUsage {
  readonly name: string;
}

export interface Sandbox {
  /** The pod's address; '' for a pod on the host network. */
  readonly ip: string;
  /** Time at which the sandbox was made, if the runtime has found it in place. A new one runs the init containers again. */
  readonly keptSince?: number | undefined;
}

export interface Runtime {
  /**
   * Prepares what the containers of a pod share: address, folders. Idempotent.
   * @param ips null for a pod on the host network
   */
  openPod(pod: Pod, ips: PodIps | null): Promise<Sandbox>;
  /** Fields that have no effect here, besides those that have none on any node. */
  readonly ignored?: FieldPaths;
  /** No program runs, so the spec alone decides whether a probe or a hook passes. */
  readonly isSimulated?: boolean;
  /** Whether the runtime goes on with a pod in which a kubelet would refuse this. */
  excuses?(finding: Finding): boolean;
  podChanged?(pod: Pod): void;
  /** Readiness probe for a container that has none of its own. */
  readiness?(pod: Pod, container: Container): Probe | undefined;
  closePod(uid: string): Promise<void>;
  /** Removes leftovers of all pods except these, when the kubelet starts. */
  keepOnly?(uids: ReadonlySet<string>): Promise<void>;
  /** @throws RuntimeError ErrImagePull, ErrImageNeverPull */
  pull(pod: Pod, container: Container): Promise<PulledImage>;
  /** @throws RuntimeError */
  start(request: StartRequest): Promise<RunningContainer>;
  /**
   * Takes over a container that an earlier process left running.
   * @param startedAt start time from the pod's status
   * @returns null if it no longer runs
   */
  adopt(request: StartRequest, id: string, startedAt: number): RunningContainer | null;
  probe(uid: string, container: string, kind: ProbeKind, probe: Probe): Promise<ProbeOutcome>;
  /** Runs postStart or preStop. @throws Error */
  hook(uid: string, container: string, handler: LifecycleHandler): Promise<void>;
  /**
   * Resolves at the end of the lines, or when following, at the end of the container.
   * @throws RuntimeError if there is no such log
   */
  logs(uid: string, query: AgentLogQuery, onLine: (line: AgentLogLine) => void, signal: AbortSignal): Promise<void>;
  /** See NodeAgent.run. @throws RuntimeError with a message for the user */
  run(uid: string, command: AgentCommand): Promise<AgentSession>;
  /** See NodeAgent.dial. @throws Error as `connect ECONNREFUSED` */
  dial(uid: string, port: number): Promise<Duplex>;
  usage(uid: string): readonly ContainerUsage[];
  /** Usage of the whole node, if it is a real one. */
  nodeUsage?(): AgentUsage;
}
