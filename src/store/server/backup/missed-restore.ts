import { AssertionError } from '../../../base/util/assert.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask } from '../../../base/util/time/task.js';
import { REVISION_JUMP } from '../../mvcc/index.js';
import type { MemberParts } from '../replication/parts.js';
import { RestoreSource } from './read/source.js';
import { hasWrites } from './read/written.js';

export type MissedRestoreParts = Pick<MemberParts, 'env' | 'config' | 'clusterId' | 'raft' | 'backend' | 'mvcc'>;

const RETRY_MS = 60_000;
const NO_EFFECT =
  '--restore-from has had no effect, because a cluster was founded here without it; remove the flag, or, ' +
  'to restore, stop all members, move their data directories aside, and start them with --restore-from';

/** Reports a cluster that runs without the data that --restore-from names. It looks once after each start, and no request waits for it. */
export class MissedRestore {
  isMissed = false;
  readonly #parts: MissedRestoreParts;
  readonly #log: Logger;
  #checkAt = 0;
  #source: RestoreSource | null = null;
  #cancel = (): void => {};

  constructor(parts: MissedRestoreParts) {
    this.#parts = parts;
    this.#log = parts.env.log.with({ caller: 'store/server/backup/missed-restore.ts' });
  }

  tick(now: number): void {
    if (now < this.#checkAt) return;
    const { env, config, raft, backend, mvcc } = this.#parts;
    // The member must know its cluster's revision first.
    if (raft.leader === 0n || backend.appliedTerm !== raft.term) return;
    this.#checkAt = Number.POSITIVE_INFINITY;
    const url = config.restoreFrom;
    // A restored cluster begins above REVISION_JUMP.
    if (!url || mvcc.currentRev >= REVISION_JUMP) return;
    this.#cancel = runTask(this.#findData(url), (err, found) => {
      this.#source?.close();
      this.isMissed = found !== null;
      if (found !== null) this.#log.warn(NO_EFFECT, { url, found });
      if (err === null) return;
      if (err instanceof AssertionError) return env.fatal(err);
      this.#log.info('cannot tell yet whether the backup has data that this cluster lacks', { error: err.message });
      this.#checkAt = env.clock.now() + RETRY_MS;
    });
  }

  /** @returns the name of the snapshot file at the URL, or of the newest history with keys that this cluster lacks */
  *#findData(url: string): Task<string | null> {
    const { env, config, clusterId } = this.#parts;
    this.#source = new RestoreSource(env, url);
    const content = yield* this.#source.find();
    if (content.kind === 'file') return content.name;
    // The cluster has the newest state of its own history, but a time or a name asks for another state.
    const wantsNewest = !config.restoreTime && !config.restoreHistory;
    for (const history of [...content.histories].reverse()) {
      const isPresent = wantsNewest && history.includes(`-${hex(clusterId)}-`);
      if (!isPresent && (yield* hasWrites(content.store, history))) return history;
    }
    return null;
  }

  close(): void {
    this.#checkAt = Number.POSITIVE_INFINITY;
    this.#cancel();
    this.#source?.close();
  }
}
