import { MemoryBudget } from '../../../base/memory/index.js';
import { Backup } from '../backup/backup.js';
import { forgetHistory } from '../backup/history.js';
import { MissedRestore } from '../backup/missed-restore.js';
import { requestTimeoutMs } from '../config.js';
import { bestEffort } from '../data-dir/damage.js';
import { setNote } from '../data-dir/markers.js';
import { RequestIds } from '../ids.js';
import { Agreement } from '../maintenance/agreement.js';
import { BackgroundJobs } from '../maintenance/background-jobs.js';
import type { Job } from '../maintenance/quarantine.js';
import { Quarantine } from '../maintenance/quarantine.js';
import { VersionMonitor } from '../maintenance/version-monitor.js';
import { PrefixQuotaGate } from '../prefix-quotas/gate.js';
import { PrefixQuotas } from '../prefix-quotas/prefix-quotas.js';
import { isUnlisted } from '../reconcile/decide.js';
import { depart } from '../reconcile/departure.js';
import { Inspector } from '../reconcile/inspector.js';
import { Reconciler } from '../reconcile/reconciler.js';
import { TlsChange } from '../reconcile/tls-change.js';
import { DiskWatch } from '../replication/disk-watch.js';
import { Leadership } from '../replication/leadership.js';
import { LogCompactor } from '../replication/log-compactor.js';
import { LogSyncs } from '../replication/log-syncs.js';
import type { MemberParts } from '../replication/parts.js';
import { PeerInbox } from '../replication/peer-inbox.js';
import { PeerList } from '../replication/peer-list.js';
import { LinkWatch } from '../replication/placement/link-watch.js';
import { Placement } from '../replication/placement/placement.js';
import { Transfers } from '../replication/placement/transfers.js';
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
import { Callers } from '../requests/callers.js';
import { ClusterTraffic } from '../requests/cluster-traffic.js';
import { Deadlines } from '../requests/deadlines.js';
import { GrantSplitter } from '../requests/grant-splitter.js';
import { LeaderCalls } from '../requests/leader-calls.js';
import { LeaseExpiry } from '../requests/lease-expiry.js';
import { LeaseLog } from '../requests/lease-log.js';
import { LeaseSuccession } from '../requests/lease-succession.js';
import { PeerQuestions } from '../requests/peer-questions.js';
import { Proposer } from '../requests/proposer.js';
import { QuotaQueue } from '../requests/quota-queue.js';
import { ReadTimes } from '../requests/read-times.js';
import { ReadRequests } from '../requests/reads.js';
import { Reconfiguration } from '../requests/reconfiguration.js';
import { RefusedTokens } from '../requests/refused-tokens.js';
import { UsageReads } from '../requests/usage-reads.js';
import { ClusterRules } from '../rules/cluster-rules.js';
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
import type { CounterSources } from './read-metrics.js';
import { storeSizesOf } from './store-sizes.js';

/**
 * Assembles a member from its opened parts. Each builder is given the earlier parts that it needs, and functions that reach the later
 * ones. Nothing runs before `Member.start`.
 */
