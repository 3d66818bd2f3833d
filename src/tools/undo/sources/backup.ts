import { join } from 'node:path';
import { KeyValue } from '../../../base/wire/index.js';
import type { Catalog, HistoryMark, Replica, Target } from '../../../store/embed/offline.js';
import type { KeyRange } from '../../keys/ranges.js';
import type { StateJob } from '../../offline/backup-state.js';
import { keysOf, withState } from '../../offline/backup-state.js';
import type { OpenBackup } from '../../offline/open-backup.js';
import { finish } from '../../offline/open-backup.js';
import { Exit, Fail } from '../../terminal/fail.js';
import type { Io } from '../../terminal/io.js';
import type { Revisions } from '../selection.js';
import type { Extent, Past, PastReader } from './past.js';
import { eventOfRow } from './rows.js';
import { SortedStore } from './sorted-store.js';
import type { Source, State } from './state.js';

export interface BackupJob {
  /** Null takes the state at --time, or else the newest state. */
  readonly revision: number | null;
  readonly parts: readonly KeyRange[];
  readonly dir: string;
}

/** A rebuilt store has applied the cluster's compactions. So an older revision may need a rebuild of its own. */
export class BackupReader implements Past {
  readonly label = 'the backup';
  readonly flag = '--backup';
  readonly #io: Io;
  readonly #backup: OpenBackup;
  readonly #catalog: Catalog;
  readonly #job: BackupJob;
  readonly #target: Target;

  constructor(io: Io, backup: OpenBackup, job: BackupJob, target: Target) {
    this.#io = io;
    this.#backup = backup;
    this.#catalog = backup.catalogs[0] as Catalog;
    this.#job = job;
    this.#target = target;
  }

  withSource(work: (source: Source) => Promise<void>): Promise<void> {
    return this.#rebuild({ target: this.#target }, async (replica, mark) => {
      const store = await SortedStore.open(join(this.#job.dir, 'older-states'), { create: true });
      const at = async (revision: number): Promise<State> => ({
        revision,
        label: `revision ${revision} of the backup`,
        keys: revision >= replica.mvcc.compactRev ? this.#keysIn(replica, revision) : await this.#copy(revision, store),
      });
      await work({ revision: mark.revision, at, past: this }).finally(() => store.close());
    });
  }

  #keysIn(replica: Replica, revision: number): State['keys'] {
    const { parts } = this.#job;
    return async function* () {
      for (const part of parts) yield* keysOf(replica, part, revision);
    };
  }

  async #copy(revision: number, store: SortedStore): Promise<State['keys']> {
    const table = String(revision);
    await this.#rebuild({ target: { revision } }, async (replica) => {
      if (revision < replica.mvcc.compactRev) throw this.#lacks(revision);
      for await (const kv of this.#keysIn(replica, revision)()) {
        store.set(table, kv.key, KeyValue.encode(kv));
        if (store.needsFlush) await store.flush();
      }
    });
    await store.flush();
    return async function* () {
      for await (const [, row] of store.rows(table)) yield KeyValue.decode(row);
    };
  }

  /** Each stretch is one snapshot with the log that follows it. */
  async read(reader: PastReader): Promise<Extent> {
    const newest = await this.#readStretch(this.#target, reader.onEvent);
    const { revision } = newest;
    const wanted = this.#job.revision;
    if (wanted !== null && wanted <= newest.after) return { revision, compactRevision: newest.after };
    for (let { after } = newest; ; ) {
      const range = this.#catalog.ranges.findLast(({ from }) => from.revision < after);
      if (range === undefined) return { revision, compactRevision: after };
      if (reader.isEnough()) return { revision, compactRevision: 0 };
      const to = Math.min(after, range.to.revision);
      if (to < after) this.#io.err(`Warning: the backup lacks the revisions ${to + 1} to ${after}\n`);
      const older = await this.#readStretch({ revision: to }, reader.onEvent);
      // This happens if all older snapshots are damaged, of which the rebuild has warned.
      if (older.after === after) return { revision, compactRevision: after };
      after = older.after;
    }
  }

  async readRevisions({ from, to }: Revisions, onEvent: PastReader['onEvent']): Promise<number> {
    const { snapshots, ranges } = this.#catalog;
    const stretchEnds = [...snapshots, ...ranges.map((range) => range.to)].map(({ revision }) => revision);
    let lacking = 0;
    for (let end = to; end > from; ) {
      const after = await this.#maybeReadStretch(end, onEvent);
      if (after < end) {
        end = after;
      } else {
        lacking ||= end;
        end = Math.max(0, ...stretchEnds.filter((revision) => revision < end));
      }
    }
    return lacking;
  }

  /**
   * A stretch that is damaged, or has another encryption key, counts as a gap. It must not keep the user from the older states.
   * @returns the revision after which the stretch begins, which is `end` or more if the backup lacks that revision
   */
  async #maybeReadStretch(end: number, onEvent: PastReader['onEvent']): Promise<number> {
    if (!this.#catalog.ranges.some(({ to }) => to.revision >= end)) return end;
    try {
      return (await this.#readStretch({ revision: end }, onEvent)).after;
    } catch (err) {
      this.#io.err(`Warning: the backup cannot be read up to revision ${end}: ${(err as Error).message}\n`);
      return end;
    }
  }

  /** @returns the last revision of the stretch, and the revision after which it begins */
  async #readStretch(target: Target, onEvent: PastReader['onEvent']): Promise<{ revision: number; after: number }> {
    const stretch = { revision: 0, after: 0 };
    const onRow = (rowKey: Buffer, row: Buffer): void => {
      const event = eventOfRow(this.#job.parts, rowKey, row);
      if (event !== null) onEvent(event);
    };
    await this.#rebuild({ target, onRow }, async (replica, { revision }) => {
      await finish(replica.reportRows());
      Object.assign(stretch, { revision, after: replica.loadedCompactRev });
    });
    return stretch;
  }

  #rebuild(
    { target, ...options }: Pick<StateJob, 'target' | 'onRow'>,
    work: (replica: Replica, mark: HistoryMark) => Promise<void>,
  ): Promise<void> {
    const job = { ...options, io: this.#io, target: this.#restorable(target), folder: join(this.#job.dir, 'backup-') };
    return withState(this.#backup, job, work);
  }

  /** A revision before a restorable range is looked for in the history of the snapshot with which that range begins. */
  #restorable(target: Target): Target {
    if (target === 'newest' || 'time' in target) return target;
    const range = this.#catalog.ranges.find(({ to }) => to.revision >= target.revision);
    return { revision: Math.max(target.revision, range?.from.revision ?? 0) };
  }

  #lacks(revision: number): Fail {
    return new Fail(Exit.ERROR, `the backup does not have revision ${revision}.\n${this.#catalog.restorableText}`);
  }
}
