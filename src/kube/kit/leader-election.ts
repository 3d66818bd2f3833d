import { randomUUID } from 'node:crypto';
import { messageOf } from '../../base/util/thrown.js';
import { sleep } from '../util/clock.js';
import type { ApiClient, KubeClock, Logger } from './api.js';
import { LeaseLock } from './lease-lock.js';

export { microTime } from './lease-lock.js';

export const LOST = 'the lease was lost';

export interface LeaderElectionOptions {
  readonly client: ApiClient;
  readonly clock: KubeClock;
  readonly log: Logger;
  /** Namespace of the Lease, such as `kube-system`. */
  readonly namespace: string;
  readonly name: string;
  /** Unique name of this replica: `host_uuid`. */
  readonly identity: string;
  /** Time without a renewal by this replica after which another may take the Lease. Default 15,000 ms. */
  readonly leaseMs?: number;
  /** Time without a renewal after which a leader steps down. Less than leaseMs. Default 10,000 ms. */
  readonly renewDeadlineMs?: number;
  /** Interval between attempts. Default 2,000 ms. */
  readonly retryMs?: number;
  /**
   * Performs the leader's work. `signal` aborts when the leadership ends, and the returned promise is awaited. If its
   * reason is LOST, another replica may already lead: write nothing more.
   */
  readonly lead: (signal: AbortSignal) => Promise<void>;
}

/** A time in which this replica leads. */
interface Term {
  /** On the clock's `elapsed()`. Each renewal moves it. */
  endsAt: number;
  /** Aborts at `endsAt`, or when another replica has the Lease. */
  readonly lost: AbortController;
}

/**
 * Elects one of several replicas as leader, by a Lease. Clocks of different machines are never compared: a Lease counts
 * as expired when it has not changed for the duration that it states, in local time. A leader without a renewal for
 * renewDeadlineMs stops before that (client-go's leader election).
 */
export class LeaderElection {
  readonly #options: LeaderElectionOptions;
  readonly #lock: LeaseLock;
  readonly #identity: string;
  readonly #renewMs: number;
  readonly #retryMs: number;
  readonly #stopping = new AbortController();
  #running: Promise<void> | null = null;
  #term: Term | null = null;

  constructor(options: LeaderElectionOptions) {
    this.#options = options;
    const leaseMs = millisecondsOr(options.leaseMs, 15_000);
    this.#renewMs = millisecondsOr(options.renewDeadlineMs, 10_000);
    this.#retryMs = millisecondsOr(options.retryMs, 2_000);
    if (this.#renewMs >= leaseMs) throw new TypeError('renewDeadlineMs must be less than leaseMs');
    // A Lease without a holder is free, so replicas without an identity would all lead.
    this.#identity = options.identity || randomUUID();
    if (!options.identity) {
      options.log.warn('the election has no identity, and uses a random one', { lease: options.name });
    }
    this.#lock = new LeaseLock({ ...options, identity: this.#identity, leaseMs });
  }

  get leading(): boolean {
    // The clock is asked, because the timer that ends a term is late in a process that was paused.
    return this.#term !== null && !this.#stopping.signal.aborted && this.#lasts(this.#term);
  }

  /** Runs until stopped: waits for the Lease, leads, and waits again after losing it. */
  start(): void {
    this.#running ??= this.#run();
  }

  /** Steps down: ends the leader's work, then releases the Lease, so that another replica can lead at once. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      // A term counts from the request, since other replicas may see the Lease long before our answer arrives.
      const term = { endsAt: clock.elapsed() + this.#renewMs, lost: new AbortController() };
      const isOurs = (await this.#within(this.#renewMs, this.#lock.claim())) === 'ours';
      if (isOurs && !signal.aborted && this.#lasts(term)) await this.#lead(term);
      if (isOurs && signal.aborted) await this.#within(this.#renewMs, this.#lock.release());
      await sleep(clock, this.#retryMs * 1.1, signal);
    }
  }

  /** Resolves when the term and the work have both ended. */
  async #lead(term: Term): Promise<void> {
    const { log, name } = this.#options;
    const fields = { lease: name, identity: this.#identity };
    const stopping = this.#stopping.signal;
    const ending = new AbortController();
    const onStop = () => ending.abort();
    stopping.addEventListener('abort', onStop, { once: true });
    let isWorking = true;
    const onEnd = (): void => {
      if (stopping.aborted || !isWorking) log.info('leads no more', fields);
      else log.warn('lost the Lease, so this replica stops its work until it is elected again', fields);
      ending.abort(LOST);
    };
    term.lost.signal.addEventListener('abort', onEnd, { once: true });
    this.#term = term;
    log.info('leads', fields);
    const work = this.#work(ending.signal).then(() => {
      isWorking = false;
    });
    // After a stop the Lease is still renewed, so that no other replica begins while the work winds down.
    void whenAborted(ending.signal)
      .then(() => work)
      .then(() => term.lost.abort());
    void this.#renew(term, () => isWorking);
    await this.#expire(term);
    stopping.removeEventListener('abort', onStop);
    this.#term = null;
    await work;
  }

  async #work(signal: AbortSignal): Promise<void> {
    try {
      await this.#options.lead(signal);
    } catch (err) {
      this.#options.log.error('the work of the leader failed', { error: messageOf(err) });
    }
  }

  /** Renews the Lease until the term is over, and ends the term if there is no more work. */
  async #renew(term: Term, isWorking: () => boolean): Promise<void> {
    const { clock } = this.#options;
    for (;;) {
      await sleep(clock, Math.min(this.#retryMs, this.#renewMs / 2), term.lost.signal);
      if (!isWorking() || !this.#lasts(term)) return term.lost.abort();
      const endsAt = clock.elapsed() + this.#renewMs;
      const renewal = this.#lock.claim().then((outcome) => {
        if (outcome === 'taken') term.lost.abort();
        if (outcome === 'ours' && this.#lasts(term)) term.endsAt = Math.max(term.endsAt, endsAt);
      });
      // One silent connection must not cost the term, so the next attempt does not wait for it. A late answer counts.
      await this.#within(this.#renewMs / 4, renewal);
    }
  }

  /** Resolves when the term is over. */
  async #expire(term: Term): Promise<void> {
    const { clock } = this.#options;
    while (this.#lasts(term)) await sleep(clock, term.endsAt - clock.elapsed(), term.lost.signal);
    term.lost.abort();
  }

  #lasts(term: Term): boolean {
    return !term.lost.signal.aborted && this.#options.clock.elapsed() < term.endsAt;
  }

  /** @returns undefined if the call has not ended after `ms` */
  async #within<T>(ms: number, call: Promise<T>): Promise<T | undefined> {
    const ended = new AbortController();
    const result = await Promise.race([call, sleep(this.#options.clock, ms, ended.signal).then(() => undefined)]);
    ended.abort();
    return result;
  }
}

/** Times often come from the environment: as text, or as NaN for a variable that is not set. */
function millisecondsOr(value: number | undefined, usual: number): number {
  const ms = Number(value ?? usual);
  return Number.isNaN(ms) ? usual : ms;
}

function whenAborted(signal: AbortSignal): Promise<unknown> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
}
