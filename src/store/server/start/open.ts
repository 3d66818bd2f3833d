import type { Env } from '../../../base/util/env.js';
import { hex } from '../../../base/util/hex.js';
import type { Task } from '../../../base/util/task.js';
import { runTask } from '../../../base/util/task.js';
import { compareVersions, ETCD_VERSION } from '../../../base/util/versions.js';
import { entryWire } from '../../../base/wire/index.js';
import type { TokenProvider } from '../../auth/index.js';
import { makeTokens } from '../../auth/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { BackendError, openBackend } from '../../storage/backend/index.js';
import type { WalOpened, WalOptions, WalPoint } from '../../storage/wal/index.js';
import { Wal, WalError } from '../../storage/wal/index.js';
import type { MemberConfig } from '../config.js';
import { ConfigError, validate } from '../config.js';
import { logFolder, markFile } from '../data-dir/paths.js';
import type { Member } from '../member/member.js';
import { openParts } from '../member/open.js';
import { memoryShares } from '../memory-shares.js';
import { readClusterVersion } from '../state/cluster-version.js';
import { loadMembers } from '../state/load.js';
import { asListed, bootstrapNew } from './bootstrap.js';
import { forceNewCluster } from './force-new-cluster.js';
import { followsAnother, hasOtherVoters } from './has-peers.js';
import { importEtcdData, needsImport, wasImported } from './import/index.js';
import { joinExisting, refuseWipedMember } from './join.js';
import { checkLogFolder, noteLogFolder } from './log-folder.js';
import { explainReadOnly, makeMemberFolder, refuseForeignFolder, refuseUnfinishedRestore } from './member-folder.js';
import { keepsPeerUrl, mustBeOwnName } from './own-name.js';
import { Rejoin } from './rejoin.js';
import type { Attempt } from './repair.js';
import { mayReplaceLog, openRepairing, replayFrom } from './repair.js';

type OpenCallback = (err: Error | null, member: Member | null) => void;

interface Start {
  readonly attempt: Attempt;
  readonly peerAddresses: readonly string[];
}

interface Opened {
  readonly backend: StoredBackend;
  readonly log: WalOpened<Wal>;
}

/**
 * Opens or creates a member's folder, and makes the member. `Member.start` must be called to start its timers. On an error,
 * closes everything that was opened.
 *
 *   <data-dir>/member/wal    the log (etcd's format), unless --wal-dir names another folder
 *   <data-dir>/member/keel   the backend; its lock is the member's lock, and is taken first
 *
 * @param peerAddresses where an empty member with --auto-rejoin listens until it has an id, as host:port
 */
export function openMember(
  env: Env,
  config: MemberConfig,
  cb: OpenCallback,
  peerAddresses: readonly string[] = [],
): void {
  let tokens: TokenProvider;
  try {
    validate(config);
    tokens = makeTokens(config.authToken, config.authTokenTtlMs, env);
    if (needsImport(env.disk, config)) {
      const open = (): void => openMember(env, config, cb, peerAddresses);
      return importEtcdData(env, config, (err) => (err === null ? open() : cb(err, null)));
    }
    refuseForeignFolder(env.disk, config.dataDir);
    refuseUnfinishedRestore(env.disk, config);
    checkLogFolder(env.disk, config);
    makeMemberFolder(env.disk, config.dataDir);
  } catch (err) {
    env.timers.defer(() => cb(explainReadOnly(err as Error, config), null));
    return;
  }
  openRepairing(
    env,
    config,
    (attempt, done) => openFolder(env, config, tokens, { attempt, peerAddresses }, done),
    (err, member) => cb(err && explainReadOnly(err, config), member),
  );
}

function openFolder(env: Env, config: MemberConfig, tokens: TokenProvider, start: Start, cb: OpenCallback): void {
  const { attempt } = start;
  const { tuning } = config;
  const { flushIntervalMs: flushMs, largeRowBytes, valueFileBytes } = tuning;
  const shares = memoryShares(config.memoryBudget);
  const sizes = { flushBytes: Math.min(tuning.flushBytes, shares.flush), overlayBytesMax: shares.overlay };
  const options = { ...sizes, flushMs, largeRowBytes, valueFileBytes, replayFrom: replayFrom(env.disk, config) };
  openBackend(env, `${config.dataDir}/member/keel`, options, (err, backend) => {
    if (err !== null || backend === null) return cb(err, null);
    const fail = (error: Error): void => backend.close(() => cb(error, null));
    attempt.others = hasOtherVoters(backend.confState, backend.owner?.memberId);
    attempt.applied = backend.appliedIndex;
    if (attempt.isNoted) return fail(new Error('damage was noted while the member ran'));
    const open = (known: MemberConfig): void => {
      try {
        openLog(env, known, start, backend, (logError, opened) => {
          if (logError !== null || opened === null) return fail(logError ?? new Error('no log'));
          runTask(assemble(env, config, tokens, opened), (assembleError, member) => {
            if (assembleError === null) return cb(null, member);
            opened.log.wal.close(() => fail(assembleError));
          });
        });
      } catch (error) {
        fail(error as Error);
      }
    };
    // Only the empty folder of a new cluster needs the initial cluster.
    if (backend.appliedIndex > 0 || config.initialClusterState !== 'new') return open(config);
    const listed = (known: MemberConfig, unresolved: Error | null): void =>
      unresolved === null || Wal.exists(env.disk, logFolder(config)) ? open(known) : fail(unresolved);
    asListed(env.net, config, listed, env);
  });
}

