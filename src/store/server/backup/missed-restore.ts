import { AssertionError } from '../../../base/util/assert.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { ObjectStore } from '../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask } from '../../../base/util/time/task.js';
import { REVISION_JUMP } from '../../mvcc/index.js';
import { readNote } from '../data-dir/markers.js';
import type { MemberParts } from '../replication/parts.js';
import { LogListing, listSnapshots } from './layout/listing.js';
import { DAY_MS } from './plan/decide.js';
import { RestoreSource } from './read/source.js';

export interface MissedRestoreParts
  extends Pick<MemberParts, 'env' | 'config' | 'clusterId' | 'raft' | 'backend' | 'mvcc'> {
  readonly backup: { readonly history: string | null } | null;
}

const RETRY_MS = 60_000;
const WAY_OUT = 'to restore, stop all members, move their data directories aside, and start them with --restore-from';

/** Reports a cluster that runs without the data of its backup. It looks once after each start, and no request waits for it. */
export class MissedRestore {
  readonly #parts: MissedRestoreParts;
  readonly #log: Logger;
  /** Unix time in ms at which this member founded an empty cluster with --backup-url; NaN if it did not. */
  readonly #foundedAt: number;
  #checkAt = 0;
  #source: RestoreSource | null = null;
  #cancel = (): void => {};
  #isRestoreIgnored = false;
  #isFoundedBesideData = false;

  constructor(parts: MissedRestoreParts) {
    const { env, config } = parts;
    this.#parts = parts;
    this.#log = env.log.with({ caller: 'store/server/backup/missed-restore.ts' });
    this.#foundedAt = config.backupUrl
      ? Number.parseFloat(readNote(env.disk, config.dataDir, 'founded') ?? '')
      : Number.NaN;
  }

  get isMissed(): boolean {
    return this.#isRestoreIgnored || (this.#isFoundedBesideData && this.#isNew);
  }

  /** The empty cluster may be intended, so its report ends after a day. */
  get #isNew(): boolean {
    return this.#parts.env.clock.wall() - this.#foundedAt < DAY_MS;
  }

  tick(now: number): void {
    if (now < this.#checkAt) return;
    const { env, config, raft, backend, backup } = this.#parts;
    // The member must know its cluster's revision and history first.
    if (raft.leader === 0n || backend.appliedTerm !== raft.term || backup?.history === null) return;
    this.#checkAt = Number.POSITIVE_INFINITY;
    if (!config.restoreFrom && !this.#isNew) return;
    this.#cancel = runTask(this.#check(), (err) => {
      this.#source?.close();
      if (err === null) return;
      if (err instanceof AssertionError) return env.fatal(err);
      this.#log.info('cannot tell yet whether the backup has data that this cluster lacks', { error: err.message });
      this.#checkAt = env.clock.now() + RETRY_MS;
    });
  }

  *#check(): Task<void> {
    const { config, clusterId, mvcc, backup } = this.#parts;
    // A restored cluster begins above REVISION_JUMP.
    if (config.restoreFrom && mvcc.currentRev < REVISION_JUMP) {
      // The cluster has the newest state of its own history, but a time or a name asks for another state.
      const wantsNewest = !config.restoreTime && !config.restoreHistory;
      const isPresent = (history: string): boolean => wantsNewest && history.includes(`-${hex(clusterId)}-`);
      const found = yield* this.#findData(config.restoreFrom, isPresent);
      this.#isRestoreIgnored = found !== null;
      if (found !== null) {
        const text = `--restore-from has had no effect, because a cluster was founded here without it; remove the flag, or, ${WAY_OUT}`;
        return this.#log.warn(text, { url: config.restoreFrom, found });
      }
    }
    if (!this.#isNew) return;
    // With --initial-cluster, the lost cluster had the same ID. Names sort by their beginning in time.
    const founding = String(Math.floor(this.#foundedAt / 1000));
    const isOwn = (history: string): boolean =>
      history === backup?.history || (history > founding && history.includes(`-${hex(clusterId)}-`));
    // The slash says that the URL names no file.
    const found = yield* this.#findData(`${config.backupUrl}/`, isOwn);
    this.#isFoundedBesideData = found !== null;
    if (found !== null) {
      this.#log.warn(`this cluster was founded empty, but the backup has an earlier cluster's data; ${WAY_OUT}`, {
        url: config.backupUrl,
        found,
      });
    }
  }

  /** @returns the name of the snapshot file at the URL, or of the newest history of another cluster in which a key was written */
  *#findData(url: string, isOwn: (history: string) => boolean): Task<string | null> {
    this.#source?.close();
    this.#source = new RestoreSource(this.#parts.env, url);
    const content = yield* this.#source.find();
    if (content.kind === 'file') return content.name;
    for (const history of [...content.histories].reverse()) {
      if (!isOwn(history) && (yield* hasWrites(content.store, history))) return history;
    }
    return null;
  }

  close(): void {
    this.#checkAt = Number.POSITIVE_INFINITY;
    this.#cancel();
    this.#source?.close();
  }
}

/** Reads only the names of files, so it needs no key. An empty store has revision 1. */
function* hasWrites(store: ObjectStore, history: string): Task<boolean> {
  if ((yield* listSnapshots(store, history)).some(({ revision }) => revision > 1)) return true;
  const logs = new LogListing(store, history);
  for (let file = yield* logs.next(); file !== null; file = yield* logs.next()) {
    if (file.revision > 1) return true;
  }
  return false;
}
