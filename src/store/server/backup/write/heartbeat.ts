import type { Env } from '../../../../base/util/interfaces/env.js';
import type { ObjectStore, StoredObject } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { wait } from '../../../../base/util/time/task.js';
import { COUNTDOWN_START, countdownOf, heartbeatName, singleHeartbeatName } from '../layout/layout.js';
import { Listing, listPage } from '../layout/listing.js';
import type { Clocks } from './clocks.js';
import { deleteListed } from './retention.js';

/** S3 and some file systems cut their times to whole seconds. */
const GRAIN_MS = 1000;
/** A history counts as unused after this many intervals without a heartbeat. */
const QUIET_HEARTBEATS = 2.5;
/** Number of heartbeats listed. Several members may write at once, and each must still find its own heartbeat in the list. */
const LISTED_HEARTBEATS = 8;
const KEPT_HEARTBEATS = 4;

export interface HeartbeatParts {
  readonly env: Env;
  readonly store: ObjectStore;
  readonly clocks: Clocks;
  readonly heartbeatMs: number;
}

/** The newest heartbeats of a history. */
interface Heartbeats {
  readonly objects: readonly StoredObject[];
  /** The countdown of the newest heartbeat. */
  readonly countdown: number;
  /**
   * Modification time of the single heartbeat object that Keel 0.4.0 overwrites; null if the history lacks it.
   * It keeps a copy from writing to the backup of a running 0.4.0.
   */
  readonly singleAt: number | null;
}

function* listHeartbeats(store: ObjectStore, history: string): Task<Heartbeats> {
  const single = singleHeartbeatName(history);
  // One listing finds both kinds, since the single heartbeat's name is a prefix of all other heartbeat names.
  const objects = yield* listPage(store, single, '', LISTED_HEARTBEATS);
  return {
    objects,
    countdown: Math.min(COUNTDOWN_START, ...objects.flatMap(({ name }) => countdownOf(name) ?? [])),
    singleAt: objects.find(({ name }) => name === single)?.modifiedAt ?? null,
  };
}

/**
 * Writes empty files, each with a new name. They show copies of the cluster that the history is in use. Their modification times give
 * this member a reading of the destination's clock.
 */
export class Heartbeat {
  /** Whether a sweep would find something to delete. */
  hasOld = false;
  readonly #parts: HeartbeatParts;
  readonly #history: string;
  /** The countdown of the newest heartbeat; null if other members may have written newer ones. */
  #countdown: number | null = null;
  #begunAt = Number.NEGATIVE_INFINITY;
  #hasSingle = false;

  constructor(parts: HeartbeatParts, history: string) {
    this.#parts = parts;
    this.#history = history;
  }

  *beat(): Task<void> {
    const { env, store, clocks, heartbeatMs } = this.#parts;
    if (env.clock.now() - this.#begunAt > 2 * heartbeatMs) this.#countdown = null;
    this.#begunAt = env.clock.now();
    const countdown = (this.#countdown ?? (yield* listHeartbeats(store, this.#history)).countdown) - 1;
    this.#countdown = countdown;
    const name = heartbeatName(this.#history, countdown, env.crypto.randomBytes(4).toString('hex'));
    const start = env.clock.now();
    yield* wait((done) => store.put(name, Buffer.alloc(0), done));
    const heartbeats = yield* listHeartbeats(store, this.#history);
    this.#countdown = Math.min(countdown, heartbeats.countdown);
    this.#hasSingle = heartbeats.singleAt !== null;
    this.hasOld = this.#hasSingle || heartbeats.objects.length === LISTED_HEARTBEATS;
    const own = heartbeats.objects.find((object) => object.name === name);
    if (own === undefined) throw new Error(`${name} was written, and the destination does not list it`);
    clocks.read('destination', [own.modifiedAt, own.modifiedAt + GRAIN_MS], start);
  }

  /**
   * Deletes all but the newest heartbeats. If the bucket locks recent objects, only the heartbeats older than the retention time
   * are deleted.
   */
  *sweep(retentionMs: number): Task<void> {
    const { store, heartbeatMs } = this.#parts;
    try {
      yield* this.#deleteAllBut(KEPT_HEARTBEATS);
    } catch {
      // The bucket may lock recent objects, so retry with only the expired heartbeats. Any other cause makes this fail too.
      yield* this.#deleteAllBut(KEPT_HEARTBEATS + Math.ceil(retentionMs / heartbeatMs));
    }
    if (this.#hasSingle) yield* wait((done) => store.delete(singleHeartbeatName(this.#history), done));
    this.hasOld = false;
  }

  *#deleteAllBut(count: number): Task<void> {
    const { store } = this.#parts;
    const firstOld = (this.#countdown ?? COUNTDOWN_START) + count;
    if (firstOld >= COUNTDOWN_START) return;
    const listing = new Listing(store, singleHeartbeatName(this.#history), heartbeatName(this.#history, firstOld, ''));
    yield* deleteListed(store, listing, { isOld: (name) => countdownOf(name) !== null });
  }
}

/** Watches the heartbeats of a history until it is clear whether a cluster is writing to it. */
export function* isInUse(env: Env, store: ObjectStore, history: string, heartbeatMs: number): Task<boolean> {
  const { clock, timers } = env;
  let last = yield* listHeartbeats(store, history);
  let changedAt = clock.now();
  let changes = 0;
  while (last.objects.length > 0) {
    yield* wait((done) => void timers.set(heartbeatMs / 4, () => done(null)));
    const askedAt = clock.now();
    const heartbeats = yield* listHeartbeats(store, history);
    const hasChanged =
      heartbeats.countdown < last.countdown || (heartbeats.singleAt ?? last.singleAt) !== last.singleAt;
    last = heartbeats;
    if (hasChanged) {
      // A single change may be a late write from this cluster's previous process, so wait for a second change.
      if (++changes === 2) return true;
      changedAt = clock.now();
    } else if (askedAt - changedAt >= QUIET_HEARTBEATS * heartbeatMs) break;
  }
  return false;
}
