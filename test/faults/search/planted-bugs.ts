/** One-line bugs by which `npm run suite -- planted` measures `npm run test:faults`. The search has no settings for any of them. */
import type { Edit } from '../../../src/sim/selftest/mutants/mutant.js';
import type { LayerName } from './layers.js';

export interface PlantedBug extends Edit {
  readonly name: string;
  /** The only layer that runs the edited code. Default: all layers search. */
  readonly layer?: LayerName;
}

function bug(name: string, module: string, from: string, to: string): PlantedBug {
  return { name, file: `store/${module}.js`, from, to };
}

/** Four classic bugs, three of which can be planted in two places. */
const classic = [
  bug('commit-of-earlier-term', 'raft/core', '|| this.log.term(index) !== this.term', ''),
  bug('vote-forgotten-by-raft', 'raft/core', 'torn ? NONE : initial.hardState.vote', 'NONE'),
  bug(
    'vote-forgotten-by-server',
    'server/member/consensus',
    '{ ...hardState, term:',
    '{ ...hardState, vote: 0n, term:',
  ),
  bug('ack-before-sync-in-raft', 'raft/core', 'case MessageKind.AppResp:', ''),
  bug(
    'ack-before-sync-in-pump',
    'server/replication/pump',
    'this.#inFlight.push(flight);',
    'this.#inFlight.push(flight); if (ready.entries.length > 0) for (const m of flight.messagesAfterPersist.splice(0)) this.#send(m);',
  ),
  bug('live-watch-includes-end', 'mvcc/watch/interval-tree', 'point < end', 'point <= end'),
  bug('late-watch-includes-end', 'mvcc/watch/watcher', 'key < this.end', 'key <= this.end'),
];

