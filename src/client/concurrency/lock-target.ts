/** What a call of withLock, withLeadership or withSemaphore waits for. Each function throws ERR_INVALID_ARGUMENT. */

import { TextSet } from '../../base/util/collections/text-map.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, quoted, toKey } from '../messages/bytes.js';
import { wrongType } from '../messages/encode.js';
import { COUNT } from '../messages/option-values.js';
import type { RenewedLease } from '../recipe-parts/renewed-lease.js';
import { JobPlace } from './job-place.js';
import { JointPlace } from './joint-place.js';
import { JOB_VALUE } from './queue-keys.js';
import { Place, queuePrefix } from './queue-place.js';
import { SemaphorePlace } from './semaphore-place.js';

export interface LockTarget {
  /** Names the target in errors, as in `the lock "a"`. */
  readonly subject: string;
  /** The prefixes of its queues. */
  readonly prefixes: readonly Buffer[];
  /** The value of its key, such as the one that a leader publishes. */
  readonly value?: Bytes;
  place(session: RenewedLease): Place;
}

export function oneLock(name: Bytes, value: Bytes = ''): LockTarget {
  const prefix = queuePrefix(name);
  const place = (session: RenewedLease) => new Place(session, prefix);
  return { subject: `the lock ${quoted(name)}`, prefixes: [prefix], value, place };
}

export function jobLock(name: Bytes): LockTarget {
  const prefix = queuePrefix(name);
  const place = (session: RenewedLease) => new JobPlace(session, prefix);
  return { subject: `the job ${quoted(name)}`, prefixes: [prefix], value: JOB_VALUE, place };
}

export function locks(given: Bytes | readonly Bytes[]): LockTarget {
  const names = [...new TextSet([given].flat().map(toKey))].map(fromKey);
  const [first] = names;
  if (first === undefined) throw new KeelError('ERR_INVALID_ARGUMENT', 'withLock: the list of names is empty');
  if (names.length === 1) return oneLock(first);
  const prefixes = names.map(queuePrefix);
  const place = (session: RenewedLease) => new JointPlace(session, prefixes);
  return { subject: `one of the locks ${names.map(quoted).join(', ')}`, prefixes, place };
}

export function semaphore(name: Bytes, given: number): LockTarget {
  const count = COUNT.read(given);
  if (typeof count !== 'number') throw wrongType('the count of a semaphore', COUNT.wanted, given);
  const prefix = queuePrefix(name);
  const place = (session: RenewedLease) => new SemaphorePlace(session, prefix, count);
  return { subject: `the semaphore ${quoted(name)}`, prefixes: [prefix], place };
}
