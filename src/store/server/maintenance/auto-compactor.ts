/** The member, as the compactor sees it. */
export interface CompactorView {
  readonly isLeader: boolean;
  readonly revision: number;
  /** Returns the revision after which `count` revisions were written. */
  revisionBefore(count: number): number;
  /** @param done is called when the compaction is applied, or has failed */
  compactTo(revision: number, done?: () => void): void;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const REVISION_CHECK_MS = 5 * MINUTE_MS;

interface Sample {
  readonly at: number;
  readonly revision: number;
}

/**
 * Compacts the history by age or by number of revisions, at etcd's intervals. Only the leader does that, but every member
 * samples revisions, so that a new leader continues without a gap. `tick` takes monotonic ms.
 */
export class AutoCompactor {
  readonly #mode: 'periodic' | 'revision';
  /** ms, or a number of revisions; 0 is off */
  readonly #retention: number;
  readonly #view: CompactorView;
  #samples: Sample[] = [];
  #nextSample = 0;
  #nextRun: number;
  #last = 0;

  constructor(mode: 'periodic' | 'revision', retention: number, now: number, view: CompactorView) {
    this.#mode = mode;
    this.#retention = retention;
    this.#view = view;
    this.#nextSample = now;
    this.#nextRun = now + (mode === 'periodic' ? retention : REVISION_CHECK_MS);
  }

  tick(now: number): void {
    if (this.#retention <= 0) return;
    if (this.#mode === 'revision') this.#byRevision(now);
    else this.#byTime(now);
  }

  #byRevision(now: number): void {
    if (now < this.#nextRun) return;
    this.#nextRun = now + REVISION_CHECK_MS;
    this.#compact(this.#view.revisionBefore(this.#retention));
  }

  #byTime(now: number): void {
    const interval = Math.min(this.#retention / 10, 6 * MINUTE_MS);
    if (now >= this.#nextSample) {
      this.#nextSample = now + interval;
      this.#samples.push({ at: now, revision: this.#view.revision });
    }
    if (now < this.#nextRun) return;
    this.#nextRun = now + Math.min(this.#retention, HOUR_MS);
    let target = 0;
    while (this.#samples.length > 0 && (this.#samples[0] as Sample).at <= now - this.#retention) {
      target = (this.#samples.shift() as Sample).revision;
    }
    this.#compact(target);
  }

  #compact(revision: number): void {
    if (revision <= 0 || revision <= this.#last || !this.#view.isLeader) return;
    this.#last = revision;
    this.#view.compactTo(revision);
  }
}
