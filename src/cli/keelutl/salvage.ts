import { basename, dirname } from 'node:path';
import type { RealEnv } from '../../base/env/real-env.js';
import { readCheckpointBlocks } from '../../store/embed/offline.js';
import type { Salvage } from '../../store/mvcc/index.js';
import { salvage } from '../../store/mvcc/index.js';
import type { ReadOnlyStore } from '../../store/storage/backend/index.js';
import { BackendError, checkedCounters, readOnlyStore } from '../../store/storage/backend/index.js';
import type { Context } from '../common/context.js';
import { log } from './log.js';
import { withStoredRows } from './read-store.js';

/** Gives `work` what is intact in a damaged store, and then prints what is lost (`snapshot save --skip-damaged`). */
export function withSalvagedStore(
  env: RealEnv,
  context: Context,
  dataDir: string,
  work: (store: ReadOnlyStore) => Promise<void>,
): Promise<void> {
  const { io } = context;
  const damages = new Set<string>();
  const onDamage = (what: string): void => {
    if (!damages.has(what)) log(io, 'warn', 'found damage', { error: what });
    damages.add(what);
  };
  return withStoredRows(env, context, dataDir, onDamage, async (rows, dir) => {
    let counted: { index: number; term: number; rowCount: number } | null = null;
    try {
      counted = checkedCounters(rows);
    } catch (err) {
      if (!(err instanceof BackendError) || err.code === 'ERR_FORMAT') throw err;
      onDamage(err.message);
    }
    const applied = counted?.index ?? Number.POSITIVE_INFINITY;
    const saved = salvage(rows, readCheckpointBlocks(env.disk, dirname(dir), basename(dir), applied));
    const { index = 0, term = 0 } = counted ?? {};
    await work(readOnlyStore(saved.rows, { ...saved, index, term }, env.timers));
    const lines = lossesOf(saved);
    const missing = (counted?.rowCount ?? 0) - saved.foundRows;
    if (counted === null) lines.push('Rows may be missing that cannot be named: the store has lost count of them');
    else if (missing > 0) lines.push(`Rows that are missing from the store's files, named above or not: ${missing}`);
    io.out(lines.length === 0 ? 'Nothing was lost\n' : `${lines.join('\n')}\n`);
    io.err('The log was not read. If the member has crashed, its last second of writes may be missing.\n');
  });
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