export function makeMember(stored: StoredParts, start: RaftStart): Member {
  const hub = makeHub(stored, () => inbox);
  const raft = makeRaft(stored, start, {
    olderLog: {
      termAt: (id, index) => replication.kept.termAt(id, index),
      read: (...range) => replication.kept.read(...range),
    },
    firstEntries: () => control.initialAuth.firstEntries(),
    maySendSnapshot: () => control.quarantine.maySendSnapshot(),
  });
  const opened: MemberParts = { ...stored, raft, hub };
  const base = makeBase(opened, (): boolean => control.quarantine.isActive);
  const replication: Replication = makeReplication(base);
  const requests = makeRequests(base, replication, {
    quotaHas: (cost) => control.jobs.quota.has(cost),
    compareSoon: () => control.jobs.divergence.compareSoon(),
  });
  const control: Control = makeControl(base, replication, requests, () => member);
  const timed = makeTimed(base, replication, requests, control);
  const loop = makeLoop(base, replication, requests, control, timed, () => member);
  const inbox: PeerInbox = makeInbox(base, replication, requests, control, timed);
  const lifecycle = makeLifecycle(base, requests, control, timed, loop);
  const counting = makeCounterSources(base, replication, requests, control, timed, loop);

  const { applier, slowApplies, installer, leadership } = loop;
  const { agreement, gate, authCalls, proposer, reads, calls, deadlines, leases, traffic } = requests;
  const { changes, versions, transfers, jobs, quarantine } = control;
  const member: Member = new Member(
    { ...opened, proposals: replication.proposals, applier, slowApplies, installer, leadership, agreement },
    {
      log: base.log,
      // As in etcd, the IDs of leases follow the clock.
      leaseIds: new RequestIds(opened.memberId, base.clock.wall()),
      gate,
      authCalls,
      proposer,
      reads,
      calls,
      deadlines,
      leases,
      changes,
      versions,
      quota: jobs.quota,
      rules: requests.rules,
      quotas: requests.quotas,
      quotaGate: requests.quotaGate,
      usageReads: new UsageReads({ ...base, gate, reads }),
      lifecycle,
      counting,
      transfers,
      quarantine,
      traffic,
    },
  );
  return member;
}

type Base = ReturnType<typeof makeBase>;
type Replication = ReturnType<typeof makeReplication>;
type Requests = ReturnType<typeof makeRequests>;
type Control = ReturnType<typeof makeControl>;
type Timed = ReturnType<typeof makeTimed>;
type Loop = ReturnType<typeof makeLoop>;

/** Makes what any part may use. A part gets everything else by name. */
function makeBase(opened: MemberParts, isQuarantined: () => boolean) {
  const { env, memberId } = opened;
  const log = env.log.with({ caller: 'store/server/member/member.ts' });
  const waker = new Waker(env);
  const linkWatch = new LinkWatch(opened);
  const syncs = new LogSyncs(env.clock);
  // A restored VM repeats the clock of an earlier start. An old entry must never pass for a proposal of this process.
  const ids = new RequestIds(memberId, env.crypto.randomBytes(5).readUIntBE(0, 5));
  return { ...opened, log, waker, linkWatch, syncs, ids, isQuarantined, clock: env.clock, wake: waker.wake };
}

/** Makes the queues in front of raft, the memory budget, and the sources from which a lagging follower catches up. */
function makeReplication(base: Base) {
  const { env, config, log, raft, mvcc } = base;
  const { tuning } = config;
  const proposalBounds = { ...tuning };
  const proposals = new Proposals(proposalBounds, env.clock);
  const memory = new MemoryBudget(config, log, {
    keysBytes: () => mvcc.indexBytes + base.lessor.bytes,
    pendingWriteBytes: () => proposals.pendingBytes + raft.log.aheadBytes,
    resize: (pools, scale) => {
      proposalBounds.maxPendingBytes = Math.min(tuning.maxPendingBytes, pools.requests);
      mvcc.resize(storeSizesOf(config, pools), scale);
    },
  });
  const indexer = new ReadIndexer((ctx) => raft.readIndex(ctx), env.rng.below(0x7fff_ffff));
  const trimmed = new TrimmedLog(base, memory);
  const kept = new KeptLog(base, trimmed);
  const transfer = new SnapshotTransfer({ ...base, kept });
  return { proposals, memory, indexer, trimmed, kept, transfer };
}

