/** Interface to the agents of nodes: calls within the process, whatever the runtime behind them. */
import type { Duplex, Readable, Writable } from 'node:stream';
import type { Pod } from '../../api/api-types.js';

export { NODE_SERVER } from '../../api/own-nodes.js';

export interface AgentLogQuery {
  readonly container: string;
  readonly previous: boolean;
  readonly follow: boolean;
  readonly tailLines?: number;
  /** Earliest time, ms since the epoch. */
  readonly since?: number;
}

export interface AgentLogLine {
  /** ms since the epoch */
  readonly at: number;
  readonly text: string;
}

export interface AgentUsage {
  /** Thousandths of a core. */
  readonly cpuMillis: number;
  readonly memoryBytes: number;
}

export interface AgentPodUsage {
  readonly pod: Pod;
  readonly containers: readonly (AgentUsage & { readonly name: string })[];
}

export interface AgentCommand {
  readonly container: string;
  /** Program and arguments, run without a shell. Empty to attach to the container's own process. */
  readonly command: readonly string[];
  readonly stdin: boolean;
  /** With a terminal: combined output, control characters, a size. */
  readonly tty: boolean;
}

/** Process in a container and its streams. The caller must `close` it. */
export interface AgentSession {
  /** Null unless requested. Ending it ends the process's input. */
  readonly stdin: Writable | null;
  readonly stdout: Readable;
  /** Null with a terminal. */
  readonly stderr: Readable | null;
  resize(columns: number, rows: number): void;
  /** Resolves with the exit status after all output. Rejects if the process could not be started or was lost. */
  readonly exited: Promise<number>;
  /** Ends a command, but leaves an attached container running. Idempotent. */
  close(): void;
}

export interface NodeAgent {
  readonly node: string;
  /** Resolves after the last line, or when following at the container's end. @throws Error if there are no logs */
  logs(pod: Pod, query: AgentLogQuery, onLine: (line: AgentLogLine) => void, signal: AbortSignal): Promise<void>;
  /** Runs a command, or attaches if it is empty. @throws Error with a text for the user */
  run(pod: Pod, command: AgentCommand): Promise<AgentSession>;
  /** Connects to a port of the pod. @throws Error if nothing listens there */
  dial(pod: Pod, port: number): Promise<Duplex>;
  /** Usage of running containers. */
  podUsage(): readonly AgentPodUsage[];
  nodeUsage(): AgentUsage;
}

export interface NodeAgents {
  find(node: string): NodeAgent | undefined;
  all(): readonly NodeAgent[];
  /** Aborted when the agents stop, to end the streams that depend on them. */
  readonly closing: AbortSignal;
}
