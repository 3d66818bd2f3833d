import { MemoryBudget } from '../../../base/memory/index.js';
import { Backup } from '../backup/backup.js';
import { MissedRestore } from '../backup/missed-restore.js';
import { requestTimeoutMs } from '../config.js';
import { bestEffort } from '../data-dir/damage.js';
import { setNote } from '../data-dir/markers.js';
import { RequestIds } from '../ids.js';
import { Agreement } from '../maintenance/agreement.js';
import { BackgroundJobs } from '../maintenance/background-jobs.js';
import { VersionMonitor } from '../maintenance/version-monitor.js';
import { isUnlisted } from '../reconcile/decide.js';
import { depart } from '../reconcile/departure.js';
import { Inspector } from '../reconcile/inspector.js';
import { Reconciler } from '../reconcile/reconciler.js';
import { TlsChange } from '../reconcile/tls-change.js';
import { DiskWatch } from '../replication/disk-watch.js';
import { handOver } from '../replication/hand-over.js';
import { Leadership } from '../replication/leadership.js';
import { LogCompactor } from '../replication/log-compactor.js';
import type { MemberParts } from '../replication/parts.js';
import { PeerInbox } from '../replication/peer-inbox.js';
import { PeerList } from '../replication/peer-list.js';
import { Placement } from '../replication/placement/placement.js';
import { Successors } from '../replication/placement/successors.js';
import { Proposals } from '../replication/proposals.js';
import { Pump } from '../replication/pump.js';
import { ReadIndexer } from '../replication/read-index.js';
import { Removal } from '../replication/removal.js';
import { KeptLog } from '../replication/snapshots/kept-log.js';
import { SnapshotInstaller } from '../replication/snapshots/snapshot-install.js';
import { SnapshotTransfer } from '../replication/snapshots/snapshot-transfer.js';
import { Stalls } from '../replication/stalls.js';
import { Ticker } from '../replication/ticker.js';
import { TrimmedLog } from '../replication/trimmed-log.js';
import { Waker } from '../replication/waker.js';
import { WithheldVote } from '../replication/withheld-vote.js';
import { AuthCalls } from '../requests/auth-calls.js';
import { AuthGate } from '../requests/auth-gate.js';
import { ClusterTraffic } from '../requests/cluster-traffic.js';
import { Deadlines } from '../requests/deadlines.js';
import { LeaderCalls } from '../requests/leader-calls.js';
import { LeaseExpiry } from '../requests/lease-expiry.js';
import { LeaseLog } from '../requests/lease-log.js';
import { PeerQuestions } from '../requests/peer-questions.js';
import { Proposer } from '../requests/proposer.js';
import { QuotaQueue } from '../requests/quota-queue.js';
import { ReadTimes } from '../requests/read-times.js';
import { ReadRequests } from '../requests/reads.js';
import { Reconfiguration } from '../requests/reconfiguration.js';
import { RefusedTokens } from '../requests/refused-tokens.js';
import { Applier } from '../state/applier.js';
import { ConfChanges } from '../state/conf-changes.js';
import { SlowApplies } from '../state/slow-applies.js';
import type { RaftStart, StoredParts } from './consensus.js';
import { makeHub, makeRaft } from './consensus.js';
import { EarlyCampaign } from './early-campaign.js';
import { InitialAuth } from './initial-auth.js';
import { Lifecycle } from './lifecycle.js';
import { Member } from './member.js';
import { PeerFinder } from './peer-finder.js';
import { Publisher } from './publisher.js';
import { storeSizesOf } from './store-sizes.js';

/**
 * Assembles a member from its opened parts. Each object is given the earlier objects that it needs, and functions that reach the later
 * ones. Nothing runs before `Member.start`.
 */
