import { basename, dirname } from 'node:path';
import type { RealEnv } from '../../base/env/real-env.js';
import type { OnDamage } from '../../base/leveldb/manifest.js';
import { AlarmMember, AlarmType } from '../../base/wire/index.js';
import { logFolder, markFile, readCheckpointBlocks, readNote } from '../../store/embed/offline.js';
import type { Salvage } from '../../store/mvcc/index.js';
import { salvage } from '../../store/mvcc/index.js';
import type { ReadOnlyStore, StoredRows } from '../../store/storage/backend/index.js';
import { BackendError, Bucket, checkedCounters, readOnlyStore } from '../../store/storage/backend/index.js';
import { provenLastIndex } from '../../store/storage/wal/index.js';
import type { Context } from '../common/context.js';
import { log } from './log.js';
import { withStoredRows } from './read-store.js';
import { hasDiverged } from './stopped-store.js';

const CANNOT_TELL_ROWS =
  'Cannot tell all that is lost: a part of the store cannot be read, so any key, lease, user or role may be missing or outdated';
const CANNOT_TELL_KEYS = 'Cannot tell whether the keys are right';

/**
 * Gives `work` what is intact in a damaged store, and then prints what is lost (`snapshot save --skip-damaged`). The store's own counters
 * cannot prove that nothing is lost: when its newest files are gone, older counters appear, and these agree with the remaining rows.
 */
export function withSalvagedStore(
  env: RealEnv,
  context: Context,
  dataDir: string,
  work: (store: ReadOnlyStore) => Promise<void>,
): Promise<void> {
  const { io } = context;
  const damages = new Set<string>();
  let hasUnreadRows = false;
  const onDamage: OnDamage = (what, mayHideRows) => {
    hasUnreadRows ||= mayHideRows;
    if (!damages.has(what)) log(io, 'warn', 'found damage', { error: what });
    damages.add(what);
  };
  return withStoredRows(env, context, dataDir, onDamage, async (rows, dir) => {
    let counted: { index: number; term: number; rowCount: number } | null = null;
    try {
      counted = checkedCounters(rows);
    } catch (err) {
      if (!(err instanceof BackendError) || err.code === 'ERR_FORMAT') throw err;
      onDamage(err.message, true);
    }
    const applied = counted?.index ?? Number.POSITIVE_INFINITY;
    const saved = salvage(rows, readCheckpointBlocks(env.disk, dirname(dir), basename(dir), applied));
    const { index = 0, term = 0 } = counted ?? {};
    await work(readOnlyStore(saved.rows, { ...saved, index, term }, env.timers));
    const lines = lossesOf(saved);
    const missing = counted === null ? 0 : counted.rowCount - saved.foundRows;
    if (missing > 0) lines.push(`Rows that are missing from the store's files, named above or not: ${missing}`);
    // The count proves nothing here, since a file that is lost may have replaced rows, or deleted as many as it has added.
    if (hasUnreadRows || missing < 0) lines.push(CANNOT_TELL_ROWS);
    if (counted !== null) lines.push(...lossesAtEnd(env, dataDir, index, saved.lastRevision));
    if (hasDiverged(env, dataDir)) lines.push(`${CANNOT_TELL_KEYS}: this member has diverged from the majority`);
    else if (hasCorruptAlarm(saved.rows)) lines.push(`${CANNOT_TELL_KEYS}: the alarm CORRUPT is raised`);
    io.out(lines.length === 0 ? 'Nothing was lost\n' : `${lines.join('\n')}\n`);
  });
}

/** The key of an alarm's row is the byte of its bucket, followed by the alarm. */
function hasCorruptAlarm(rows: StoredRows): boolean {
  const alarms = [...rows(Buffer.of(Bucket.alarm), Buffer.of(Bucket.alarm + 1))];
  return alarms.some(([key]) => AlarmMember.decode(key.subarray(1)).alarm === AlarmType.CORRUPT);
}

/** Compares the store's applied index with the end of the WAL. */
function lossesAtEnd({ disk }: RealEnv, dataDir: string, applied: number, revision: number): string[] {
  try {
    const dir = logFolder({ dataDir, walDir: readNote(disk, dataDir, 'wal.path') ?? '' });
    const last = provenLastIndex(disk, dir, markFile(dataDir));
    if (last <= applied) return [];
    return [
      `Lost any writes after revision ${revision}: the store ends at entry ${applied}, and the WAL at entry ${last}`,
    ];
  } catch (err) {
    return [`Cannot tell whether writes after revision ${revision} are lost: ${(err as Error).message}`];
  }
}

function lossesOf({ lostWrites, gaps, lostRows }: Salvage): string[] {
  const unknown = 'keys that were written then and are not named here may be missing, or have an older value';
  return [
    ...lostWrites.map(({ key, revision, isSuperseded }) => {
      if (key === null) return `Lost a write of revision ${revision}: ${unknown}`;
      const name = quoted(Buffer.from(key, 'latin1'));
      return isSuperseded
        ? `Lost an old value of ${name} (revision ${revision})`
        : `Lost key ${name} (revision ${revision})`;
    }),
    ...gaps.map(([from, to]) => `Lost revisions ${from} to ${to}: ${unknown}`),
    ...lostRows.map(({ bucket, key }) => `Lost row ${quoted(key)} of the table ${bucket}`),
  ];
}

/** Quotes a key for one line of a terminal. Bytes other than printable text are written as \xNN. */
function quoted(key: Buffer): string {
  const isText = Buffer.from(key.toString()).equals(key);
  const escaped = (bytes: Buffer): string => bytes.toString('hex').replace(/../g, '\\x$&');
  const text = key.toString(isText ? 'utf8' : 'latin1').replace(/["\\]/g, '\\$&');
  return `"${text.replace(isText ? /\p{C}/gu : /[^ -~]/g, (c) => escaped(Buffer.from(c, isText ? 'utf8' : 'latin1')))}"`;
}
