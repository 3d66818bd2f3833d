import { group } from './declare.js';
import { GATE_NAMES } from './feature-gates.js';

export const FEATURES = group('Features', [
  [
    'feature-gates',
    'string',
    '',
    `Features by name, NAME=true,NAME=false: ${GATE_NAMES.join(', ')}.`,
    { repeats: true },
  ],
  [
    'corrupt-check-time',
    'duration',
    { config: 'corruptCheckMs' },
    'Interval of corruption checks, which compare all keys with the peers; 0 disables them.',
  ],
  [
    'compact-hash-check-time',
    'duration',
    { config: 'compactHashCheckMs' },
    'Interval of comparisons of compaction hashes with the peers, if the feature gate CompactHashCheck is on.',
  ],
  [
    'compaction-batch-limit',
    'int',
    { config: 'compactionBatchLimit' },
    'Maximum revisions deleted in each slice of a compaction.',
  ],
  [
    'compaction-sleep-interval',
    'duration',
    { config: 'compactionSleepMs' },
    'Pause between the slices of a compaction.',
  ],
  [
    'watch-progress-notify-interval',
    'duration',
    { option: 'watchProgressNotifyMs' },
    'Interval of progress notifications of watchers.',
  ],
  ['warning-apply-duration', 'duration', { config: 'warningApplyMs' }, 'Log a warning if an apply takes longer.'],
  [
    'bootstrap-defrag-threshold-megabytes',
    'uint',
    '0',
    'Defragment at startup if that frees at least this many megabytes.',
    { inert: 'the store reclaims space by itself' },
  ],
  [
    'max-learners',
    'int',
    { config: 'maxLearners' },
    'Maximum number of learners at a time. The value of the leader applies.',
  ],
  [
    'downgrade-check-time',
    'duration',
    '5s',
    'Interval of checks whether a downgrade is complete.',
    { inert: 'a downgrade is checked whenever a version changes' },
  ],
]);

export const UNSAFE = group('Unsafe feature', [
  [
    'force-new-cluster',
    'bool',
    { config: 'forceNewCluster' },
    'Force to create a new one-member cluster. Ignored if the last start had this flag too, or if the cluster has a leader. With this flag, a member that has no data and lists peers can only join, not bootstrap.',
  ],
  ['unsafe-no-fsync', 'bool', 'false', 'Disables fsync.', { inert: 'the log is always synced' }],
]);

