/** The loop of a start: inspect the data directory, decide on one action, carry it out, and inspect again (DESIGN.md). */
import { assert, unreachable } from '../../../base/util/assert.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Env, Unlock } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask, wait } from '../../../base/util/time/task.js';
import type { Metadata } from '../../../base/wire/index.js';
import { makeTokens } from '../../auth/index.js';
import { readHistory } from '../backup/history.js';
import type { MemberConfig } from '../config.js';
import { ConfigError, joinTimeoutMs, validate } from '../config.js';
import type { Damage, DamagedPart } from '../data-dir/damage.js';
import { acceptCopy, DamageError, damageOf, setAside } from '../data-dir/damage.js';
import { inspect, inspectRemains } from '../data-dir/inspect.js';
import {
  identifyLog,
  lockDataDir,
  noteLogFolder,
  noteSource,
  readMarker,
  readNote,
  setNote,
  writeMarker,
} from '../data-dir/markers.js';
import { logFolder, memberFolder, snapFolder, storeFolder } from '../data-dir/paths.js';
import { setRemovedAside } from '../data-dir/removed.js';
import { stampAnew } from '../data-dir/stamps.js';
import type { Member } from '../member/member.js';
import { openParts } from '../member/open.js';
import { listKey, MembersFile, READ_MS } from '../reconcile/members-file.js';
import { asListed, bootstrapNew, findOwn, forceNewCluster } from './bootstrap.js';
import { decide, decideReopening, followsAnother, keepsPeerUrl } from './decide.js';
import type { Action, DiscoveryState, Facts } from './facts.js';
import { discardDownload, downloadBackup, installDownload } from './from-backup.js';
import { foundingOf, hasMember, listedUrls, mayFound, restoredClusterId } from './identity.js';
import { importEtcdData } from './import/index.js';
import { reportLaterWrites } from './later-writes.js';
import { awaitListing, withList } from './listed.js';
import { initialRootHash } from './root-password.js';
import { skipRevisions } from './skip-revisions.js';
import { askForViews } from './source-views.js';
import { Storage } from './storage.js';
import { answeredWithoutTls, plaintextPeers, Survey } from './survey.js';

/** What the data directory holds, or lacks, does not allow a start with these flags. */
class StartRefusal extends ConfigError {}

/** Whether a start has failed because of the member's data, and not because of a port, a certificate or a flag alone. */
export function isDataFailure(err: unknown): boolean {
  return err instanceof StartRefusal || err instanceof DamageError;
}

/** Only these actions read the data, so only their errors count as damage. Any other action would fail again at every turn. */
const READING: readonly Action['kind'][] = ['open-store', 'open-log', 'force', 'serve'];

const FORCED_EMPTY =
  '--force-new-cluster has nothing to force, so this member starts an empty cluster; ' +
  'if it should have data, stop it, and correct --data-dir or put the data back';
const NOT_RESTORED =
  '--restore-from has no effect at this start, because this member or a peer has data; ' +
  'to restore, stop all members and set the data of all aside, and otherwise remove the --restore-* settings';

/**
 * Opens or creates a data directory, and makes the member, whose `start` must then be called. After an error nothing is left open.
 * @param peerAddresses where an empty member with --auto-rejoin listens until it has an ID, as host:port
 * @param options.reopens whether this process has had the directory open before. Such a start never founds, joins or restores a cluster
 * @param options.onBackupWait is called repeatedly while the member is empty, and its backup forbids an empty cluster
 */
export function openMember(
  env: Env,
  config: MemberConfig,
  cb: (err: Error | null, member: Member | null) => void,
  peerAddresses: readonly string[] = [],
  { reopens = false, onBackupWait = (): void => {} } = {},
): void {
  const start = new Start(env, config, peerAddresses, onBackupWait);
  const task = start.run(reopens ? decideReopening : decide);
  env.timers.defer(() => runTask(task, (err, member) => cb(err && withWayOut(err, config), member)));
}

