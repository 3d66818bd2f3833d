import { MIN_CLUSTER_VERSION } from '../../../../base/release/versions.js';
import type { Env, KvRow } from '../../../../base/util/interfaces/env.js';
import type { PeerHub } from '../../../peer/index.js';
import type { Message } from '../../../raft/index.js';
import type { BackendPin } from '../../../storage/backend/index.js';
import { Bucket } from '../../../storage/backend/index.js';
import { BboltExport } from '../../../storage/bbolt/index.js';
import { parseConfState } from '../../state/conf-changes.js';
import { MemberRecord } from '../../state/member-record.js';
import { readBucket } from '../../state/rows.js';
import { fileVersions } from './storage-version.js';
import { v2StoreJson } from './v2-store.js';

interface Sender {
  readonly env: Env;
  readonly hub: PeerHub;
  readonly pin: BackendPin;
  /** Returns why the transfer must end now, or null. */
  readonly obstacle: () => Error | null;
}

/** Sends a pinned state to an etcd member as its database file, and closes the pin. */
export function sendDatabase(
  { env, hub, pin, obstacle }: Sender,
  message: Message,
  cb: (err: Error | null) => void,
): void {
  const fail = (err: Error): void => {
    pin.close();
    cb(err);
  };
  const read = (bucket: Bucket, then: (rows: KvRow[]) => void): void =>
    readBucket(pin, bucket, (err, rows) => (err === null ? then(rows) : fail(err)));
  read(Bucket.members, (members) =>
    read(Bucket.membersRemoved, (removed) =>
      read(Bucket.cluster, (cluster) => {
        const { cluster: version, edits } = fileVersions(cluster);
        // While no cluster version is decided, the receiver may be any etcd. Send the schema of 3.5 then, which every etcd reads.
        const isDecided = version !== null && version !== MIN_CLUSTER_VERSION;
        const file = new BboltExport(pin, env.timers, isDecided ? edits : []);
        file.measure((err) => {
          if (err !== null) return cb(err);
          const confState = parseConfState(pin.confState);
          const database = {
            meta: { index: pin.index, term: pin.term, confState },
            v2Store: v2StoreJson(
              members.map(([, json]) => MemberRecord.parse(json.toString()).withRoleIn(confState)),
              removed.map(([id]) => id.toString()),
              version,
            ),
            bytes: file.size,
            source: {
              next: (done: (err: Error | null, chunk: Buffer | null) => void) =>
                file.next((readError, pages) =>
                  done(readError ?? obstacle(), pages === null ? null : Buffer.concat(pages)),
                ),
              close: () => file.close(),
            },
          };
          hub.sendDatabase(message, database, cb);
        });
      }),
    ),
  );
}