/** Flags that only Keel has. */
export const OWN = group('Keel', [
  [
    'import-etcd-data',
    'bool',
    { config: 'importEtcdData' },
    "Convert a data directory of etcd 3.5, 3.6 or 3.7, and start as the same member. Does nothing to an empty directory, or to Keel's.",
  ],
  [
    'auto-promote',
    'bool',
    { config: 'autoPromote' },
    'As leader, promote learners to voters once they have caught up.',
  ],
  [
    'auto-rejoin',
    'bool',
    { config: 'autoRejoin' },
    'Rejoin the cluster under a new member ID if the data directory was lost. All members need the flag, and a new cluster waits for all of them.',
  ],
  [
    'members-file',
    'string',
    { config: 'membersFile' },
    'File that lists the members as --initial-cluster does. The cluster adds, removes and readdresses members until it matches the file. Replaces --initial-cluster, and implies --auto-rejoin.',
  ],
  [
    'stateful-set',
    'bool',
    { config: 'statefulSet' },
    'With --members-file: the members are the pods of a StatefulSet. If all members stop, the one with the lowest name exits, and enough others for a quorum wait up to three minutes for it to return with a shorter list.',
  ],
  [
    'allow-peer-tls-change',
    'bool',
    'false',
    'With --members-file: let members join and leave while peer TLS is turned on or off. A starting member whose data gives it no https URL then trusts peers without TLS. If the flag is not given, --stateful-set allows only the changes that need no such trust.',
  ],
  [
    'backup-url',
    'string',
    { config: 'backupUrl' },
    'Back up continuously to file:///DIR or s3://BUCKET/PREFIX. Give all members the same URL.',
  ],
  [
    'backup-retention',
    'duration',
    { config: 'backupRetentionMs' },
    'Time for which every state in the backup stays restorable, such as 36h or 7d.',
    { takesDays: true },
  ],
  [
    'backup-encrypt-to',
    'string',
    { config: 'backupEncryptTo' },
    'Encrypt the backup to these public keys in the age format, separated by commas. Give all members the same keys.',
    { repeats: true },
  ],
  [
    'backup-s3-sse',
    'string',
    { config: 'backupS3Sse' },
    'Ask S3 for this server-side encryption with each upload: AES256, aws:kms or aws:kms:dsse.',
  ],
  ['backup-s3-sse-kms-key-id', 'string', { config: 'backupS3SseKmsKeyId' }, 'The KMS key for --backup-s3-sse aws:kms.'],
  [
    'backup-ignore-history',
    'string',
    { config: 'backupIgnoreHistory' },
    'Let empty members bootstrap an empty cluster although these histories in the backup have keys. Separate the names by commas. A waiting member logs the value.',
    { repeats: true },
  ],
  [
    'restore-from',
    'string',
    { config: 'restoreFrom' },
    'If no member has data, bootstrap the cluster from the backup or the snapshot file at this URL. Needs --members-file or --auto-rejoin. Give all members the same --restore-* flags.',
  ],
  [
    'restore-time',
    'string',
    { config: 'restoreTime' },
    'Restore the state at this time, such as 2026-12-26T17:00:00Z, instead of the newest one.',
  ],
  ['restore-history', 'string', { config: 'restoreHistory' }, 'The history to restore, if the backup has several.'],
  [
    'restore-identity-file',
    'string',
    { config: 'restoreIdentityFile' },
    'File with the secret key of an encrypted backup. It is read only during a restore.',
  ],
  [
    'adaptive-compaction',
    'bool',
    'false',
    'Keep an hour of history, but compact earlier if it would fill the quota. Implies --auto-defrag. Your own --auto-compaction-retention replaces it.',
  ],
  [
    'auto-defrag',
    'bool',
    { config: 'autoDefrag' },
    'Do not count space that a compaction has freed against the quota, and clear the NOSPACE alarm when there is room again.',
  ],
  [
    'auto-move-leader',
    'bool',
    { config: 'autoMoveLeader' },
    'As the leader, start a leadership transfer to a member that reaches more members, or reaches a quorum much faster.',
  ],
  [
    'on-disk-damage',
    'string',
    'repair',
    "On damaged data, 'repair' moves it aside and rebuilds it from the log or the peers; 'stop' changes nothing and exits.",
  ],
  [
    'memory-budget',
    'size',
    { config: 'memoryBudget' },
    "Memory that the member may use, such as 256MiB; it sizes all caches and buffers. 0 means the container's limit, if any.",
  ],
  [
    'cluster-version-max',
    'string',
    '',
    'Highest cluster version, such as 3.6, so that an etcd of that version can join. A cluster that came from an older etcd keeps its version until this flag raises it.',
  ],
  ['client-cert-allowed-cn', 'string', '', 'Comma-separated CNs that client certificates may have.'],
  [
    'initial-root-password-file',
    'string',
    { config: 'initialRootPasswordFile' },
    "File with root's password or its bcrypt hash. A new cluster then starts with authentication on. Give it to all members. Existing, imported and restored clusters ignore it.",
  ],
  [
    'auth-recheck-watches',
    'bool',
    { option: 'authRecheckWatches' },
    'End an open watch, Observe, Lock, Campaign or snapshot when its caller loses access. With false, it goes on as in etcd.',
  ],
  [
    'client-failover',
    'bool',
    { config: 'clientFailover' },
    "Send etcd's Go clients to their other endpoints while this member is cut off from the leader.",
  ],
  [
    'client-limits',
    'string',
    '',
    'Permanent rate limits on clients in requests per second, such as user:ann=100,address:10.0.0.7=0. See keelctl limit.',
    { option: 'clientLimits', repeats: true },
  ],
  [
    'audit-log-path',
    'string',
    { option: 'auditLogPath' },
    'File for the audit log, one JSON line per request: user, method, range and result. Off if empty.',
  ],
  [
    'audit-log-rotation-config-json',
    'string',
    '',
    'Rotation of the audit log, in the format of --log-rotation-config-json. Never rotated if empty.',
  ],
]);

export const GENERAL = group('General', [
  [
    'config-file',
    'string',
    '',
    'Path to the server configuration file (YAML or JSON). Other flags and variables are then ignored, and one that asks for a protection which the file lacks stops the start.',
  ],
  ['version', 'bool', 'false', 'Print the version and exit.'],
]);

const PAST = { inert: 'its feature no longer exists' };

/** Flags of early versions, which etcd accepts and ignores. */
export const PAST_FLAGS = group('Ignored', [
  ['cluster-active-size', 'string', '', '', PAST],
  ['cluster-remove-delay', 'string', '', '', PAST],
  ['cluster-sync-interval', 'string', '', '', PAST],
  ['config', 'string', '', '', PAST],
  ['force', 'bool', 'false', '', PAST],
  ['max-result-buffer', 'string', '', '', PAST],
  ['max-retry-attempts', 'string', '', '', PAST],
  ['peer-heartbeat-interval', 'string', '', '', PAST],
  ['peer-election-timeout', 'string', '', '', PAST],
  ['retry-interval', 'string', '', '', PAST],
  ['snapshot', 'bool', 'false', '', PAST],
  ['v', 'bool', 'false', '', PAST],
  ['vv', 'bool', 'false', '', PAST],
  ['test.coverprofile', 'string', '', '', PAST],
  ['test.outputdir', 'string', '', '', PAST],
]);