class Start {
  readonly #env: Env;
  /** The flags, with the current content of --members-file. */
  #config: MemberConfig;
  readonly #log: Logger;
  readonly #peerAddresses: readonly string[];
  readonly #onBackupWait: () => void;
  readonly #storage: Storage;
  readonly #membersFile: MembersFile | null;
  readonly #repaired: DamagedPart[] = [];
  #unlock: Unlock | null = null;
  #survey: Survey | null = null;
  /** The survey's results at the time when --members-file last changed. */
  #heardEarlier: DiscoveryState | null = null;
  /** The last reason for waiting that was logged. */
  #awaited = '';
  /** Describes the state that this start has built for --restore-from; null if it has built none. */
  #download: string | null = null;
  /** Whether this start has joined a cluster that --restore-from has just made with this volume. */
  #hasJoinedRestore = false;
  /** Whether --force-new-cluster has acted in this start, or has been reported as needless. */
  #hasUsedForce = false;
  /** Damage that the last action has met. */
  #damage: Damage | null = null;

  constructor(env: Env, config: MemberConfig, peerAddresses: readonly string[], onBackupWait: () => void) {
    this.#env = env;
    this.#config = config;
    this.#log = env.log.with({ caller: 'store/server/start/run.ts' });
    this.#peerAddresses = peerAddresses;
    this.#onBackupWait = onBackupWait;
    this.#storage = new Storage(env, config);
    this.#membersFile = config.membersFile ? new MembersFile(env, config.membersFile) : null;
  }