function openLog(
  env: Env,
  config: MemberConfig,
  { attempt, peerAddresses }: Start,
  backend: StoredBackend,
  cb: (err: Error | null, opened: Opened | null) => void,
): void {
  const dir = logFolder(config);
  const log = Wal.exists(env.disk, dir)
    ? reopenLog(env, config, backend, dir)
    : replaceLog(env, config, attempt, backend);
  if (log !== null) {
    const isEmpty = log.hardState === null && log.entries.length === 0 && backend.appliedIndex === 0;
    if (isEmpty && config.initialClusterState === 'new') {
      // A member that has rejoined keeps --initial-cluster-state=new, and its log is empty until the leader fills it.
      const hasJoined = config.autoRejoin && log.metadata.nodeId !== bootstrapNew(config).memberId;
      if (!hasJoined) return writeBootstrap(config, backend, log, cb);
    }
    if (!config.forceNewCluster) return cb(null, { backend, log });
    return forceNewCluster(env, backend, log, config.advertisePeerUrls, (err, alone) => {
      if (alone !== null) cb(null, { backend, log: alone });
      else log.wal.close(() => cb(err, null));
    });
  }
  if (backend.appliedIndex > 0) {
    const what = `${dir} is missing, but the store beside it is at index ${backend.appliedIndex}`;
    throw new ConfigError(`${what}; put it back, or save what the store holds (keelutl snapshot save --data-dir)`);
  }
  if (config.autoRejoin) {
    // Wrong flags are reported before the wait.
    if (config.initialClusterState === 'new') bootstrapNew(config);
    return new Rejoin(env, config, (err, place) => {
      if (place === null) return cb(err, null);
      try {
        const made = createLog(env, config, backend, dir, { nodeId: place.nodeId, clusterId: place.clusterId });
        if (place.foundingTerm === null) cb(null, { backend, log: made });
        else writeBootstrap(config, backend, made, cb, place.foundingTerm);
      } catch (error) {
        cb(error as Error, null);
      }
    }).start(peerAddresses);
  }
  if (config.initialClusterState === 'new') {
    const { memberId, clusterId } = bootstrapNew(config);
    return refuseWipedMember(env, config, memberId, (reborn) => {
      if (reborn !== null) return cb(reborn, null);
      try {
        const made = createLog(env, config, backend, dir, { nodeId: memberId, clusterId });
        writeBootstrap(config, backend, made, cb);
      } catch (error) {
        cb(error as Error, null);
      }
    });
  }
  joinExisting(env, config, (err, identity) => {
    if (err !== null || identity === null) return cb(err, null);
    try {
      cb(null, { backend, log: createLog(env, config, backend, dir, identity) });
    } catch (error) {
      cb(error as Error, null);
    }
  });
}

function walOptions(config: MemberConfig): WalOptions {
  const { walSegmentBytes: segmentBytes } = config.tuning;
  return {
    segmentBytes,
    maxWals: config.maxWals,
    keepEntries: config.snapshotCatchUpEntries,
    keepBytes: memoryShares(config.memoryBudget).logForFollowers,
    markFile: markFile(config.dataDir),
  };
}

function createLog(
  env: Env,
  config: MemberConfig,
  backend: StoredBackend,
  dir: string,
  identity: { nodeId: bigint; clusterId: bigint },
): WalOpened<Wal> {
  const wal = Wal.create(env.disk, dir, identity, walOptions(config));
  backend.adopt({ memberId: identity.nodeId, clusterId: identity.clusterId });
  return {
    wal,
    metadata: identity,
    hardState: null,
    entries: [],
    older: [],
    snapshots: [],
    cut: null,
    uncertain: false,
  };
}

/**
 * Replaces a missing log by a new one that starts after the store's state, with the vote withheld.
 * @returns null if this folder never had a log
 */
function replaceLog(env: Env, config: MemberConfig, attempt: Attempt, backend: StoredBackend): WalOpened<Wal> | null {
  const dir = logFolder(config);
  const promise = Wal.promise(env.disk, dir, markFile(config.dataDir));
  if (promise === null) return null;
  if (!mayReplaceLog(env.disk, config, attempt))
    throw new WalError('ERR_WAL_MISSING', 'the log is gone (is its disk mounted?)', dir);
  mustOwn(backend, promise.metadata, dir);
  const from = { index: backend.appliedIndex, term: backend.appliedTerm };
  const log = Wal.replace(env.disk, dir, from, walOptions(config));
  env.log.warn('started a new log in place of a missing one', {
    'applied-index': from.index,
    term: log.hardState?.term ?? 0,
  });
  return log;
}

