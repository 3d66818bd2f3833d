/** Mutants of --adaptive-compaction. Some give up history too soon, and the others let writes fail. */
import type { CompactionSituation } from '../scenarios/compaction.js';
import { drawnCompactionSituation } from '../scenarios/compaction.js';
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const COMPACTOR = 'store/server/maintenance/early-compactor.js';
const WRITES = 'store/server/maintenance/recent-writes.js';

function shownBy(situation: CompactionSituation): Pick<Mutant, 'settings' | 'needs'> {
  return {
    settings: focus([], { members: 1, loadMs: 1 }),
    needs: (options) => drawnCompactionSituation(options) === situation,
  };
}

export const COMPACTION_MUTANTS: readonly Mutant[] = [
  {
    name: 'compaction-ignores-age',
    breaks: 'a large delete is compacted while a fifth of the quota is free',
    ...shownBy('old history makes room early, and recent history stays'),
    edits: [{ file: WRITES, from: 'first.at <= this.#now - RECENT_MS && revision <= first.revision', to: 'true' }],
  },
  {
    name: 'compaction-unknown-age-is-old',
    breaks: 'a restart makes the newest history count as old',
    ...shownBy('a large delete stays in the history while writes have room'),
    edits: [{ file: WRITES, from: 'first.at <= this.#now - RECENT_MS &&', to: '' }],
  },
  {
    name: 'compaction-counts-earlier-puts',
    breaks: 'a delete is compacted to make room for a bulk load that has ended',
    ...shownBy('a large delete stays in the history while writes have room'),
    edits: [{ file: WRITES, from: 'Math.max(atRevision, atTime)', to: 'atTime' }],
  },
  {
    name: 'compaction-after-tombstones',
    breaks: 'the tombstones of a delete cause a compaction',
    ...shownBy('a delete alone compacts nothing, not even old history'),
    edits: [{ file: COMPACTOR, from: 'const { writtenBytes } = mvcc;', to: 'const writtenBytes = quota.size;' }],
  },
  {
    name: 'compaction-drops-too-much',
    breaks: 'an early compaction drops far more history than the writes need',
    ...shownBy('a steady writer never fails, and loses no more history than it needs'),
    edits: [{ file: COMPACTOR, from: 'SLACK_SHARE * limit', to: 'limit' }],
  },
  {
    name: 'compaction-ignores-refusal',
    breaks: 'a large put keeps failing after a delete has made room for it',
    ...shownBy('writes resume after a delete in a full store'),
    edits: [{ file: COMPACTOR, from: 'liveBytes + write.cost >= quota.limit', to: 'true' }],
  },
  {
    name: 'compaction-waits-for-puts',
    breaks: 'NOSPACE stays after a delete',
    ...shownBy('writes resume after a delete in a full store'),
    edits: [{ file: COMPACTOR, from: 'now >= this.#nextFullCheck', to: 'false' }],
  },
];
