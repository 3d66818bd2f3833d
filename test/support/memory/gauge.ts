import { readFileSync } from 'node:fs';
import { isMainThread, Worker, workerData } from 'node:worker_threads';

const SAMPLE_MS = 10;

/** Returns the anonymous memory of a process, which is what the kernel kills a container for; 0 if it does not run. */
export function anonymousMiB(pid: number | undefined): number {
  try {
    return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1] ?? 0) >> 10;
  } catch {
    return 0;
  }
}

/** Records the highest anonymous memory of any of some processes. It samples in a thread, since the clients keep this one busy. */
export class Gauge {
  /** The peak in MiB, and then the process ids. */
  readonly #shared: Int32Array;
  readonly #worker: Worker;

  /** @param killFromMiB a process that takes this much is killed, so that a fault does not use up the machine's memory */
  constructor(processesMax: number, killFromMiB: number) {
    this.#shared = new Int32Array(new SharedArrayBuffer(4 * (1 + processesMax)));
    this.#worker = new Worker(new URL(import.meta.url), { workerData: { shared: this.#shared, killFromMiB } });
    this.#worker.unref();
  }

  follow(pids: readonly (number | undefined)[]): void {
    this.#shared.fill(0, 1).set(
      pids.map((pid) => pid ?? 0),
      1,
    );
  }

  /** Returns the peak since the last call. */
  take(): number {
    return Atomics.exchange(this.#shared, 0, 0);
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }
}

if (!isMainThread) {
  const { shared, killFromMiB } = workerData as { shared: Int32Array; killFromMiB: number };
  const sample = (pid: number, at: number): void => {
    const now = anonymousMiB(pid);
    if (now > Atomics.load(shared, 0)) Atomics.store(shared, 0, now);
    if (now >= killFromMiB && Atomics.compareExchange(shared, at, pid, 0) === pid) process.kill(pid, 'SIGKILL');
  };
  setInterval(() => {
    for (const [at, pid] of shared.entries()) if (at > 0 && pid !== 0) sample(pid, at);
  }, SAMPLE_MS);
}
