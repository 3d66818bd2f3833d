import { setMaxListeners } from 'node:events';
import { formatDurationMs } from '../../base/go/duration.js';
import { formatBytes } from '../terminal/format-bytes.js';
import type { EndpointStatus, Etcd } from './etcd.js';
import { pause } from './pause.js';

const POLL_MS = 500;
const STALL_CHECK_MS = 100;
/** Time that the trial allows for its own removal, during which a database keeps growing. */
const LEAVE_MS = 5000;
const SILENT_MS_MIN = 3 * POLL_MS;
const SILENT_MS_MAX = 15_000;
const SLOW_READS_MAX = 5;
const READ_TIMEOUT_MS = 30_000;
/** etcdctl's default, for a trial whose own calls have no timeout. */
const USUAL_TIMEOUT_MS = 5000;

/** Returns for how long etcd's clients may be delayed. --command-timeout stands for their own timeout. */
export function delayLimitsOf(commandTimeoutMs: number): { hashMs: number; readMs: number } {
  const timeoutMs = commandTimeoutMs > 0 ? commandTimeoutMs : USUAL_TIMEOUT_MS;
  return { hashMs: timeoutMs / 2, readMs: timeoutMs / 10 };
}

function stallText(endpoint: string): string {
  return `${endpoint} has stopped responding during its snapshot, for which a defragmentation may be waiting`;
}

/** Watches etcd's quota and latency, and says when the trial has to leave. It cannot tell whether the trial is the cause. */
export class Guard {
  /** Why the trial has to leave, or null. */
  danger: string | null = null;
  readonly #etcd: Etcd;
  readonly #quotaBytes: number;
  readonly #limits: ReturnType<typeof delayLimitsOf>;
  readonly #stop = new AbortController();
  /** The first and the latest size of each member's database. */
  readonly #sizes = new Map<bigint, { first: number; latest: number; at: number }>();
  /** The latest answer of each endpoint. */
  readonly #answers = new Map<string, { memberId: bigint; at: number }>();
  #answeredAt = performance.now();

  constructor(etcd: Etcd, quotaBytes: number, commandTimeoutMs: number) {
    this.#etcd = etcd;
    this.#quotaBytes = quotaBytes;
    this.#limits = delayLimitsOf(commandTimeoutMs);
  }

  /** Aborted when the guard has stopped, which it also does at a danger. Nothing costly may be asked of etcd after that. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** Whether an endpoint has lately told the size of its database. No snapshot should be under way otherwise. */
  get seesQuota(): boolean {
    return performance.now() - this.#answeredAt < SILENT_MS_MAX;
  }

