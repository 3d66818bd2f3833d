import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const TROUBLED = focus(['crash'], { backup: 'troubled', loadMs: 16_000, faultEveryMs: 3000, leaseHolders: 2 });

function edit(file: string, from: string, to: string): Mutant['edits'] {
  return [{ file: `store/server/backup/${file}.js`, from, to }];
}

/** A single member with few writes, so that no peer makes up for its crashes and its clock, and a seed is short. */
const ALONE = focus(['wall-jump', 'crash'], {
  backup: 'troubled',
  members: 1,
  loadMs: 16_000,
  opsPerSecond: 5,
  faultEveryMs: 3000,
});
const OFTEN = { ...ALONE, faultEveryMs: 1500 };
const CUTOFF = 'this.#parts.env.clock.wall() - config.backupRetentionMs';
const LAST_BEFORE_CUTOFF = `folder?.snapshots.findLast(({ file }) => file.time < ${CUTOFF})?.file.index ?? -1`;

export const BACKUP_MUTANTS: readonly Mutant[] = [
  {
    name: 'backup-failed-upload-counts',
    breaks: 'a file of the log whose upload failed is not written again',
    settings: TROUBLED,
    edits: edit('write/shipper', 'store.put(name, bytes, done)', 'store.put(name, bytes, () => done(null))'),
  },
  {
    name: 'backup-gap-without-snapshot',
    breaks: 'no snapshot follows a gap in the log, so that later writes cannot be restored',
    settings: TROUBLED,
    edits: edit(
      'write/writer',
      'afterSkip(this.#watermark.known, lastMissing)',
      '{ ...this.#watermark.known, shipped: lastMissing }',
    ),
  },
  {
    name: 'backup-snapshot-misnamed',
    breaks: 'a snapshot gets the name of the state before the flush',
    settings: { ...TROUBLED, opsPerSecond: 250 },
    edits: edit('write/snapshot-upload', 'moments.find(({ index }) => index === pin.index)', 'moments[0]'),
  },
  {
    name: 'backup-retention-too-eager',
    breaks: 'all before the newest snapshot is deleted, however recent it is',
    settings: TROUBLED,
    edits: edit('write/writer', 'ages.appliedBefore(config.backupRetentionMs)', 'ages.appliedBefore(0)'),
  },
  {
    name: 'backup-retention-cuts-log',
    breaks: 'files of the log just after the oldest snapshot are deleted',
    settings: TROUBLED,
    edits: edit('write/retention', 'base.index + 1', 'base.index + 100'),
  },
  {
    name: 'backup-retention-by-wall-clock',
    breaks: 'a clock that jumps ahead makes all snapshots old at once',
    settings: OFTEN,
    edits: edit('write/writer', 'ages.appliedBefore(config.backupRetentionMs)', `(${LAST_BEFORE_CUTOFF})`),
  },
  {
    name: 'backup-retention-waits-for-wall-clock',
    breaks: 'a snapshot that was written under a clock that was ahead stops retention for years',
    settings: OFTEN,
    edits: edit(
      'write/writer',
      'ages.appliedBefore(config.backupRetentionMs)',
      `Math.min(ages.appliedBefore(config.backupRetentionMs), ${LAST_BEFORE_CUTOFF})`,
    ),
  },
  {
    name: 'backup-export-overshoots',
    breaks: 'an export applies all entries that were applied together with its revision',
    settings: { ...TROUBLED, opsPerSecond: 250 },
    edits: edit('read/export', 'if (revision < limit)', 'if (true)'),
  },
  {
    name: 'backup-export-time-late',
    breaks: 'an export at a time includes the writes of the next two seconds',
    settings: TROUBLED,
    edits: edit('read/time-cut', 'record.time <= time ||', 'record.time <= time + 2000 ||'),
  },
  {
    name: 'backup-time-of-late-apply',
    breaks: 'writes that a member uploads after its restart get the time of that restart',
    settings: ALONE,
    edits: edit('write/clocks', 'Math.floor(notBefore + low)', 'Math.floor(appliedAt + low)'),
  },
  {
    name: 'backup-trusts-own-clock',
    breaks: 'writes get the time of a clock that no other clock agrees with',
    settings: ALONE,
    edits: edit('write/clocks', 'if (this.#distance(own) > PRECISION_MS)', 'if (false)'),
  },
  {
    name: 'backup-export-guesses-time',
    breaks: 'an export at a time leaves out the writes whose time is in doubt, and does not say so',
    settings: OFTEN,
    edits: edit('read/export', 'cut.checkRecords(at, log.end.index);', ''),
  },
  {
    name: 'backup-copied-files-share-history',
    breaks: 'a copy of the data directories is taken for the original after a reboot',
    settings: ALONE,
    edits: edit('ownership', "if (origin === 'copy')", 'if (false)'),
  },
  {
    name: 'backup-clone-ignores-pulse',
    breaks: 'a clone of the disks writes to the history of the running original',
    settings: ALONE,
    edits: edit('write/heartbeat', '++changes === 2) return true;', '++changes === 2) return false;'),
  },
  {
    name: 'backup-foreign-without-read-index',
    breaks: 'a member that is behind takes the files of its own cluster for those of a copy',
    // A leader is cut off while it lists the files, and its successor uploads more.
    settings: { ...TROUBLED, faultKinds: ['isolate'], faultEveryMs: 1500, opsPerSecond: 10, leaseHolders: 0 },
    edits: edit('write/maintenance', 'if (files.some(({ index }) => index > backend.appliedIndex))', 'if (false)'),
  },
  {
    name: 'backup-overwrites-its-pulse',
    breaks:
      'the heartbeat is one object that is written again and again, so the backup stops where overwrites are forbidden',
    settings: ALONE,
    edits: edit(
      'write/heartbeat',
      "heartbeatName(this.#history, countdown, env.crypto.randomBytes(4).toString('hex'))",
      'singleHeartbeatName(this.#history)',
    ),
  },
  {
    name: 'backup-one-denial-ends-checks',
    breaks: 'after one denied read all files count as intact, so retention deletes the last good snapshot',
    settings: { ...ALONE, faultKinds: ['wall-jump'], loadMs: 40_000 },
    edits: [
      ...edit('write/inspect', 'readAccess.denied();', 'this.wasDenied = true;'),
      ...edit('write/inspect', '*#readBack(file) {', "*#readBack(file) { if (this.wasDenied) return 'intact';"),
    ],
  },
];
