import type { Env, IoCallback, KvStore, TimerHandle, Timers } from '../../../../base/util/interfaces/env.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import { NOWHERE_GTE, NOWHERE_LT } from '../counters.js';
import { closed, noRoom } from '../errors.js';
import type { ValueFile } from './catalog.js';
import type { Plan } from './plan.js';
import { isSparse, liveBytes, plan } from './plan.js';
import type { LiveValue, Rewrite } from './rewrite.js';
import { bytesOf, copyValues, endOf, findValues } from './rewrite.js';
import type { Cut, ValueFolder } from './value-folder.js';

/** Delay before the retry of a run that failed or lacked disk space. */
const RETRY_MS = 5000;
/** A full file is copied in this many writes, by default of 4 MiB. */
const WRITES_PER_FILE = 16;
/** A file takes whole blocks of the disk. */
const BLOCK_BYTES = 4096;

/** A store as its collector sees it. */
export interface CollectorOwner {
  files(): readonly ValueFile[];
  /** Calls `choose` between two writes. No further values are appended to the files that `choose` returns. */
  seal(choose: () => readonly ValueFile[], cb: IoCallback): void;
  /** Changes pointers and catalog durably. `target` is the file with the copies, or 0. */
  replace(rewrite: Rewrite, target: number, cb: (err: Error | null, cuts: readonly Cut[]) => void): void;
}

/** Frees the bytes of deleted values and merges small files, one step at a time, until the files are within their bounds. */
export class Collector {
  readonly #timers: Timers;
  readonly #log: Logger;
  readonly #db: KvStore;
  readonly #folder: ValueFolder;
  readonly #owner: CollectorOwner;
  readonly #fileBytes: number;
  #isRunning = false;
  /** Whether a run was asked for since the last plan. */
  #isAsked = false;
  #isClosing = false;
  #retry: TimerHandle | null = null;
  /** Whether the last run failed. Only the first of consecutive failures is logged. */
  #hasWarned = false;
  /** Callers that wait for the end of the run. */
  #waiting: IoCallback[] = [];
  /** The defragmentations that begin with the next step, and the defragmentations in progress. */
  #nextPurges: IoCallback[] = [];
  #purges: IoCallback[] = [];
  /** Files in which a defragmentation may still find deleted values. */
  readonly #doubted = new Set<number>();
  /** Files that could not be rewritten for lack of disk space, since space was last freed. */
  readonly #stuck = new Set<number>();
  /** Files and file ends that were removed from the catalog, but are still on the disk. */
  #cuts: Cut[] = [];

  constructor(
    env: Pick<Env, 'timers' | 'log'>,
    db: KvStore,
    folder: ValueFolder,
    fileBytes: number,
    owner: CollectorOwner,
  ) {
    this.#timers = env.timers;
    this.#log = env.log.with({ caller: 'store/storage/backend/values/collector.ts' });
    this.#db = db;
    this.#folder = folder;
    this.#fileBytes = fileBytes;
    this.#owner = owner;
  }

  /** Begins a run unless a run is in progress, and calls back when the run ends. */
  run(cb?: IoCallback): void {
    if (cb !== undefined) this.#waiting.push(cb);
    this.#isAsked = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#clearRetry();
    this.#timers.defer(() => this.#step());
  }

  /** Calls back when all values that were deleted before this call are gone from the files, except values that slow readers still hold. */
  purge(cb: IoCallback): void {
    this.#nextPurges.push(cb);
    this.run();
  }

