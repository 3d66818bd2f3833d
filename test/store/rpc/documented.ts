/**
 * Possible answers of each rpc, by etcd's text without the prefix `etcdserver: `. Each is shown by a script in
 * test/testdata/rpc, or by the test file named here. documented.test.ts compares this table with the API and the tests.
 */
export interface Documented {
  /** Texts of the refusals, without those that any rpc may meet (COMMON). A watch tells its own in `cancel_reason`. */
  readonly errors: readonly string[];
  /** Test files that show answers which no script does, by error text or 'OK'. */
  readonly elsewhere?: Readonly<Record<string, string>>;
}

const ROOT = ['permission denied', 'user name is empty'];
const COMPACTED = 'mvcc: required revision has been compacted';
const FUTURE = 'mvcc: required revision is a future revision';
const NO_SPACE = 'mvcc: database space exceeded';
const CORRUPT = 'corrupt cluster';
const NO_LEASE = 'requested lease not found';
const DENIED = 'permission denied';
/** Changes that take place, and what a cluster of several refuses. */
const NO_BACKUP = 'this member has no --backup-url';
const MEMBERS = 'test/e2e/member-changes.test.ts';
const NOT_STARTED = 're-configuration failed due to not enough started members';
const UNHEALTHY = 'unhealthy cluster';
const URL_TAKEN = 'Peer URLs already exists';
const NOT_LEARNER = 'can only promote a learner member';
const NOT_IN_SYNC = 'can only promote a learner member which is in sync with leader';

/** Errors common to all rpcs: checked before the handler, or possible for every proposal. */
export const COMMON: Readonly<Record<string, string>> = {
  'rpc not supported for learner': 'test/store/rpc/router.test.ts',
  'invalid client api version': 'test/store/rpc/router.test.ts',
  'no leader': 'test/store/rpc/router.test.ts',
  'server stopped': 'test/store/rpc/router.test.ts',
  'request is too large': 'test/store/rpc/limits.test.ts',
  'too many requests': 'test/store/rpc/errors.test.ts',
  'request timed out': 'test/e2e/quorum-loss.test.ts',
  'grpc: error unmarshalling request: proto: cannot parse invalid wire-format data': 'test/testdata/rpc/transport.txt',
  'grpc: received message larger than max': 'test/store/rpc/limits.test.ts',
  'invalid auth token': 'test/testdata/auth/rules.txt',
};

