import { compareVersions, STORAGE_VERSION, storageVersionOf } from '../../base/release/versions.js';
import { Bucket } from '../../store/storage/backend/index.js';
import { withEnv } from '../../tools/offline/env.js';
import { badArgs, Exit, Fail } from '../../tools/terminal/fail.js';
import type { Context } from '../common/context.js';
import { FlagError } from '../common/flags.js';
import { log } from './log.js';
import { withReadOnlyStore } from './read-store.js';

/**
 * Runs `migrate`. A data folder has the same format at every version, and its storage version follows the cluster's, which
 * only the log can lower. So this checks that the folder is ready for the target, and changes nothing.
 */
export async function runMigrate(context: Context): Promise<void> {
  const { flags, io } = context;
  const missing = ['data-dir', 'target-version'].filter((name) => !flags.changed(name));
  if (missing.length > 0) {
    throw new FlagError(`required flag(s) ${missing.map((name) => `"${name}"`).join(', ')} not set`);
  }
  const target = flags.string('target-version');
  const parts = /^(\d+)\.(\d+)$/.exec(target);
  if (parts === null) throw badArgs(`wrong target version format, expected "X.Y", got ${JSON.stringify(target)}`);
  if (Number(parts[1]) !== 3 || Number(parts[2]) < 5) {
    throw badArgs(`target version ${JSON.stringify(target)} not supported. Minimal "3.5"`);
  }
  const decided = await withEnv((env) =>
    withReadOnlyStore(env, context, flags.string('data-dir'), async (backend) =>
      backend.get(Bucket.cluster, Buffer.from('clusterVersion')),
    ),
  );
  if (compareVersions(target, STORAGE_VERSION) > 0) {
    throw new Fail(Exit.ERROR, `cannot create migration plan: version "${target}.0" is not supported`);
  }
  const current = storageVersionOf(decided?.toString() ?? null).slice(0, -2);
  if (compareVersions(target, current) < 0) {
    throw new Fail(
      Exit.BAD_FEATURE,
      `the storage version is the cluster's, ${current}; lower it while the members run ("keelctl downgrade enable"). To move to an etcd ${target}, then use "keelutl snapshot save" and restore the file there`,
    );
  }
  log(io, 'info', 'storage version up-to-date', { 'storage-version': current });
}
