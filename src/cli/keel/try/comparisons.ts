import type { RunningMember } from '../../../index.js';
import type { HashSource } from '../../ctl/common-hash.js';
import { compareHashes, isMissingRevision } from '../../ctl/common-hash.js';
import type { Etcd } from './etcd.js';
import type { Comparison } from './events.js';
import { pause } from './pause.js';
import { messageOf } from './trial-error.js';

/** The pause is at least this many times as long as etcd has worked, which limits the comparisons to 2 % of a member's time. */
const PAUSE_FACTOR = 50;
const HASH_TIMEOUT_MS = 600_000;
/** Even from a slow disk, etcd hashes a smaller database well within its request timeout. */
export const PREFETCH_FROM_BYTES = 100_000_000;

/** Keeps comparing the learner's hash with etcd's. */
export class Comparisons {
  readonly counts = { equal: 0, different: 0, incomparable: 0 };
  firstDifference: Comparison | null = null;
  /** Set if the learner cannot read its own data. */
  failure: Error | null = null;
  readonly #etcd: Etcd;
  readonly #member: RunningMember['member'];
  /** Time that etcd has spent on the current comparison. */
  #etcdBusyMs = 0;

  constructor(etcd: Etcd, member: RunningMember['member']) {
    this.#etcd = etcd;
    this.#member = member;
  }

  /** Compares at once, after each pause, and a last time after `stop`. */
  async run(intervalMs: number, stop: AbortSignal, onResult: (result: Comparison) => void): Promise<void> {
    for (;;) {
      const isLast = stop.aborted;
      this.#etcdBusyMs = 0;
      const result = await this.#compare();
      this.counts[result.verdict]++;
      if (result.verdict === 'different') this.firstDifference ??= result;
      onResult(result);
      if (isLast) return;
      await pause(Math.max(intervalMs, PAUSE_FACTOR * this.#etcdBusyMs), stop);
    }
  }

  async #compare(): Promise<Comparison> {
    try {
      const { endpoint, dbSize } = await this.#etcd.referenceMember();
      if (dbSize > PREFETCH_FROM_BYTES) await this.#timed(() => this.#prefetch(endpoint));
      const sources = [this.#learnerSource(), this.#etcdSource(endpoint)];
      const { verdict, revision, hashes } = await compareHashes(sources, { attempts: 3 });
      const [keel, etcd] = hashes.map(({ hash }) => hash?.hash ?? 0) as [number, number];
      if (verdict === 'incomparable') return { verdict, reason: 'a compaction came in between' };
      return { verdict, revision, endpoint, hashes: { keel, etcd } };
    } catch (err) {
      return { verdict: 'incomparable', reason: messageOf(err) };
    }
  }

  /**
   * Brings a member's database into its page cache. etcd applies no write while it hashes, and reads the file page by page, which
   * can take a minute for gigabytes on the disk. A snapshot reads the file in its order, and blocks nothing.
   */
  async #prefetch(endpoint: string): Promise<void> {
    const signal = AbortSignal.timeout(HASH_TIMEOUT_MS);
    for await (const _chunk of this.#etcd.client.maintenance.snapshot(endpoint, { signal }));
  }

  #learnerSource(): HashSource {
    return {
      name: 'keel',
      revision: async () => this.#member.revision,
      hashKv: (revision) =>
        new Promise((ok, reject) => {
          const fail = (err: Error): void => {
            // A member that was removed stops by itself, and `Learner` reports one that has stopped for an error.
            const hasStopped = this.#member.inside.mvcc.closed;
            if (!hasStopped && !isMissingRevision(err)) this.failure ??= err;
            reject(err);
          };
          this.#member.hashKv(revision, { ok, fail });
        }),
    };
  }

  #etcdSource(endpoint: string): HashSource {
    return {
      name: endpoint,
      revision: async () => (await this.#etcd.status(endpoint)).header.revision,
      hashKv: (revision) =>
        this.#timed(() => this.#etcd.client.maintenance.hashKv(endpoint, { revision, timeoutMs: HASH_TIMEOUT_MS })),
    };
  }

  async #timed<T>(call: () => Promise<T>): Promise<T> {
    const began = performance.now();
    try {
      return await call();
    } finally {
      this.#etcdBusyMs += performance.now() - began;
    }
  }
}
