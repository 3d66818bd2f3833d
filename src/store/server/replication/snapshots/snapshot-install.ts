import type { Env, IoCallback } from '../../../../base/util/interfaces/env.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import { runTask } from '../../../../base/util/time/task.js';
import type { Ready } from '../../../raft/index.js';
import type { ReplicatedState } from '../../state/load.js';
import { reloadState } from '../../state/load.js';
import type { SnapshotTransfer } from './snapshot-transfer.js';

export interface SnapshotInstallerParts extends ReplicatedState {
  readonly env: Env;
  readonly log: Logger;
  readonly transfer: SnapshotTransfer;
  readonly peers: { update(): void };
  readonly divergence: { replaced(): void };
}

/**
 * Swaps in the snapshot of a Ready and reloads all state in memory. Reads, watchers that catch up and compactions are
 * suspended meanwhile, so that none sees a half-changed store.
 */
export class SnapshotInstaller {
  readonly #parts: SnapshotInstallerParts;
  /** The applied index from before the snapshot, while a snapshot is being installed; else null. */
  #indexBefore: number | null = null;

  constructor(parts: SnapshotInstallerParts) {
    this.#parts = parts;
  }

  /** The index of the state that clients see. The store has a snapshot's index before the state in memory is reloaded. */
  get appliedIndex(): number {
    return this.#indexBefore ?? this.#parts.backend.appliedIndex;
  }

  /** Calls back when the new state is in place, or with an error after which the member cannot go on. */
  install(ready: Ready, done: IoCallback): void {
    const { env, backend, log, transfer, peers, divergence } = this.#parts;
    this.#indexBefore = backend.appliedIndex;
    this.#parts.mvcc.suspend();
    transfer.install(ready, (installError, preload) => {
      if (installError !== null) return done(installError);
      runTask(reloadState(env.clock, this.#parts, preload), (err) => {
        if (err !== null) return done(err);
        this.#indexBefore = null;
        transfer.installed();
        divergence.replaced();
        peers.update();
        log.info('applied snapshot', { 'applied-index': backend.appliedIndex });
        done(null);
      });
    });
  }
}
