import { backupUrlError } from '../../base/store/backup-url.js';
import { parseZonedTime } from '../../base/util/text/iso-time.js';

/** Configuration of a member, after flags, environment variables and files are merged. Times in ms, sizes in bytes. */
export interface MemberConfig {
  readonly name: string;
  readonly dataDir: string;
  /** Folder of the write-ahead log; default '': `<dataDir>/member/wal` */
  readonly walDir: string;
  /** name=url list of a new or existing cluster. */
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterToken: string;
  readonly initialClusterState: 'new' | 'existing';
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** default 100 */
  readonly heartbeatMs: number;
  /** default 1000; at least 5 heartbeats, at most 50,000 */
  readonly electionMs: number;
  /** Campaigns soon after a start without a leader (member/early-campaign.ts); default true */
  readonly initialElectionTickAdvance: boolean;
  readonly preVote: boolean;
  /** Entries between log compactions; default 10,000 */
  readonly snapshotCount: number;
  /** Entries kept in the log at a compaction, for slow followers; default 5,000 */
  readonly snapshotCatchUpEntries: number;
  readonly maxWals: number;
  /** 0: 2 GiB; negative: no quota */
  readonly quotaBackendBytes: number;
  /** Compacted revisions do not count against the quota, and NOSPACE clears by itself (maintenance/auto-defrag.ts); default false */
  readonly autoDefrag?: boolean;
  /** A leader hands over to a member that can clearly serve better (replication/placement/DESIGN.md). Default true. */
  readonly autoMoveLeader?: boolean;
  /**
   * Memory that the member may use, from which its caches and buffers get their sizes (base/memory/). Default 0: the
   * limit of the container, if there is one.
   */
  readonly memoryBudget?: number;
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  readonly autoCompactionMode: 'periodic' | 'revision';
  /** Periodic: ms; revision: a count. 0: off. */
  readonly autoCompactionRetention: number;
  /** Compacts before the retention has passed if the history is about to fill the quota. Implies `autoDefrag`; default false */
  readonly compactNearQuota?: boolean;
  /** Revisions a compaction slice visits, and the pause between slices. */
  readonly compactionBatchLimit: number;
  readonly compactionSleepMs: number;
  /** Compares the keys with the peers' before serving, and refuses to start if they differ. */
  readonly initialCorruptCheck: boolean;
  /** Interval at which the leader compares the members' keys, ms; 0: never. */
  readonly corruptCheckMs: number;
  /** The leader compares the members' keys at the last compact revision, every compactHashCheckMs. */
  readonly compactHashCheck: boolean;
  readonly compactHashCheckMs: number;
  /** The leader writes remaining TTLs to the log, so that a new leader does not restart leases with their full TTL. */
  readonly leaseCheckpoint: boolean;
  /** The leader renews a known lease without waiting for committed entries to be applied. */
  readonly fastLeaseKeepAlive: boolean;
  /** A member that is behind in applying still accepts lease revokes, up to twice `maxApplyGap` unapplied entries. */
  readonly priorityRequest: boolean;
  /** The member dials its peers from the first IP address in `advertisePeerUrls` that is not loopback. */
  readonly setMemberLocalAddr?: boolean;
  readonly strictReconfigCheck: boolean;
  readonly maxLearners: number;
  /** The leader promotes learners that have caught up; default false */
  readonly autoPromote: boolean;
  /** While this member is cut off, it sends Go's clients to their other endpoints; default true */
  readonly clientFailover?: boolean;
  /** A member that has lost its data directory gets a new id from the leader (start/decide-rejoin.ts); default false */
  readonly autoRejoin?: boolean;
  /** File with the list that the members follow. It replaces `initialCluster`, and implies `autoRejoin`; default '': none */
  readonly membersFile?: string;
  /** The members are the pods of a StatefulSet, and allow for the order in which Kubernetes replaces them; default false */
  readonly statefulSet?: boolean;
  /** Members may join and leave while `membersFile` turns peer TLS on or off; default: with `statefulSet`, as far as that trusts no stranger */
  readonly allowPeerTlsChange?: boolean;
  /** Destination of continuous backups, `file:///DIR` or `s3://BUCKET/PREFIX`; default '': none */
  readonly backupUrl: string;
  /** Time for which every state stays restorable, ms; default seven days */
  readonly backupRetentionMs: number;
  /** Public keys in the age format, separated by commas, to which the backup is encrypted; default '': it is not encrypted */
  readonly backupEncryptTo?: string;
  /** Encryption that S3 is asked for with each upload, such as `AES256` or `aws:kms`; default '': the bucket's own */
  readonly backupS3Sse?: string;
  /** The key for `aws:kms`; default '': the account's key for S3 */
  readonly backupS3SseKmsKeyId?: string;
  /** Histories in the backup, separated by commas, beside which empty members may start an empty cluster; default '': none */
  readonly backupIgnoreHistory?: string;
  /** URL of a backup from which the cluster starts if all its members are empty (start/from-backup.ts); default '': it starts empty */
  readonly restoreFrom?: string;
  /** Time of the state to restore, with its zone; default '': the newest state */
  readonly restoreTime?: string;
  /** The history to restore; default '': the backup's only history */
  readonly restoreHistory?: string;
  /** File with the secret keys of an encrypted backup. Only a restore reads it; default '' */
  readonly restoreIdentityFile?: string;
  /** Starts as a cluster of this member alone, with its data (start/bootstrap.ts) */
  readonly forceNewCluster: boolean;
  /** Converts a data directory of etcd, and starts as the same member; default false */
  readonly importEtcdData: boolean;
  /**
   * Reaction to a damaged log or store. `repair`: sets it aside and rebuilds it from the log or the peers, if that is safe.
   * `stop`: leaves everything in place and does not start. Default repair
   */
  readonly onDiskDamage: 'repair' | 'stop';
  /**
   * The highest cluster version that this member proposes, so that an older etcd can read the log. If null, it proposes up to its
   * own version.
   */
  readonly clusterVersionMax: string | null;
  /** `simple`, or `jwt,...` (auth/token-options.ts) */
  readonly authToken: string;
  /** Lifetime of an unused simple token, ms; default 300,000 */
  readonly authTokenTtlMs: number;
  /** Cost of password hashes, 4 to 31; default 10 */
  readonly bcryptCost: number;
  /** File with root's password or its bcrypt hash. A cluster that is founded with it starts with authentication on; default '': none */
  readonly initialRootPasswordFile?: string;
  /**
   * @internal The member of `keel try`, which must not affect its cluster. It proposes nothing but its name, gives its peers no
   * hash, and hands leadership over at once; default false
   */
  readonly trial?: boolean;
  /** Applies that take longer are logged, ms; default 100 */
  readonly warningApplyMs: number;
  readonly tuning: MemberTuning;
}

