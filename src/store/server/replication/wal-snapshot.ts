import type { WalSnapshot } from '../../../base/wire/index.js';
import type { ConfState } from '../../raft/index.js';

/** Makes the WAL's record of a snapshot: a replay starts there. Keel has no joint configurations. */
export function walSnapshot(meta: { index: number; term: number; confState: ConfState }): WalSnapshot {
  const { voters, learners } = meta.confState;
  return {
    index: meta.index,
    term: meta.term,
    confState: {
      voters: [...voters],
      learners: [...learners],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    },
  };
}
