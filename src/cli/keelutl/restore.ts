import type { RealEnv } from '../../base/env/real-env.js';
import { parseUrl } from '../../base/go/url.js';
import { hex } from '../../base/util/bytes/hex.js';
import { canonicalUrl } from '../../base/util/net/addresses.js';
import { logFolder, storeFolder } from '../../store/embed/offline.js';
import { memberDefaults } from '../../store/embed/start-options.js';
import type { InitialMember, Restored, RestoreOptions } from '../../store/server/index.js';
import { asListed, beginRestore, restoreMember } from '../../store/server/index.js';
import type { RandomRead } from '../../store/storage/bbolt/index.js';
import { BboltError, BboltReader } from '../../store/storage/bbolt/index.js';
import { done, withEnv } from '../../tools/offline/env.js';
import type { DatabaseFile } from '../../tools/offline/file.js';
import { HashedFile, mustMatch, withDatabaseFile } from '../../tools/offline/file.js';
import { badArgs, Exit, Fail } from '../../tools/terminal/fail.js';
import { formatBytes } from '../../tools/terminal/format-bytes.js';
import { Progress } from '../../tools/terminal/progress.js';
import type { Context } from '../common/context.js';
import { log } from './log.js';

const SKIPPED = 'skipped revisions, so that clients that have seen lost writes read everything again';

/** Runs `snapshot restore`. Reads and verifies the whole file before it writes any row. */
export async function runRestore(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const path = args[0]!;
  const bump = flags.changed('bump-revision') ? flags.int('bump-revision') : undefined;
  if (Boolean(bump) !== flags.bool('mark-compacted')) throw badArgs('--mark-compacted required if --revision-bump > 0');
  await withEnv(async (env) => {
    const options = await restoreOptions(env, context, bump);
    const { dataDir, walDir } = options;
    const takeBack = beginRestore(env, dataDir, walDir);
    const where = {
      path,
      'wal-dir': logFolder(options),
      'data-dir': dataDir,
      'snap-dir': storeFolder(dataDir),
      'initial-memory-map-size': flags.int('initial-memory-map-size'),
    };
    log(io, 'info', 'restoring snapshot', where);
    const progress = new Progress(io);
    let hasWritten = false;
    try {
      const onProgress: RestoreOptions['onProgress'] = (step, bytes, total) => {
        hasWritten = step === 'write';
        progress.show(step === 'check' ? 'Checking' : 'Restoring', bytes, total, formatBytes);
      };
      const restored = await withDatabaseFile(path, (file) => {
        if (file.bytes === 0) throw new BboltError('ERR_FORMAT', `seek ${path}: invalid argument`);
        if (flags.bool('skip-hash-check')) return restore(env, { ...options, onProgress }, file);
        return restoreIfHashMatches(env, { ...options, onProgress }, file, progress);
      });
      progress.clear();
      for (const bucket of restored.skipped) log(io, 'warn', "skipped a bucket that is not etcd's", { bucket });
      if (bump !== 0) log(io, 'info', bump ? 'marked revision compacted' : SKIPPED, { revision: restored.revision });
      for (const member of restored.members) {
        log(io, 'info', 'added member', {
          'cluster-id': hex(restored.clusterId),
          'local-member-id': '0',
          'added-peer-id': hex(member.id),
          'added-peer-peer-urls': member.peerUrls,
        });
      }
      log(io, 'info', 'restored snapshot', where);
    } catch (err) {
      if (!hasWritten) takeBack();
      throw err;
    } finally {
      progress.clear();
    }
  });
}

async function restoreOptions(
  env: RealEnv,
  { flags }: Context,
  bumpRevision: number | undefined,
): Promise<RestoreOptions> {
  const name = flags.string('name');
  const text = flags.string('initial-cluster');
  const initialCluster = cluster(text);
  const given = urls(flags.string('initial-advertise-peer-urls').split(','));
  const { advertisePeerUrls } = await new Promise<Pick<RestoreOptions, 'advertisePeerUrls'>>((resolve, reject) =>
    asListed(
      env.net,
      { name, initialCluster, advertisePeerUrls: given },
      (listed, unresolved) =>
        unresolved === null ? resolve(listed) : reject(new Fail(Exit.ERROR, unresolved.message)),
      env,
    ),
  );
  mustAgree(name, initialCluster, advertisePeerUrls, text);
  return {
    dataDir: flags.string('data-dir') || memberDefaults(name).dataDir,
    walDir: flags.string('wal-dir'),
    name,
    initialCluster,
    initialClusterToken: flags.string('initial-cluster-token'),
    advertisePeerUrls,
    bumpRevision,
  };
}

function cluster(text: string): InitialMember[] {
  const members = new Map<string, string[]>();
  for (const part of text.split(',').filter((p) => p.trim() !== '')) {
    const eq = part.indexOf('=');
    const name = eq < 0 ? part : part.slice(0, eq);
    const [url] = urls([eq < 0 ? '' : part.slice(eq + 1)]);
    members.set(name, [...(members.get(name) ?? []), url!]);
  }
  return [...members].map(([name, peerUrls]) => ({ name, peerUrls }));
}

function urls(list: readonly string[]): string[] {
  return list.map((url) => {
    try {
      return parseUrl(url);
    } catch (err) {
      throw new Fail(Exit.ERROR, (err as Error).message);
    }
  });
}

/** Checks that name, cluster and URLs are consistent, with etcdutl's errors. */
function mustAgree(name: string, members: readonly InitialMember[], advertised: readonly string[], text: string): void {
  const own = members.find((member) => member.name === name);
  if (own === undefined) {
    throw new Fail(Exit.ERROR, `couldn't find local name "${name}" in the initial cluster configuration`);
  }
  const all = members.flatMap((member) => member.peerUrls.map((url) => canonicalUrl(url)));
  if (new Set(all).size < all.length) throw new Fail(Exit.ERROR, `initial cluster ${text} has duplicate url`);
  const ours = [...own.peerUrls].sort();
  const theirs = [...advertised].sort();
  const at = ours.findIndex((url, i) => url !== theirs[i]);
  if (at < 0 && ours.length === theirs.length) return;
  const flags = `--initial-advertise-peer-urls=${advertised.join(',')}`;
  const missing = ours.find((url) => !theirs.includes(url));
  const resolved = `(resolved urls: "${theirs[Math.max(at, 0)] ?? ''}" != "${ours[Math.max(at, 0)] ?? ''}")`;
  const complaint =
    missing === undefined
      ? `--initial-cluster must include ${name}=${theirs.find((url) => !ours.includes(url))} given ${flags}`
      : `--initial-cluster has ${name}=${missing} but missing from ${flags} ${resolved}`;
  throw new Fail(Exit.ERROR, complaint);
}

function restore(env: RealEnv, options: RestoreOptions, file: RandomRead): Promise<Restored> {
  return done<Restored>((cb) => restoreMember(env, options, new BboltReader(file), cb));
}

async function restoreIfHashMatches(
  env: RealEnv,
  options: RestoreOptions,
  file: DatabaseFile,
  progress: Progress,
): Promise<Restored> {
  if (!file.hasTrailer) throw new BboltError('ERR_FORMAT', 'snapshot missing hash but --skip-hash-check=false');
  const hashed = new HashedFile(file);
  const verify = (): void => mustMatch(hashed, progress);
  try {
    return await restore(env, { ...options, onChecked: verify }, hashed);
  } catch (err) {
    // A wrong hash explains whatever else is wrong with the file.
    verify();
    throw err;
  }
}