/** Makes the parts that serve the calls of clients. */
function makeRequests(
  base: Base,
  { proposals, indexer, transfer }: Replication,
  { quotaHas, compareSoon }: { quotaHas: (cost: number) => boolean; compareSoon: () => void },
) {
  const { env, config } = base;
  const { tuning, electionMs } = config;
  const timeoutMs = requestTimeoutMs(config);
  const deadlines = new Deadlines(env.clock, timeoutMs);
  const limits = { ...tuning, maxRequestBytes: config.maxRequestBytes, requestTimeoutMs: timeoutMs, electionMs };
  const reads = new ReadRequests({ ...base, indexer, local: transfer }, limits);
  const callers = new Callers(base, deadlines, new RefusedTokens(env));
  const gate = new AuthGate({ ...base, callers, reads });
  const agreement = new Agreement({ ...base, reads, compareSoon });
  const quotaQueue = config.compactNearQuota ? new QuotaQueue({ ...base, proposals, agreement, quotaHas }) : undefined;
  const proposer = new Proposer(
    { ...base, proposals, gate, agreement, reads, quotaQueue },
    { ...limits, priorityRequest: config.priorityRequest },
  );
  const quotas = new PrefixQuotas(base);
  const quotaGate = new PrefixQuotaGate({ ...base, accounts: quotas.accounts, gate, reads, proposer });
  const rules = new ClusterRules({ ...base, proposer, reads, quotas });
  const refuseRequests = (): void => {
    proposer.close();
    reads.close();
    callers.close();
    authCalls.close();
  };
  const authCalls = new AuthCalls({ ...base, gate, proposer, reads }, config.bcryptCost);
  const calls = new LeaderCalls(base);
  const traffic = new ClusterTraffic(base);

  const leaseLog = new LeaseLog({ ...base, proposer });
  const succession = new LeaseSuccession(base, electionMs);
  const leases = new LeaseExpiry(
    { ...base, indexer, leaseLog, succession },
    {
      checkMs: tuning.leaseCheckMs,
      revokeRate: tuning.leaseRevokeRate,
      extendMs: electionMs,
      renewsEarly: config.fastLeaseKeepAlive,
    },
  );
  return {
    deadlines,
    callers,
    gate,
    reads,
    agreement,
    quotaQueue,
    quotas,
    quotaGate,
    rules,
    proposer,
    refuseRequests,
    authCalls,
    calls,
    traffic,
    leases,
    succession,
  };
}

/** Makes the parts that manage the cluster: its members, version and leader, the background jobs, and the backup. */
function makeControl(
  base: Base,
  { proposals }: Replication,
  { proposer, reads, agreement, quotaQueue, rules, refuseRequests }: Requests,
  member: () => Member,
) {
  const { env, config, log, raft } = base;

  // Members
  const peers = new PeerList(base);
  const changes = new Reconfiguration({ ...base, proposals, proposer, reads });
  const endAsRemoved = (): void => {
    if (config.membersFile) bestEffort(() => setNote(env.disk, config.dataDir, 'removed', ''));
    changes.removed();
    member().stop(() => member().onEnded?.());
  };
  const removal = new Removal(env.timers, log, raft, endAsRemoved, !!config.membersFile);
  const confChanges = new ConfChanges({ ...base, proposals, peers, removal, agreement }, config.maxLearners);
  const versions = new VersionMonitor({ ...base, proposer }, config);

  // The leader
  const mayLead = (): boolean =>
    !config.trial &&
    !quarantine.isActive &&
    proposer.open &&
    inspector.state === 'serving' &&
    !isUnlisted(inspector.facts());
  const transfers = new Transfers({ ...base, mayLead });
  const placement = new Placement({ ...base, mayLead, transfers });

  // Background jobs, and the start of service
  const quarantine: Quarantine = new Quarantine({
    ...base,
    transfers,
    proposer,
    refuseRequests,
    divergence: () => jobs.divergence,
    raiseAlarm: (cb) => {
      // If the operator accepts this state, it begins another lineage of writes, as after --force-new-cluster.
      backup?.leaveHistory();
      forgetHistory(env.disk, config.dataDir);
      jobs.raiseCorrupt(base.memberId, cb);
    },
    onDiverged: () => {
      member().onDiverged?.();
      backup?.doubtSnapshots();
      // The new snapshot must have a higher index than those in doubt, also in an idle cluster.
      if (backup !== null) publisher.propose();
    },
  });
  const jobs = new BackgroundJobs({ ...base, proposer, reads, quarantine, quotaQueue });
  const initialAuth = new InitialAuth(base);
  const withheld = new WithheldVote(base, log);
  const checkAndServe = (): void =>
    jobs.corruption.initial((why) => {
      if (why !== null) env.fatal(new Error(why));
      else initialAuth.beforeServing(() => rules.beforeServing(() => member().onReady?.()));
    });
  const publisher = new Publisher({ ...base, proposer }, () =>
    withheld.published(() => quarantine.published(checkAndServe)),
  );
  const finder = new PeerFinder({ ...base, publisher, peers });
  const inspector = new Inspector({ ...base, changes, peers, publisher });
  const tlsChange = new TlsChange({ ...base, peers, inspector, removal });
  const reconciler = new Reconciler({ ...base, reads, changes, inspector, tlsChange });

  // Backup
  const backup =
    config.backupUrl === '' ? null : new Backup({ ...base, reads, quarantine, divergence: jobs.divergence });
  const missedRestore = new MissedRestore(base);
  return {
    peers,
    changes,
    removal,
    confChanges,
    versions,
    jobs,
    initialAuth,
    withheld,
    quarantine,
    publisher,
    finder,
    inspector,
    reconciler,
    transfers,
    placement,
    backup,
    missedRestore,
  };
}

