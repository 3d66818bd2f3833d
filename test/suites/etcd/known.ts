const OTHER_RELEASE = 'expects the version of the tests, 3.7.4, where Keel and etcdctl report 3.7.5';
const WHOLE_MEMBER_SLEEPS = "a failpoint's sleep stops the whole member, where etcd stops one goroutine";
const IDLE_LEADER = 'an idle leader of Keel saves nothing, so it does not reach the failpoint raftBeforeSave';
const EMPTY_PASSWORD =
  'expects an unsafe default: `user add` takes an empty line for a password, where keelctl asks for --no-password';

/** A test that does not pass: the result, the name, a text of the output, and the reason. */
type Known = readonly ['failed' | 'skipped', RegExp, string, string];

const SEEN_IN_0_11: readonly Known[] = [
  [
    'failed',
    /^TestAuthority\//,
    'AssertAuthority',
    "waits for a debug line of Go's HTTP/2 library in the member's log",
  ],
  [
    'failed',
    /^TestVerifyHashKVAfterCompactAndDefrag\//,
    'hashkv_test.go:188',
    'Keel keeps no hash from before a compaction',
  ],
  ['skipped', /^Test(Downgrade|MoveLeader|Snapshot)With\w+Auth$/, '', 'empty in etcd'],
  ['skipped', /^TestVerifyHashKV/, 'single-member cluster', 'etcd compares no hashes of a single member'],
  ['skipped', /^TestKVGetStream\//, 'options not supported', "etcd's RangeStream neither sorts nor filters"],
  ['skipped', /Failpoint\/\w+WritebackBuf/, 'not available', 'Keel has no write-back buffer'],
  ['skipped', /Failpoint\/MemberDowngrade/, 'not available', "needs a member's folder that an older etcd can open"],

  // The rest is of the package e2e.
  ['failed', /UsingV3Discovery_/, 'uses no discovery service', 'Keel has no discovery service'],
  ['failed', /^TestClusterVersion\b/, 'by TCP only', "Keel's peers use no Unix sockets"],
  [
    'failed',
    /^TestEtcdUnixPeers$/,
    'PASS\nUnexpected goroutines running',
    "passes, but does not wait for the member's exit, so the check for leaked goroutines fails. It does so on etcd too",
  ],
  [
    'failed',
    /^TestInPlaceRecovery$/,
    'has already been bootstrapped',
    'an empty member refuses to start beside the old cluster',
  ],
  [
    'failed',
    /^TestEtcdPeer(Multi)?CNAuth$/,
    'client certificate authentication failed',
    'waits for a TLS alert, whereas Keel refuses the peer without one',
  ],
  ['failed', /^TestEtcdPeerLocalAddr$/, 'network is unreachable', 'needs a route to the internet'],
  [
    'failed',
    /^Test(BootstrapDefragFlag|EtcdDeprecatedFlags|V2DeprecationNotYet)\b/,
    'has no effect here',
    "waits for etcd's message about a flag that has no effect in Keel",
  ],
  [
    'failed',
    /^TestCompactHashCheckDetectCorruptionInterrupt/,
    "can't get log indicating finished scheduled compaction",
    "waits for etcd's log line at the end of a compaction",
  ],
  ['failed', /^TestRestoreCompactionRevBump$/, 'no available snapshot', "reads etcd's files in member/snap"],
  ['failed', /^TestHTTPLivezReadyzHandler\/corrupt$/, 'invalid database', "reads etcd's files in member/snap"],
  [
    'failed',
    /^TestNoMetricsMissing\//,
    'Some metrics are missing',
    'Keel lacks the metrics of Go, bbolt and other internals',
  ],
  ['failed', /^Test(V3Metrics(Secure|Insecure)|CurlV3CipherSuitesValid)$/, 'server_version="3.7.5"', OTHER_RELEASE],
  ['failed', /^TestCurlV3MaintenanceStatus$/, 'expected: "3.7.4"', OTHER_RELEASE],
  ['failed', /^TestCtlV3Version$/, 'version: 3.7.5', OTHER_RELEASE],
  [
    'failed',
    /^TestHTTP\w+Handler\/slow_buffer_write_back/,
    'failpoint does not exist',
    'Keel has no write-back buffer',
  ],
  ['failed', /^TestHTTP\w+Handler\/(overloaded_server|raft_loop)/, 'failed to get response', WHOLE_MEMBER_SLEEPS],
  ['failed', /^TestFailoverOnDefrag\/defrag_failover_happy_case/, 'failed to fail over', WHOLE_MEMBER_SLEEPS],
  ['failed', /^TestLeaseRevokeDuringRenew$/, 'expected: ""', WHOLE_MEMBER_SLEEPS],
  ['failed', /^TestLeaseRevoke_\w+\//, 'execute.go:47', IDLE_LEADER],
  ['skipped', /^TestLeaseRevoke_\w+\/5_members$/, 'leaked goroutined BEFORE test', 'follows a subtest that has failed'],
];

const SEEN_IN_0_13: readonly Known[] = [
  [
    'failed',
    /^TestKVGetStream\/.*unspecified_sort_order/,
    'custom sort orders',
    'keelctl sends `--sort-by` with an order, which RangeStream rejects',
  ],
  ['failed', /^TestUserAdd_Simple\/.*\/no_password_without_noPassword_set$/, 'empty password', EMPTY_PASSWORD],
  ['failed', /^TestCtlV3AuthCertCN(AndUsername)?$/, 'empty password', EMPTY_PASSWORD],
];

/** The known results, by the release in which they were seen. */
export const KNOWN: Readonly<Record<string, readonly Known[]>> = { '0.11.0': SEEN_IN_0_11, '0.13.0': SEEN_IN_0_13 };
