import type { KubeObject } from '../api/object.js';
import { sleep } from '../util/clock.js';
import type { ApiClient, KubeClock, Logger } from './api.js';
import { isAlreadyExists, isConflict, orNull } from './api-status-error.js';
import { LEASES } from './resources.js';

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
  /** Time without a change of the Lease after which another replica may take it. Default 15,000 ms. */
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

/**
 * Elects one of several replicas as leader, by a Lease. Clocks of different machines are never compared: a Lease counts
 * as expired when it has not changed for leaseMs of local time. A leader without a renewal for renewDeadlineMs stops
 * before that (client-go's leader election).
 */
export class LeaderElection {
  readonly #options: LeaderElectionOptions;
  readonly #leaseMs: number;
  readonly #renewMs: number;
  readonly #retryMs: number;
  readonly #stopping = new AbortController();
  #observed: { record: string; at: number } | null = null;
  #lease: KubeObject | null = null;
  #running: Promise<void> | null = null;
  #leading = false;

  constructor(options: LeaderElectionOptions) {
    this.#options = options;
    this.#leaseMs = options.leaseMs ?? 15_000;
    this.#renewMs = options.renewDeadlineMs ?? 10_000;
    this.#retryMs = options.retryMs ?? 2_000;
    if (this.#renewMs >= this.#leaseMs) throw new TypeError('renewDeadlineMs must be less than leaseMs');
  }

  get leading(): boolean {
    return this.#leading;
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
      const asked = clock.elapsed();
      if (await this.#attempt()) await this.#lead(asked);
      if (!signal.aborted) await sleep(clock, this.#retryMs * 1.1, signal);
    }
  }

  /**
   * @param renewedAt when the Lease was requested, not answered: other replicas may see it before our answer arrives
   */
  async #lead(renewedAt: number): Promise<void> {
    const { clock, log, lead, identity, name } = this.#options;
    const ending = new AbortController();
    this.#leading = true;
    log.info('leads', { lease: name, identity });
    const work = lead(ending.signal).catch((err) => log.error('the work of the leader failed', { error: String(err) }));
    let over = false;
    void work.then(() => {
      over = true;
    });
    while (!this.#stopping.signal.aborted && !over && clock.elapsed() - renewedAt < this.#renewMs) {
      await sleep(clock, this.#retryMs, this.#stopping.signal);
      if (this.#stopping.signal.aborted) break;
      const asked = clock.elapsed();
      const answer = await Promise.race([
        this.#attempt(),
        sleep(clock, Math.max(0, renewedAt + this.#renewMs - asked)).then(() => null),
      ]);
      if (answer === true) renewedAt = asked;
      else if (answer === null || this.#heldByAnother()) break;
    }
    this.#leading = false;
    ending.abort(this.#stopping.signal.aborted ? undefined : LOST);
    log.info('leads no more', { lease: name, identity });
    await work;
    if (this.#stopping.signal.aborted) await this.#release();
  }

  #heldByAnother(): boolean {
    const holder = this.#lease?.spec?.holderIdentity;
    return holder !== undefined && holder !== '' && holder !== this.#options.identity;
  }

  /** @returns whether the server confirmed the Lease as ours; false also if it could not be reached */
  async #attempt(): Promise<boolean> {
    const { client, clock, namespace, name, identity, log } = this.#options;
    const leases = client.resource(LEASES);
    const now = microTime(clock.now());
    try {
      const seconds = Math.ceil(this.#leaseMs / 1000);
      const lease = await orNull(leases.get(namespace, name));
      if (lease === null) {
        const spec = { holderIdentity: identity, leaseDurationSeconds: seconds, acquireTime: now, renewTime: now };
        const metadata = { name, namespace };
        const object = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata };
        this.#lease = await leases.create(namespace, { ...object, spec: { ...spec, leaseTransitions: 0 } });
        return true;
      }
      this.#lease = lease;
      const holder: string = lease.spec?.holderIdentity ?? '';
      const record = JSON.stringify(lease.spec);
      if (this.#observed?.record !== record) this.#observed = { record, at: clock.elapsed() };
      const ours = holder === identity;
      if (!ours && holder !== '' && clock.elapsed() - this.#observed.at < this.#leaseMs) return false;
      const transitions: number = lease.spec?.leaseTransitions ?? 0;
      const spec = {
        ...lease.spec,
        holderIdentity: identity,
        leaseDurationSeconds: seconds,
        acquireTime: ours ? lease.spec.acquireTime : now,
        renewTime: now,
        leaseTransitions: ours ? transitions : transitions + 1,
      };
      // Sent with its resourceVersion: if two replicas try at once, one gets a conflict.
      this.#lease = await leases.update(namespace, { ...lease, spec });
      return true;
    } catch (err) {
      if (!isConflict(err) && !isAlreadyExists(err)) {
        log.warn('the lease could not be asked for', { lease: name, error: (err as Error).message });
      }
      return false;
    }
  }

  async #release(): Promise<void> {
    const { client, namespace, name, identity, clock } = this.#options;
    try {
      const leases = client.resource(LEASES);
      const lease = await leases.get(namespace, name);
      if (lease.spec?.holderIdentity !== identity) return;
      const now = microTime(clock.now());
      await leases.update(namespace, {
        ...lease,
        spec: { ...lease.spec, holderIdentity: '', leaseDurationSeconds: 1, renewTime: now },
      });
    } catch {
      // Not released: the Lease expires by itself.
    }
  }
}

/** Formats a time for Kubernetes' MicroTime: RFC 3339 with six decimals. */
export function microTime(ms: number): string {
  return new Date(ms).toISOString().replace('Z', '000Z');
}
