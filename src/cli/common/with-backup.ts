/** Opens the backup that the flags of a command name, and reads which of its states they ask for. */
import { readFileSync } from 'node:fs';
import { findBadIdentity } from '../../base/env/backup/real-packer.js';
import { backupUrlError } from '../../base/store/backup-url.js';
import { causeOf } from '../../base/util/files/system-error.js';
import { identitiesIn } from '../../base/util/interfaces/packer.js';
import { parseZonedTime } from '../../base/util/text/iso-time.js';
import type { Target } from '../../store/embed/offline.js';
import { readCatalogs } from '../../store/embed/offline.js';
import { withEnv } from '../../tools/offline/env.js';
import type { OpenBackup } from '../../tools/offline/open-backup.js';
import { finish, listText } from '../../tools/offline/open-backup.js';
import { badArgs, Exit, Fail } from '../../tools/terminal/fail.js';
import type { Io } from '../../tools/terminal/io.js';
import type { Context } from './context.js';

/**
 * Gives `work` the histories at a URL, or the one that --history names.
 * @throws Fail if there is none
 */
export async function withBackup(
  { flags, io }: Context,
  url: string,
  work: (backup: OpenBackup) => Promise<void>,
): Promise<void> {
  const flaw = backupUrlError(url);
  if (flaw !== null) throw badArgs(`the URL of a backup ${flaw}`);
  const chosen = flags.changed('history') ? flags.string('history') : '';
  const keyFiles = new Set(flags.changed('identity') ? flags.strings('identity') : []);
  const identities = await Promise.all([...keyFiles].map((path) => readIdentities(path, io)));
  let warnedAt = Number.NEGATIVE_INFINITY;
  const onWait = (why: string): void => {
    if (performance.now() - warnedAt < 30_000) return;
    warnedAt = performance.now();
    io.err(`Warning: ${why}; trying again\n`);
  };
  await withEnv(async (env) => {
    const store = env.openObjects(url, { onWait, onWarning: (text) => io.err(`Warning: ${text}\n`) });
    try {
      const catalogs = await finish(readCatalogs(store, chosen));
      if (catalogs.length === 0) {
        const all = await finish(readCatalogs(store));
        if (all.length === 0) throw new Fail(Exit.ERROR, `${url} has no backup; give the --backup-url of the members`);
        throw new Fail(Exit.ERROR, `${url} has no history ${chosen}. It has:\n${listText(all)}`.trimEnd());
      }
      await work({ env, url, catalogs, archive: { store, packer: env.packer, identities: identities.flat() } });
    } finally {
      store.close();
    }
  });
}

/** Reads a file of age-keygen, or standard input for `-`. Its lines are never quoted in an error. */
async function readIdentities(path: string, io: Io): Promise<string[]> {
  let text: string;
  try {
    text = String(path === '-' ? await io.readAll() : readFileSync(path));
  } catch (err) {
    throw badArgs(`--identity must name a file with a secret key, and that file cannot be read: ${causeOf(err)}`);
  }
  const keys = identitiesIn(text);
  if (keys.length > 0 && (await findBadIdentity(keys)) < 0) return keys;
  throw badArgs(
    `--identity ${path} must have secret keys in the age format, which begin with AGE-SECRET-KEY-, and nothing else`,
  );
}

export function targetOf({ flags }: Context): Target {
  if (flags.changed('revision') && flags.changed('time')) throw badArgs('give --revision or --time, not both');
  if (flags.changed('time')) return { time: parseTime(flags.string('time')) };
  if (!flags.changed('revision')) return 'newest';
  if (flags.int('revision') < 1) throw badArgs('--revision must be 1 or more');
  return { revision: flags.int('revision') };
}

export function parseTime(text: string): number {
  const time = parseZonedTime(text);
  if (typeof time === 'string') throw badArgs(`--time ${time}`);
  return time;
}
