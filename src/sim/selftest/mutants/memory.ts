import { hasMemoryScenario } from '../scenarios/memory.js';
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

/** A run that is as short as can be, since the scenario at its end finds these bugs. */
const IN_SCENARIO = { settings: focus([], { members: 1, loadMs: 100 }), needs: hasMemoryScenario };

/** Makes an apply read all rows for the parts of a response that have this field. */
function readsAtApply(field: string): Mutant['edits'] {
  const rows = `const { mains, subs, count: found } = space.index.range(req.key, req.rangeEnd || undefined, revision, 0);
    const kvs = mains.map((main, i) => space.row(main, subs[i]));`;
  const from = 'const result = readKey(';
  const to = `if ('${field}' in holder) { ${rows} return fillIn(holder, { kvs, more: false, count: found }); } ${from}`;
  return [{ file: 'store/mvcc/response-rows.js', from, to }];
}

export const MEMORY_MUTANTS: readonly Mutant[] = [
  {
    name: 'memory-admission-never-waits',
    breaks: 'a burst of writes is refused instead of slowed down',
    ...IN_SCENARIO,
    edits: [
      {
        file: 'base/memory/budget.js',
        from: 'this.#user.pendingWriteBytes() >= this.admission.bytesMax() * this.scale',
        to: 'false',
      },
    ],
  },
  {
    name: 'memory-proposals-unbounded',
    breaks: 'pending writes ignore the memory budget',
    ...IN_SCENARIO,
    edits: [
      {
        file: 'store/server/member/assemble.js',
        from: 'Math.min(tuning.maxPendingBytes, pools.requests)',
        to: 'tuning.maxPendingBytes',
      },
    ],
  },
  {
    name: 'memory-reads-unbounded',
    breaks: 'reads ignore the memory budget',
    ...IN_SCENARIO,
    edits: [
      {
        file: 'store/server/member/store-sizes.js',
        from: 'readMemoryBytes: Math.min(tuning.readMemoryBytes, pools.responses)',
        to: 'readMemoryBytes: tuning.readMemoryBytes',
      },
    ],
  },
  {
    name: 'h2-unread-stream-stops-streams',
    breaks: 'a watch that is not read stops the lease renewals on its connection',
    ...IN_SCENARIO,
    edits: [
      {
        file: 'base/h2/connection.js',
        from: 'Math.min(streamPendingBytesMax, connectionPendingBytesMax / this.streams.size)',
        to: '-1',
      },
    ],
  },
  {
    name: 'h2-unread-stream-stops-calls',
    breaks: 'a watch that is not read holds up the unary calls on its connection',
    ...IN_SCENARIO,
    edits: [{ file: 'base/h2/stream.js', from: 'if (this.isUnary) this.connection', to: 'this.connection' }],
  },
  {
    name: 'lease-renewals-one-at-a-time',
    breaks: 'a stream renews one lease for each round trip between members',
    ...IN_SCENARIO,
    edits: [{ file: 'store/rpc/services/keep-alive.js', from: 'RENEWALS_MAX = 2048', to: 'RENEWALS_MAX = 1' }],
  },
  {
    name: 'memory-apply-reads-ranges',
    breaks: 'applying a transaction that writes and lists reads all rows at once',
    ...IN_SCENARIO,
    edits: readsAtApply('kvs'),
  },
  {
    name: 'memory-apply-reads-deleted-rows',
    breaks: 'applying a delete reads all previous values at once',
    ...IN_SCENARIO,
    edits: readsAtApply('prevKvs'),
  },
  {
    name: 'memory-event-log-uncounted',
    breaks: 'the recent events keep their previous values without counting them',
    ...IN_SCENARIO,
    edits: [{ file: 'store/mvcc/watch/event-log.js', from: 'this.#bytes > bytesMax', to: 'false' }],
  },
  {
    name: 'memory-event-copied-for-each-watcher',
    breaks: 'each watcher gets a copy of a large event',
    ...IN_SCENARIO,
    edits: [
      {
        file: 'store/rpc/streaming/watch-sender.js',
        from: 'COPIES_BYTES_MAX = 4 << 20',
        to: 'COPIES_BYTES_MAX = Infinity',
      },
      {
        file: 'store/rpc/streaming/watch-sender.js',
        from: 'PART_BYTES_MIN = 4 << 10',
        to: 'PART_BYTES_MIN = Infinity',
      },
    ],
  },
  {
    name: 'memory-large-revision-recorded',
    breaks: 'a transaction keeps the events of all its changes, however many they are',
    ...IN_SCENARIO,
    edits: [{ file: 'store/mvcc/watch/change-list.js', from: 'this.#bytes > this.#bytesMax', to: 'false' }],
  },
  {
    name: 'memory-catch-up-holds-large-revision',
    breaks: 'a watcher that catches up reads all previous values of a large revision at once',
    ...IN_SCENARIO,
    edits: [{ file: 'store/mvcc/watch/catch-up.js', from: 'bytes > this.#responseLimits.bytes', to: 'false' }],
  },
  {
    name: 'memory-frozen-lists-keep-their-chunks',
    breaks: 'a list waits for clients that have stopped reading their lists',
    ...IN_SCENARIO,
    edits: [
      { file: 'store/rpc/streaming/chunked-response.js', from: 'const HOLD_MS = 50;', to: 'const HOLD_MS = 1e6;' },
    ],
  },
];
