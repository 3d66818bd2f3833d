import type { Edit, Mutant } from './mutant.js';
import { focus, keepsShortLog } from './mutant.js';

const TOMBSTONE_DROPPED: Edit = {
  file: 'store/mvcc/compactor.js',
  from: 'if (main === this.#target) return true;',
  to: '',
};

export const MVCC_MUTANTS: readonly Mutant[] = [
  {
    name: 'mvcc-compaction-drops-newest-revision',
    breaks: 'a compaction deletes the newest row, and a restart goes back to an earlier revision',
    settings: focus([], { members: 1, watchers: 24, keys: 4, opsPerSecond: 200, loadMs: 16_000 }),
    edits: [
      TOMBSTONE_DROPPED,
      { file: 'store/mvcc/load.js', from: 'space.currentRev = Math.max(space.currentRev, space.compactRev);', to: '' },
    ],
  },
  {
    name: 'mvcc-txn-depends-on-compaction-progress',
    breaks: "whether a transaction is refused depends on the member's own progress in compaction",
    settings: focus([], { opsPerSecond: 200, clients: 8 }),
    needs: ({ config }) => config.compactionSleepMs >= 10 && config.compactionBatchLimit < 10,
    edits: [{ file: 'store/mvcc/apply-txn.js', from: 'space.compactRev)', to: 'space.finishedCompactRev)' }],
  },
  {
    name: 'mvcc-txn-half-applied',
    breaks: 'a transaction fails half way and keeps its first writes',
    settings: focus([], { members: 1, opsPerSecond: 200 }),
    edits: [
      {
        file: 'store/mvcc/apply-txn.js',
        from: 'for (const op of path.ops) {\n        let refusal = null;',
        to: 'for (const op of []) {\n        let refusal = null;',
      },
    ],
  },
  {
    name: 'mvcc-progress-before-events',
    breaks: 'a progress notification overtakes events',
    settings: focus([], { members: 1, watchers: 8 }),
    edits: [
      {
        file: 'store/mvcc/watch/watch-stream.js',
        from: "watcher.state === 'live' && !watcher.isPaused && revision >= watcher.startRev && revision + 1 >= watcher.next",
        to: 'true',
      },
    ],
  },
  {
    name: 'mvcc-watch-repeats-after-snapshot',
    breaks: 'a watch starts again from its beginning when a snapshot is installed',
    settings: focus(['late-snapshot'], { watchers: 8, faultEveryMs: 1500 }),
    needs: keepsShortLog,
    edits: [
      {
        file: 'store/mvcc/watch/watch-hub.js',
        from: 'this.roster.fallBehind(watcher, lastSeen + 1);',
        to: '{ this.roster.fallBehind(watcher, 0); watcher.next = Math.max(1, watcher.startRev); }',
      },
    ],
  },
  {
    name: 'mvcc-full-stream-loses-event',
    breaks: 'the event that finds a stream full is lost',
    settings: focus([], { members: 1, watchers: 8 }),
    edits: [
      {
        file: 'store/mvcc/watch/watch-hub.js',
        from: 'this.roster.fallBehind(watcher, main);',
        to: 'this.roster.fallBehind(watcher, main + 1);',
      },
    ],
  },
  {
    name: 'mvcc-compaction-drops-tombstone',
    breaks: 'a compaction at the revision of a deletion drops its tombstone, and watches miss the event',
    settings: focus([], { members: 1, watchers: 24, keys: 4, opsPerSecond: 200, loadMs: 16_000 }),
    edits: [TOMBSTONE_DROPPED],
  },
  {
    name: 'mvcc-watch-before-start',
    breaks: 'a watch with a future start gets earlier events',
    settings: focus(['clog', 'isolate'], { watchers: 12 }),
    edits: [
      {
        file: 'store/mvcc/watch/watcher.js',
        from: 'change.main >= this.next &&',
        to: "(this.state === 'live' || change.main >= this.next) &&",
      },
    ],
  },
  {
    name: 'mvcc-new-watch-misses-event',
    breaks: 'a watch that starts at the current revision misses its events',
    settings: focus([], { members: 1, watchers: 48, keys: 4, opsPerSecond: 20 }),
    edits: [
      {
        file: 'store/mvcc/watch/watch-hub.js',
        from: 'watcher.next > this.revision ?',
        to: 'watcher.next >= this.revision ?',
      },
    ],
  },
  {
    name: 'mvcc-watch-forgotten-at-snapshot',
    breaks: 'watches that lag get nothing more after the install of a snapshot',
    settings: focus(['late-snapshot'], { watchers: 12, faultEveryMs: 1500 }),
    needs: keepsShortLog,
    edits: [
      {
        file: 'store/mvcc/watch/watch-hub.js',
        from: 'this.#catchUp.forget();',
        to: "for (const watcher of this.roster.late) this.roster.move(watcher, 'cancelled');",
      },
    ],
  },
];
