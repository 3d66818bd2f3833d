import { existsSync } from 'node:fs';
import type { RealEnv } from '../../base/env/real-env.js';
import type { OfflineRows } from '../../store/mvcc/index.js';
import { hashRows } from '../../store/mvcc/index.js';
import { BboltReader, FileRows } from '../../store/storage/bbolt/index.js';
import { done, withEnv } from '../../tools/offline/env.js';
import { withDatabaseFile } from '../../tools/offline/file.js';
import { Exit, Fail } from '../../tools/terminal/fail.js';
import type { Context } from '../common/context.js';
import { jsonObject } from '../common/printers/json.js';
import type { Output } from '../common/printers/output.js';
import { Printer } from '../common/printers/printer.js';
import { withReadOnlyStore } from './read-store.js';
import { isFolder } from './stopped-store.js';

interface Hash {
  readonly hash: number;
  readonly hashRevision: number;
  readonly compactRevision: number;
}

/** Runs `hashkv` on a snapshot, the database file of a stopped etcd member, or the data folder of a stopped Keel member. */
export async function runHashKv(context: Context, args: string[]): Promise<void> {
  const printer = new Printer(context.flags.string('write-out'), context.io);
  const path = args[0]!;
  if (!existsSync(path)) throw new Fail(Exit.ERROR, `stat ${path}: no such file or directory`);
  const revision = context.flags.int('rev');
  const hash = await withEnv((env) =>
    isFolder(path)
      ? withReadOnlyStore(env, context, path, (store) => hashOf(store, revision))
      : hashOfFile(env, path, revision),
  );
  printer.print(HASH, hash);
}

const HASH: Output<Hash> = {
  rows: ({ hash, hashRevision, compactRevision }) => ({
    header: ['hash', 'hash revision', 'compact revision'],
    rows: [[String(hash), String(hashRevision), String(compactRevision)]],
  }),
  fields: ({ hash, hashRevision, compactRevision }) => [
    ['Hash', hash],
    ['Hash revision', hashRevision],
    ['Compact revision', compactRevision],
  ],
  json: ({ hash, hashRevision, compactRevision }) =>
    jsonObject(Object.entries({ hash, hashRevision, compactRevision })),
};

function hashOfFile(env: RealEnv, path: string, revision: number): Promise<Hash> {
  return withDatabaseFile(path, (file) => {
    const reader = new BboltReader(file);
    reader.check();
    return hashOf(new FileRows(reader, env.timers), revision);
  });
}

async function hashOf(rows: OfflineRows, revision: number): Promise<Hash> {
  const result = await done<Hash | string>((cb) => hashRows(rows, revision, cb));
  if (result === 'compacted') throw new Fail(Exit.ERROR, 'mvcc: required revision has been compacted');
  if (result === 'future') throw new Fail(Exit.ERROR, 'mvcc: required revision is a future revision');
  return result as Hash;
}
