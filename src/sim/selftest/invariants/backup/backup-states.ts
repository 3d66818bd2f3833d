import type { Catalog, Target } from '../../../../store/server/backup/index.js';
import type { Kv } from '../../../history/index.js';
import { sameKv } from '../../../history/model.js';
import type { Oracle } from '../oracle.js';
import { keysAt } from '../replica-model.js';
import type { Exported } from './backup-export.js';

/** The model after one entry. */
interface Modelled {
  readonly revision: number;
  readonly compactRevision: number;
  readonly leases: string;
  readonly auth: string;
  /** Unix time, by a clock that is right, at which the first member applied it. */
  readonly time: number;
}

/** An export at a time may lack the writes of this long before it: the manual's two seconds, and the drift of clocks. */
const LACKS_MS = 2200;
/** It may have the writes of this long after it, for the drift alone. */
const EXCEEDS_MS = 200;
/** By the manual, an error of a member's clock may go unnoticed up to this size. */
const UNNOTICED_MS = 3000;

/** The model after each entry, with which exports are compared. Its methods return what is wrong, or null. */
export class BackupStates {
  readonly #oracle: Oracle;
  readonly #states: Modelled[] = [];
  /** The largest error that a clock has had and that may have gone unnoticed, in ms. */
  #clockErrorMs = 0;

  constructor(oracle: Oracle, wall: () => number) {
    this.#oracle = oracle;
    const { model } = oracle;
    oracle.onModelled = (index) => {
      const { revision, compactRevision } = model;
      const leases = [...model.leases].sort().join(' ');
      this.#states[index] = { revision, compactRevision, leases, auth: model.auth.text, time: wall() };
    };
  }

  noteClockError(offsetMs: number): void {
    if (Math.abs(offsetMs) <= UNNOTICED_MS) this.#clockErrorMs = Math.max(this.#clockErrorMs, Math.abs(offsetMs));
  }

  /** Returns the time at which an entry was first applied; undefined if it was not. */
  timeOf(index: number): number | undefined {
    return this.#states[index]?.time;
  }

  #revisionAt(time: number): number {
    return this.#states.findLast((state) => state !== undefined && state.time <= time)?.revision ?? 0;
  }

  /** @param first,last the revision of an export at the time, or those between which it could not decide */
  wrongAtTime(time: number, first: number, last: number, { newest }: Catalog): string | null {
    const least = Math.min(this.#revisionAt(time - LACKS_MS - this.#clockErrorMs), newest?.revision ?? 0);
    const most = this.#revisionAt(time + EXCEEDS_MS + this.#clockErrorMs);
    if (first <= Math.max(most, this.#states.find(Boolean)?.revision ?? 0) && least <= last) return null;
    return `gives revision ${first === last ? first : `${first} to ${last}`}, and the cluster had ${this.#revisionAt(time)}`;
  }

  wrongPoint(target: Target, { mark }: Exported, catalog: Catalog): string | null {
    if (target === 'newest') return mark.index === catalog.newest?.index ? null : 'lacks the newest entries';
    if ('revision' in target) return mark.revision === target.revision ? null : `has revision ${mark.revision}`;
    return this.wrongAtTime(target.time, mark.revision, mark.revision, catalog);
  }

  wrongState(found: Exported): string | null {
    const right = this.#states[found.mark.index] as Modelled;
    if (found.mark.revision !== right.revision) return `has revision ${found.mark.revision}, not ${right.revision}`;
    for (const field of ['compactRevision', 'leases', 'auth'] as const) {
      if (found[field] !== right[field]) return `has ${field} ${found[field]}, not ${right[field]}`;
    }
    return (
      this.#wrongKeys(found.kvs, right.revision) ?? this.#wrongKeys(found.oldestKvs, Math.max(1, right.compactRevision))
    );
  }

  #wrongKeys(found: readonly Kv[], revision: number): string | null {
    const kvs = keysAt(this.#oracle.model.log, revision);
    const right = [...kvs.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
    for (let i = 0; i < Math.max(found.length, right.length); i++) {
      if (sameKv(found[i] ?? null, right[i] ?? null)) continue;
      return `has ${JSON.stringify(found[i])} at revision ${revision}, not ${JSON.stringify(right[i])}`;
    }
    return null;
  }
}