export function makeMember(stored: StoredParts, start: RaftStart): Member {
  const hub = makeHub(stored, () => inbox);
  const raft = makeRaft(stored, start, {
    olderLog: { termAt: (id, index) => kept.termAt(id, index), read: (...range) => kept.read(...range) },
    firstEntries: () => initialAuth.firstEntries(),
  });
  const opened: MemberParts = { ...stored, raft, hub };
  const { env, config, mvcc, tokens } = opened;
  const { tuning, electionMs, heartbeatMs } = config;
  const timeoutMs = requestTimeoutMs(config);
  const log = env.log.with({ caller: 'store/server/member/member.ts' });
  const waker = new Waker(env);
  const successors = new Successors(opened);
  const base = { ...opened, log, successors, clock: env.clock, wake: waker.wake };

  // Requests
  const ids = new RequestIds(opened.memberId, env.clock.wall());
  const proposalBounds = { ...tuning };
  const proposals = new Proposals(proposalBounds, env.clock);
  const memory = new MemoryBudget(config, log, {
    keysBytes: () => mvcc.indexBytes + opened.lessor.bytes,
    pendingWriteBytes: () => proposals.pendingBytes + raft.aheadBytes,
    resize: (pools, scale) => {
      proposalBounds.maxPendingBytes = Math.min(tuning.maxPendingBytes, pools.requests);
      mvcc.resize(storeSizesOf(config, pools), scale);
    },
  });
  const indexer = new ReadIndexer((ctx) => raft.readIndex(ctx), env.rng.below(0x7fff_ffff));
  const trimmed = new TrimmedLog(base, memory);
  const kept: KeptLog = new KeptLog(base, trimmed);
  const transfer = new SnapshotTransfer({ ...base, kept });
  const deadlines = new Deadlines(env.clock, timeoutMs);
  const gate = new AuthGate(opened, deadlines, new RefusedTokens(env));
  const limits = { ...tuning, maxRequestBytes: config.maxRequestBytes, requestTimeoutMs: timeoutMs, electionMs };
  const reads = new ReadRequests({ ...base, indexer, local: transfer }, limits);
  const agreement = new Agreement({ ...base, reads });
  const quotaHas = (cost: number): boolean => jobs.quota.has(cost);
  const quotaQueue = config.compactNearQuota ? new QuotaQueue({ ...base, proposals, agreement, quotaHas }) : undefined;
  const proposer = new Proposer(
    { ...base, ids, proposals, gate, agreement, reads, quotaQueue },
    { ...limits, priorityRequest: config.priorityRequest },
  );
  const refuseRequests = (): void => {
    proposer.close();
    reads.close();
    gate.close();
    authCalls.close();
  };
  const authCalls = new AuthCalls({ ...base, gate, proposer, reads }, config.bcryptCost);
  const calls = new LeaderCalls(opened);
  const traffic = new ClusterTraffic(opened);

  // Leases
  const leaseLog = new LeaseLog({ ...base, ids, proposer });
  const leases = new LeaseExpiry(
    { ...base, indexer, leaseLog },
    {
      checkMs: tuning.leaseCheckMs,
      revokeRate: tuning.leaseRevokeRate,
      extendMs: electionMs,
      renewsEarly: config.fastLeaseKeepAlive,
    },
  );

  // Members
  const peers = new PeerList(opened);
  const changes = new Reconfiguration({ ...base, ids, proposals, proposer, reads });
  const endAsRemoved = (): void => {
    if (config.membersFile) bestEffort(() => setNote(env.disk, config.dataDir, 'removed', ''));
    changes.removed();
    member.stop(() => member.onEnded?.());
  };
  const removal = new Removal(env.timers, log, raft, endAsRemoved, !!config.membersFile);
  const confChanges = new ConfChanges({ ...base, ids, proposals, peers, removal, agreement }, config.maxLearners);
  const versions = new VersionMonitor({ ...base, ids, proposer }, config);

  // Background jobs, and the start of service
  const jobs = new BackgroundJobs({ ...base, proposer, reads, refuseRequests, quotaQueue });
  const initialAuth: InitialAuth = new InitialAuth({ ...base, ids });
  const publisher = new Publisher({ ...base, proposer }, () => {
    jobs.corruption.initial((why) => {
      if (why !== null) env.fatal(new Error(why));
      else initialAuth.beforeServing(() => member.onReady?.());
    });
  });
  const finder = new PeerFinder({ ...opened, publisher, peers });
  const inspector = new Inspector({ ...opened, changes, peers, publisher });
  const tlsChange = new TlsChange({ ...opened, peers, inspector, removal });
  const reconciler = new Reconciler({ ...base, reads, changes, inspector, tlsChange });
  const mayLead = (): boolean =>
    !config.trial && proposer.open && inspector.state === 'serving' && !isUnlisted(inspector.facts());
  const placement = new Placement({ ...base, mayLead });

  // Backup
  const backup = config.backupUrl === '' ? null : new Backup({ ...opened, reads });
  const missedRestore = new MissedRestore({ ...opened, backup });

  // Timed parts, in the order in which they are ticked
  const disk = new DiskWatch({ ...base, memory });
  const early = new EarlyCampaign(opened, config.initialElectionTickAdvance ? 1 + env.rng.below(4) : null);
  const withheld = new WithheldVote(opened, log);
  const stalls = new Stalls({ ...base, publisher });
  const requests = [proposer, reads, tokens, gate, initialAuth];
  // If promoted, the member of `keel try` must be able to win an election, since its log may be the longest. It never acts as the leader.
  const stepDown = { tick: () => handOver(opened, successors.ranked()[0], electionMs, () => {}) };
  const leading = config.trial ? [stepDown] : [leases, jobs, versions, placement];
  const state = [
    mvcc.watch,
    mvcc,
    ...leading,
    withheld,
    ...(config.autoPromote || config.autoRejoin ? [reconciler] : []),
    finder,
    stalls,
    agreement,
    kept,
    memory,
    disk,
    ...(backup === null ? [] : [backup]),
    missedRestore,
  ];
  const ticker = new Ticker(env, raft, heartbeatMs, [early, ...requests, ...state, { tick: waker.wake }]);

  // Pump
  const leadership = new Leadership({ ...base, ticker, leases, proposer, calls, indexer });
  const slowApplies = new SlowApplies(env.clock, env.log, config.warningApplyMs);
  const { quota, divergence } = jobs;
  const applier = new Applier(opened, {
    log: env.log,
    ids,
    proposals,
    quota,
    confChanges,
    divergence,
    backup,
    slowApplies,
    agreement,
    leaseEnded: (id, result) => member.onLeaseEnded?.(id, result),
  });
  const compactor = new LogCompactor({ ...base, raftLog: trimmed, kept }, config);
  const installer = new SnapshotInstaller({ ...base, transfer, peers, divergence });
  const turnEnded = (now: number): void => {
    if (gate.isWaiting) gate.tick(now);
    compactor.check();
    jobs.turnEnded(now);
    versions.turnEnded();
    transfer.turnEnded();
    kept.turnEnded();
    trimmed.turnEnded();
  };
  const answering = (): void => member.onAnswering?.();
  const answered = (): void => member.onAnswered?.();
  const hasLocalClients = (now: number): boolean => mvcc.watch.isWatched || reads.expectsSerializable(now);
  const pacing = { hasLocalClients, answering, answered, turnEnded, lazyGapMs: tuning.spareGapMs };
  const pump = new Pump(
    { ...opened, ...pacing, disk, waker, proposals, indexer, applier, leadership, transfer, installer },
    opened.commit,
  );

  // Peers
  const questions = new PeerQuestions({
    ...opened,
    leases,
    changes,
    inspector,
    reconciler,
    jobs,
    backup,
    traffic,
    placement,
  });
  const receivers = { ...base, ticker, proposals, snapshots: transfer, removal, questions, linkWatch: placement.watch };
  const inbox: PeerInbox = new PeerInbox({ ...receivers, backlogBytes: () => memory.pools.requests }, timeoutMs);

  const running = { waker, pump, compactor, ticker, publisher, peers, removal, refuseRequests };
  const lifecycle = new Lifecycle({
    ...opened,
    ...running,
    successors,
    backup,
    missedRestore,
    depart: (cb) => depart({ ...base, inspector, removal }, cb),
  });
  const readTimes = new ReadTimes(env.clock, slowApplies);
  const counting = {
    missedRestore,
    readTimes,
    placement,
    memory,
    transfer,
    proposals,
    indexer,
    pump,
    slowApplies,
    ticker,
    leases,
    changes,
    reconciler,
    backup,
  };
  const services = { log, ids, gate, authCalls, proposer, reads, calls, deadlines, leases, changes, versions, quota };
  const member: Member = new Member(
    { ...opened, applier, installer, leadership, agreement },
    { ...services, lifecycle, counting, placement, traffic },
  );
  return member;
}
