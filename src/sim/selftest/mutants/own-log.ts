import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const RAFT_LOG = 'store/raft/log.js';
const STALLS = focus(['stall'], { faultEveryMs: 400 });
const hasSmallBudget: Mutant['needs'] = ({ config }) => config.memoryBudget === 100_000;

/** Bugs of a member that applies entries before its own log has synced them. */
export const OWN_LOG_MUTANTS: readonly Mutant[] = [
  {
    name: 'ahead-flushes-the-store',
    breaks: "the store's files get entries that the member's own log lacks",
    settings: STALLS,
    edits: [{ file: 'store/server/start/storage.js', from: 'this.#wal === null', to: 'true' }],
  },
  {
    name: 'ahead-changes-the-members',
    breaks: "a change of members takes effect before the member's own log has it",
    settings: { ...STALLS, others: { operators: 1 } },
    edits: [{ file: RAFT_LOG, from: 'this.#applying < this.#stableCommit', to: 'true' }],
  },
  {
    name: 'ahead-without-a-bound',
    breaks: 'a member whose disk hangs goes on applying, whatever its memory budget is',
    settings: STALLS,
    needs: hasSmallBudget,
    edits: [{ file: RAFT_LOG, from: 'this.#aheadBytes < this.aheadBytesMax', to: 'true' }],
  },
  {
    name: 'ahead-trims-the-log',
    breaks: 'entries leave the memory before they can be read back from the disk',
    settings: STALLS,
    needs: hasSmallBudget,
    edits: [{ file: RAFT_LOG, from: 'index < this.appliedStable', to: 'index < this.#applied' }],
  },
];
