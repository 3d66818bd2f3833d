import type { FaultKind } from '../faults/kinds.js';
import type { Overrides, SimOptions } from '../options.js';
import type { Edit, Mutant } from './mutant.js';
import { focus, keepsShortLog } from './mutant.js';

/** Returns settings under which the last of these faults stay while progress is checked. */
function lasting(faultKinds: readonly FaultKind[], more: Overrides = {}): Overrides {
  return focus(faultKinds, { profile: 'swarm', progress: true, deadUrl: 'none', faultEveryMs: 1500, ...more });
}

/** Whether only the line limits replication. */
function hasWideWindow({ tuning }: SimOptions): boolean {
  return tuning.maxInflightMessages * tuning.maxAppendBytes >= 1 << 20;
}

const THIN = lasting(['thin-line'], { others: { 'bulk-writers': 1 } });
const READERS = { others: { 'slow-readers': 1 }, loadMs: 3000 };

const NO_HAND_OVER: Edit = {
  file: 'store/server/replication/placement/transfers.js',
  from: 'this.#maybeAttempt(this.#forDisk(disk));',
  to: ';',
};

/** Bugs that lose no data, and stop the cluster or a member on a slow line, a hanging disk or a silent host. */
export const PROGRESS_MUTANTS: readonly Mutant[] = [
  {
    name: 'peer-snapshot-awaited-for-ever',
    breaks: 'a member waits for the rest of a snapshot whose sender has vanished, and refuses all others',
    edits: [
      { file: 'store/peer/connection/inbound.js', from: '? SNAPSHOT_STALL_MS :', to: '? 1e9 :' },
      {
        file: 'store/server/replication/snapshots/snapshot-transfer.js',
        from: ' && from !== this.#raft.leader',
        to: '',
      },
    ],
    settings: lasting(['snapshot-cut'], { faultEveryMs: 2500 }),
    needs: keepsShortLog,
  },
  {
    name: 'peer-snapshot-to-first-url',
    breaks: 'a snapshot is sent to the first peer URL alone',
    edits: [
      {
        file: 'store/peer/hub.js',
        from: '{ to, addresses, source }',
        to: "{ to, addresses: [this.#links.get(to).urls[0].replace('http://', '')], source }",
      },
    ],
    settings: lasting(['isolate'], { deadUrl: 'refused' }),
    needs: keepsShortLog,
  },
  {
    name: 'peer-busy-line-taken-for-dead',
    breaks: 'a connection is closed because the answer to a ping waits behind a large frame',
    edits: [
      { file: 'store/peer/connection/inbound.js', from: 'this.#write(FrameType.Alive, null);', to: ';' },
      { file: 'store/peer/connection/link.js', from: 'message.kind === MessageKind.App ?', to: 'false ?' },
    ],
    settings: THIN,
    needs: (options) => hasWideWindow(options) && !options.mixedConfig && options.config.snapshotCount > 1000,
  },
  {
    name: 'peer-dial-ends-before-look-up',
    breaks: 'a dial is given up before a slow resolver has answered',
    edits: [{ file: 'store/peer/connection/dial.js', from: 'const DIAL_MS = 30_000;', to: 'const DIAL_MS = 1000;' }],
    settings: lasting(['slow-name']),
  },
  {
    name: 'server-log-cut-during-snapshot',
    breaks: 'the log is cut while a snapshot is sent, so that its receiver needs the next one',
    edits: [
      {
        file: 'store/server/replication/snapshots/snapshot-transfer.js',
        from: 'this.#kept.hold(to, this.#raft.appliedIndex);',
        to: '',
      },
    ],
    settings: THIN,
    needs: (options) => keepsShortLog(options) && hasWideWindow(options),
  },
  {
    name: 'server-read-index-last-attempt-only',
    breaks: 'the answer to a read index is dropped once it was asked for again',
    edits: [
      { file: 'store/server/replication/read-index.js', from: 'if (ctx > this.#ctx)', to: 'if (ctx !== this.#ctx)' },
    ],
    settings: lasting(['long-line']),
    needs: hasWideWindow,
  },
  {
    name: 'server-leads-without-disk',
    breaks: 'a leader whose disk hangs stays the leader',
    edits: [NO_HAND_OVER],
    settings: lasting(['disk-hang']),
  },
  {
    name: 'server-leases-age-without-disk',
    breaks: 'a leader whose disk hangs lets leases expire that it could not renew',
    edits: [
      NO_HAND_OVER,
      { file: 'store/server/requests/lease-expiry.js', from: 'this.#lessor.hold(id, this.#clock.now());', to: '' },
      { file: 'store/server/requests/lease-expiry.js', from: 'stallMs > STALL_TIMEOUTS * extendMs', to: 'false' },
    ],
    settings: lasting(['disk-hang'], { progress: false, loadMs: 20_000, opsPerSecond: 20, others: { renewers: 2 } }),
  },
  {
    name: 'server-learners-by-own-flag',
    breaks: 'each member judges a new learner by its own --max-learners',
    edits: [
      {
        file: 'store/server/state/conf-changes.js',
        from: 'membership.check(change, change.maxLearners)',
        to: 'membership.check(change, this.#maxLearners)',
      },
    ],
    settings: focus([], { mixedConfig: true, loadMs: 30_000, opsPerSecond: 5, others: { operators: 1 } }),
  },
  {
    name: 'server-promotion-refused-when-repeated',
    breaks: 'a promotion whose answer was lost is sent again, and its caller is told that the member is no learner',
    edits: [{ file: 'store/server/member/member.js', from: 'mayBeDone = !wasVoter;', to: '' }],
    settings: focus(['break'], { faultEveryMs: 40, loadMs: 30_000, opsPerSecond: 5, others: { operators: 1 } }),
    needs: ({ net, config }) => net.maxDelayUs >= 5000 && !config.strictReconfigCheck,
  },
  {
    name: 'mvcc-compaction-waits-for-readers',
    breaks: 'a compaction waits until no read is under way',
    edits: [
      {
        file: 'store/mvcc/read/scheduler.js',
        from: 'older.some((read) => !read.isPlanned)',
        to: 'this.#reads.size > 0',
      },
    ],
    settings: lasting([], READERS),
  },
  {
    name: 'mvcc-compaction-under-reader',
    breaks: 'a compaction deletes rows that a slow reader has yet to take',
    edits: [{ file: 'store/mvcc/read/row-source.js', from: 'this.view ?? space.backend', to: 'space.backend' }],
    settings: focus([], { ...READERS, loadMs: 8000 }),
  },
  {
    name: 'mvcc-read-waits-at-its-revision',
    breaks: 'a read that has waited for memory goes on at its old revision, which a compaction has passed',
    edits: [
      { file: 'store/mvcc/read/large-read.js', from: 'this.oldest = this.pin(); plan = yield*', to: 'plan = yield*' },
    ],
    settings: focus([], { members: 1, others: { listers: 1 } }),
    needs: ({ tuning }) => tuning.readMemoryBytes <= 100_000,
  },
];
