import type { Timers } from '../../../base/util/interfaces/env.js';
import type { BackendPin, StoredBackend } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import { BboltExport } from '../../storage/bbolt/index.js';
import type { Completion, SnapshotFile } from '../api.js';
import { ServerError } from '../errors.js';
import { fileVersions } from '../replication/snapshots/storage-version.js';
import { DOWNGRADE_KEY } from '../state/cluster-version.js';
import { readBucket } from '../state/rows.js';

/** Leaves out the downgrade's row. Otherwise a cluster that etcdutl restores would continue the downgrade, and let no member join. */
const NO_DOWNGRADE = { bucket: Bucket.cluster, key: DOWNGRADE_KEY, value: null };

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
      openPinSnapshot(pin, timers, done);
    });
  });
}

/** Exports a pinned state as an etcd database file, which takes over the pin. */
export function openPinSnapshot(pin: BackendPin, timers: Timers, done: Completion<SnapshotFile>): void {
  const fail = (err: Error): void => done.fail(new ServerError('ERR_INTERNAL', err.message));
  readBucket(pin, Bucket.cluster, (readError, rows) => {
    if (readError !== null) {
      pin.close();
      return fail(readError);
    }
    const { storage, edits } = fileVersions(rows);
    const file = new BboltExport(pin, timers, [...edits, NO_DOWNGRADE]);
    file.measure((err) => {
      if (err !== null) return fail(err);
      done.ok({
        size: file.size,
        version: storage,
        index: pin.index,
        next: (cb) => file.next(cb),
        close: () => file.close(),
      });
    });
  });
}
