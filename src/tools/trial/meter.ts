import type { RunningMember } from '../../index.js';
import type { TrialDirectory } from './directory.js';
import type { Etcd } from './etcd.js';
import type { Status } from './events.js';

/** Measures the learner beside one member of etcd. Times count from the first sample. */
export class Meter {
  /** The most that the index of the keys and the leases have taken. */
  keysBytesMax = 0;
  readonly #etcd: Etcd;
  readonly #endpoint: string;
  readonly #member: RunningMember['member'];
  readonly #directory: TrialDirectory;
  readonly #began = performance.now();
  readonly #cpuAtStart = process.cpuUsage();
  /** Undefined before the first sample, and null if that could not read it. */
  #etcdCpuAtStart: number | null | undefined;

  constructor(etcd: Etcd, endpoint: string, member: RunningMember['member'], directory: TrialDirectory) {
    this.#etcd = etcd;
    this.#endpoint = endpoint;
    this.#member = member;
    this.#directory = directory;
  }

  async sample(): Promise<Status> {
    const endpoint = this.#endpoint;
    const status = await this.#etcd.status(endpoint).catch(() => null);
    const { appliedIndex, memory } = this.#member.metrics();
    this.keysBytesMax = Math.max(this.keysBytesMax, memory.keys);
    const usage = status === null ? { memoryBytes: null, cpuSeconds: null } : await this.#etcd.usage(endpoint);
    const { user, system } = process.cpuUsage(this.#cpuAtStart);
    return {
      seconds: Math.round((performance.now() - this.#began) / 1000),
      revision: this.#member.revision,
      lagEntries: status === null ? null : Math.max(0, status.raftIndex - appliedIndex),
      keel: {
        memoryBytes: process.memoryUsage.rss(),
        cpuSeconds: (user + system) / 1e6,
        diskBytes: this.#directory.databaseBytes(),
      },
      etcd: {
        endpoint,
        memoryBytes: usage.memoryBytes,
        cpuSeconds: this.#etcdCpuSinceStart(usage.cpuSeconds),
        diskBytes: status?.dbSize ?? null,
      },
    };
  }

  #etcdCpuSinceStart(total: number | null): number | null {
    if (this.#etcdCpuAtStart === undefined) this.#etcdCpuAtStart = total;
    if (total === null || this.#etcdCpuAtStart === null) return null;
    // The member has restarted, and its time before that is lost.
    if (total < this.#etcdCpuAtStart) this.#etcdCpuAtStart = null;
    return this.#etcdCpuAtStart === null ? null : total - this.#etcdCpuAtStart;
  }
}