export interface InitialMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** Internal constants. The simulator picks random ones for each seed. A memory budget lowers the sizes further. */
export interface MemberTuning {
  readonly walSegmentBytes: number;
  /** Age and size at which unflushed rows of the backend are written. */
  readonly flushIntervalMs: number;
  readonly flushBytes: number;
  /** A row of at least `largeRowBytes` goes to a value file, and a new value file is begun at `valueFileBytes`. */
  readonly largeRowBytes: number;
  readonly valueFileBytes: number;
  readonly maxAppendBytes: number;
  readonly maxInflightMessages: number;
  /** Bytes queued for a peer above which raft messages are dropped; raft sends them again. */
  readonly peerPendingBytesMax: number;
  readonly maxCommittedBytesPerReady: number;
  /** Proposals are refused while more entries than this are committed but not applied (etcd: 5,000) */
  readonly maxApplyGap: number;
  /** Limits on the number and bytes of this member's pending proposals. Further proposals are refused. */
  readonly maxPendingProposals: number;
  readonly maxPendingBytes: number;
  readonly readIndexRetryMs: number;
  /** If a leader's appends are on average closer together than this, it replicates lazily to followers without local clients. */
  readonly spareGapMs: number;
  readonly leaseCheckMs: number;
  /** Maximum number of leases revoked per second (etcd: 1,000) */
  readonly leaseRevokeRate: number;
  /** Interval between checkpoints of a lease, ms (etcd: 5 minutes) */
  readonly leaseCheckpointMs: number;
  /** Entries between the indexes at which the leader compares the members (maintenance/divergence.ts). */
  readonly stateHashEvery: number;
  /** Interval at which the leader compares the members, ms; a member compares itself a third as often; 0: never */
  readonly stateHashCheckMs: number;
  readonly valueCacheBytes: number;
  /** Approximate number of keys that a transaction reads or deletes in one turn. */
  readonly txnSliceKeys: number;
  /** Memory of all ranges and read-only transactions, in bytes. */
  readonly readMemoryBytes: number;
  /** Approximate number of keys that a range or read-only transaction visits in one turn. */
  readonly readSliceKeys: number;
  /** Bytes of rows that a range or read-only transaction fetches and delivers at a time. mvcc calls it `readChunkBytes`. */
  readonly readPieceBytes: number;
  /** Maximum size of a watch response for watchers with `fragment`. */
  readonly watchFragmentBytes: number;
  /** A new index checkpoint is due after this many rows were written. */
  readonly checkpointRows: number;
  /** Longest delay of a due index checkpoint on a busy member, ms. */
  readonly checkpointIntervalMs: number;
  /** Memory for applied entries that are not in the backup yet. */
  readonly backupTailBytes: number;
  /** Bytes of log in the backup after which a new snapshot is written, unless the store is larger. */
  readonly backupLogBytes: number;
  /** Interval of the heartbeat that a running cluster writes to its backup. */
  readonly backupPulseMs?: number;
}