  /** Each endpoint has its own loop, so that one that is down does not delay the others. */
  start(): void {
    // Every loop and every call listens to the signal.
    setMaxListeners(0, this.signal);
    for (const endpoint of this.#etcd.endpoints) void this.#watchSize(endpoint, this.signal);
    void this.#watchLatency(this.signal);
  }

  stop(): void {
    this.#stop.abort(new Error('the trial is leaving'));
  }

  checkHashTime(endpoint: string, ms: number): void {
    if (ms <= this.#limits.hashMs) return;
    this.#leave(
      `a hash has delayed the writes at ${endpoint} for up to ${formatDurationMs(Math.round(ms))}. ` +
        'If your clients tolerate that, raise --command-timeout above twice that time.',
    );
  }

  /** Leaves if the member that is sending its snapshot to the learner has stalled. */
  checkSnapshotSender(sender: bigint): void {
    for (const [endpoint, { memberId }] of this.#answers) {
      if (memberId !== sender || !this.#hasStalled(endpoint)) continue;
      this.#leave(`${stallText(endpoint)}. Try again later, or raise --command-timeout if such pauses are usual.`);
    }
  }

  /** Reads the snapshot of a member that has just answered. @throws as soon as that member stalls, or the guard stops */
  async drainSnapshot(endpoint: string): Promise<void> {
    this.signal.throwIfAborted();
    const began = performance.now();
    const end = new AbortController();
    const timer = setInterval(() => {
      if (this.signal.aborted) end.abort(this.signal.reason);
      else if (this.#hasStalled(endpoint, began)) end.abort(new Error(stallText(endpoint)));
    }, STALL_CHECK_MS);
    try {
      await this.#etcd.drainSnapshot(endpoint, end.signal);
    } catch (err) {
      throw end.signal.reason ?? err;
    } finally {
      clearInterval(timer);
    }
  }

  /**
   * etcd's defragmentation blocks a member's writes and its status, and then waits for every snapshot that the member is sending.
   * So a snapshot may go on without a status only for as long as a hash may delay the writes.
   */
  #hasStalled(endpoint: string, since = 0): boolean {
    const silentMs = performance.now() - Math.max(since, this.#answers.get(endpoint)?.at ?? 0);
    return silentMs > Math.min(Math.max(this.#limits.hashMs, SILENT_MS_MIN), SILENT_MS_MAX);
  }

  async #watchSize(endpoint: string, stop: AbortSignal): Promise<void> {
    for (; !stop.aborted; await pause(POLL_MS, stop)) {
      const status = await this.#etcd.status(endpoint).catch(() => null);
      if (status !== null) this.#checkSize(status);
    }
  }

  #checkSize({ header, endpoint, dbSize }: EndpointStatus): void {
    const now = performance.now();
    this.#answeredAt = now;
    this.#answers.set(endpoint, { memberId: header.memberId, at: now });
    const { first, latest, at } = this.#sizes.get(header.memberId) ?? { first: dbSize, latest: dbSize, at: now };
    this.#sizes.set(header.memberId, { first, latest: dbSize, at: now });
    const growthWhileLeaving = (LEAVE_MS * (dbSize - latest)) / Math.max(POLL_MS, now - at);
    // A fifth of the quota stays free. A database that was nearly full at the start keeps half of the room that it had.
    const reserve = Math.min(this.#quotaBytes / 5, (this.#quotaBytes - first) / 2);
    if (this.#quotaBytes - dbSize >= Math.max(reserve, growthWhileLeaving)) return;
    this.#leave(
      `the database at ${endpoint} has grown from ${formatBytes(first)} to ${formatBytes(dbSize)}, and its quota is ` +
        `${formatBytes(this.#quotaBytes)}. Raise --quota-backend-bytes, use a faster network link, or try at a quieter time.`,
    );
  }

  async #watchLatency(stop: AbortSignal): Promise<void> {
    for (let slowReads = 0; !stop.aborted; await pause(POLL_MS, stop)) {
      // A read that fails, as during a restart, says nothing of the latency.
      const delayMs = await this.#measureDelay().catch(() => null);
      if (delayMs === null) continue;
      slowReads = delayMs > this.#limits.readMs ? slowReads + 1 : 0;
      if (slowReads < SLOW_READS_MAX) continue;
      this.#leave(
        `etcd has delayed ${slowReads} reads in a row by more than ${formatDurationMs(this.#limits.readMs)}. ` +
          'Run the trial on a machine of its own, or raise --command-timeout if that latency is usual.',
      );
    }
  }

  /** Only a linearizable read waits for the quorum and for earlier writes. The difference leaves out the trial's own network link. */
  async #measureDelay(): Promise<number> {
    const timeOf = async (serializable: boolean): Promise<number> => {
      const began = performance.now();
      await this.#etcd.revision({ serializable, timeoutMs: READ_TIMEOUT_MS });
      return performance.now() - began;
    };
    const roundTripMs = await timeOf(true);
    return (await timeOf(false)) - roundTripMs;
  }

  #leave(reason: string): void {
    this.danger ??= `The trial leaves to protect etcd: ${reason}`;
    this.stop();
  }
}
