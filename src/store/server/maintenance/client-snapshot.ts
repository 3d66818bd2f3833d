import type { Timers } from '../../../base/util/env.js';
import { STORAGE_VERSION } from '../../../base/util/versions.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { BboltExport } from '../../storage/bbolt/index.js';
import type { Completion, SnapshotFile } from '../api.js';
import { ServerError } from '../errors.js';
import { STORAGE_VERSION_ROW } from '../replication/snapshots/storage-version.js';

/**
 * Exports the current database as an etcd database file, for Maintenance.Snapshot. Flushes and pins the applied state;
 * writes continue meanwhile. The receiver must close the file.
 */
export function openClientSnapshot(backend: StoredBackend, timers: Timers, done: Completion<SnapshotFile>): void {
  const fail = (err: Error | null): void => done.fail(new ServerError('ERR_INTERNAL', err?.message ?? 'no snapshot'));
  backend.flush((flushError) => {
    if (flushError !== null) return fail(flushError);
    backend.pin((pinError, pin) => {
      if (pinError !== null || pin === null) return fail(pinError);
      const file = new BboltExport(pin, timers, [STORAGE_VERSION_ROW]);
      file.measure((err) => {
        if (err !== null) return fail(err);
        done.ok({
          size: file.size,
          version: STORAGE_VERSION,
          index: pin.index,
          next: (cb) => file.next(cb),
          close: () => file.close(),
        });
      });
    });
  });
}
