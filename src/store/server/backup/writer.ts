import { runTask } from '../../../base/util/task.js';
import type { Duty, KeeperParts } from './keeper.js';
import { Keeper } from './keeper.js';
import { beat } from './pulse.js';
import type { Progress } from './shipper.js';
import { Shipper } from './shipper.js';

export interface WriterParts extends KeeperParts {
  readonly fileBytes: number;
  readonly pulseMs: number;
}

/** Duration from which an upload counts as hanging. */
const HANGS_MS = 3000;
const RETRY_MS = 1000;

/** All that writes to the folder of a history. It exists only while this member's cluster is known to own that history. */
export class Writer {
  readonly shipper: Shipper;
  /** Last time at which this member wrote the pulse while its checks of the files worked. */
  vouchedAt = Number.NEGATIVE_INFINITY;
  readonly #parts: WriterParts;
  readonly #history: string;
  readonly #keeper: Keeper;
  #pulseFailure: Error | null = null;
  /** Time of the next pulse; Infinity while one is being written. */
  #pulseAt = 0;
  #cancelPulse: (() => void) | null = null;

  constructor(parts: WriterParts, history: string, isNew: boolean) {
    this.#parts = parts;
    this.#history = history;
    this.shipper = new Shipper({ ...parts, onDone: (err) => parts.onDone(err, null) }, history);
    this.#keeper = new Keeper(parts, history, this.shipper, isNew);
  }

  get failure(): Error | null {
    return this.shipper.failure ?? this.#keeper.failure ?? this.#pulseFailure;
  }

  /** The progress, unless this member's uploads fail or hang. */
  get goodProgress(): Progress | null {
    const { failure, busySince, progress } = this.shipper;
    const now = this.#parts.env.clock.now();
    return failure === null && now - (busySince ?? now) < HANGS_MS ? progress : null;
  }

  /** @param uploads whether this member is to upload the log */
  work(uploads: boolean, duty: Duty): void {
    const { env, clocks } = this.#parts;
    if (uploads) this.shipper.ship();
    if (!duty.isInCharge) this.#keeper.forget();
    if (uploads || duty.wantsSnapshot) this.#keeper.work(duty);
    // Before there is a progress, the folder may still turn out to be another cluster's.
    const needsPulse = this.shipper.progress !== null && (duty.isInCharge || (uploads && !clocks.knowsDestination));
    if (needsPulse && env.clock.now() >= this.#pulseAt) this.#pulse();
  }

  #pulse(): void {
    const { env, store, clocks, pulseMs, onDone } = this.#parts;
    const start = env.clock.now();
    this.#pulseAt = Number.POSITIVE_INFINITY;
    this.#cancelPulse = runTask(beat(env, store, this.#history, clocks), (err) => {
      this.#pulseFailure = err;
      const vouches = err === null && !this.#keeper.isBlind;
      this.#pulseAt = vouches ? start + pulseMs : env.clock.now() + RETRY_MS;
      if (vouches) this.vouchedAt = env.clock.now();
      onDone(err, null);
    });
  }

  /** Ends all but the upload of the log. */
  retire(): void {
    this.#keeper.close();
    this.#cancelPulse?.();
  }

  close(): void {
    this.retire();
    this.shipper.close();
  }
}
