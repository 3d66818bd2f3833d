import type { Logger } from '../../../../base/util/log.js';
import { readLeases } from '../../../lease/index.js';
import type { Preload } from '../../../mvcc/index.js';
import type { Ready } from '../../../raft/index.js';
import type { ClusterVersion } from '../../state/cluster-version.js';
import { loadTables } from '../../state/tables.js';
import type { MemberParts } from '../parts.js';
import type { SnapshotTransfer } from './snapshot-transfer.js';

export interface SnapshotInstallerParts
  extends Pick<
    MemberParts,
    'env' | 'backend' | 'mvcc' | 'lessor' | 'membership' | 'alarms' | 'auth' | 'clusterVersion'
  > {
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

  constructor(parts: SnapshotInstallerParts) {
    this.#parts = parts;
  }

  /** Calls back when the new state is in place. On an error, ends the process. */
  install(ready: Ready, done: () => void): void {
    const { env, backend, log, transfer, peers, divergence } = this.#parts;
    this.#parts.mvcc.suspend();
    transfer.install(ready, (installError, preload) => {
      if (installError !== null) return env.fatal(installError);
      this.#reload(preload, (err) => {
        if (err !== null) return env.fatal(err);
        transfer.installed();
        divergence.replaced();
        peers.update();
        log.info('applied snapshot', { 'applied-index': backend.appliedIndex });
        done();
      });
    });
  }

  #reload(preload: Preload | undefined, cb: (err: Error | null) => void): void {
    const { env, backend, mvcc, lessor, membership, alarms, auth, clusterVersion } = this.#parts;
    const loaded = (tablesError: Error | null, version: ClusterVersion | null): void => {
      if (tablesError !== null) return cb(tablesError);
      const restored = (restoreError: Error | null): void => {
        if (restoreError !== null) return cb(restoreError);
        readLeases(backend, (leasesError, rows) => {
          if (leasesError !== null) return cb(leasesError);
          lessor.reset(backend, rows, mvcc.attachments(), env.clock.now());
          Object.assign(clusterVersion, version);
          cb(null);
        });
      };
      mvcc.restore(backend, restored, preload);
    };
    loadTables(backend, membership, alarms, auth, loaded);
  }
}
