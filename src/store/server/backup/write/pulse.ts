import type { Env } from '../../../../base/util/env.js';
import type { ObjectStore, StoredObject } from '../../../../base/util/object-store.js';
import type { Task } from '../../../../base/util/task.js';
import { wait } from '../../../../base/util/task.js';
import { COUNTDOWN_START, countdownOf, pulseName, singlePulseName } from '../layout/layout.js';
import { Listing, listPage } from '../layout/listing.js';
import type { Clocks } from './clocks.js';
import { deleteListed } from './retention.js';

/** S3 and some file systems cut their times to whole seconds. */
const GRAIN_MS = 1000;
/** Number of pulses that must fail to come before a history counts as free. */
const QUIET_PULSES = 2.5;
/** Several members may write pulses at once. Each must still find its own among the newest. */
const LISTED_PULSES = 8;
const KEPT_PULSES = 4;

export interface PulseParts {
  readonly env: Env;
  readonly store: ObjectStore;
  readonly clocks: Clocks;
  readonly pulseMs: number;
}

/** The newest pulses of a history. */
interface Pulses {
  readonly objects: readonly StoredObject[];
  /** The countdown of the newest. */
  readonly countdown: number;
  /** Time of the one object that Keel 0.4.0 writes again and again; null if the history lacks it. */
  readonly singleAt: number | null;
}

function* listPulses(store: ObjectStore, history: string): Task<Pulses> {
  const single = singlePulseName(history);
  // That name is also the prefix of the other pulses.
  const objects = yield* listPage(store, single, '', LISTED_PULSES);
  return {
    objects,
    countdown: Math.min(COUNTDOWN_START, ...objects.flatMap(({ name }) => countdownOf(name) ?? [])),
    singleAt: objects.find(({ name }) => name === single)?.modifiedAt ?? null,
  };
}

/** Writes empty files, each with a new name. They show copies that the history is in use, and this member the destination's clock. */
export class Pulse {
  /** Whether a sweep would find something to delete. */
  hasOld = false;
  readonly #parts: PulseParts;
  readonly #history: string;
  /** The countdown of the newest pulse; null if others may have gone on. */
  #countdown: number | null = null;
  #begunAt = Number.NEGATIVE_INFINITY;
  #hasSingle = false;

  constructor(parts: PulseParts, history: string) {
    this.#parts = parts;
    this.#history = history;
  }

  *beat(): Task<void> {
    const { env, store, clocks, pulseMs } = this.#parts;
    if (env.clock.now() - this.#begunAt > 2 * pulseMs) this.#countdown = null;
    this.#begunAt = env.clock.now();
    const countdown = (this.#countdown ?? (yield* listPulses(store, this.#history)).countdown) - 1;
    this.#countdown = countdown;
    const name = pulseName(this.#history, countdown, env.crypto.randomBytes(4).toString('hex'));
    const start = env.clock.now();
    yield* wait((done) => store.put(name, Buffer.alloc(0), done));
    const pulses = yield* listPulses(store, this.#history);
    this.#countdown = Math.min(countdown, pulses.countdown);
    this.#hasSingle = pulses.singleAt !== null;
    this.hasOld = this.#hasSingle || pulses.objects.length === LISTED_PULSES;
    const own = pulses.objects.find((object) => object.name === name);
    if (own === undefined) throw new Error(`${name} was written, and the destination does not list it`);
    clocks.read('destination', [own.modifiedAt, own.modifiedAt + GRAIN_MS], start);
  }

  /** Deletes all but the newest pulses. A bucket may lock its objects for some time: it then loses those beyond the retention time. */
  *sweep(retentionMs: number): Task<void> {
    const { store, pulseMs } = this.#parts;
    try {
      yield* this.#deleteAllBut(KEPT_PULSES);
    } catch {
      // If the cause was not a lock, this fails too.
      yield* this.#deleteAllBut(KEPT_PULSES + Math.ceil(retentionMs / pulseMs));
    }
    if (this.#hasSingle) yield* wait((done) => store.delete(singlePulseName(this.#history), done));
    this.hasOld = false;
  }

  *#deleteAllBut(count: number): Task<void> {
    const { store } = this.#parts;
    const firstOld = (this.#countdown ?? COUNTDOWN_START) + count;
    if (firstOld >= COUNTDOWN_START) return;
    const listing = new Listing(store, singlePulseName(this.#history), pulseName(this.#history, firstOld, ''));
    yield* deleteListed(store, listing, { isOld: (name) => countdownOf(name) !== null });
  }
}

/** Watches the pulses of a history until it is clear whether a cluster is writing to it. */
export function* isInUse(env: Env, store: ObjectStore, history: string, pulseMs: number): Task<boolean> {
  const { clock, timers } = env;
  let last = yield* listPulses(store, history);
  let changedAt = clock.now();
  let changes = 0;
  while (last.objects.length > 0) {
    yield* wait((done) => void timers.set(pulseMs / 4, () => done(null)));
    const askedAt = clock.now();
    const pulses = yield* listPulses(store, history);
    const hasChanged = pulses.countdown < last.countdown || (pulses.singleAt ?? last.singleAt) !== last.singleAt;
    last = pulses;
    if (hasChanged) {
      // One change may be a write of this cluster's former process that was still on its way.
      if (++changes === 2) return true;
      changedAt = clock.now();
    } else if (askedAt - changedAt >= QUIET_PULSES * pulseMs) break;
  }
  return false;
}
