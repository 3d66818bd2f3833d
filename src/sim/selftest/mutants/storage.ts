import { drawnState } from '../scenarios/data-dir/scenario.js';
import type { Edit, Mutant } from './mutant.js';
import { focus, keepsShortLog } from './mutant.js';

const UNSYNCED_FLUSH: Edit = {
  file: 'store/storage/backend/flush-batch.js',
  from: 'batch.write({ sync: true }',
  to: 'batch.write({ sync: false }',
};

export const STORAGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'wal-rot-as-torn',
    breaks: 'damage in the synced log is taken for a torn tail, and acknowledged entries vanish',
    settings: focus(['thin-rot'], { faultEveryMs: 3000 }),
    edits: [
      {
        file: 'store/storage/wal/open.js',
        from: 'const mark = readMark(disk, dir, markFile);',
        to: 'const mark = null;',
      },
      { file: 'store/storage/wal/open.js', from: ' || (cut !== null && mark === null)', to: '' },
    ],
  },
  {
    name: 'copy-accepted-with-peers',
    breaks: 'a member with peers starts from a copy that lacks acknowledged entries, and votes',
    settings: focus([], { members: 1, loadMs: 500 }),
    needs: ({ seed }) => drawnState(seed) === 'copied while its peers counted on it',
    edits: [{ file: 'store/server/start/decide.js', from: 'looksLikeCopy && forces', to: 'looksLikeCopy' }],
  },
  {
    name: 'wal-torn-as-rot',
    breaks: 'a torn tail is taken for damage, and a member does not start after a power cut',
    settings: focus(['crash', 'stall'], { members: 1, valueBytesMax: 8000, loadMs: 24_000, faultEveryMs: 300 }),
    needs: ({ config }) => config.quotaBackendBytes === 0,
    edits: [
      {
        file: 'store/storage/wal/open.js',
        from: 'metadata: log.metadata,',
        to: 'metadata: cut === null ? log.metadata : (() => { throw rot(tail, cut.reason); })(),',
      },
    ],
  },
  {
    name: 'wal-no-dir-sync',
    breaks: 'the folder is not synced after a create or rename, and a power cut removes the whole new segment',
    settings: focus(['crash-all']),
    edits: [
      { file: 'store/storage/wal/create.js', from: 'fsyncUpwards(disk, dir);', to: '' },
      { file: 'store/storage/wal/wal.js', from: 'next.syncDir();', to: '' },
    ],
  },
  {
    name: 'wal-sync-retry',
    breaks: 'a failed fsync counts as done, although the kernel has dropped the pages',
    settings: focus(['sync-error', 'crash'], { members: 1 }),
    edits: [
      {
        file: 'store/storage/wal/wal.js',
        from: '#onDone = (err, diskMs) => {',
        to: '#onDone = (_, diskMs) => { const err = null;',
      },
    ],
  },
  {
    name: 'backend-index-ahead',
    breaks: 'the applied index is durable before its data',
    settings: focus(['crash'], { faultEveryMs: 300 }),
    needs: ({ tuning }) => tuning.flushIntervalMs <= 20,
    edits: [
      {
        file: 'store/storage/backend/flush-batch.js',
        from: 'const batch = store.newBatch();',
        to: 'const batch = Object.assign(store.newBatch(), { ahead: store.newBatch() });',
      },
      {
        file: 'store/storage/backend/flush-batch.js',
        from: 'putCounters(batch, counters, before);',
        to: `putCounters(batch.ahead, counters, before);
             return batch.ahead.write({ sync: true }, (err) => err !== null ? cb(err) : batch.write({ sync: true }, cb));`,
      },
    ],
  },
  {
    name: 'backend-stale-index',
    breaks: "a snapshot's applied index is overwritten by the member's older one",
    settings: focus(['isolate']),
    needs: keepsShortLog,
    edits: [
      { file: 'store/storage/backend/stored-backend.js', from: 'this.#overlay.drop();', to: 'if (false) {' },
      {
        file: 'store/storage/backend/stored-backend.js',
        from: 'this.#hash = new StateHash(c.stateHash ?? UNKNOWN_HASH); if (this.#full) {',
        to: 'this.#hash = new StateHash(c.stateHash ?? UNKNOWN_HASH); } this.#flusher.applied(); if (this.#full) {',
      },
    ],
  },
  {
    name: 'backend-unsynced-flush',
    breaks: 'flushes are not synced: LevelDB may lose one log and keep the next',
    settings: focus(['crash'], { members: 1, loadMs: 16_000 }),
    edits: [UNSYNCED_FLUSH],
  },
  {
    name: 'backend-hole-ignored',
    breaks: 'the same, and missing flushes are ignored at the next open',
    settings: focus(['crash-all'], { faultEveryMs: 1500 }),
    edits: [
      UNSYNCED_FLUSH,
      { file: 'store/storage/backend/load.js', from: 'checkNumbers(counters, numbers);', to: '' },
    ],
  },
  {
    name: 'backend-deletion-forgotten',
    breaks: 'scans return stored rows that are deleted in the overlay',
    settings: focus([], { leaseHolders: 8, opsPerSecond: 20 }),
    needs: ({ tuning }) => tuning.flushIntervalMs >= 500,
    edits: [
      {
        file: 'store/storage/backend/cursor.js',
        from: 'if (order === 0)',
        to: 'if (order === 0 && over.value !== null)',
      },
    ],
  },
];