/** @throws ConfigError if log and store belong to different members */
function mustOwn(backend: StoredBackend, { nodeId, clusterId }: WalOpened<Wal>['metadata'], dir: string): void {
  const { owner } = backend;
  if (owner === undefined) {
    backend.adopt({ memberId: nodeId, clusterId });
  } else if (owner.memberId !== nodeId || owner.clusterId !== clusterId) {
    throw new ConfigError(
      `${dir} belongs to member ${hex(nodeId)} of cluster ${hex(clusterId)}, the store beside it to member ${hex(owner.memberId)} of cluster ${hex(owner.clusterId)}`,
    );
  }
}

function reopenLog(env: Env, config: MemberConfig, backend: StoredBackend, dir: string): WalOpened<Wal> {
  const from = { index: backend.appliedIndex, term: backend.appliedTerm };
  const marked = Wal.promise(env.disk, dir, markFile(config.dataDir)) !== null;
  const log = openBehind(env, config, dir, from);
  mustOwn(backend, log.metadata, dir);
  // An intact log needs no mark: Wal.open has written a new one.
  if (!marked && log.hardState !== null) env.log.warn('there was no readable mark beside the write-ahead log', { dir });
  env.log.info('opened the write-ahead log', {
    'applied-index': backend.appliedIndex,
    entries: log.entries.length,
    'last-index': log.entries.at(-1)?.index ?? backend.appliedIndex,
    'commit-index': log.hardState?.commit ?? 0,
    term: log.hardState?.term ?? 0,
  });
  if (log.cut !== null) {
    env.log.warn('cut a torn tail off the write-ahead log', {
      file: log.cut.file,
      offset: log.cut.offset,
      reason: log.cut.reason,
      uncertain: log.uncertain,
    });
  }
  return log;
}

/** @throws BackendError if the log is intact, but the store that it continues from is missing */
function openBehind(env: Env, config: MemberConfig, dir: string, from: WalPoint): WalOpened<Wal> {
  try {
    return Wal.open(env.disk, dir, from, walOptions(config));
  } catch (err) {
    const lacksEntries = err instanceof WalError && (err.code === 'ERR_WAL_GAP' || err.code === 'ERR_WAL_MISSING');
    if (from.index > 0 || !lacksEntries) throw err;
    throw new BackendError('ERR_CORRUPT', `the store is gone, and cannot be made of the log: ${err.reason}`, err);
  }
}

/** Writes a new cluster's first entries. After a crash before that, the next start finds an empty log and writes them. */
function writeBootstrap(
  config: MemberConfig,
  backend: StoredBackend,
  log: WalOpened<Wal>,
  cb: (err: Error | null, opened: Opened | null) => void,
  term = 1,
): void {
  const { entries, hardState, memberId, clusterId } = bootstrapNew(config, term);
  if (memberId !== log.metadata.nodeId || clusterId !== log.metadata.clusterId) {
    const text = `${config.dataDir} belongs to member ${hex(log.metadata.nodeId)} of cluster ${hex(log.metadata.clusterId)}, whose first start did not finish; give the --initial-* flags of that start, or empty it: it holds no data yet`;
    return log.wal.close(() => cb(new ConfigError(text), null));
  }
  for (const entry of entries) entryWire(entry);
  log.wal.save(hardState, entries as never, true, (err) => {
    if (err !== null) return log.wal.close(() => cb(err, null));
    cb(null, { backend, log: { ...log, hardState, entries } });
  });
}

function* assemble(env: Env, config: MemberConfig, tokens: TokenProvider, { backend, log }: Opened): Task<Member> {
  const membership = yield* loadMembers(backend);
  const { decided } = readClusterVersion(backend);
  // This build may not know all entries of a cluster with a newer version.
  if (decided !== null && compareVersions(decided, ETCD_VERSION) > 0) {
    throw new ConfigError(
      `invalid downgrade; server version is lower than determined cluster version: ${ETCD_VERSION} < ${decided}`,
    );
  }
  mustBeOwnName(log.metadata, membership, config);
  const known = membership.get(log.metadata.nodeId);
  if (known !== undefined && config.forceNewCluster && !keepsPeerUrl(known, config)) {
    env.log.warn('the cluster still lists the old peer URLs of this member; update them before you add a member', {
      'listed-peer-urls': known.peerUrls,
      command: `keelctl member update ${hex(known.id)} --peer-urls=${config.advertisePeerUrls.join()}`,
    });
  }
  noteLogFolder(env.disk, config);
  const hasPeers = log.uncertain && followsAnother(env.disk, config);
  return yield* openParts(env, config, {
    backend,
    log,
    tokens,
    hasPeers,
    wasImported: wasImported(env.disk, config.dataDir),
  });
}
