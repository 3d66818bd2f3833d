/** Resource usage for `kubectl top`: CPU since the last measurement, memory now. */
import { cpus, freemem, totalmem, uptime } from 'node:os';
import type { AgentUsage } from '../../apiserver/http/index.js';
import type { ProcessFacts } from '../host/processes.js';
import { allProcesses, familyOf, memoryOf } from '../host/processes.js';

/** Measurements within this interval share one result. */
const FRESH_MS = 1000;

interface Sample {
  readonly at: number;
  readonly cpuMs: number;
  readonly usage: AgentUsage;
}

const MACHINE_ID = '';

export class UsageMeter {
  readonly #now: () => number;
  readonly #samples = new Map<string, Sample>();
  #all: { at: number; list: ProcessFacts[] } = { at: Number.NEGATIVE_INFINITY, list: [] };

  constructor(now: () => number) {
    this.#now = now;
  }

  /** @param id of the container @param pid of its first process @param startedAt ms */
  of(id: string, pid: number, startedAt: number): AgentUsage {
    return this.#since(id, startedAt, (now) => {
      if (now - this.#all.at >= FRESH_MS) this.#all = { at: now, list: allProcesses() };
      const family = familyOf(pid, this.#all.list);
      return {
        cpuMs: family.reduce((sum, one) => sum + one.cpuMs, 0),
        memoryBytes: family.reduce((sum, one) => sum + memoryOf(one.pid), 0),
      };
    });
  }

  /** Usage of the whole machine. The first result covers the time since boot. */
  machine(): AgentUsage {
    return this.#since(MACHINE_ID, this.#now() - uptime() * 1000, () => ({
      cpuMs: cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0),
      memoryBytes: totalmem() - freemem(),
    }));
  }

  #since(
    id: string,
    startedAt: number,
    measure: (now: number) => { readonly cpuMs: number; readonly memoryBytes: number },
  ): AgentUsage {
    const now = this.#now();
    const before = this.#samples.get(id);
    if (before !== undefined && now - before.at < FRESH_MS) return before.usage;
    const { cpuMs, memoryBytes } = measure(now);
    const spent = Math.max(0, cpuMs - (before?.cpuMs ?? 0));
    const cpuMillis = Math.round((spent * 1000) / Math.max(FRESH_MS, now - (before?.at ?? startedAt)));
    const usage = { cpuMillis, memoryBytes };
    this.#samples.set(id, { at: now, cpuMs, usage });
    return usage;
  }

  forget(id: string): void {
    this.#samples.delete(id);
  }
}