export const BACKUP_HEARTBEAT_MS = 10_000;

export const defaultTuning: MemberTuning = {
  walSegmentBytes: 64_000_000,
  flushIntervalMs: 1000,
  flushBytes: 4 << 20,
  largeRowBytes: 2 << 10,
  valueFileBytes: 64 << 20,
  maxAppendBytes: 1 << 20,
  maxInflightMessages: 512,
  peerPendingBytesMax: 128 << 20,
  maxCommittedBytesPerReady: 4 << 20,
  maxApplyGap: 5000,
  maxPendingProposals: 50_000,
  maxPendingBytes: 128 << 20,
  readIndexRetryMs: 500,
  spareGapMs: 5,
  leaseCheckMs: 500,
  leaseRevokeRate: 1000,
  leaseCheckpointMs: 300_000,
  stateHashEvery: 64,
  stateHashCheckMs: 5000,
  valueCacheBytes: 64 << 20,
  txnSliceKeys: 2000,
  readMemoryBytes: 256 << 20,
  readSliceKeys: 1000,
  readPieceBytes: 512 << 10,
  watchFragmentBytes: (1536 + 512) * 1024,
  checkpointRows: 20_000,
  checkpointIntervalMs: 120_000,
  backupTailBytes: 32 << 20,
  backupLogBytes: 256 << 20,
  backupPulseMs: BACKUP_HEARTBEAT_MS,
};

const GiB = 2 ** 30;
/** etcd's default quota. */
export const defaultQuotaBytes = 2 * GiB;

export const DEFAULT_PEER_URL = 'http://localhost:2380';
export const DEFAULT_CLIENT_URL = 'http://localhost:2379';

/** Returns a configuration with etcd's defaults. */
export function memberDefaults(name = 'default'): MemberConfig {
  const peer = [DEFAULT_PEER_URL];
  return {
    name,
    dataDir: `${name}.etcd`,
    walDir: '',
    initialCluster: [{ name, peerUrls: peer }],
    initialClusterToken: 'etcd-cluster',
    initialClusterState: 'new',
    advertisePeerUrls: peer,
    advertiseClientUrls: [DEFAULT_CLIENT_URL],
    heartbeatMs: 100,
    electionMs: 1000,
    initialElectionTickAdvance: true,
    preVote: true,
    snapshotCount: 10_000,
    snapshotCatchUpEntries: 5000,
    maxWals: 5,
    quotaBackendBytes: 0,
    autoDefrag: false,
    autoMoveLeader: true,
    memoryBudget: 0,
    maxRequestBytes: 1_572_864,
    maxTxnOps: 128,
    autoCompactionMode: 'periodic',
    autoCompactionRetention: 0,
    compactNearQuota: false,
    compactionBatchLimit: 1000,
    compactionSleepMs: 10,
    initialCorruptCheck: false,
    corruptCheckMs: 0,
    compactHashCheck: false,
    compactHashCheckMs: 60_000,
    leaseCheckpoint: false,
    fastLeaseKeepAlive: true,
    priorityRequest: false,
    setMemberLocalAddr: false,
    strictReconfigCheck: true,
    maxLearners: 1,
    autoPromote: false,
    clientFailover: true,
    autoRejoin: false,
    membersFile: '',
    statefulSet: false,
    backupUrl: '',
    backupRetentionMs: 7 * 24 * 3_600_000,
    backupEncryptTo: '',
    backupS3Sse: '',
    backupS3SseKmsKeyId: '',
    backupIgnoreHistory: '',
    restoreFrom: '',
    restoreTime: '',
    restoreHistory: '',
    restoreIdentityFile: '',
    forceNewCluster: false,
    importEtcdData: false,
    onDiskDamage: 'repair',
    clusterVersionMax: null,
    authToken: 'simple',
    authTokenTtlMs: 300_000,
    bcryptCost: 10,
    initialRootPasswordFile: '',
    trial: false,
    warningApplyMs: 100,
    tuning: defaultTuning,
  };
}

