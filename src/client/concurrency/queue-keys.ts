/** How the keys of a queue look, and how they differ from other keys below the same name. */
import type { KeyValue } from '../messages/results.js';

/** An election counts as a lock, since their keys look alike. */
export type QueueKind = 'lock' | 'semaphore' | 'job';

/** Reads the oldest key of a queue. */
export const FIRST = { prefix: true, sortTarget: 'create', sortOrder: 'ascend', limit: 1 } as const;

export const JOB_VALUE = 'run of a job';
export const SEMAPHORE_VALUE = /^semaphore of (\d+)$/;

export function queueKey(prefix: Buffer, lease: bigint): Buffer {
  return Buffer.concat([prefix, Buffer.from(lease.toString(16))]);
}

/** Whether a caller of this very name wrote the key. Read it without `keysOnly`, which may leave the lease out. */
export function isQueueKey(prefix: Buffer, { key, lease }: KeyValue): boolean {
  return lease !== 0n && key.equals(queueKey(prefix, lease));
}

export function kindOf({ value }: KeyValue): QueueKind {
  if (SEMAPHORE_VALUE.test(`${value}`)) return 'semaphore';
  return `${value}` === JOB_VALUE ? 'job' : 'lock';
}
