import type { Mutant } from './mutant.js';
import { focus, keepsShortLog } from './mutant.js';

export const RAFT_MUTANTS: readonly Mutant[] = [
  {
    name: 'raft-conf-change-before-own-commit',
    breaks: 'a leader appends a configuration change before an entry of its own term is committed',
    settings: focus(['conf-race'], { others: { operators: 1 }, opsPerSecond: 20, faultEveryMs: 100 }),
    needs: ({ config, tuning }) => !config.strictReconfigCheck && tuning.maxAppendBytes >= 1000,
    edits: [
      { file: 'store/raft/raft.js', from: "if (!r.hasCommittedInTerm) return 'dropped-term-not-committed';", to: '' },
      { file: 'store/raft/core.js', from: 'this.pendingConfIndex = this.log.lastIndex;', to: '' },
      { file: 'store/raft/core.js', from: 'this.log.commitTo(this.log.confChangesProveCommitted());', to: '' },
    ],
  },
  {
    name: 'raft-conf-change-many-pending',
    breaks: 'several configuration changes are in flight, and members campaign with committed ones unapplied',
    settings: focus(['conf-race'], { others: { operators: 1 }, loadMs: 12_000, faultEveryMs: 300 }),
    needs: ({ config }) => !config.strictReconfigCheck,
    edits: [
      {
        file: 'store/raft/raft.js',
        from: "return r.pendingConfIndex > r.log.applied ? 'dropped-conf-pending' : null;",
        to: 'return null;',
      },
      { file: 'store/raft/election.js', from: 'if (r.log.hasUnappliedConfChange())', to: 'if (false)' },
      { file: 'store/raft/core.js', from: 'this.log.commitTo(this.log.confChangesProveCommitted());', to: '' },
    ],
  },
  {
    name: 'raft-read-index-before-own-commit',
    breaks: 'a new leader answers ReadIndex before it has committed in its term',
    settings: focus(['crash-acked'], { others: { verifiers: 2 }, loadMs: 20_000, faultEveryMs: 1500 }),
    edits: [{ file: 'store/raft/read-index.js', from: 'if (!r.hasCommittedInTerm) {', to: 'if (false) {' }],
  },
  {
    name: 'raft-read-index-reuses-round',
    breaks: 'a read joins a round whose heartbeats left before it came',
    settings: focus(['crash-acked'], { others: { verifiers: 2 }, clients: 12, faultEveryMs: 3000, progress: true }),
    edits: [
      {
        file: 'store/raft/reads.js',
        from: 'round: this.round + 1,',
        to: 'round: this.#pending.length > 0 ? this.round : this.round + 1,',
      },
    ],
  },
  {
    name: 'raft-read-index-no-quorum',
    breaks: 'a leader serves reads without asking a quorum whether it still leads',
    settings: focus(['isolate', 'pause'], {
      others: { verifiers: 2 },
      clients: 12,
      loadMs: 20_000,
      faultEveryMs: 1500,
    }),
    edits: [
      {
        file: 'store/raft/read-index.js',
        from: 'if (!r.hasCommittedInTerm) {',
        to: 'respond(r, ctx, from, r.log.committed); return true; if (false) {',
      },
    ],
  },
  {
    name: 'raft-committed-page-skips',
    breaks: 'a page of committed entries is taken for all of them',
    settings: focus(['crash']),
    needs: ({ tuning }) => tuning.maxCommittedBytesPerReady <= 300,
    edits: [
      {
        file: 'store/raft/log.js',
        from: 'return page;',
        to: 'this.#applying = Math.max(this.#applying, Math.min(this.#committed, this.#stable)); return page;',
      },
    ],
  },
  {
    name: 'raft-append-term-zero',
    breaks: 'an append after a compacted entry carries term 0, which matches any missing entry',
    settings: focus(['swamp'], { faultEveryMs: 300 }),
    needs: (options) => keepsShortLog(options) && options.tuning.maxInflightMessages <= 2,
    edits: [
      {
        file: 'store/raft/replication.js',
        from: 'r.config.olderLog?.termAt(p.id, prev) ?? -1',
        to: 'Math.max(r.config.olderLog?.termAt(p.id, prev) ?? -1, withEntries ? -1 : 0)',
      },
      { file: 'store/raft/replication.js', from: 'assert(prev === 0 || prevTerm > 0,', to: 'assert(true,' },
      { file: 'store/raft/log.js', from: 'this.term(index) === term;', to: 'Math.max(this.term(index), 0) === term;' },
    ],
  },
  {
    name: 'raft-snapshot-over-snapshot',
    breaks: 'a second snapshot is accepted while the first is installed',
    settings: focus(['late-snapshot', 'break'], { loadMs: 16_000, faultEveryMs: 2000 }),
    needs: keepsShortLog,
    edits: [
      { file: 'store/raft/follower.js', from: 'if (r.log.hasPendingSnapshot)', to: 'if (false)' },
      {
        file: 'store/server/replication/snapshots/snapshot-transfer.js',
        from: 'this.#installing || this.#arrived !== null',
        to: 'false',
      },
      // With the log kept, only a change of leaders within the install would bring a second one.
      { file: 'store/raft/replication.js', from: 'r.config.olderLog?.termAt(p.id, prev) ?? -1', to: '-1' },
    ],
  },
  {
    name: 'raft-self-ack-before-fsync',
    breaks: 'a leader counts its own copy of an entry before its fsync',
    settings: focus(['thin-quorum'], { loadMs: 20_000, faultEveryMs: 3000 }),
    edits: [
      {
        file: 'store/raft/core.js',
        from: 'if (self !== undefined) self.next = this.log.lastIndex + 1; this.mustReplicate = true;',
        to: `if (self !== undefined) { self.next = this.log.lastIndex + 1; self.match = this.log.lastIndex; }
             this.mustReplicate = true;
             this.maybeCommit();`,
      },
    ],
  },
];
