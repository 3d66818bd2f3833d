import type { AuthStore } from '../../auth/index.js';
import type { Backend } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import type { Alarms } from './alarms.js';
import type { ClusterVersion } from './cluster-version.js';
import { readClusterVersion } from './cluster-version.js';
import { parseConfState } from './conf-changes.js';
import type { Membership } from './membership.js';
import { readBucket } from './rows.js';

/** Loads the small tables (members, alarms, users, roles, cluster version) from a backend, at open and after a snapshot. */
export function loadTables(
  backend: Backend,
  membership: Membership,
  alarms: Alarms,
  auth: AuthStore,
  cb: (err: Error | null, clusterVersion: ClusterVersion | null) => void,
): void {
  readBucket(backend, Bucket.members, (membersError, members) => {
    if (membersError !== null) return cb(membersError, null);
    readBucket(backend, Bucket.membersRemoved, (removedError, removed) => {
      if (removedError !== null) return cb(removedError, null);
      readBucket(backend, Bucket.alarm, (alarmError, alarmRows) => {
        if (alarmError !== null) return cb(alarmError, null);
        membership.load(backend, {
          members: members.map((row) => row[1]),
          removed: removed.map((row) => row[0].toString()),
          confState: parseConfState(backend.confState),
        });
        alarms.load(
          backend,
          alarmRows.map((row) => row[0]),
        );
        loadAuth(backend, auth, (authError) => {
          if (authError !== null) return cb(authError, null);
          let version: ClusterVersion;
          try {
            version = readClusterVersion(backend);
          } catch (err) {
            // get() throws on damage, where the reads of the buckets return it.
            return cb(err as Error, null);
          }
          cb(null, version);
        });
      });
    });
  });
}

function loadAuth(backend: Backend, store: AuthStore, cb: (err: Error | null) => void): void {
  readBucket(backend, Bucket.auth, (authError, auth) => {
    if (authError !== null) return cb(authError);
    readBucket(backend, Bucket.authUsers, (usersError, users) => {
      if (usersError !== null) return cb(usersError);
      readBucket(backend, Bucket.authRoles, (rolesError, roles) => {
        if (rolesError !== null) return cb(rolesError);
        store.load(backend, { auth, users: users.map((row) => row[1]), roles: roles.map((row) => row[1]) });
        cb(null);
      });
    });
  });
}