  /** Ends the run after its current step. Calls back, possibly at once, when LevelDB is not used any more. */
  close(cb: () => void): void {
    this.#isClosing = true;
    this.#clearRetry();
    if (this.#isRunning) this.#waiting.push(cb);
    else cb();
  }

  readonly #stopped = (): Error | null => (this.#isClosing ? closed() : null);

  #step(): void {
    if (this.#isClosing) return this.#end(this.#stopped());
    if (this.#purges.length > 0 && this.#doubted.size === 0) return this.#endPurges();
    let next: Plan | null = null;
    const choose = (): readonly ValueFile[] => {
      next = this.#plan();
      // Seal the last file too if it is sparse: a slow reader may delay its rewrite, and it must not grow meanwhile.
      return [...(next?.sources ?? []), ...this.#owner.files().slice(-1).filter(isSparse)];
    };
    this.#owner.seal(choose, (err) => {
      if (err !== null) return this.#end(err);
      if (next !== null) return this.#collect(next);
      if (this.#purges.length > 0 && this.#doubted.size === 0) return this.#endPurges();
      // Free the space of the last steps, then plan again: a copy may fit now, and more rows may be deleted by then.
      if (this.#cuts.length > 0) return this.#free(this.#continue);
      if (this.#isAsked) return this.#step();
      this.#end(this.#stuck.size > 0 ? noRoom('to copy the values of a value file') : null);
    });
  }

  readonly #continue: IoCallback = (err) => (err === null ? this.#step() : this.#end(err));

  #plan(): Plan | null {
    const files = this.#owner.files();
    this.#isAsked = false;
    if (this.#purges.length === 0 && this.#nextPurges.length > 0) {
      this.#purges = this.#nextPurges.splice(0);
      // Scan the rows of every file, since the catalog's count of dead bytes is only a hint.
      for (const { number } of files) this.#doubted.add(number);
    }
    const isHeld = (number: number) => this.#folder.isHeld(number);
    return plan({ files, fileBytes: this.#fileBytes, doubted: this.#doubted, stuck: this.#stuck, isHeld });
  }

  #collect(next: Plan): void {
    // Free the space of earlier steps first, since the copy may need it.
    if (this.#cuts.length > 0 && liveBytes(next.worst) > 0) return this.#free(this.#continue);
    const sources = this.#doubted.has(next.worst.number) && next.worst.dead === 0 ? [next.worst] : next.sources;
    findValues(this.#db, sources, (err, values) => {
      if (err !== null) return this.#end(err);
      let rewrite: Rewrite | null;
      try {
        rewrite = this.#fit({ ...next, sources }, values);
      } catch (freeError) {
        return this.#end(freeError as Error);
      }
      if (rewrite === null) this.#step();
      else this.#rewrite(rewrite);
    });
  }

  /**
   * Turns a plan into a step that fits in the free disk space. If a file cannot be copied whole, its last values are copied and the file is
   * truncated before them. Such a step needs its extra space only until the next step.
   * @returns null if there is nothing to write
   */
  #fit({ sources, worst, isMerge }: Plan, values: readonly LiveValue[]): Rewrite | null {
    if (values.length === 0) return { sources, kept: [], moved: [] };
    const own = values.filter(({ file }) => file === worst.number);
    const [live, end] = [bytesOf(own), endOf(own)];
    if (live === worst.size && this.#doubted.delete(worst.number)) return null;
    const cut = { sources: [worst], kept: own, moved: [] };
    if (!isMerge && live === end) return cut;
    // Leave half of the free space to the log and to new values. Leave nearly all of it if a reader keeps an old file.
    const isHeld = sources.some(({ number }) => this.#folder.isHeld(number));
    const room = this.#folder.freeBytes / (isHeld ? 16 : 2) - BLOCK_BYTES;
    if (bytesOf(values) <= room) return { sources, kept: [], moved: values };
    if (!isMerge && end < worst.size) return cut;
    let from = own.length;
    for (let bytes = 0; !isMerge && !isHeld && from > 0 && (bytes += own[from - 1]!.length) <= room; ) from--;
    if (from < own.length) return { sources: [worst], kept: own.slice(0, from), moved: own.slice(from) };
    this.#stuck.add(worst.number);
    return null;
  }

  #rewrite(rewrite: Rewrite): void {
    const replace = (target: number): void =>
      this.#owner.replace(rewrite, target, (err, cuts) => {
        if (err !== null) return this.#end(err);
        this.#cuts.push(...cuts);
        for (const { number, size } of cuts) if (size === 0) this.#doubted.delete(number);
        this.#step();
      });
    if (rewrite.moved.length === 0) return replace(0);
    const target = this.#folder.create();
    copyValues(this.#folder, rewrite.moved, target, this.#fileBytes / WRITES_PER_FILE, this.#stopped, (err) => {
      this.#folder.seal(target);
      if (err === null) return replace(target);
      this.#folder.retire([{ number: target, size: 0, until: 0 }]);
      this.#end(err);
    });
  }

  /** Deletes or truncates the files that the steps so far have made obsolete. */
  #free(cb: IoCallback): void {
    const cuts = this.#cuts;
    if (cuts.length === 0) return cb(null);
    // Move the new pointers to a table first, because damage at the end of LevelDB's log would bring back the old pointers.
    this.#db.compactRange(NOWHERE_GTE, NOWHERE_LT, (err) => {
      if (err !== null) return cb(err);
      this.#cuts = [];
      this.#stuck.clear();
      this.#folder.retire(cuts);
      this.#folder.readers.wait(cuts.at(-1)!.until, () => this.#folder.whenCut(() => cb(null)));
    });
  }

  #endPurges(): void {
    this.#free((err) => {
      if (err !== null) return this.#end(err);
      this.#folder.whenCut(() => {
        for (const cb of this.#purges.splice(0)) cb(null);
        this.#step();
      });
    });
  }

  /** Ends the run. It frees the space of earlier steps even after a failure, since a full disk may be the cause. */
  #end(err: Error | null): void {
    this.#free(() => {
      const waiting = [...this.#purges.splice(0), ...this.#nextPurges.splice(0), ...this.#waiting.splice(0)];
      this.#isRunning = false;
      if (this.#isClosing) this.#cuts = [];
      this.#doubted.clear();
      this.#stuck.clear();
      if (err !== null && !this.#isClosing) {
        if (!this.#hasWarned)
          this.#log.warn('backend could not reclaim space, and will try again', { error: err.message });
        this.#retry = this.#timers.set(RETRY_MS, () => this.run());
      }
      this.#hasWarned = err !== null;
      for (const cb of waiting) cb(err);
    });
  }

  #clearRetry(): void {
    if (this.#retry !== null) this.#timers.clear(this.#retry);
    this.#retry = null;
  }
}
