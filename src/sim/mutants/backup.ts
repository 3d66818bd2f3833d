import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const TROUBLED = focus(['crash'], { backup: 'troubled', loadMs: 16_000, faultEveryMs: 3000, leaseHolders: 2 });

function edit(file: string, from: string, to: string): Mutant['edits'] {
  return [{ file: `store/server/backup/${file}.js`, from, to }];
}

export const BACKUP_MUTANTS: readonly Mutant[] = [
  {
    name: 'backup-failed-upload-counts',
    breaks: 'a file of the log whose upload failed is not written again',
    settings: TROUBLED,
    edits: edit('shipper', 'if (err === null) this.#uploaded(', 'this.#uploaded('),
  },
  {
    name: 'backup-gap-without-snapshot',
    breaks: 'no snapshot follows a gap in the log, so that later writes cannot be restored',
    settings: TROUBLED,
    edits: edit('shipper', 'isResumed: true, gapAt: index', 'isResumed: false'),
  },
  {
    name: 'backup-snapshot-misnamed',
    breaks: 'a snapshot gets the name of the state before the flush',
    settings: { ...TROUBLED, opsPerSecond: 250 },
    edits: edit('keeper', 'marks.find(({ index }) => index === pin.index)', 'marks[0]'),
  },
  {
    name: 'backup-retention-too-eager',
    breaks: 'all before the newest snapshot is deleted, however recent it is',
    settings: TROUBLED,
    edits: edit('retention', 'file.time > cutoff', 'false'),
  },
  {
    name: 'backup-retention-cuts-log',
    breaks: 'the file of the log that spans the oldest snapshot is deleted',
    settings: TROUBLED,
    edits: edit(
      'retention',
      'files.filter(({ index }) => index <= base.index)',
      'files.filter(({ first }) => first <= base.index)',
    ),
  },
  {
    name: 'backup-export-overshoots',
    breaks: 'an export applies all entries that were applied together with its revision',
    settings: { ...TROUBLED, opsPerSecond: 250 },
    edits: edit('export', 'isRevision(target) && revision >= target.revision', 'false'),
  },
  {
    name: 'backup-export-time-late',
    breaks: 'an export at a time includes the rest of the file that has that time',
    settings: TROUBLED,
    edits: edit('export', 'record.time > target.time', 'record.time > target.time + 2000'),
  },
];