const tuning = [
  bug('vote-for-any-log', 'raft/election', '&& r.log.isUpToDate(m.index, m.logTerm)', ''),
  bug(
    'vote-for-longer-log',
    'raft/log',
    'lastTerm > own || (lastTerm === own && lastIndex >= this.lastIndex)',
    'lastIndex >= this.lastIndex',
  ),
  bug('vote-not-synced', 'raft/raft', 'rd.mustSync = hasNewTermOrVote ||', 'rd.mustSync ='),
  { name: 'half-is-a-majority', file: 'base/util/majority.js', from: '(n >> 1) + 1', to: '(n + 1) >> 1' },
  bug('append-ignores-previous-term', 'raft/log', '!this.matches(prevIndex, prevTerm)', 'prevIndex > this.lastIndex'),
  bug(
    'follower-commits-beyond-append',
    'raft/follower',
    'Math.min(m.commit, last)',
    'Math.min(m.commit, r.log.lastIndex)',
  ),
  bug(
    'heartbeat-of-0.9.0',
    'raft/follower',
    'Math.min(m.commit, matchedIndex(r))',
    'Math.min(m.commit, r.log.lastIndex)',
  ),
  bug(
    'learner-counts-for-commit',
    'raft/tracker',
    'if (!p.isLearner) scratch[n++] = p.match;',
    'scratch[n++] = p.match;',
  ),
  bug('leader-counts-unsynced-entries', 'raft/raft', 'self.match = r.log.stable;', 'self.match = r.log.lastIndex;'),
  bug('snapshot-keeps-old-members', 'raft/raft', 'r.tracker.restore(w.snapshot.confState);', ';'),
  bug(
    'snapshot-keeps-old-leases',
    'server/state/load',
    'yield* loadLeases(clock, state); Object.assign',
    'Object.assign',
  ),
  bug('pump-saves-without-sync', 'server/replication/pump', 'entries, { sync: true }', 'entries, { sync: false }'),
  bug('wal-keeps-overwritten-entries', 'storage/wal/replay', 'this.entries.length = at;', ';'),
  bug(
    'wal-released-too-far',
    'storage/wal/wal',
    'this.#segments[1].index <= index',
    'this.#segments[0].index <= index',
  ),
  bug('wal-reads-no-vote', 'storage/wal/replay', 'hs.vote = r.uid();', 'r.uid();'),
  bug('read-before-apply', 'server/replication/read-index', '&& head.index <= index', ''),
  bug('read-without-quorum', 'raft/read-index', 'r.tracker.quorumReadRound()', 'r.reads.round'),
  bug('read-confirmed-by-older-round', 'server/replication/read-index', '&& round.ctx <= ctx', ''),
  bug(
    'range-reply-lacks-more',
    'rpc/services/kv',
    'encodeRangeResponse(header, kvs, more, count)',
    'encodeRangeResponse(header, kvs, false, count)',
  ),
  bug('greater-includes-equal', 'mvcc/compare', 'return order > 0;', 'return order >= 0;'),
  bug('missing-key-has-a-value', 'mvcc/compare', 'compare.target !== CompareTarget.VALUE &&', ''),
  bug(
    'empty-write-takes-a-revision',
    'mvcc/write-txn',
    'if (this.#count > 0) this.space.currentRev++;',
    'this.space.currentRev++;',
  ),
  bug('compact-revision-unreadable', 'mvcc/check-range', 'revision < compactRev', 'revision <= compactRev'),
  bug('compaction-repeats', 'mvcc/store', 'revision <= space.compactRev', 'revision < space.compactRev'),
  bug('watch-repeats-current-revision', 'mvcc/watch/watcher', 'store.currentRev + 1', 'store.currentRev'),
  bug(
    'watch-repeats-after-catching-up',
    'mvcc/watch/deliver',
    'Math.max(watcher.next, upTo + 1)',
    'Math.max(watcher.next, upTo)',
  ),
  bug('watch-cancel-ignored', 'rpc/services/watch', 'this.#watchers.cancel(id, reason, compactRevision);', ''),
  bug('put-keeps-old-lease', 'mvcc/write-txn', 'if (live) leases.detach(key);', ''),
  bug('renewal-does-not-extend', 'lease/lessor', 'Math.max(lease.expiry, from + this.#lifeMs(lease))', 'lease.expiry'),
  bug('expired-lease-is-renewed', 'lease/lessor', "if (lease.expiry <= now) return 'expired-pending-revoke';", ''),
  bug('expired-lease-is-held', 'lease/lessor', 'if (lease.expiry > now)', ''),
  bug('new-leader-expires-leases', 'lease/lessor', 'now + lease.restartTtl * 1000 + extendMs', 'now + extendMs'),
  bug('revoked-lease-stays-on-disk', 'lease/lessor', 'delLeaseRow(this.#backend, id);', ''),
];

/** Do not tune the search with these bugs: they estimate how it does on bugs that nobody has listed. */
const holdout = [
  bug('vote-not-recorded', 'raft/election', 'r.vote = m.from;', ''),
  bug('pre-vote-counts-as-vote', 'raft/election', '|| m.kind !== mine', ''),
  bug('follower-acks-its-whole-log', 'raft/follower', 'acknowledge(r, last);', 'acknowledge(r, r.log.lastIndex);'),
  bug(
    'late-append-truncates',
    'raft/log',
    'e.index <= this.#offset || this.term(e.index) === e.term',
    'e.index <= this.#committed',
  ),
  bug('snapshot-has-current-term', 'server/member/consensus', 'term: backend.appliedTerm,', 'term: raft.term,'),
  bug('wal-segment-lacks-hard-state', 'storage/wal/wal', 'encoder.hardState(this.#hardState);', ';'),
  bug('wal-skips-fsync', 'storage/wal/wal', 'if (sync) this.#file.sync(', 'if (false) this.#file.sync('),
  bug('read-only-txn-is-local', 'server/member/member', 'serializable: isTxnSerializable(req)', 'serializable: true'),
  bug('read-one-entry-early', 'server/replication/read-index', 'round.index = index;', 'round.index = index - 1;'),
  bug('create-compared-with-mod', 'mvcc/compare', '? created : main', '? main : main'),
  bug('compaction-not-stored', 'mvcc/compactor', 'putMark(space, SCHEDULED_COMPACT, revision);', ''),
  bug(
    'watch-at-compaction-cancelled',
    'mvcc/watch/watch-hub',
    'watcher.next < watcher.compactRev',
    'watcher.next <= watcher.compactRev',
  ),
  bug('watch-ignores-delete-filter', 'mvcc/watch/watcher', 'req.filters.includes(FilterType.NODELETE)', 'false'),
  bug(
    'lease-expires-a-second-early',
    'lease/lessor',
    'this.raised(lease.ttl) * 1000',
    '(this.raised(lease.ttl) - 1) * 1000',
  ),
  bug('restart-detaches-keys', 'lease/lessor', 'this.attach(id, key);', ';'),
  bug('heartbeat-commits-unmatched', 'raft/replication', 'Math.min(p.match, r.log.committed)', 'r.log.committed'),
  bug('snapshot-keeps-entries-to-apply', 'server/replication/pump', 'this.#toApply.clear();', ''),
  bug('delete-keeps-lease', 'mvcc/write-txn', 'this.#leases?.detach(key);', ''),
];

