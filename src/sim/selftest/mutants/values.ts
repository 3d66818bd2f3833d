import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const VALUES = 'store/storage/backend/values';
/** The scenario at the end of each seed finds these, so the cluster's own run may be short. */
const IN_SCENARIO = focus([], { members: 1, loadMs: 500 });

export const VALUE_MUTANTS: readonly Mutant[] = [
  {
    name: 'values-slow-reader-keeps-all',
    breaks: 'a slow reader keeps value files that were written after it began, and the disk fills',
    settings: IN_SCENARIO,
    edits: [{ file: `${VALUES}/readers.js`, from: 'order >= since && order < until', to: 'order < until' }],
  },
  {
    name: 'values-copy-needs-room',
    breaks: 'a value file is copied whole, so that a compaction frees nothing on a nearly full disk',
    settings: IN_SCENARIO,
    edits: [{ file: `${VALUES}/collector.js`, from: 'if (bytesOf(values) <= room)', to: 'if (true)' }],
  },
  {
    name: 'values-defrag-keeps-deleted',
    breaks: 'a defragmentation leaves deleted values in files that are less than a third dead',
    settings: IN_SCENARIO,
    edits: [{ file: `${VALUES}/collector.js`, from: 'this.#doubted.add(number);', to: ';' }],
  },
  {
    name: 'values-defrag-skips-tables',
    breaks: "a defragmentation leaves deleted rows in LevelDB's last level",
    settings: IN_SCENARIO,
    edits: [{ file: 'store/storage/backend/reclaimer.js', from: 'purges.length > 0', to: 'false' }],
  },
  {
    name: 'values-all-files-open',
    breaks: 'every value file stays open, until the member has no file descriptor left',
    settings: IN_SCENARIO,
    edits: [{ file: `${VALUES}/open-files.js`, from: 'this.#open.size >= OPEN_FILES_MAX', to: 'false' }],
  },
  {
    name: 'values-file-for-each-start',
    breaks: 'the small value files of many restarts are never merged',
    settings: IN_SCENARIO,
    edits: [{ file: `${VALUES}/plan.js`, from: 'return planMerge(input);', to: 'return null;' }],
  },
  {
    name: 'values-freed-under-reader',
    breaks: 'a value file is removed while a reader still has pointers to it',
    settings: IN_SCENARIO,
    edits: [
      {
        file: `${VALUES}/value-folder.js`,
        from: 'this.readers.between(file.since, cut.until).length > 0',
        to: 'false',
      },
    ],
  },
  {
    name: 'values-freed-before-table',
    breaks: "values are freed while their new pointers are only in LevelDB's log, whose end may be lost",
    settings: IN_SCENARIO,
    edits: [
      {
        file: `${VALUES}/collector.js`,
        from: 'this.#db.compactRange(NOWHERE_GTE, NOWHERE_LT,',
        to: '((then) => this.#timers.defer(() => then(null)))(',
      },
    ],
  },
  {
    name: 'values-deleted-row-returns',
    breaks: 'a row that is deleted while its value is copied gets a new pointer',
    settings: IN_SCENARIO,
    edits: [{ file: `${VALUES}/value-store.js`, from: 'if (!deleted.has(value)) this.#point(', to: 'this.#point(' }],
  },
];
