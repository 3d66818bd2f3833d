import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Report, TrialEvent } from '../../../src/tools/trial/events.js';
import { KEEL_PROGRAM } from '../programs/binaries.js';
import { COMPILE_CACHE } from '../programs/compile-cache.js';
import { until } from '../time/until.js';

/** `keel try` as a child process. */
export class TrialProcess {
  stdout = '';
  stderr = '';
  /** Resolves with the exit status, or with null after a kill. */
  readonly exited: Promise<number | null>;
  readonly child: ChildProcess;

  /** @param input all of standard input */
  constructor(flags: readonly string[], input = '') {
    this.child = spawn(process.execPath, [KEEL_PROGRAM, 'try', ...flags], { env: { ...COMPILE_CACHE } });
    this.child.stdout?.on('data', (chunk) => (this.stdout += chunk));
    this.child.stderr?.on('data', (chunk) => (this.stderr += chunk));
    this.child.stdin?.on('error', () => {}).end(input);
    this.exited = once(this.child, 'close').then(([status]) => status);
  }

  get output(): string {
    return this.stdout + this.stderr;
  }

  /** The complete lines of `--write-out json`. */
  get events(): TrialEvent[] {
    return this.stdout
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line));
  }

  get report(): Report | undefined {
    return this.events.find((event) => event.type === 'report');
  }

  /** Waits until the trial has printed this text so many times. */
  async printed(text: string, times = 1, timeoutMs?: number): Promise<void> {
    const hasPrinted = (): boolean => {
      if (this.stdout.split(text).length > times) return true;
      if (this.child.stdout?.readableEnded) throw new Error(`the trial ended before "${text}":\n${this.output}`);
      return false;
    };
    await until(hasPrinted, () => `"${text}" in\n${this.output}`, timeoutMs);
  }

  stop(signal: NodeJS.Signals): Promise<number | null> {
    this.child.kill(signal);
    return this.exited;
  }
}