function controllerBug(name: string, module: string, from: string, to: string): PlantedBug {
  return { name, file: `kube/controllers/${module}.js`, from, to, layer: 'controllers' };
}

/** Bugs that the controllers of Keel 0.10.0 had. */
const controllers = [
  controllerBug(
    'rollout-trusts-stale-status',
    'deployment/rolling',
    'Math.min(availableOf(set), replicasOf(set))',
    'availableOf(set)',
  ),
  controllerBug(
    'deleted-crd-leaves-dependents',
    'garbage-collector/collector',
    'dependent.deletedOwners.includes(ref.uid)',
    'false',
  ),
  controllerBug(
    'rejected-pod-stops-job-status',
    'job/sync',
    'const status = this.#status(',
    'if (failures.first) throw failures.first; const status = this.#status(',
  ),
];

/** Bugs that Keel 0.11.0 had in its volumes, namespaces, quotas and built-in objects. */
const lifecycle: PlantedBug[] = [
  {
    name: 'service-stays-deleted',
    file: 'kube/app/bootstrap.js',
    from: 'void run();',
    to: '',
    layer: 'controllers',
  },
  controllerBug(
    'volume-gets-second-claim',
    'persistent-volume/links',
    'this.#claims.byIndex(BY_VOLUME, keyOf(volume))',
    '[]',
  ),
  controllerBug('ephemeral-claim-blocks-its-pod', 'storage-protection', '&& !isShutDown(pod)', ''),
  {
    name: 'late-create-outlives-namespace',
    file: 'kube/apiserver/registry/prefix-store.js',
    from: 'guard?.resourceVersion',
    to: 'undefined',
    layer: 'controllers',
  },
  controllerBug(
    'corrected-volume-stays-free',
    'persistent-volume/index',
    "!isDeleted && volume.status.phase === 'Available'",
    'false',
  ),
  controllerBug('replaced-volume-stays-unprotected', 'storage-protection', 'if (!isProtected)', 'if (false)'),
];

/** The opening of a call that takes the arguments of `tryAll`, and ends at the first failure. */
const UNTIL_FAILURE = '(async (items, act) => { for (const item of items) await act(item); })(';

/** Keel 0.12.0 wrote to objects by their name alone, and let the failure of one object hold up others. */
const isolation: PlantedBug[] = [
  controllerBug(
    'revision-deleted-by-name',
    'revisions/history',
    'deleteSeen(this.#client, revision)',
    'this.#client.delete(revision.metadata.namespace, revision.metadata.name)',
  ),
  controllerBug(
    'slice-deleted-by-name',
    'endpoint-slices/slice-writer',
    'deleteSeen(client, slice)',
    'client.delete(namespace, slice.metadata.name)',
  ),
  controllerBug(
    'protected-pod-stops-collection',
    'pod-gc',
    'failures.keep(tryAll(victims,',
    `(${UNTIL_FAILURE}victims,`,
  ),
  controllerBug(
    'protected-pod-keeps-others-ready',
    'node-lifecycle/index',
    'tryAll(unready,',
    `${UNTIL_FAILURE}unready,`,
  ),
  controllerBug('protected-revision-keeps-others', 'revisions/history', 'tryAll(idle', `${UNTIL_FAILURE}idle`),
  controllerBug(
    'protected-job-stops-schedule',
    'cron-job/sync',
    'this.#parts.failures.keep(tryAll(this.#surplus(),',
    '(tryAll(this.#surplus(),',
  ),
  controllerBug('protected-pod-stops-deadline', 'job/sync', 'failures.keep(tryAll(pods, stop))', 'tryAll(pods, stop)'),
  controllerBug(
    'protected-pod-stops-update',
    'daemon-set/index',
    'rejections.inTurn(key, this.#nodes.list(), keyOf)',
    'this.#nodes.list()',
  ),
];

