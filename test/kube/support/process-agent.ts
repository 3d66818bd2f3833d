import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { PassThrough } from 'node:stream';
import type { AgentCommand, AgentSession, NodeAgent, NodeAgents } from '../../../src/kube/apiserver/http/index.js';

/**
 * A node whose containers are this machine: commands are processes, ports are those of loopback. What a container's
 * own process writes and reads is `console`.
 */
export class ProcessAgent implements NodeAgent, NodeAgents {
  readonly node = 'here';
  readonly children = new Set<ChildProcess>();
  readonly sizes: string[] = [];
  readonly console = { stdin: new PassThrough(), stdout: new PassThrough(), attached: 0 };
  /** Resolved when the container that is attached to ends. */
  endContainer: (code: number) => void = () => {};
  readonly #closing = new AbortController();

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  find(node: string): NodeAgent | undefined {
    return node === this.node ? this : undefined;
  }

  all(): readonly NodeAgent[] {
    return [];
  }

  close(): void {
    this.#closing.abort();
  }

  async logs(): Promise<void> {}

  async run(_pod: unknown, { container, command, stdin, tty }: AgentCommand): Promise<AgentSession> {
    if (container === 'missing') throw new Error('container missing is not running');
    if (command.length === 0) return this.#attach();
    const child = spawn(command[0]!, command.slice(1), { detached: true });
    this.children.add(child);
    const exited = new Promise<number>((resolve, reject) => {
      child.once('error', (err) => reject(new Error(`cannot run ${command[0]}: ${err.message}`)));
      child.once('close', (code, signal) => {
        this.children.delete(child);
        resolve(signal === null ? code! : 137);
      });
    });
    child.stdin.on('error', () => {});
    if (!stdin) child.stdin.end();
    return {
      stdin: stdin ? child.stdin : null,
      stdout: child.stdout,
      stderr: tty ? null : child.stderr,
      resize: (columns, rows) => void this.sizes.push(`${columns}x${rows}`),
      exited,
      close: () => {
        if (child.pid !== undefined && child.exitCode === null && child.signalCode === null) kill(child.pid);
      },
    };
  }

  dial(_pod: unknown, port: number): Promise<Duplex> {
    return new Promise((resolve, reject) => {
      const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true });
      socket.once('error', reject).once('connect', () => resolve(socket.off('error', reject)));
    });
  }

  podUsage(): [] {
    return [];
  }

  nodeUsage() {
    return { cpuMillis: 0, memoryBytes: 0 };
  }

  #attach(): AgentSession {
    this.console.attached++;
    const stdout = new PassThrough();
    const copy = (chunk: Buffer): void => void stdout.write(chunk);
    this.console.stdout.on('data', copy);
    const stdin = new PassThrough();
    stdin.pipe(this.console.stdin, { end: false });
    const exited = new Promise<number>((resolve) => {
      this.endContainer = (code) => {
        stdout.end();
        resolve(code);
      };
    });
    const close = (): void => {
      this.console.stdout.off('data', copy);
      this.console.attached--;
      stdin.destroy();
    };
    return { stdin, stdout, stderr: null, resize: () => {}, exited, close: once(close) };
  }
}

function kill(group: number): void {
  try {
    process.kill(-group, 'SIGKILL');
  } catch {
    // It has just ended.
  }
}

function once(action: () => void): () => void {
  let done = false;
  return () => {
    if (!done) action();
    done = true;
  };
}