export const DOCUMENTED: Readonly<Record<string, Documented>> = {
  'KV/Range': {
    errors: ['key is not provided', 'invalid sort option', COMPACTED, FUTURE, DENIED],
  },
  'KV/RangeStream': {
    errors: [
      'key is not provided',
      'invalid sort option',
      'RangeStream does not support custom sort orders',
      'RangeStream does not support revision filters',
      COMPACTED,
      FUTURE,
    ],
  },
  'KV/Put': {
    errors: [
      'key is not provided',
      'value is provided',
      'lease is provided',
      'key not found',
      NO_LEASE,
      NO_SPACE,
      CORRUPT,
      DENIED,
    ],
  },
  'KV/DeleteRange': {
    errors: ['key is not provided', CORRUPT, DENIED],
  },
  'KV/Txn': {
    errors: [
      ...['key is not provided', 'value is provided', 'lease is provided', 'key not found', 'invalid sort option'],
      ...['too many operations in txn request', 'duplicate key given in txn request'],
      ...[NO_LEASE, COMPACTED, FUTURE, NO_SPACE, CORRUPT, DENIED],
    ],
  },
  'KV/Compact': { errors: [COMPACTED, FUTURE, CORRUPT, DENIED] },
  'Watch/Watch': {
    errors: [COMPACTED, 'mvcc: watcher range is empty', 'mvcc: duplicate watch ID provided on the WatchStream', DENIED],
    elsewhere: { [DENIED]: 'test/store/auth/member.test.ts' },
  },
  'Lease/LeaseGrant': {
    errors: ['lease already exists', 'too large lease TTL', NO_SPACE, CORRUPT],
  },
  'Lease/LeaseRevoke': { errors: [NO_LEASE, CORRUPT, DENIED] },
  'Lease/LeaseKeepAlive': { errors: [DENIED] },
  'Lease/LeaseTimeToLive': { errors: [DENIED] },
  'Lease/LeaseLeases': { errors: [DENIED] },
  'Cluster/MemberAdd': {
    errors: [
      ...['given member URLs are invalid', NOT_STARTED, UNHEALTHY, URL_TAKEN],
      ...['too many learner members in cluster', ...ROOT],
    ],
    elsewhere: {
      OK: MEMBERS,
      [NOT_STARTED]: MEMBERS,
      [UNHEALTHY]: MEMBERS,
      [URL_TAKEN]: MEMBERS,
      'too many learner members in cluster': MEMBERS,
    },
  },
  'Cluster/MemberRemove': {
    errors: ['member not found', NOT_STARTED, UNHEALTHY, ...ROOT],
    elsewhere: { OK: MEMBERS, [NOT_STARTED]: MEMBERS, [UNHEALTHY]: MEMBERS },
  },
  'Cluster/MemberUpdate': {
    errors: ['member not found', URL_TAKEN, ...ROOT],
    elsewhere: { OK: MEMBERS, [URL_TAKEN]: MEMBERS },
  },
  'Cluster/MemberPromote': {
    errors: ['member not found', NOT_LEARNER, NOT_IN_SYNC, ...ROOT],
    elsewhere: { OK: 'test/e2e/members-suite.ts', [NOT_LEARNER]: MEMBERS, [NOT_IN_SYNC]: MEMBERS },
  },
  'Cluster/MemberList': { errors: [] },
  'Maintenance/Alarm': { errors: ROOT },
  'Maintenance/Status': { errors: [] },
  'Maintenance/Defragment': { errors: ROOT },
  'Maintenance/Hash': { errors: ROOT },
  'Maintenance/HashKV': { errors: [COMPACTED, FUTURE, ...ROOT] },
  'Maintenance/Snapshot': { errors: ROOT },
  'Maintenance/MoveLeader': {
    errors: ['not leader', 'bad leader transferee', ...ROOT],
    elsewhere: { OK: MEMBERS, 'not leader': MEMBERS },
  },
  'Maintenance/Downgrade': {
    errors: [
      'wrong downgrade target version format',
      'invalid downgrade target version',
      'cluster has a downgrade job in progress',
      'unknown method',
      ...ROOT,
    ],
  },
  'Auth/AuthEnable': { errors: ['root user does not exist', 'root user does not have root role'] },
  'Auth/AuthDisable': { errors: ROOT },
  'Auth/AuthStatus': { errors: [] },
  'Auth/Authenticate': {
    errors: ['authentication is not enabled', 'authentication failed, invalid user ID or password'],
  },
  'Auth/UserAdd': { errors: ['user name is empty', 'user name already exists', DENIED] },
  'Auth/UserGet': { errors: ['user name not found', DENIED] },
  'Auth/UserList': { errors: [DENIED] },
  'Auth/UserDelete': { errors: ['invalid auth management', 'user name not found', DENIED] },
  'Auth/UserChangePassword': { errors: ['user name not found', DENIED] },
  'Auth/UserGrantRole': { errors: ['user name not found', 'role name not found', DENIED] },
  'Auth/UserRevokeRole': {
    errors: ['invalid auth management', 'user name not found', 'role is not granted to the user', DENIED],
  },
  'Auth/RoleAdd': { errors: ['role name is empty', 'role name already exists', DENIED] },
  'Auth/RoleGet': { errors: ['role name not found', DENIED] },
  'Auth/RoleList': { errors: [DENIED] },
  'Auth/RoleDelete': {
    errors: ['invalid auth management', 'role name not found', DENIED],
  },
  'Auth/RoleGrantPermission': {
    errors: ['permission not given', 'invalid auth management', 'role name not found', DENIED],
  },
  'Auth/RoleRevokePermission': {
    errors: ['role name not found', 'permission is not granted to the role', DENIED],
  },
  'Lock/Lock': { errors: [NO_LEASE, 'mutex: session is expired'] },
  'Lock/Unlock': { errors: ['key is not provided'] },
  'Election/Campaign': {
    errors: [NO_LEASE, 'election: not leader'],
    elsewhere: { 'election: not leader': 'test/store/rpc/waiter.test.ts' },
  },
  'Election/Proclaim': { errors: ['"leader" field must be provided', 'election: not leader'] },
  'Election/Leader': { errors: ['election: no leader'] },
  'Election/Observe': { errors: [] },
  'Election/Resign': { errors: ['"leader" field must be provided'] },
  'Keel/Usage': { errors: [], elsewhere: { OK: 'test/store/rpc/usage.test.ts' } },
  'Keel/BackupNow': {
    errors: [NO_BACKUP],
    elsewhere: { OK: 'test/cli/keelutl/backup-keys.test.ts', [NO_BACKUP]: 'test/cli/keelutl/backup-keys.test.ts' },
  },
  'Health/Check': { errors: ['unknown service'] },
  'Health/Watch': { errors: [] },
  'Health/List': { errors: [] },
  'Keel/Batch': { errors: [], elsewhere: { OK: 'test/store/rpc/batch.test.ts' } },
  'Keel/CheckRestart': { errors: [], elsewhere: { OK: 'test/cli/keel/init/restart.test.ts' } },
  'Keel/Quota': { errors: [], elsewhere: { OK: 'test/store/server/rules/cluster-rules.test.ts' } },
  'Keel/Top': { errors: [], elsewhere: { OK: 'test/store/rpc/top.test.ts' } },
  'Keel/Limit': { errors: [], elsewhere: { OK: 'test/store/rpc/client-limits.test.ts' } },
};