/** Each breaks a rule of the controllers that none of the bugs above breaks. */
const rules = [
  controllerBug(
    'used-claim-is-unprotected',
    'storage-protection',
    'items.some((pod) => protects(pod, claim))',
    'false',
  ),
  controllerBug('bound-volume-is-unprotected', 'storage-protection', "volume.status.phase === 'Bound'", 'false'),
  controllerBug('quota-is-never-lowered', 'resource-quota', 'settling.set(key, resourceVersion);', ''),
  controllerBug('budget-ignores-its-minimum', 'disruption', 'Math.max(0, healthy - desired)', 'healthy'),
  controllerBug('retry-starts-second-job', 'cron-job/sync', 'Math.floor(due / 60_000)', 'this.#parts.clock.now()'),
  controllerBug('ttl-counts-milliseconds', 'ttl-after-finished', 'ttl * 1000', 'ttl'),
];

/** Each is modelled on a bug that Kubernetes has fixed. The numbers are those of github.com/kubernetes/kubernetes. */
const upstream = [
  // Pull request 42097: nothing looked at a ReplicaSet again after minReadySeconds.
  controllerBug(
    'replica-never-available',
    'replica-set/replicas',
    'nextAvailable(mine, set.spec.minReadySeconds, now)',
    'undefined',
  ),
  // Pull request 121389: a StatefulSet did not restart a pod in the phase Succeeded.
  controllerBug(
    'succeeded-stateful-pod-stays',
    'stateful-set/plan',
    'if (isFinished(pod)) {',
    "if (podPhase(pod) === 'Failed') {",
  ),
  // Issue 119234: the update of a Parallel StatefulSet ignored minReadySeconds.
  controllerBug(
    'parallel-update-does-not-wait',
    'stateful-set/plan',
    'isAvailable(pod, set.spec.minReadySeconds, now); const existing',
    '(!monotonic || isAvailable(pod, set.spec.minReadySeconds, now)); const existing',
  ),
  // Pull request 123233: old pods that were unavailable did not count towards maxUnavailable.
  controllerBug(
    'unready-old-daemon-not-counted',
    'daemon-set/plan',
    'unavailable - down - dead.length',
    'unavailable - down',
  ),
  // Pull request 73401: a DaemonSet kept the pending pod of a deleted node.
  controllerBug(
    'daemon-of-deleted-node-stays',
    'daemon-set/plan',
    '!pod.spec.nodeName && !isTerminating(pod)',
    'false',
  ),
  // Issue 46776 and pull request 110115: the addresses of pods that had ended were published.
  controllerBug('ended-pod-stays-an-endpoint', 'endpoints/service-pods', '&& !isFinished(pod)', ''),
];

/** Keel 0.11.0 gave leadership to any voter that was ahead of a slow disk. */
const elections: PlantedBug[] = [
  {
    ...bug(
      'successor-cannot-win',
      'server/replication/placement/transfers',
      'factsOf(this.#parts, responses), reason);',
      "factsOf(this.#parts, responses), { kind: 'stop' }); if (successor) return this.#transfer(successor.id);",
    ),
    layer: 'lasting',
  },
];

export const PLANTED_BUGS = { classic, tuning, holdout, elections, controllers, lifecycle, isolation, rules, upstream };
