/** `keelutl backup restore-keys`: writes keys of an earlier state to a running cluster. */

import { accessSync, constants } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isoTime } from '../../base/util/text/iso-time.js';
import type { KeyValue } from '../../base/wire/index.js';
import type { KeelClient } from '../../client/index.js';
import { KeelError, Op } from '../../client/index.js';
import { writeIfUnchanged } from '../../tools/keys/guard.js';
import { isUnaskedRule, rangeOfPrefix } from '../../tools/keys/ranges.js';
import { keysOf, withState } from '../../tools/offline/backup-state.js';
import { badArgs, Exit, Fail } from '../../tools/terminal/fail.js';
import type { Io } from '../../tools/terminal/io.js';
import { keyOf } from '../../tools/terminal/raw-text.js';
import type { Context } from '../common/context.js';
import { errorText } from '../common/context.js';
import { applyEnv } from '../common/globals.js';
import { shownName } from '../common/printers/columns.js';
import { targetOf, withBackup } from '../common/with-backup.js';
import { CLUSTER_FLAGS } from './flags.js';

/** What happens to a key, with the words for it in the summary. */
const OUTCOMES = {
  create: 'created',
  overwrite: 'overwritten',
  same: 'unchanged',
  differs: 'kept with another value (--overwrite sets them back)',
  'lease-ended': 'left out because their lease has ended (--without-leases writes them)',
};
type Outcome = keyof typeof OUTCOMES;

interface Choices {
  readonly overwrites: boolean;
  readonly keepsLeases: boolean;
  readonly isDryRun: boolean;
}

const KEYS_AT_ONCE = 16;
const REST = 'the keys that were printed are written, and running the command again is safe';

export async function runRestoreKeys(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  if (!flags.changed('prefix')) throw badArgs("give the keys to restore as --prefix P, or --prefix '' for all keys");
  const target = targetOf(context);
  if (target === 'newest') throw badArgs('give the state to restore as --time T or --revision N');
  const conflict = applyEnv(flags, CLUSTER_FLAGS, io.env, []).find(({ level }) => level === 'fatal');
  if (conflict !== undefined) throw badArgs(`${conflict.variable} is set, and so is its flag; give only one of them`);
  const prefix = keyOf(flags.string('prefix'));
  const choices = {
    overwrites: flags.bool('overwrite'),
    keepsLeases: !flags.bool('without-leases'),
    isDryRun: flags.bool('dry-run'),
  };
  const keyIsPiped = flags.changed('identity') && flags.strings('identity').includes('-') && io.hidden === undefined;
  if (keyIsPiped && context.needsPassword) {
    throw badArgs('--identity - takes all of standard input; give the password as --password or ETCDCTL_PASSWORD');
  }
  await context.discover();
  await context.askCredentials();
  try {
    // The state may take minutes to build, so a wrong endpoint or password should show first.
    await context.client.get(Buffer.from(prefix || '\0', 'latin1'), { countOnly: true }).catch((err) => {
      throw new Fail(Exit.ERROR, `cannot read from the cluster at ${context.endpoints.join(',')}: ${errorText(err)}`);
    });
    const job = { io, target, folder: join(scratchFolder(io), 'keelutl-'), interrupted: REST };
    await withBackup(context, args[0]!, (backup) =>
      withState(backup, job, async (replica, { revision, time }) => {
        const counts = await restoreAll(context, keysBelow(replica, prefix), choices);
        const state = `revision ${revision} (${isoTime(time)})`;
        if (counts.size === 0) throw new Fail(Exit.ERROR, `${state} has no key with the prefix ${shownName(prefix)}`);
        const summary = Object.entries(OUTCOMES).flatMap(([outcome, words]) =>
          counts.has(outcome as Outcome) ? [`${counts.get(outcome as Outcome)} ${words}`] : [],
        );
        io.out(`${choices.isDryRun ? 'Dry run, nothing was written. ' : ''}Keys of ${state}: ${summary.join(', ')}\n`);
      }),
    );
  } finally {
    await context.close();
  }
}

function* keysBelow(replica: Parameters<typeof keysOf>[0], prefix: string): Generator<KeyValue> {
  for (const kv of keysOf(replica, rangeOfPrefix(prefix))) if (!isUnaskedRule(kv.key, prefix)) yield kv;
}

/** Returns the temporary folder, or the working directory if that is read-only. In the image, that directory is the data volume. */
function scratchFolder(io: Io): string {
  try {
    accessSync(tmpdir(), constants.W_OK);
  } catch (err) {
    // A folder that does not exist is more likely a typing mistake in TMPDIR, and is reported later.
    if ((err as NodeJS.ErrnoException).code === 'ENOENT') return tmpdir();
    io.err(`${tmpdir()} is read-only, so the old state is built in ${process.cwd()}; TMPDIR names another directory\n`);
    return process.cwd();
  }
  return tmpdir();
}

/** Prints a line for each key that is not as in the backup already. */
async function restoreAll({ client, flags, io }: Context, keys: Generator<KeyValue>, choices: Choices) {
  const counts = new Map<Outcome, number>();
  const failures: string[] = [];
  // The workers share the generator. One that leaves its loop ends it for all.
  const work = async (): Promise<void> => {
    for (const kv of keys) {
      const name = shownName(kv.key, { hex: flags.bool('hex') });
      try {
        const outcome = await restoreKey(client, kv, choices);
        counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
        if (outcome !== 'same') io.out(`${outcome} ${name}\n`);
      } catch (err) {
        failures.push(`cannot restore ${name}: ${errorText(err)}`);
        return;
      }
    }
  };
  await Promise.all(Array.from({ length: KEYS_AT_ONCE }, work));
  if (failures.length > 0) throw new Fail(Exit.ERROR, choices.isDryRun ? `${failures[0]}` : `${failures[0]}; ${REST}`);
  return counts;
}

/** Each key gets a transaction, and so a revision of its own, as Kubernetes expects. A write never undoes one that it has not seen. */
async function restoreKey(client: KeelClient, old: KeyValue, choices: Choices): Promise<Outcome> {
  const key = Buffer.from(old.key, 'latin1');
  const lease = choices.keepsLeases ? old.lease : 0n;
  const [current] = (await client.get(key)).kvs;
  if (current?.value.equals(old.value)) return 'same';
  if (current !== undefined && !choices.overwrites) return 'differs';
  if (current === undefined && lease !== 0n && (await client.lease.timeToLive(lease)).ttl < 0) return 'lease-ended';
  const outcome = current === undefined ? 'create' : 'overwrite';
  if (choices.isDryRun) return outcome;
  // A key that exists keeps its lease. The end of the old lease would otherwise delete it.
  const put = Op.put(key, old.value, current === undefined ? { lease } : { ignoreLease: true });
  try {
    const revision = await writeIfUnchanged(client, [{ key, modRevision: current?.modRevision ?? 0, op: put }]);
    return revision === null ? await restoreKey(client, old, choices) : outcome;
  } catch (err) {
    if (err instanceof KeelError && err.code === 'ERR_LEASE_NOT_FOUND') return 'lease-ended';
    throw err;
  }
}