  *run(decideStep: typeof decide): Task<Member> {
    const env = this.#env;
    const membersFile = this.#membersFile;
    validate(this.#config);
    const tokens = makeTokens(this.#config.authToken, this.#config.authTokenTtlMs, env);
    try {
      for (;;) {
        if (membersFile !== null) yield* wait((done) => membersFile.refresh(done));
        const facts = this.#inspect();
        const config = this.#config;
        const action = decideStep(facts, config);
        if (typeof action === 'string') throw new StartRefusal(action);
        if (action.kind !== 'ask' && action.kind !== 'download') this.#endSurvey();
        this.#damage = null;
        try {
          if (action.kind === 'serve') {
            const member = yield* openParts(env, config, { ...this.#handOver(facts, action), tokens });
            this.#storage.leaveToMember();
            return member;
          }
          yield* this.#act(action, facts);
        } catch (err) {
          this.#damage = READING.includes(action.kind) ? damageOf(err as Error, config) : null;
          if (this.#damage === null) throw err;
        }
      }
    } catch (err) {
      this.#endSurvey();
      yield* this.#storage.close();
      this.#unlock?.();
      throw err;
    }
  }

  #inspect(): Facts {
    const { disk } = this.#env;
    const config = this.#config;
    const files = inspect(disk, config);
    const list = this.#membersFile?.list ?? null;
    this.#config = withList(config, { list, files });
    this.#forgetStoppedClusters();
    // End the survey if the list has changed. That withdraws this volume's offer for the old list, and the next survey listens again.
    if (listKey(this.#config.initialCluster) !== listKey(config.initialCluster)) {
      this.#heardEarlier = this.#survey?.discovery() ?? this.#heardEarlier;
      this.#endSurvey();
    }
    const { store, log } = this.#storage.facts();
    const reason = 'the log is gone (is its disk mounted?)';
    const gone: Damage = { part: 'log', file: logFolder(config), offset: -1, reason };
    const met = this.#damage ?? (!files.hasLog && files.promise !== null ? gone : null);
    // Report damage only once the store has been opened or has failed to open, since a repair needs the store's facts.
    const found = store === null && this.#damage === null ? null : (files.noted ?? met);
    const damage = found && { ...found, ...inspectRemains(disk, config, store?.applied ?? 0) };
    const discovery = this.#survey?.discovery() ?? null;
    return {
      files,
      list,
      isLocked: this.#unlock !== null,
      store,
      log,
      damage,
      repaired: this.#repaired,
      hasDownload: this.#download !== null,
      discovery,
    };
  }

  *#act(action: Exclude<Action, { kind: 'serve' }>, facts: Facts): Task<void> {
    const env = this.#env;
    const config = this.#config;
    const storage = this.#storage;
    switch (action.kind) {
      case 'import':
        return yield* importEtcdData(env, config);
      case 'lock':
        this.#unlock = lockDataDir(env.disk, config);
        for (const dir of [config.dataDir, memberFolder(config.dataDir)]) env.disk.guard?.pin(dir);
        return;
      case 'open-store':
        return yield* storage.openStore();
      case 'open-log':
        return storage.openLog();
      case 'replace-log':
        return storage.replaceLog();
      case 'accept-copy':
        // Once the mark is gone, nothing else shows the loss. A start after a crash must still skip revisions.
        if (action.forces) setNote(env.disk, config.dataDir, 'forcing', '');
        yield* storage.close();
        return acceptCopy(env, config, Math.max(facts.damage?.endOfCopy ?? 0, facts.store?.applied ?? 0));
      case 'rebuild':
        this.#damage = { part: 'store', file: storeFolder(config.dataDir), offset: -1, reason: action.reason };
        return;
      case 'set-aside':
        yield* storage.close();
        this.#repaired.push(...action.parts);
        return setAside(env, config, action.parts, action.damage);
      case 'set-removed-aside':
        yield* storage.close();
        return setRemovedAside(env, config);
      case 'await-list':
        if (action.reason !== this.#awaited) this.#log.warn(`this member waits for --members-file: ${action.reason}`);
        this.#awaited = action.reason;
        return yield* wait((done) => env.timers.set(READ_MS, () => done(null)));
      case 'give-up':
        throw new DamageError(action.damage, action.why);
      case 'ask':
        return yield* this.#survey?.next(action.reason, action.leader) ?? this.#beginSurvey(facts);
      case 'download':
        return yield* this.#readBackup(facts);
      case 'restore': {
        const first = bootstrapNew({ ...config, advertisePeerUrls: listedUrls(config) });
        const clusterId = restoredClusterId(foundingOf(config).ids, action.founders);
        yield* storage.close();
        noteSource(env, config.dataDir, `restored from ${config.restoreFrom}, ${this.#download}`);
        return yield* installDownload(env, config.dataDir, { ...first, clusterId }, action.founders);
      }
      case 'join':
        this.#hasJoinedRestore = action.founders !== undefined;
        setNote(
          env.disk,
          config.dataDir,
          'joined.urls',
          answeredWithoutTls(config, facts.discovery?.peers ?? []).join() || null,
        );
        if (action.isFounder)
          setNote(
            env.disk,
            config.dataDir,
            'root.hash',
            yield* initialRootHash(env, config, action.owner, facts.discovery),
          );
        yield* this.#create(action.owner, action.founders ?? [], 'joining the cluster');
        // Close the log, so that the next turn opens it again, which records that its creation has finished. Otherwise the member could
        // not repair itself until its first entry arrives.
        return yield* storage.close();
      case 'found': {
        const { entries, hardState } = bootstrapNew({ ...config, advertisePeerUrls: listedUrls(config) }, action.term);
        const { nodeId, clusterId } = foundingOf(config, action.founders);
        const rootHash = yield* initialRootHash(env, config, { nodeId, clusterId }, facts.discovery);
        this.#warnOfStrangers({ nodeId, clusterId }, facts.discovery);
        this.#hasUsedForce = config.forceNewCluster && config.initialCluster.length === 1;
        if (this.#hasUsedForce) this.#log.warn(FORCED_EMPTY);
        // After a crash before the first entries, the log exists already.
        if (facts.log === null)
          yield* this.#create({ nodeId, clusterId }, action.founders, 'starting as a member of a new cluster');
        setNote(env.disk, config.dataDir, 'root.hash', rootHash);
        return yield* storage.append(hardState, entries);
      }
      case 'force':
        return yield* this.#force();
      default:
        unreachable(action);
    }
  }

  *#readBackup(facts: Facts): Task<void> {
    const survey = this.#survey;
    assert(survey !== null && facts.discovery !== null, () => 'a member must not restore without asking its peers');
    survey.explain('it is asking its peers what they see at --restore-from');
    const views = yield* askForViews(this.#env, facts.discovery.peers);
    if (views === null) return yield* wait((done) => this.#env.timers.set(READ_MS, () => done(null)));
    survey.explain('it is reading the backup');
    this.#download = yield* downloadBackup(this.#env, this.#config, views);
    const unchecked = facts.discovery.peers.filter((peer) => !views.some(({ urls }) => urls === peer.urls));
    if (unchecked.length === 0) return;
    this.#download += `, not compared with ${unchecked.length} of ${facts.discovery.peers.length} peers`;
    this.#log.warn(
      'the restored data was not compared with what some peers see, because they cannot read --restore-from; ' +
        'check that its revision is the one that you want',
      { 'remote-peer-urls': unchecked.flatMap(({ urls }) => urls), source: this.#download },
    );
  }

  #warnOfStrangers(founder: Metadata, discovery: DiscoveryState | null): void {
    for (const { urls, response } of discovery?.peers ?? []) {
      if (response === null || response.members.length === 0 || hasMember(response, founder)) continue;
      this.#log.warn('a member of another cluster answers at a listed address; stop it, or correct --initial-cluster', {
        'remote-peer-urls': urls.join(),
        'remote-cluster-id': response.clusterId,
      });
    }
  }

  *#force(): Task<void> {
    const env = this.#env;
    const storage = this.#storage;
    const { backupUrl, dataDir, name } = this.#config;
    const { metadata, entries } = storage.log;
    // Report before forcing, since a start that is interrupted after the change would not know the old end of the log.
    if (backupUrl !== '') {
      const history = readHistory(env.disk, dataDir)?.name ?? null;
      const { appliedIndex } = storage.backend;
      yield* reportLaterWrites(env, this.#config, { clusterId: metadata.clusterId, history, appliedIndex, entries });
    }
    setNote(env.disk, dataDir, 'forcing', '');
    yield* forceNewCluster(env, this.#config, storage);
    yield* skipRevisions(env, dataDir, storage);
    stampAnew(env, dataDir, metadata.nodeId);
    noteSource(env, dataDir, `forced from the data of member ${name}`);
    this.#hasUsedForce = true;
    setNote(env.disk, dataDir, 'wal.identity', identifyLog(env.disk, this.#config));
    setNote(env.disk, dataDir, 'forced', name);
    setNote(env.disk, dataDir, 'forcing', null);
  }

  *#beginSurvey({ store, log, files }: Facts): Task<void> {
    const env = this.#env;
    const config = this.#config;
    const { dataDir, initialCluster, electionMs } = config;
    const survey = new Survey(env, config, this.#heardEarlier);
    this.#survey = survey;
    if (log?.isAlone) return survey.askAllOthers(initialCluster, 2 * electionMs);
    const listed = [...initialCluster, ...(files.wasRemoved ? plaintextPeers(config, store?.members) : [])];
    if (log !== null) return survey.askOnce([...(store?.members ?? []), ...listed], 2 * electionMs);
    const isNew = mayFound(config);
    // Wrong flags are reported before any wait.
    if (isNew)
      findOwn(yield* wait<MemberConfig>((done) => asListed(env.net, config, (listed, err) => done(err, listed), env)));
    survey.watchBackup(this.#onBackupWait);
    // Use a short timeout for a new cluster: its members start together, and may not be able to answer yet.
    if (!config.autoRejoin)
      return survey.askOnce(initialCluster, isNew ? Math.max(500, electionMs / 2) : joinTimeoutMs(config), !isNew);
    const noted = readNote(env.disk, dataDir, 'volume.id') ?? '';
    const volume = !isNew ? null : /^[0-9a-f]{16}$/.test(noted) ? noted : env.crypto.randomBytes(8).toString('hex');
    setNote(env.disk, dataDir, 'volume.id', volume);
    yield* survey.keepAsking(this.#peerAddresses, volume);
  }

  /** The next survey knows nothing and listens again, as after a restart of this process. */
  #forgetStoppedClusters(): void {
    if (!this.#survey?.hasOutlivedClusters) return;
    this.#log.warn(
      'the members that had data have stopped, and this empty member forgets their cluster; ' +
        'unless one of them comes back with its data, a new cluster starts when all listed members answer and are empty',
      { 'cluster-ids': this.#survey.discovery().clusters },
    );
    this.#heardEarlier = null;
    this.#endSurvey();
  }

  #endSurvey(): void {
    this.#survey?.close();
    this.#survey = null;
  }

  /** Gives an empty directory its store, its markers and an empty log, in this order. */
  *#create(owner: Metadata, founders: readonly string[], what: string): Task<void> {
    this.#log.info(what, { 'local-member-id': hex(owner.nodeId), 'cluster-id': hex(owner.clusterId) });
    if (this.#storage.facts().store === null) yield* this.#storage.openStore();
    // Make the store's folder durable first: a marker without a store would look like a directory whose data was deleted.
    this.#env.disk.fsyncDir(memberFolder(this.#config.dataDir));
    setNote(this.#env.disk, this.#config.dataDir, 'founders', founders.join(' ') || null);
    setNote(this.#env.disk, this.#config.dataDir, 'stamps', null);
    // An interrupted restore may have left its note, and this member now joins another cluster.
    if (readNote(this.#env.disk, this.#config.dataDir, 'restored') !== hex(owner.clusterId))
      setNote(this.#env.disk, this.#config.dataDir, 'source', null);
    this.#mark();
    this.#storage.createLog(owner);
  }

  /** Records that Keel has run here, and whether it had --force-new-cluster. */
  #mark(): void {
    const { disk } = this.#env;
    const { dataDir, forceNewCluster: hasFlag, name } = this.#config;
    if (readMarker(disk, dataDir) === null) writeMarker(disk, snapFolder(dataDir), 'own');
    setNote(disk, dataDir, 'forced', hasFlag ? name : null);
  }

  #handOver({ files, store, list }: Facts, { ignoresForce }: { readonly ignoresForce?: string }) {
    const { disk } = this.#env;
    const config = this.#config;
    const { backend, log } = this.#storage;
    assert(this.#unlock !== null, () => 'a member must not serve without the lock');
    // The store's directory is pinned only now, because a restore at the start replaces it.
    disk.guard?.pin(storeFolder(config.dataDir));
    this.#mark();
    noteLogFolder(disk, config);
    setNote(disk, config.dataDir, 'wal.identity', identifyLog(disk, config));
    setNote(disk, config.dataDir, 'forcing', null);
    // Forget the volume ID, since a volume takes part in at most one founding.
    setNote(disk, config.dataDir, 'volume.id', null);
    setNote(disk, config.dataDir, 'restored', null);
    discardDownload(disk, config.dataDir);
    setNote(disk, config.dataDir, 'removed', null);
    if (ignoresForce !== undefined && !this.#hasUsedForce)
      this.#log.warn('--force-new-cluster is ignored', { reason: ignoresForce });
    const isRestored = this.#hasJoinedRestore || files.restoredAs === hex(log.metadata.clusterId);
    if (config.restoreFrom && !isRestored) this.#log.warn(NOT_RESTORED, { url: config.restoreFrom });
    const own = store?.members.find(({ id }) => id === log.metadata.nodeId);
    const isListedAsAdvertised = list !== null && awaitListing(list, config) === null;
    if (own !== undefined && !keepsPeerUrl(own, config) && !isListedAsAdvertised) {
      const wayOut =
        'if it has moved, run the command, or without a quorum see "The members have new addresses" in the runbook';
      this.#log.warn(`the cluster still lists the old peer URLs of this member; ${wayOut}`, {
        'listed-peer-urls': own.peerUrls,
        'initial-advertise-peer-urls': config.advertisePeerUrls,
        command: `keelctl member update ${hex(own.id)} --peer-urls=${config.advertisePeerUrls.join()}`,
      });
    }
    const hasPeers = log.uncertain && followsAnother(files);
    return { backend, log, hasPeers, wasImported: files.marker === 'imported', unlock: this.#unlock };
  }
}

/** Appends a remedy to an error about a read-only data directory, or about missing permissions. */
function withWayOut(err: Error, { dataDir }: MemberConfig): Error {
  if (/EROFS|read-only file system/i.test(err.message)) {
    err.message +=
      '; a member must write to its data directory: mount it read-write, copy it to another disk, ' +
      `or save its keys with "keelutl snapshot save FILE --data-dir ${dataDir}"`;
  } else if (
    /EACCES|EPERM|permission denied/i.test(err.message) &&
    !/listen|auth-token|password-file|cannot restore/.test(err.message)
  ) {
    err.message += `; run Keel as the user that owns ${dataDir}, or give the directory and its files to Keel's user (chown -R)`;
  }
  return err;
}
