import { hasMemoryDrill } from '../checks/memory-drill.js';
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

/** A run that is as short as can be, since the drill at its end finds these bugs. */
const IN_DRILL = { settings: focus([], { members: 1, loadMs: 100 }), needs: hasMemoryDrill };

export const MEMORY_MUTANTS: readonly Mutant[] = [
  {
    name: 'memory-intake-never-crowded',
    breaks: 'a burst of writes is refused instead of slowed down',
    ...IN_DRILL,
    edits: [
      {
        file: 'store/server/maintenance/memory-keeper.js',
        from: 'this.#parts.proposals.pendingBytes >= bytesMax * this.#scale',
        to: 'false',
      },
    ],
  },
  {
    name: 'memory-proposals-unbounded',
    breaks: 'pending writes ignore the memory budget',
    ...IN_DRILL,
    edits: [
      {
        file: 'store/server/member/assemble.js',
        from: 'Math.min(tuning.maxPendingBytes, shares.proposals)',
        to: 'tuning.maxPendingBytes',
      },
    ],
  },
  {
    name: 'memory-reads-unbounded',
    breaks: 'reads ignore the memory budget',
    ...IN_DRILL,
    edits: [
      {
        file: 'store/server/member/open.js',
        from: 'Math.min(tuning.readMemoryBytes, shares.reads)',
        to: 'tuning.readMemoryBytes',
      },
    ],
  },
  {
    name: 'h2-unread-stream-stops-streams',
    breaks: 'a watch that is not read stops the lease renewals on its connection',
    ...IN_DRILL,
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
    ...IN_DRILL,
    edits: [{ file: 'base/h2/stream.js', from: 'if (this.isUnary) this.connection', to: 'this.connection' }],
  },
  {
    name: 'lease-renewals-one-at-a-time',
    breaks: 'a stream renews one lease for each round trip between members',
    ...IN_DRILL,
    edits: [{ file: 'store/rpc/keep-alive.js', from: 'RENEWALS_MAX = 2048', to: 'RENEWALS_MAX = 1' }],
  },
];
