import { messageOf } from '../../base/util/thrown.js';
import type { RunningMember } from '../../index.js';
import type { Hash, HashSource } from '../members/common-hash.js';
import { compareHashes, isMissingRevision } from '../members/common-hash.js';
import type { Etcd } from './etcd.js';
import type { Comparison, Coverage } from './events.js';
import type { Guard } from './guard.js';
import { pause } from './pause.js';
import { RollbackDetector } from './rollback.js';

/** The pause is at least this many times as long as etcd has hashed, which limits the hashes to 2 % of a member's time. */
const PAUSE_FACTOR = 50;
const HASH_TIMEOUT_MS = 600_000;
/** Even from a slow disk, etcd hashes a smaller database well within its request timeout. */
export const PREFETCH_FROM_BYTES = 100_000_000;
/** A member that has read its database this recently is taken to have it in its page cache still. */
const CACHED_FOR_MS = 600_000;
/** A learner that takes longer to apply what etcd has committed has not kept up. */
const LAG_MS_MAX = 15_000;
/** How often a comparison is tried if compactions come in between. The verdict depends on the last comparison. */
const ATTEMPTS = { usual: 3, last: 8 };

/** Keeps comparing the learner's hash with etcd's. */
export class Comparisons {
  readonly counts = { equal: 0, different: 0, incomparable: 0 };
  firstDifference: Comparison | null = null;
  coverage: Coverage | null = null;
  longestHashMs = 0;
  /** The longest time that etcd and the learner have needed for a comparison. */
  longestMs = 0;
  /** Set if the learner cannot read its own data. */
  failure: Error | null = null;
  readonly rollback: RollbackDetector;
  readonly #etcd: Etcd;
  readonly #member: RunningMember['member'];
  readonly #guard: Guard;
  /** When each endpoint has last read its whole database. */
  readonly #readAt = new Map<string, number>();
  /** Time that etcd has spent on the hashes of the current comparison. */
  #etcdBusyMs = 0;

  constructor(etcd: Etcd, member: RunningMember['member'], guard: Guard) {
    this.#guard = guard;
    this.#etcd = etcd;
    this.#member = member;
    this.rollback = new RollbackDetector(etcd, member);
  }

  /** Compares at once, after each pause, and a last time after `stop`. @returns the last result */
  async run(intervalMs: number, stop: AbortSignal, onResult: (result: Comparison) => void): Promise<Comparison> {
    for (;;) {
      const isLast = stop.aborted;
      this.#etcdBusyMs = 0;
      const result = await this.#compare(isLast ? ATTEMPTS.last : ATTEMPTS.usual);
      this.counts[result.verdict]++;
      if (result.verdict === 'different') this.firstDifference ??= result;
      onResult(result);
      if (isLast) return result;
      await pause(Math.max(intervalMs, PAUSE_FACTOR * this.#etcdBusyMs), stop);
    }
  }

  async #compare(attempts: number): Promise<Comparison> {
    try {
      const time = new Date().toISOString();
      this.#guard.signal.throwIfAborted();
      await this.rollback.check();
      this.#mustShareHistory();
      // Without these waits, a learner that has stopped following would agree at its old revision for ever.
      const current = await this.#etcd.revision();
      await this.#awaitLearner('revision', current, () => this.#member.revision);
      const { endpoint, dbSize, raftIndex } = await this.#etcd.referenceMember(current);
      // Changes of leases and users make no revision.
      await this.#awaitLearner('log index', raftIndex, () => this.#member.metrics().appliedIndex);

      const began = performance.now();
      if (dbSize > PREFETCH_FROM_BYTES) await this.#maybePrefetch(endpoint);
      const sources = [this.#learnerSource(), this.#etcdSource(endpoint)];
      const { verdict, revision, hashes } = await compareHashes(sources, { attempts });
      this.longestMs = Math.max(this.longestMs, performance.now() - began);
      // A rollback during the comparison would explain a difference. If etcd does not answer now, the difference stands.
      if (verdict === 'different') await this.rollback.check().catch(() => {});
      this.#mustShareHistory();
      const [keel, etcd] = hashes.map(({ hash }) => hash?.hash ?? 0) as [number, number];
      if (verdict === 'incomparable') return { verdict, reason: 'a compaction came in between' };
      this.coverage = { fromRevision: revision, fromTime: time, ...this.coverage, toRevision: revision, toTime: time };
      return { verdict, revision, endpoint, hashes: { keel, etcd } };
    } catch (err) {
      return { verdict: 'incomparable', reason: messageOf(err) };
    }
  }

  #mustShareHistory(): void {
    if (this.rollback.evidence !== null) throw new Error("the learner no longer shares etcd's history");
  }

  async #awaitLearner(unit: string, target: number, position: () => number): Promise<void> {
    const deadline = performance.now() + LAG_MS_MAX;
    while (position() < target) {
      if (performance.now() > deadline) {
        throw new Error(
          `the learner is at ${unit} ${position()} and etcd at ${target}, so check the link between their peer ports`,
        );
      }
      await pause(20);
    }
  }

  /**
   * Brings a member's database into its page cache. etcd applies no write while it hashes, and reads the file page by page, which
   * can take a minute for gigabytes on the disk. A snapshot reads the file in its order, and blocks no write. But its read
   * transaction keeps bbolt from reusing pages, so the file grows with every write until the snapshot ends.
   */
  async #maybePrefetch(endpoint: string): Promise<void> {
    const readAt = this.#readAt.get(endpoint);
    if (readAt !== undefined && performance.now() - readAt < CACHED_FOR_MS) return;
    await this.#guard.drainSnapshot(endpoint);
    this.#readAt.set(endpoint, performance.now());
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
      hashKv: (revision) => this.#hashOfEtcd(endpoint, revision),
    };
  }

  async #hashOfEtcd(endpoint: string, revision: number): Promise<Hash> {
    const options = { revision, timeoutMs: HASH_TIMEOUT_MS, signal: this.#guard.signal };
    const began = performance.now();
    const hash = await this.#etcd.client.maintenance.hashKv(endpoint, options);
    const ms = performance.now() - began;
    this.#readAt.set(endpoint, performance.now());
    this.#etcdBusyMs += ms;
    this.longestHashMs = Math.max(this.longestHashMs, Math.ceil(ms));
    this.#guard.checkHashTime(endpoint, ms);
    return hash;
  }
}
