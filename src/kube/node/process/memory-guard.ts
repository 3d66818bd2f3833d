import type { Pod } from '../../api/api-types.js';
import { parseQuantity, quantityValue } from '../../api/quantity.js';
import { allProcesses, familyOf, memoryOf } from '../host/processes.js';
import type { ContainerRun } from './container-run.js';

const CHECK_MS = 1000;

interface GuardedPod {
  /** As the node has granted it. A resize changes its limits while its containers run. */
  readonly pod: Pod;
  /** By the name of the container. */
  readonly runs: ReadonlyMap<string, ContainerRun>;
}

/** Kills containers that exceed their memory limit, as the kernel would, but a little later. */
export class MemoryGuard {
  readonly #pods: () => readonly GuardedPod[];
  readonly #timer: NodeJS.Timeout;

  /** @param pods returns the current pods */
  constructor(pods: () => readonly GuardedPod[]) {
    this.#pods = pods;
    this.#timer = setInterval(() => this.check(), CHECK_MS);
    this.#timer.unref();
  }

  check(): void {
    const limited = this.#pods().flatMap(limitedRuns);
    if (limited.length === 0) return;
    const all = allProcesses();
    for (const { run, limitBytes } of limited) {
      const bytes = familyOf(run.record.pid, all).reduce((sum, { pid }) => sum + memoryOf(pid), 0);
      if (bytes > limitBytes) run.kill('OOMKilled');
    }
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

function limitedRuns({ pod: { spec }, runs }: GuardedPod): { run: ContainerRun; limitBytes: number }[] {
  return [...(spec.initContainers ?? []), ...spec.containers].flatMap(({ name, resources }) => {
    const run = runs.get(name);
    const limitBytes = Number(quantityValue(parseQuantity(String(resources?.limits?.memory ?? 0))));
    return run === undefined || run.isOver || limitBytes === 0 ? [] : [{ run, limitBytes }];
  });
}
