import {
  compareVersions,
  MIN_CLUSTER_VERSION,
  OLDEST_VERSION,
  STORAGE_VERSION,
} from '../../../../base/release/versions.js';
import { hex16 } from '../../../../base/util/bytes/hex.js';
import type { Disk, Env } from '../../../../base/util/interfaces/env.js';
import type { Entry, HardState, Metadata } from '../../../../base/wire/index.js';
import { rowBytes } from '../../../storage/backend/row.js';
import { BboltError, BboltReader, blockReader, mustBeReadable } from '../../../storage/bbolt/index.js';
import { Wal, WalError } from '../../../storage/wal/index.js';
import type { MemberConfig } from '../../config.js';
import { ConfigError } from '../../config.js';
import { logFolder, snapFolder } from '../../data-dir/paths.js';
import type { ClusterVersion } from '../../state/cluster-version.js';
import { readClusterVersion } from '../../state/cluster-version.js';
import type { Membership } from '../../state/membership.js';
import { mistakenMember } from '../decide.js';
import type { LogEnd } from './etcd-log.js';
import { readEnd, readOutline } from './etcd-log.js';
import { asInRaft, isAboutMembersOrV2, membershipOf, readV2Snapshot, replayMembers, v2Keys } from './etcd-members.js';

/** The state that etcd would start with. */
export interface EtcdData {
  readonly metadata: Metadata;
  readonly hardState: HardState;
  readonly log: LogEnd;
  readonly database: BboltReader;
  /** Size of the database's rows in Keel's store, in bytes. */
  readonly bytes: number;
  readonly membership: Membership;
  readonly clusterVersion: ClusterVersion;
}

/**
 * Reads and checks all of etcd's files. Writes nothing, and blocks.
 * @param onChecked called with the bytes of the rows checked so far, and the size of the database file
 * @throws ConfigError for data that Keel cannot serve; WalError or BboltError for damage
 */
export function readEtcdData(
  { disk, clock }: Env,
  config: MemberConfig,
  onChecked: (bytes: number, total: number) => void,
): EtcdData {
  const [snap, dir] = [snapFolder(config.dataDir), logFolder(config)];
  if (!Wal.exists(disk, dir)) {
    throw new ConfigError(
      `${dir} holds no log; give the --wal-dir that etcd had, and mount its disk. If this etcd never served, empty the data directory`,
    );
  }
  const outline = readOutline(disk, dir);
  const snapshot = outline.snapshots.at(-1);
  const database = openState(disk, snap, snapshot?.index ?? 0);
  const { reader, index, rows } = database;
  const storageVersion = rows('meta').get('storageVersion')?.toString() ?? '';
  const clusterVersion = readClusterVersion({ get: (_bucket, key) => rows('cluster').get(key.toString()) });
  mustBeServedVersion(storageVersion, clusterVersion.decided);

  const v2 = readV2Snapshot(disk, snap, outline.snapshots);
  const log = readEnd(disk, dir, outline, index, (entry) => entry.index > v2.index && isAboutMembersOrV2(entry));
  const applied = log.picked.filter((entry) => entry.index <= index);
  // etcd 3.6 and later record a storage version. They take their members from the database, and have no v2 keys.
  const membership =
    storageVersion !== ''
      ? asInRaft(
          membershipOf([...rows('members').values()], [...rows('members_removed').keys()]),
          snapshot ?? { index: 0, confState: null },
          applied,
        )
      : replayV2(applied);
  const { metadata, hardState } = outline;
  const members = membership.all();
  const mistaken = members.length === 1 || config.forceNewCluster ? null : mistakenMember(metadata, members, config);
  if (mistaken !== null) throw new ConfigError(mistaken);
  return { metadata, hardState, log, database: reader, bytes: check(database, onChecked), membership, clusterVersion };

  function replayV2(entries: readonly Entry[]): Membership {
    if (log.firstIndex > v2.index + 1) {
      throw new WalError('ERR_WAL_GAP', `no intact *.snap file reaches the log's first entry ${log.firstIndex}`, snap);
    }
    const keys = v2Keys(v2, log.picked, clock.wall());
    if (keys.length === 0) return replayMembers(v2, entries, config.maxLearners);
    throw new ConfigError(
      `it has keys of etcd's v2 API, such as ${JSON.stringify(keys[0])}, and Keel has no v2 API; start etcd with --enable-v2, copy what you need to v3, and delete them (ETCDCTL_API=2 etcdctl rm --recursive KEY)`,
    );
  }
}

