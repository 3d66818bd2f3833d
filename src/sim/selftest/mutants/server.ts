import type { Mutant } from './mutant.js';
import { focus, keepsShortLog } from './mutant.js';

const CUT_OFF = focus(['isolate'], { others: { failover: 2 }, loadMs: 20_000, opsPerSecond: 10 });

export const SERVER_MUTANTS: readonly Mutant[] = [
  {
    name: 'server-late-read-index',
    breaks: 'a late answer to a read index confirms reads that came after it',
    settings: focus(['clog'], { others: { verifiers: 2 }, clients: 12 }),
    edits: [{ file: 'store/server/replication/read-index.js', from: '&& round.ctx <= ctx', to: '' }],
  },
  {
    name: 'server-sent-away-and-proposed',
    breaks: 'a member that is cut off proposes a write, and also tells its client to repeat it elsewhere',
    settings: CUT_OFF,
    edits: [
      {
        file: 'store/rpc/interceptors/failover/failover.js',
        from: 'return call.refuse(RPC_STATUS.sentAway);',
        to: '{ run(); return call.refuse(RPC_STATUS.sentAway); }',
      },
    ],
  },
  {
    name: 'server-held-call-sent-away',
    breaks: 'a write that was held until a leader appeared is proposed, and also sent away',
    settings: CUT_OFF,
    edits: [
      {
        file: 'store/rpc/interceptors/failover/held-calls.js',
        from: 'else held.run();',
        to: 'else { held.run(); held.call.refuse(RPC_STATUS.sentAway); }',
      },
    ],
  },
  {
    name: 'server-divergence-ignored',
    breaks: 'a member whose state differs goes on, leads, and sends its state to others',
    settings: focus(['skew']),
    edits: [
      {
        file: 'store/server/maintenance/divergence.js',
        from: 'this.#off = options.everyMs === 0;',
        to: 'this.#off = true;',
      },
    ],
  },
  {
    name: 'server-defragment-during-install',
    breaks: 'a defragmentation runs while a snapshot is installed',
    settings: focus(['late-snapshot'], { faultEveryMs: 1500 }),
    needs: keepsShortLog,
    edits: [
      {
        file: 'store/server/member/member.js',
        from: 'this.#reads.read({ ready: now, fail: (err) => done.fail(err) }, { serializable: true });',
        to: 'now();',
      },
    ],
  },
  {
    name: 'server-nospace-stays',
    breaks: '--auto-defrag does not clear the alarm after a compaction',
    settings: focus([], { others: { maintainers: 1 }, valueBytesMax: 2000, keys: 4 }),
    needs: ({ config, mixedConfig }) => config.autoDefrag === true && config.quotaBackendBytes > 0 && !mixedConfig,
    edits: [{ file: 'store/server/maintenance/background-jobs.js', from: 'this.#autoDefrag?.tick(now)', to: 'now' }],
  },
  {
    name: 'server-lease-wall-clock',
    breaks: 'leases expire by the wall clock, which may jump',
    settings: focus(['wall-jump'], { leaseHolders: 3 }),
    edits: [
      {
        file: 'store/server/requests/lease-expiry.js',
        from: 'this.#clock = parts.clock;',
        to: 'this.#clock = { now: () => parts.clock.wall() };',
      },
      {
        file: 'store/server/requests/lease-expiry.js',
        from: '}, this.#clock.now());',
        to: '}, this.#parts.clock.now());',
      },
      {
        file: 'store/server/requests/lease-expiry.js',
        from: 'now, confirmedAt)',
        to: 'now, confirmedAt + now - this.#parts.clock.now())',
      },
    ],
  },
  {
    name: 'server-promotion-not-stored',
    breaks: 'the promotion of a learner is lost at a restart',
    settings: focus(['crash'], { others: { operators: 1 }, loadMs: 24_000, opsPerSecond: 20, faultEveryMs: 3000 }),
    needs: keepsShortLog,
    edits: [
      {
        file: 'store/server/state/membership.js',
        from: 'this.#put(known.promoted());',
        to: 'this.#members.set(known.id, known.promoted());',
      },
      { file: 'store/server/state/membership.js', from: '.withRoleIn(rows.confState)', to: '' },
    ],
  },
  {
    name: 'server-version-undecided',
    breaks: 'a cluster has no version while a member has never been seen, so that no etcd joins it',
    settings: focus([], { beginning: 'early-learner' }),
    edits: [
      {
        file: 'store/server/maintenance/version-monitor.js',
        from: 'clock.now() - this.#missingSince >= this.#electionMs',
        to: 'false',
      },
    ],
  },
  {
    name: 'server-version-of-the-connected',
    breaks: 'the cluster version is decided without the members that are away, and is too high for one of them',
    settings: focus([], { beginning: 'late-member', olderMember: true }),
    edits: [
      {
        file: 'store/server/maintenance/version-monitor.js',
        from: 'hub.activeSince(id) < 0 ? null :',
        to: 'hub.activeSince(id) < 0 ? ETCD_VERSION :',
      },
    ],
  },
  {
    name: 'server-forwarded-in-any-term',
    breaks: 'a former leader passes on a proposal that its sender repeats, and it is applied twice',
    settings: focus(['pause']),
    edits: [
      {
        file: 'store/server/replication/proposals.js',
        from: 'head.term !== 0 && !(leads && head.term === term)',
        to: 'false',
      },
    ],
  },
  {
    name: 'server-repeat-after-snapshot',
    breaks: 'a proposal that a snapshot includes is taken for lost, and is applied twice',
    settings: focus(['swamp', 'clog', 'crash'], { opsPerSecond: 120, clients: 12 }),
    needs: keepsShortLog,
    edits: [{ file: 'store/server/replication/pump.js', from: 'this.#proposals.snapshotInstalled();', to: '' }],
  },
];
