import { messageOf } from '../../base/util/thrown.js';
import type { Lease, LeaseSpec } from '../api/api-types.js';
import type { ApiClient, KubeClock, Logger } from './api.js';
import { isAlreadyExists, isConflict, orNull } from './api-status-error.js';
import { LEASES } from './resources.js';

export interface LeaseLockOptions {
  readonly client: ApiClient;
  readonly clock: KubeClock;
  readonly log: Logger;
  readonly namespace: string;
  readonly name: string;
  readonly identity: string;
  readonly leaseMs: number;
}

/** `unknown`: the server was not reached, or another write came between our read and our write. */
export type Claim = 'ours' | 'taken' | 'unknown';

interface Observation {
  /** The Lease's spec as text, to notice a change. */
  readonly record: string;
  readonly holder: string;
  readonly lastsMs: number;
  /** When this record was first seen, on the clock's `elapsed()`. */
  readonly at: number;
}

/** The Lease of an election, as one replica reads and writes it. No method rejects. */
export class LeaseLock {
  readonly #options: LeaseLockOptions;
  #observed: Observation = { record: '', holder: '', lastsMs: 0, at: 0 };

  constructor(options: LeaseLockOptions) {
    this.#options = options;
  }

  /** Takes or renews the Lease, unless another replica holds it. */
  async claim(): Promise<Claim> {
    const { client, clock, namespace, name, identity, log } = this.#options;
    try {
      const leases = client.resource(LEASES);
      const lease = await orNull(leases.get(namespace, name));
      const { holder, lastsMs, at } = this.#observe(lease);
      const isOfAnother = holder !== '' && holder !== identity;
      if (isOfAnother && clock.elapsed() - at < lastsMs) return 'taken';
      const spec = this.#ownSpec(lease);
      if (lease === null) {
        const metadata = { name, namespace };
        this.#observe(
          await leases.create(namespace, { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec }),
        );
      } else {
        // Sent with its resourceVersion: if two replicas try at once, one gets a conflict.
        this.#observe(await leases.update(namespace, { ...lease, spec }));
      }
      return 'ours';
    } catch (err) {
      if (!isConflict(err) && !isAlreadyExists(err)) {
        log.warn('the lease could not be asked for', { lease: name, error: messageOf(err) });
      }
      return 'unknown';
    }
  }

  async release(): Promise<void> {
    const { client, namespace, name, identity, clock } = this.#options;
    const leases = client.resource(LEASES);
    // A renewal that was still on its way causes one conflict.
    for (let attempt = 0; attempt < 2; attempt++) {
      try {
        const lease = await leases.get(namespace, name);
        if (lease.spec?.holderIdentity !== identity) return;
        const spec = { ...lease.spec, holderIdentity: '', leaseDurationSeconds: 1, renewTime: microTime(clock.now()) };
        await leases.update(namespace, { ...lease, spec });
        return;
      } catch (err) {
        // A Lease that is not released expires by itself.
        if (!isConflict(err)) return;
      }
    }
  }

  #observe(lease: Lease | null): Observation {
    const { clock, leaseMs } = this.#options;
    const record = lease === null ? '' : JSON.stringify(lease.spec ?? {});
    if (record === this.#observed.record) return this.#observed;
    const at = clock.elapsed();
    if (lease === null) {
      // The holder of a deleted Lease does not know yet, and still leads.
      this.#observed = { ...this.#observed, record, at };
    } else {
      const { holderIdentity, leaseDurationSeconds } = lease.spec ?? {};
      const lastsMs = leaseDurationSeconds ? leaseDurationSeconds * 1000 : leaseMs;
      this.#observed = { record, holder: holderIdentity ?? '', lastsMs, at };
    }
    return this.#observed;
  }

  #ownSpec(lease: Lease | null): LeaseSpec {
    const { clock, identity, leaseMs } = this.#options;
    const now = microTime(clock.now());
    const renewal = { holderIdentity: identity, leaseDurationSeconds: Math.ceil(leaseMs / 1000), renewTime: now };
    if (lease?.spec?.holderIdentity === identity) return { ...lease.spec, ...renewal };
    const leaseTransitions = lease === null ? 0 : (lease.spec?.leaseTransitions ?? 0) + 1;
    return { ...lease?.spec, ...renewal, acquireTime: now, leaseTransitions };
  }
}

/** Formats a time for Kubernetes' MicroTime: RFC 3339 with six decimals. */
export function microTime(ms: number): string {
  return new Date(ms).toISOString().replace('Z', '000Z');
}