function mustBeServedVersion(storageVersion: string, clusterVersion: string | null): void {
  for (const version of [storageVersion, clusterVersion ?? '']) {
    if (compareVersions(version, STORAGE_VERSION) <= 0) continue;
    throw new ConfigError(`it is of etcd ${version}, and this version of Keel reads up to ${STORAGE_VERSION}`);
  }
  // Accept the minimum version too: a new cluster has that version until its leader has seen every member.
  if (clusterVersion === null || clusterVersion === MIN_CLUSTER_VERSION) return;
  if (compareVersions(clusterVersion, OLDEST_VERSION) >= 0) return;
  throw new ConfigError(`its cluster has version ${clusterVersion}; upgrade all members to etcd 3.5 first`);
}

interface Database {
  readonly path: string;
  readonly reader: BboltReader;
  /** Index of the last entry that was applied to the database. */
  readonly index: number;
  /** Reads a small bucket. */
  rows(bucket: string): Map<string, Buffer>;
}

/** Opens `db`, or the leader's `*.snap.db` if etcd logged that snapshot but stopped before the file replaced `db`. */
function openState(disk: Disk, dir: string, snapshotIndex: number): Database {
  const own = openDatabase(disk, `${dir}/db`);
  if (own.index >= snapshotIndex) return own;
  const received = `${dir}/${hex16(snapshotIndex)}.snap.db`;
  if (disk.size(received) < 0) {
    const text = `${own.path} is at entry ${own.index}, older than the log's snapshot at entry ${snapshotIndex}`;
    throw new BboltError('ERR_CORRUPT', text);
  }
  const database = openDatabase(disk, received);
  return { ...database, index: Math.max(database.index, snapshotIndex) };
}

function openDatabase(disk: Disk, path: string): Database {
  if (disk.size(path) < 0) throw new BboltError('ERR_FORMAT', `${path} is missing`);
  const reader = naming(path, () => new BboltReader(blockReader(disk, path, BLOCK_BYTES)));
  const rows = (bucket: string): Map<string, Buffer> =>
    naming(path, () => {
      const found = reader.buckets().find(({ name }) => name === bucket);
      return new Map(Array.from(found?.rows() ?? [], ([key, value]) => [key.toString(), value]));
    });
  const index = rows('meta').get('consistent_index') ?? Buffer.alloc(8);
  if (index.length !== 8) throw new BboltError('ERR_CORRUPT', `${path}: consistent_index has ${index.length} bytes`);
  return { path, reader, index: Number(index.readBigUInt64BE()), rows };
}

/** Checks every page and row. @returns the size of the rows */
function check({ path, reader, index }: Database, onChecked: (bytes: number, total: number) => void): number {
  let bytes = 0;
  naming(path, () =>
    reader.check((bucket, key, value) => {
      mustBeReadable(bucket, key, value);
      // Refuse keys at index 0: replaying the log would write them a second time.
      if (bucket === 'key' && index === 0) throw new BboltError('ERR_CORRUPT', 'it has keys, but no consistent_index');
      bytes += rowBytes(key.length, value.length);
      onChecked(bytes, reader.size);
    }),
  );
  return bytes;
}

/** Runs `read`, and prefixes the message of any BboltError with the file's path. */
function naming<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (err) {
    throw err instanceof BboltError ? new BboltError(err.code, `${path}: ${err.message}`, err) : err;
  }
}

/** Size of one read, in bytes. Consecutive pages of a bucket are often adjacent in the file, but only for short stretches. */
const BLOCK_BYTES = 32 << 10;
