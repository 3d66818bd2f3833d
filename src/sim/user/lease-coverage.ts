/** Counts the leases that the faults have made expire. A pause that ends before the TTL tests no loss of a lock. */
import { LeaseKeepAliveResponse, LeaseRevokeRequest } from '../../base/wire/index.js';
import { methodOf } from '../report/wire-words.js';
import type { ClientStage } from '../stage/client-stage.js';
import type { SimProcess } from './sim-process.js';

/** By default a fault outlasts each lease of its process by this margin. */
export const EXPIRY_MARGIN_MS = 3000;

/** What the faults of one run have done to the leases. Each TTL is in seconds. */
export interface LeaseOutcome {
  /** Maps each TTL that a process has renewed to the number of leases that expired while their process was paused or cut off. */
  readonly expired: ReadonlyMap<number, number>;
  /** The leases that were still alive when the faults ended, although the fault of their process would have outlasted them. */
  readonly spared: readonly SparedLease[];
}

interface SparedLease {
  readonly process: string;
  readonly ttl: number;
  /** The time from the start of the test to the end of its faults. */
  readonly afterMs: number;
}

/** A pause or a cut, during which a process cannot renew its leases. */
interface Absence {
  readonly victim: SimProcess;
  readonly forMs: number;
  readonly endMs: number;
}

/** Follows the renewed leases of one run. It schedules no event, so the run stays the same. */
export class LeaseCoverage implements LeaseOutcome {
  readonly expired = new Map<number, number>();
  readonly spared: SparedLease[] = [];
  readonly #stage: ClientStage;
  readonly #renewed = new Map<bigint, { readonly holder: SimProcess; readonly ttl: number }>();
  #absences: Absence[] = [];

  constructor(stage: ClientStage) {
    this.#stage = stage;
    for (const node of stage.cluster.nodes) {
      node.onReady = () => {
        const { lessor } = node.member!.inside;
        const findExpired = lessor.expired.bind(lessor);
        lessor.expired = (now, limit) => {
          const ids = findExpired(now, limit);
          for (const id of ids) this.#noteExpiry(id);
          return ids;
        };
      };
    }
  }

  noteRequest(path: string, request: Buffer): void {
    if (methodOf(path) === 'LeaseRevoke') this.#renewed.delete(LeaseRevokeRequest.decode(request).id);
  }

  noteResponse(holder: SimProcess, path: string, response: Buffer): void {
    if (methodOf(path) !== 'LeaseKeepAlive') return;
    const { id, ttl } = LeaseKeepAliveResponse.decode(response);
    if (ttl <= 0) return void this.#renewed.delete(id);
    this.#renewed.set(id, { holder, ttl });
    if (!this.expired.has(ttl)) this.expired.set(ttl, 0);
  }

  noteAbsence(victim: SimProcess, forMs: number): void {
    this.#absences.push({ victim, forMs, endMs: this.#stage.now() + forMs });
  }

  /** Call it at `heal()` and at the end of the run. */
  noteEndOfFaults(afterMs: number): void {
    for (const { holder, ttl } of this.#renewed.values()) {
      if (this.#absencesOf(holder).some(({ forMs }) => forMs > 1000 * ttl))
        this.spared.push({ process: holder.name, ttl, afterMs });
    }
    this.#absences = [];
  }

  #noteExpiry(id: bigint): void {
    const lease = this.#renewed.get(id);
    this.#renewed.delete(id);
    if (lease !== undefined && this.#absencesOf(lease.holder).length > 0)
      this.expired.set(lease.ttl, this.expired.get(lease.ttl)! + 1);
  }

  #absencesOf(process: SimProcess): Absence[] {
    const nowMs = this.#stage.now();
    return this.#absences.filter(({ victim, endMs }) => victim === process && victim.life.alive && endMs > nowMs);
  }
}

export function expiredLeasesOf(runs: readonly LeaseOutcome[]): Record<number, number> {
  const sums: Record<number, number> = {};
  for (const [ttl, count] of runs.flatMap(({ expired }) => [...expired])) sums[ttl] = (sums[ttl] ?? 0) + count;
  return sums;
}

/** Returns a sentence for each TTL whose leases never expired because the faults ended too early. */
export function earlyHeals(runs: readonly LeaseOutcome[]): string[] {
  return Object.entries(expiredLeasesOf(runs)).flatMap(([ttl, count]) => {
    const spared = runs.flatMap((run) => run.spared).filter((lease) => lease.ttl === Number(ttl));
    if (count > 0 || spared.length === 0) return [];
    const names = [...new Set(spared.map(({ process }) => process))].sort().join(', ');
    const shortestMs = spared.reduce((min, { afterMs }) => Math.min(min, afterMs), Number.POSITIVE_INFINITY);
    const neededSeconds = Math.round((shortestMs + EXPIRY_MARGIN_MS) / 1000) + Number(ttl);
    return (
      `no lease with a TTL of ${ttl} s has expired during a pause or a cut of ${names}, because sim.heal() or the end of the run came first. ` +
      `So the loss of such a lock or registration is untested. Let the test run for at least ${neededSeconds} virtual seconds before it heals or ends`
    );
  });
}
