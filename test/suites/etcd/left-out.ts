/** The tests of etcd's package `e2e` that are not started, by reason. */
const LEFT_OUT: Record<string, readonly RegExp[]> = {
  "opens or replaces the bbolt file in the member's data directory": [
    /^TestEtcdCorruptHash$/,
    /^TestPeriodicCheckDetectsCorruption$/,
    /^TestCompactHashCheckDetectCorruption(WithFeatureGate)?$/,
    /^TestForceNewCluster_(MemberCount|BackendConsistentIndexAheadOfWAL)$/,
    /^TestBreakConsistentIndexNewerThanSnapshot$/,
    /^TestEtctlutlMigrate$/,
  ],
  "needs a failpoint or a log line in etcd's handling of its bbolt file": [
    /^TestDefragNoSpace$/,
    /^TestReproduce19406$/,
    /^TestIssue20271$/,
    /^TestSnapDB/,
    /^TestRecoverSnapshotBackend$/,
  ],
  'needs the previous release of etcd': [
    /^TestDowngrade(Upgrade|Cancellation)/,
    /^TestMixVersions/,
    /^TestReleaseUpgrade/,
    /^TestClusterUpgradeAfterPromotingMembers$/,
    /^TestV2DeprecationSnapshot/,
  ],
  "tests only etcd's grpc-proxy, and starts no member": [/^TestGrpcproxyAnd/],
  "reads a file at the root of etcd's repository": [/^TestEtcdExampleConfig$/],
};

/** @returns why a top-level test is not started, or undefined if it is */
export function whyLeftOut(test: string): string | undefined {
  return Object.entries(LEFT_OUT).find(([, names]) => names.some((name) => name.test(test)))?.[0];
}
