import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const SUCCESSION = 'store/server/requests/lease-succession.js';
const UNDER_TRANSFERS = focus([], { leaseTransfers: true, members: 1, loadMs: 1 });

export const LEASE_MUTANTS: readonly Mutant[] = [
  {
    name: 'lease-revoked-by-old-leader',
    breaks: 'a deposed leader goes on to revoke leases, which may have been renewed since',
    settings: focus(['pause', 'isolate'], { leaseHolders: 8, opsPerSecond: 20, loadMs: 16_000, faultEveryMs: 1500 }),
    edits: [
      { file: 'store/lease/lessor.js', from: 'this.#primary = false;', to: 'return;' },
      {
        file: 'store/server/requests/lease-expiry.js',
        from: 'if (term === 0 || this.#checking',
        to: 'if ((term === 0 && !this.#lessor.isPrimary) || this.#checking',
      },
      {
        file: 'store/server/requests/lease-expiry.js',
        from: 'this.#checking = true;',
        to: 'if (this.#lessor.isPrimary) return this.#revokeExpired(); this.#checking = true;',
      },
      {
        file: 'store/server/member/assemble.js',
        from: 'new LeaseLog({ ...base,',
        to: 'new LeaseLog({ ...base, proposals,',
      },
      {
        file: 'store/server/requests/lease-log.js',
        from: 'raft.propose([data]);',
        to: `if (raft.propose([data]) !== 'accepted' && this.#parts.lessor.isPrimary)
               this.#parts.proposals.addForeign(data, Number.POSITIVE_INFINITY);`,
      },
    ],
  },
  {
    name: 'lease-renewed-during-revoke',
    breaks: 'an expired lease is renewed while its revoke is under way',
    settings: focus([], { members: 1, leaseHolders: 12, opsPerSecond: 20, loadMs: 16_000, driftPpm: 50 }),
    edits: [
      { file: 'store/lease/lessor.js', from: "if (lease.expiry <= now) return 'expired-pending-revoke';", to: '' },
    ],
  },
  {
    name: 'lease-restarted-by-transfer',
    breaks: 'each transfer of leadership restarts all TTLs, so that recurring stalls keep an abandoned lease alive',
    settings: UNDER_TRANSFERS,
    edits: [{ file: SUCCESSION, from: 'transfer === undefined ||', to: 'true ||' }],
  },
  {
    name: 'lease-renewed-after-its-time-was-sent',
    breaks: 'a leader fixes the times for its successor when a transfer begins, and goes on to confirm renewals',
    settings: UNDER_TRANSFERS,
    edits: [
      {
        file: SUCCESSION,
        from: 'tick(now) {',
        to: `tick(now) {
               const { raft, lessor } = this.#parts;
               if (this.#current !== null && raft.status().leadTransferee !== 0n)
                 this.#current.final ??= lessor.finalCountdowns(now, raft.appliedIndex);`,
      },
      { file: SUCCESSION, from: 'own.final = lessor.', to: 'own.final ??= lessor.' },
    ],
  },
  {
    name: 'lease-extended-by-every-transfer',
    breaks: 'each transfer of leadership adds an election timeout to every lease',
    settings: UNDER_TRANSFERS,
    edits: [{ file: 'store/lease/lessor.js', from: 'lease.hasHadGrace = true;', to: '' }],
  },
  {
    name: 'lease-tells-restarted-ttl',
    breaks: 'a new leader tells a client the full TTL of a lease, and then shortens it to the time of the old leader',
    settings: UNDER_TRANSFERS,
    edits: [{ file: SUCCESSION, from: 'this.#parts.lessor.isRestarted(id)', to: 'false' }],
  },
  {
    name: 'lease-of-key-lost-in-checkpoint',
    breaks: 'an index checkpoint lacks the leases of its keys, so that they outlive their leases after a restart',
    settings: focus(['crash-all'], { members: 1, leaseHolders: 8 }),
    edits: [{ file: 'store/mvcc/keys/checkpoint.js', from: 'leases.leaseOf(leaf.key(position))', to: '0n' }],
  },
];