/** Makes the ticker, and the parts that act only on its ticks. */
function makeTimed(
  base: Base,
  { trimmed, kept, memory }: Replication,
  { proposer, reads, callers, leases, succession, agreement, rules }: Requests,
  {
    initialAuth,
    withheld,
    quarantine,
    publisher,
    jobs,
    versions,
    transfers,
    placement,
    reconciler,
    finder,
    backup,
    missedRestore,
  }: Control,
) {
  const { env, config, raft, mvcc, tokens, wake } = base;
  const { heartbeatMs } = config;
  const disk = new DiskWatch({ ...base, memory });
  const early = new EarlyCampaign(base, config.initialElectionTickAdvance ? 1 + env.rng.below(4) : null);
  const stalls = new Stalls({ ...base, publisher });
  // If promoted, the member of `keel try` must be able to win an election, since its log may be the longest. It never acts as the leader.
  const stepDown = { tick: () => transfers.request('trial') };
  const leading: Job[] = [[leases, 'waits'], ...jobs.all, [versions, 'waits'], [placement, 'runs as a follower']];
  const reconciling: Job[] = config.autoPromote || config.autoRejoin ? [[reconciler, 'runs as a follower']] : [];
  const all: Job[] = [
    // Raft ticks first. A campaign changes its role, so this part precedes the parts that read the role.
    [early, 'runs'],
    // Requests expire before the jobs run, so that no job makes room for a write that has timed out.
    [proposer, 'runs'],
    [reads, 'runs'],
    [tokens, 'runs'],
    [callers, 'runs'],
    [succession, 'runs'],
    [initialAuth, 'runs'],
    [mvcc.watch, 'runs'],
    [mvcc, 'runs'],
    ...(config.trial ? [[stepDown, 'runs'] as const] : leading),
    [withheld, 'runs'],
    [quarantine, 'runs'],
    ...reconciling,
    [finder, 'runs'],
    [stalls, 'runs'],
    [agreement, 'runs'],
    [rules, 'waits'],
    [trimmed, 'runs'],
    [kept, 'runs'],
    // The memory budget resizes its pools before the disk watch reads them.
    [memory, 'runs'],
    [disk, 'runs'],
    [{ tick: () => transfers.forDisk(disk) }, 'runs'],
    [{ tick: (now) => env.disk.guard?.tick(now) }, 'runs'],
    // The backup asks the gate itself, since it also acts between ticks.
    ...(backup === null ? [] : [[backup, 'runs'] as const]),
    [missedRestore, 'runs'],
    // The pump runs at the end of this turn, and sends whatever the ticks have produced.
    [{ tick: wake }, 'runs'],
  ];
  const ticker = new Ticker(
    env,
    raft,
    heartbeatMs,
    all.map((job) => quarantine.guard(job)),
  );
  return { disk, ticker };
}

