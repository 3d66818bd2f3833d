import { memberDefaults } from '../../store/embed/start-options.js';
import { HISTORY, IDENTITY } from '../common/backup-flags.js';
import { flag, keyFlag } from '../common/flags.js';
import { GLOBAL_FLAGS } from '../common/globals.js';

const { name: NAME, advertisePeerUrls, initialClusterToken } = memberDefaults();
const PEER_URL = advertisePeerUrls.join();

export const SAVE_FLAGS = [
  flag('data-dir', 'string', '', 'Required. The data directory of a stopped keel member'),
  flag(
    'skip-damaged',
    'bool',
    'false',
    'Save all that is intact in a damaged or diverged store, and list the keys that are lost',
  ),
];

export const VERIFY_FLAGS = [HISTORY, IDENTITY];

/** The flags of keelctl that say how to reach a cluster. */
export const CLUSTER_FLAGS = GLOBAL_FLAGS.filter(({ name }) => !['debug', 'write-out'].includes(name));

export const RESTORE_KEYS_FLAGS = [
  keyFlag('prefix', '', "Required. Restore the keys that begin with this; '' for all keys"),
  flag('revision', 'int', '0', 'Restore the keys as they were right after this revision'),
  flag('time', 'string', '', 'Restore the keys as they were at this time, such as 2026-12-26T17:00:00Z'),
  flag('overwrite', 'bool', 'false', 'Also set keys that exist back to their old values'),
  flag(
    'without-leases',
    'bool',
    'false',
    'Write keys without their leases, so that those whose lease has ended come back too',
  ),
  flag('dry-run', 'bool', 'false', 'Print what would be written, and write nothing'),
  HISTORY,
  IDENTITY,
  ...CLUSTER_FLAGS,
];

export const EXPORT_FLAGS = [
  flag('revision', 'int', '0', 'Export the state right after this revision (default: the newest state)'),
  flag(
    'time',
    'string',
    '',
    'Export the state at this time, such as 2026-12-26T17:00:00Z or 2026-12-26T18:00:00+01:00',
  ),
  HISTORY,
  IDENTITY,
];

export const DEFRAG_FLAGS = [
  flag('data-dir', 'string', '', 'Required. Defragments a data directory not in use by etcd.'),
];

export const HASHKV_FLAGS = [flag('rev', 'int', '0', 'maximum revision to hash (default: latest revision)')];

export const RESTORE_FLAGS = [
  flag('data-dir', 'string', '', 'Path to the output data directory'),
  flag('wal-dir', 'string', '', 'Path to the WAL directory (use --data-dir if none given)'),
  flag('initial-cluster', 'string', `${NAME}=${PEER_URL}`, 'Initial cluster configuration for restore bootstrap'),
  flag(
    'initial-cluster-token',
    'string',
    initialClusterToken,
    'Initial cluster token for the etcd cluster during restore bootstrap',
  ),
  flag(
    'initial-advertise-peer-urls',
    'string',
    PEER_URL,
    "List of this member's peer URLs to advertise to the rest of the cluster",
  ),
  flag('name', 'string', NAME, 'Human-readable name for this member'),
  flag(
    'skip-hash-check',
    'bool',
    'false',
    'Ignore snapshot integrity hash value (required if copied from data directory)',
  ),
  flag(
    'initial-memory-map-size',
    'uint',
    '10737418240',
    'Initial memory map size of the database in bytes. It uses the default value if not defined or defined to 0',
  ),
  flag(
    'bump-revision',
    'uint',
    '0',
    'How much to increase the latest revision after restore. Without this flag it jumps by 1000000000 and the history is kept; 0 restores the exact revision',
  ),
  flag(
    'mark-compacted',
    'bool',
    'false',
    'Mark the latest revision after restore as the point of scheduled compaction (required if --bump-revision > 0, disallowed otherwise)',
  ),
];

export const MIGRATE_FLAGS = [
  flag('data-dir', 'string', '', 'Path to the etcd data dir'),
  flag(
    'target-version',
    'string',
    '',
    'Target etcd version to migrate contents of data dir. Minimal value 3.5. Format "X.Y" for example 3.6.',
  ),
  flag('force', 'bool', 'false', 'Ignore migration failure and forcefully override storage version. Not recommended.'),
];
