import { allProcesses, familyOf, memoryOf } from '../host/processes.js';
import type { ContainerRun } from './container-run.js';

const CHECK_MS = 1000;

/** Kills containers that exceed their memory limit, as the kernel would, but a little later. */
export class MemoryGuard {
  readonly #runs: () => readonly ContainerRun[];
  readonly #timer: NodeJS.Timeout;

  /** @param runs returns the current runs */
  constructor(runs: () => readonly ContainerRun[]) {
    this.#runs = runs;
    this.#timer = setInterval(() => this.check(), CHECK_MS);
    this.#timer.unref();
  }

  check(): void {
    const limited = this.#runs().filter((run) => !run.isOver && run.record.memoryLimit > 0);
    if (limited.length === 0) return;
    const all = allProcesses();
    for (const run of limited) {
      const bytes = familyOf(run.record.pid, all).reduce((sum, { pid }) => sum + memoryOf(pid), 0);
      if (bytes > run.record.memoryLimit) run.kill('OOMKilled');
    }
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
