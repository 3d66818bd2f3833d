/** The key of a job holds the claim of its newest tick, as JSON. A caller claims a tick by replacing the claim that it has read. */
import { RealDate } from '../../base/util/time/real-timers.js';
import { KeelError } from '../errors.js';
import { fromKey, quoted } from '../messages/bytes.js';
import { guardFailed } from '../messages/guard.js';
import { Compare, Op } from '../messages/ops.js';
import type { KeyValue } from '../messages/results.js';
import { persist } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import { keysOf } from './queue-place.js';

/** Clocks may differ by this much before a skipped tick causes a warning. */
const SKEW_MS_MAX = 60_000;

interface StoredClaim {
  readonly tick: number;
  /** The claimant's wall clock in ms, which serves only for the warning. */
  readonly claimedAt: number;
  /** Random, so that a caller recognizes its own claim after a lost response. */
  readonly id: string;
  /** Set while a run with `rerunAfterCrash` has not recorded its end. */
  readonly unfinished?: true;
}

/** One call's claim of a tick. */
export class TickClaim {
  /** Whether `take` has found a newer tick. */
  isOvertaken = false;
  readonly #client: BasicClient;
  readonly #key: Buffer;
  readonly #claim: StoredClaim;
  readonly #value: string;
  readonly #signal: AbortSignal;
  readonly #guards: Compare[];

  /** @param guard of the job's lock. Its holder may take over an unfinished tick, and its own claim is unfinished until `finish` */
  constructor(client: BasicClient, key: Buffer, tick: number, signal: AbortSignal, guard?: Compare) {
    const { clock, rng } = client.caller.core.env;
    this.#client = client;
    this.#key = key;
    this.#signal = signal;
    this.#guards = guard === undefined ? [] : [guard];
    const id = `${rng.u32().toString(16)}-${rng.u32().toString(16)}`;
    this.#claim = { tick, claimedAt: Math.round(clock.wall()), id, ...(guard && { unfinished: true }) };
    this.#value = JSON.stringify(this.#claim);
  }

  /**
   * Claims the tick, unless it is taken. Once the claim has been sent, only the signal ends the wait for its outcome.
   * @param timeoutMs of the first read
   */
  async take(timeoutMs: number): Promise<boolean> {
    let [seen] = (await this.#client.get(this.#key, { signal: this.#signal, timeoutMs })).kvs;
    while (seen === undefined || this.#mayReplace(this.#parse(seen))) {
      const { isOurs, stored } = await this.#replace(seen).catch((err) => Promise.reject(this.#unsettled(err)));
      if (isOurs) return true;
      if (this.#guards.length > 0 && stored?.modRevision === seen?.modRevision) throw guardFailed(this.#guards);
      seen = stored;
    }
    const newest = this.#parse(seen);
    this.isOvertaken = newest.tick > this.#claim.tick;
    if (this.isOvertaken) this.#warnIfSilenced(newest);
    return false;
  }

  /** Records that the run has ended. @returns false if the lock was lost, or the claim was replaced */
  async finish(): Promise<boolean> {
    const finished = JSON.stringify({ ...this.#claim, unfinished: undefined });
    const stored = await this.#putIf(Compare.value(this.#key, '=', this.#value), finished);
    return stored?.value.toString() === finished;
  }

  #mayReplace({ tick, unfinished }: StoredClaim): boolean {
    const isTakeover = unfinished === true && this.#guards.length > 0;
    return tick < this.#claim.tick || (tick === this.#claim.tick && isTakeover);
  }

  /** Tries to replace the claim that was seen. @returns whether any attempt succeeded, and what the key holds now */
  async #replace(seen: KeyValue | undefined): Promise<{ isOurs: boolean; stored: KeyValue | undefined }> {
    // A restored store uses revisions again, but no value occurs twice.
    const isUnchanged = seen === undefined ? Compare.missing(this.#key) : Compare.value(this.#key, '=', seen.value);
    const stored = await this.#putIf(isUnchanged, this.#value).catch(async (err: KeelError) => {
      // Some lasting errors, such as that of a full database, can follow a write that was applied.
      const found = err.mayHaveHappened ? await this.#read() : seen;
      if (found?.modRevision === seen?.modRevision) throw err;
      return found;
    });
    // While a response was lost, newer ticks may have replaced our claim. The history shows who followed the claim that was seen.
    let successor = stored;
    while (successor !== undefined && successor.version > (seen?.version ?? 0) + 1 && !this.#isOurs(successor)) {
      successor = await this.#read(successor.modRevision - 1);
    }
    return { isOurs: this.#isOurs(successor), stored };
  }

  #isOurs(kv: KeyValue | undefined): boolean {
    return kv?.value.toString() === this.#value;
  }

  /** @returns what the key holds afterwards */
  async #putIf(condition: Compare, value: string): Promise<KeyValue | undefined> {
    const signal = this.#signal;
    const read = Op.get(this.#key);
    const txn = { compare: [condition, ...this.#guards], success: [Op.put(this.#key, value), read], failure: [read] };
    const send = () => this.#client.txn(txn, { signal, idempotent: true });
    const { responses } = await persist(this.#client.caller, signal, send);
    return keysOf(responses.at(-1))[0];
  }

  async #read(revision = 0): Promise<KeyValue | undefined> {
    const signal = this.#signal;
    const { kvs } = await persist(this.#client.caller, signal, () => this.#client.get(this.#key, { revision, signal }));
    return kvs[0];
  }

  /** Explains the errors after which the tick may be claimed, although nobody runs it. */
  #unsettled(cause: KeelError): KeelError {
    const { code, grpcCode } = cause;
    if (!['ERR_CANCELED', 'ERR_COMPACTED', 'ERR_FUTURE_REV', 'ERR_INTERNAL', 'ERR_UNKNOWN'].includes(code))
      return cause;
    const message = `the job ${quoted(this.#key)} has not run here, but its tick may have been claimed: ${cause.message}`;
    return new KeelError(code, message, { grpcCode, cause, mayHaveHappened: true });
  }

  #parse({ value }: KeyValue): StoredClaim {
    try {
      const claim = JSON.parse(`${value}`);
      if (Number.isSafeInteger(claim.tick) && Number.isSafeInteger(claim.claimedAt)) return claim;
    } catch {
      // The error below covers a value that is no JSON object.
    }
    const message = `the key ${quoted(this.#key)} has a value that once() did not write: give the job a name of its own`;
    throw new KeelError('ERR_INVALID_VALUE', message);
  }

  /** With clocks that agree, a newer tick than the caller's was claimed a moment ago, and does not lie in the future. */
  #warnIfSilenced(newest: StoredClaim): void {
    const { tick } = this.#claim;
    const now = this.#client.caller.core.env.clock.wall();
    const isRecent = Math.abs(newest.claimedAt - now) <= SKEW_MS_MAX;
    const isInFuture = newest.tick - Math.max(now, tick) > SKEW_MS_MAX;
    if (isRecent && !isInFuture) return;
    const key = quoted(Buffer.concat([fromKey(this.#client.caller.prefix), this.#key]));
    const [theirs, ours] = [newest.claimedAt, now].map((ms) => new RealDate(ms).toJSON());
    process.emitWarning(
      `the job ${key} skips the tick ${tick} and all others up to ${newest.tick}, which a replica claimed at ${theirs} by its ` +
        `clock. It is ${ours} here. If that tick came too early, correct the replica's clock, and delete the key ${key}`,
      { code: 'WARN_TICK_AHEAD' },
    );
  }
}
