import type { Caller, CallOptions } from '../calls/caller.js';
import { KeelError } from '../errors.js';
import type { TxnLimits, Write } from './txn-limits.js';
import { inTransactions, isTooLarge, limitsAfter } from './txn-limits.js';
import { isTransient, pause } from './waits.js';

/** Pauses before the further attempts of one call, in ms. Together they outlast an election. */
const BACKOFF_MS = [100, 400, 1000, 2000, 4000];

/**
 * Returns the pause before the next attempt of a call.
 * @param attempt counts from 0
 * @throws the error if it is not transient, or if no attempt is left
 */
export function backOffMs(err: unknown, attempt: number): number {
  const ms = BACKOFF_MS[attempt];
  const mayPass = (err instanceof KeelError && err.mayHaveHappened) || isTransient(err);
  if (!mayPass || ms === undefined) throw err;
  return ms;
}

/** How the parts of one batch are sent. Only the sender knows their conditions, and so what a lost response means. */
export interface Sender<T> {
  /** Runs before each attempt. Its errors are final. @returns false to leave the rest of the batch unwritten */
  prepare(part: T[]): boolean | Promise<boolean>;
  /** Makes one attempt. @returns the writes to send again */
  send(part: T[], timeoutMs: number): Promise<T[]>;
  /** Sees each error of `send`, unless it says that the part is too large. It may throw, to prevent further attempts. */
  onFailure(err: KeelError): void;
  /** The server has rejected a single write as too large. The batch goes on, unless this throws. */
  onOversized(write: T, refusal: KeelError): void;
  /** Runs after the pause that follows a failure. @returns the writes to send again. Default: all */
  recover?(part: T[]): Promise<T[]>;
  /** Whether a timeout lowers the limits, for a slow link. Default: no. */
  splitsAtTimeout?(): boolean;
  onSplit?(refusal: KeelError): void;
  onProgress?(): void;
}

/** Writes the batches of `putAll` and `keelctl import`. It repeats failed attempts, and learns the server's limits from its refusals. */
export class BatchWriter {
  limits: TxnLimits;
  readonly #caller: Caller;
  readonly #options: CallOptions;

  constructor(caller: Caller, limits: TxnLimits, options: CallOptions = {}) {
    this.#caller = caller;
    this.limits = limits;
    this.#options = options;
  }

  /** Writes a batch in its order, and in parts if it exceeds the limits. */
  async write<T extends Write>(batch: T[], sender: Sender<T>): Promise<void> {
    const { signal, timeoutMs = this.#caller.timeoutMs } = this.#options;
    for (let pending = batch, attempt = 0; pending.length > 0; ) {
      const [part = []] = inTransactions(pending, this.limits);
      if (!(await sender.prepare(part))) return;
      let again: T[];
      try {
        // Each attempt gets twice the time of the one before, so that a large transaction crosses a slow link too.
        again = await sender.send(part, timeoutMs * 2 ** attempt);
        attempt = 0;
      } catch (err) {
        if (isTooLarge(err)) {
          again = this.#shrink(part, err, sender);
        } else {
          if (!(err instanceof KeelError)) throw err;
          sender.onFailure(err);
          if (err.code === 'ERR_DEADLINE_EXCEEDED' && sender.splitsAtTimeout?.())
            this.limits = limitsAfter(err, part, this.limits);
          await pause(this.#caller, backOffMs(err, attempt++), signal);
          again = (await sender.recover?.(part)) ?? part;
        }
      }
      pending = [...again, ...pending.slice(part.length)];
      sender.onProgress?.();
    }
  }

  /** @returns the writes to send again */
  #shrink<T extends Write>(part: T[], refusal: KeelError, sender: Sender<T>): T[] {
    if (part.length === 1) {
      sender.onOversized(part[0] as T, refusal);
      return [];
    }
    sender.onSplit?.(refusal);
    this.limits = limitsAfter(refusal, part, this.limits);
    return part;
  }
}
