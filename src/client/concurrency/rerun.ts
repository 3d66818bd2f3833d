import { toKey } from '../messages/bytes.js';
import { following, hasCode, isTransient, pause, RETRY_MS } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import { jobLock } from './lock-target.js';
import { TickClaim } from './tick-claim.js';
import type { HeldLock, LockOptions } from './with-lock.js';
import { withLock } from './with-lock.js';

/** A function that blocks its process for longer than the TTL loses the lock in every run, and must not repeat for ever. */
const RUNS_MAX = 5;

type Work = (run: { signal: AbortSignal }) => unknown;

/**
 * One call of `once` with `rerunAfterCrash`. The replicas wait in the queue of the job's lock, and if the holder dies, the
 * next one finds the tick unfinished. An outage can end the leases of them all, so each call then joins the queue again.
 */
export class RerunCall {
  readonly #client: BasicClient;
  readonly #key: Buffer;
  readonly #tick: number;
  readonly #work: Work;
  /** The job's key in the whole keyspace. */
  readonly #job: string;
  /** Whether the client's earlier calls of this job have ended, and with them their functions. */
  #hasTurn = false;
  #runs = 0;
  /** How the last run ended; null if its signal had fired, since it may then not have done its work. */
  #outcome: PromiseSettledResult<unknown> | null = null;
  /** The error with which the call first lost its place in the queue. */
  #loss: PromiseRejectedResult | null = null;
  /** Whether the store has shown that the tick needs no further run. */
  #isSettled = false;

  constructor(client: BasicClient, key: Buffer, tick: number, work: Work) {
    this.#client = client;
    this.#key = key;
    this.#tick = tick;
    this.#work = work;
    this.#job = client.caller.prefix + toKey(key);
  }

  async perform(options: LockOptions): Promise<boolean> {
    const { caller } = this.#client;
    const stop = following(options.signal, caller.closed);
    const { signal } = stop;
    const turn = caller.jobTurns.take(this.#job, signal).then(
      () => (this.#hasTurn = true),
      () => {},
    );
    try {
      for (;;) {
        const hasRun = await this.#attempt(options, signal);
        if (hasRun !== null) return hasRun;
        await turn;
        await pause(caller, RETRY_MS, signal);
      }
    } finally {
      stop.abort(null);
      await turn;
      this.#passTurn();
    }
  }

  /** @returns whether the function has run, or null if the call has to join the queue again */
  async #attempt(options: LockOptions, stop: AbortSignal): Promise<boolean | null> {
    try {
      return await withLock(this.#client, jobLock(this.#key), (lock) => this.#runAsHolder(lock), options);
    } catch (err) {
      if (this.#isSettled) return resultOf(this.#outcome);
      const isOutage = isTransient(err) || hasCode(err, 'ERR_SESSION_EXPIRED') || hasCode(err, 'ERR_GUARD_FAILED');
      if (!isOutage || stop.aborted || this.#runs === RUNS_MAX) throw err;
      this.#loss ??= { status: 'rejected', reason: err };
      return null;
    }
  }

  async #runAsHolder({ signal, guard }: HeldLock): Promise<boolean | null> {
    // An earlier call has lost its place. Waiting for it under the lock would block it, and the other replicas too.
    if (!this.#hasTurn) return null;
    const claim = new TickClaim(this.#client, this.#key, this.#tick, signal, guard());
    // The loss of the lock limits the wait for the store.
    if (!(await claim.take(0))) {
      // Nobody can tell whether this tick was finished before the newer one, so the program hears of the loss.
      if (claim.isOvertaken) this.#outcome ??= this.#loss;
      this.#settle();
      return resultOf(this.#outcome);
    }
    // A run that has succeeded lacks only its record. One that has thrown may have failed because of the outage.
    if (this.#outcome?.status !== 'fulfilled') {
      this.#runs++;
      const work = this.#work;
      const [outcome] = await Promise.allSettled([(async () => work({ signal }))()]);
      this.#outcome = signal.aborted ? null : outcome;
      if (signal.aborted) return resultOf(outcome);
    }
    if (await claim.finish()) this.#settle();
    return resultOf(this.#outcome);
  }

  /** The turn passes before the lock does, so that the client's next call keeps its place in the queue. */
  #settle(): void {
    this.#isSettled = true;
    this.#passTurn();
  }

  #passTurn(): void {
    if (this.#hasTurn) this.#client.caller.jobTurns.pass(this.#job);
    this.#hasTurn = false;
  }
}

function resultOf(outcome: PromiseSettledResult<unknown> | null): boolean {
  if (outcome?.status === 'rejected') throw outcome.reason;
  return outcome !== null;
}