/** Error for an invalid configuration, with etcd's text if etcd has one. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  readonly code = 'ERR_CONFIG';
}

/** Checks the bounds that the member relies on. The cli checks the flags themselves. */
export function validate(config: MemberConfig): void {
  const { heartbeatMs: hb, electionMs: el } = config;
  if (!(hb > 0)) throw new ConfigError(`--heartbeat-interval must be >0 (set to ${hb}ms)`);
  if (!(el > 0)) throw new ConfigError(`--election-timeout must be >0 (set to ${el}ms)`);
  if (el < 5 * hb) {
    throw new ConfigError(`--election-timeout[${el}ms] should be at least as 5 times as --heartbeat-interval[${hb}ms]`);
  }
  if (el > 50_000) {
    throw new ConfigError(`--election-timeout[${el}ms] is too long, and should be set less than 50000ms`);
  }
  if (config.snapshotCount < 1) throw new ConfigError(`--snapshot-count must be >0 (set to ${config.snapshotCount})`);
  if (config.dataDir === '') throw new ConfigError('--data-dir must not be empty');
  validateBackup(config);
  validateRestore(config);
}

function validateBackup(config: MemberConfig): void {
  const error = config.backupUrl === '' ? null : backupUrlError(config.backupUrl);
  if (error !== null) throw new ConfigError(`--backup-url ${error}`);
  if (!(config.backupRetentionMs >= 1000)) {
    throw new ConfigError(`--backup-retention must be at least 1s (set to ${config.backupRetentionMs}ms)`);
  }
  const { backupUrl, backupEncryptTo, backupS3Sse: sse, backupS3SseKmsKeyId } = config;
  if (backupEncryptTo && backupUrl === '') throw new ConfigError('--backup-encrypt-to needs --backup-url');
  if (config.backupIgnoreHistory && backupUrl === '')
    throw new ConfigError('--backup-ignore-history needs --backup-url');
  if (sse && !backupUrl.startsWith('s3:')) throw new ConfigError('--backup-s3-sse needs an s3:// URL as --backup-url');
  if (sse && !['AES256', 'aws:kms', 'aws:kms:dsse'].includes(sse)) {
    throw new ConfigError(`--backup-s3-sse must be AES256, aws:kms or aws:kms:dsse (set to ${sse})`);
  }
  if (backupS3SseKmsKeyId && !sse?.startsWith('aws:kms')) {
    throw new ConfigError('--backup-s3-sse-kms-key-id needs --backup-s3-sse aws:kms');
  }
}

function validateRestore(config: MemberConfig): void {
  if (!config.restoreFrom) {
    if (!config.restoreTime && !config.restoreHistory && !config.restoreIdentityFile) return;
    throw new ConfigError('--restore-time, --restore-history and --restore-identity-file need --restore-from');
  }
  const error = backupUrlError(config.restoreFrom);
  if (error !== null) throw new ConfigError(`--restore-from ${error}`);
  if (!config.autoRejoin && !config.membersFile)
    throw new ConfigError('--restore-from needs --members-file or --auto-rejoin');
  restoreTargetOf(config);
}

/** Returns the state that --restore-time chooses. @throws ConfigError */
export function restoreTargetOf({ restoreTime }: MemberConfig): { readonly time: number } | 'newest' {
  if (!restoreTime) return 'newest';
  const time = parseZonedTime(restoreTime);
  if (typeof time === 'string') throw new ConfigError(`--restore-time ${time}`);
  return { time };
}

/** Returns the keys of --backup-encrypt-to. An empty key stays in the list, so that it is refused later. */
export function recipientsOf({ backupEncryptTo }: MemberConfig): string[] {
  return backupEncryptTo ? backupEncryptTo.split(',').map((key) => key.trim()) : [];
}

/** Returns the histories that --backup-ignore-history names. */
export function ignoredHistoriesOf({ backupIgnoreHistory = '' }: MemberConfig): string[] {
  return backupIgnoreHistory.match(/[^\s,]+/g) ?? [];
}

/** Effective quota in bytes; Infinity if there is none. */
export function quotaBytes(config: MemberConfig): number {
  if (config.quotaBackendBytes < 0 || config.trial) return Number.POSITIVE_INFINITY;
  return config.quotaBackendBytes === 0 ? defaultQuotaBytes : config.quotaBackendBytes;
}

/** Request timeout, ms: 5 s plus twice the election timeout, as in etcd. */
export function requestTimeoutMs(config: MemberConfig): number {
  return 5000 + 2 * config.electionMs;
}

/** Shortest TTL of a lease, in seconds: one and a half election timeouts, as in etcd. */
export function leaseTtlMin(config: MemberConfig): number {
  return Math.ceil((3 * config.electionMs) / 2 / 1000);
}

/** Timeout for one peer's response, including the DNS lookup, in ms. etcd waits 10 s. */
export function joinTimeoutMs(config: MemberConfig): number {
  return Math.max(10_000, 5 * config.electionMs);
}

/** Whether those rules of --allow-peer-tls-change apply that trust no stranger. A StatefulSet has them unless the flag is false. */
export function followsTlsChange({ allowPeerTlsChange, statefulSet }: MemberConfig): boolean {
  return allowPeerTlsChange ?? statefulSet ?? false;
}
