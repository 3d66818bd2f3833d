/** Lists --backup-url for an empty member that may found a cluster (DESIGN.md, "Founding beside a backup"). It decides nothing. */
import { AssertionError } from '../../../base/util/assert.js';
import type { Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../base/util/interfaces/object-store.js';
import { runTask } from '../../../base/util/time/task.js';
import { listWrittenHistories } from '../backup/read/written.js';
import { ignoredHistoriesOf } from '../config.js';
import type { BackupFacts, Flags } from './facts.js';
import { mayFound } from './identity.js';

/** The pause between two listings, ms. */
const LIST_AGAIN_MS = 5000;

export class BackupSurvey {
  facts: BackupFacts;
  readonly #env: Env;
  readonly #flags: Flags;
  #store: ObjectStore | null = null;
  #written: readonly string[] = [];
  #timer: TimerHandle | null = null;
  #cancel = (): void => {};

  constructor(env: Env, flags: Flags) {
    this.#env = env;
    this.#flags = flags;
    const mayFoundEmpty = mayFound(flags) && !flags.restoreFrom;
    this.facts = { state: flags.backupUrl && mayFoundEmpty ? 'pending' : 'clear' };
  }

  /** Lists the backup again and again until `close`, since a mount may appear, and the member may wait long for its peers. */
  keepListing(onListed: () => void): void {
    // One store serves all listings, so that a mount that hangs blocks only one thread.
    this.#store ??= this.#env.openObjects(this.#flags.backupUrl, { mount: { known: '' } });
    this.#cancel = runTask(listWrittenHistories(this.#store, this.#written), (err, written) => {
      if (err instanceof AssertionError) return this.#env.fatal(err);
      // A history that has vanished still counts, since its mount may be gone.
      this.#written = [...new Set([...this.#written, ...(written ?? [])])].sort();
      this.facts = err === null ? this.#factsOf(this.#written) : { state: 'failed', error: err.message };
      this.#timer = this.#env.timers.set(LIST_AGAIN_MS, () => this.keepListing(onListed));
      onListed();
    });
  }

  #factsOf(histories: readonly string[]): BackupFacts {
    const ignored = ignoredHistoriesOf(this.#flags);
    return histories.every((name) => ignored.includes(name)) ? { state: 'clear' } : { state: 'written', histories };
  }

  close(): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#cancel();
    this.#store?.close();
  }
}