/** Makes the pump, and the parts to which it passes raft's output. */
function makeLoop(
  base: Base,
  { proposals, indexer, trimmed, kept, transfer }: Replication,
  { proposer, reads, callers, calls, leases, agreement }: Requests,
  { peers, confChanges, versions, jobs, backup }: Control,
  { disk, ticker }: Timed,
  member: () => Member,
) {
  const { env, config, ids, mvcc } = base;
  const leadership = new Leadership({ ...base, ticker, leases, proposer, calls, indexer });
  const slowApplies = new SlowApplies(env.clock, env.log, config.warningApplyMs);
  const { quota, divergence } = jobs;
  const applier = new Applier(base, {
    log: env.log,
    ids,
    proposals,
    quota,
    confChanges,
    divergence,
    backup,
    slowApplies,
    agreement,
    leaseEnded: (id, result) => member().onLeaseEnded?.(id, result),
  });
  const compactor = new LogCompactor({ ...base, raftLog: trimmed, kept }, config);
  const installer = new SnapshotInstaller({ ...base, transfer, peers, divergence });
  const turnEnded = (now: number): void => {
    if (callers.isWaiting) callers.tick(now);
    compactor.check();
    if (!base.isQuarantined()) {
      jobs.turnEnded(now);
      versions.turnEnded();
    }
    transfer.turnEnded();
    kept.turnEnded();
    trimmed.turnEnded();
  };
  const pump = new Pump(
    {
      ...base,
      disk,
      proposals,
      grants: new GrantSplitter({ ...base, proposals }),
      indexer,
      applier,
      leadership,
      transfer,
      installer,
      turnEnded,
      answering: () => member().onAnswering?.(),
      answered: () => member().onAnswered?.(),
      hasLocalClients: (now) => mvcc.watch.isWatched || reads.expectsSerializable(now),
      lazyGapMs: config.tuning.spareGapMs,
    },
    base.commit,
  );
  return { leadership, slowApplies, applier, compactor, installer, pump };
}

/** Makes the receiver of everything that peers send. */
function makeInbox(
  base: Base,
  { proposals, memory, transfer }: Replication,
  { leases, succession, traffic, rules }: Requests,
  { changes, removal, inspector, reconciler, jobs, backup, placement, transfers }: Control,
  { ticker }: Timed,
): PeerInbox {
  const questions = new PeerQuestions({
    ...base,
    leases,
    succession,
    changes,
    inspector,
    reconciler,
    jobs,
    backup,
    traffic,
    rules,
    placement,
    transfers,
  });
  const backlogBytes = (): number => memory.pools.requests;
  return new PeerInbox(
    { ...base, ticker, proposals, snapshots: transfer, removal, questions, succession, backlogBytes },
    requestTimeoutMs(base.config),
  );
}

function makeLifecycle(
  base: Base,
  { refuseRequests, succession }: Requests,
  { publisher, peers, removal, inspector, transfers, backup, missedRestore }: Control,
  { ticker }: Timed,
  { pump, compactor }: Loop,
): Lifecycle {
  return new Lifecycle({
    ...base,
    pump,
    compactor,
    ticker,
    publisher,
    peers,
    removal,
    refuseRequests,
    transfers,
    succession,
    backup,
    missedRestore,
    depart: (cb) => depart({ ...base, inspector, removal, transfers }, cb),
  });
}

function makeCounterSources(
  { clock }: Base,
  { memory, transfer, proposals, indexer }: Replication,
  { leases }: Requests,
  { placement, changes, reconciler, backup, missedRestore }: Control,
  { ticker }: Timed,
  { pump, slowApplies }: Loop,
): CounterSources {
  const readTimes = new ReadTimes(clock, slowApplies);
  return {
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
}
