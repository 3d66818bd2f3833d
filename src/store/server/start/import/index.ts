/** --import-etcd-data: turns a data directory of etcd into Keel's, for the same member (DESIGN.md). */
import { crc32c } from '../../../../base/util/crc32c.js';
import type { Disk, Env, IoCallback } from '../../../../base/util/env.js';
import { hex } from '../../../../base/util/hex.js';
import { BboltError } from '../../../storage/bbolt/index.js';
import { segmentsAmong, WalError } from '../../../storage/wal/index.js';
import type { MemberConfig } from '../../config.js';
import { ConfigError } from '../../config.js';
import { logFolder, memberFolder } from '../../data-dir/paths.js';
import { noteLogFolder } from '../log-folder.js';
import { mustHaveRoom, writeLog, writeStore } from './convert.js';
import type { EtcdData } from './etcd-data.js';
import { readEtcdData } from './etcd-data.js';
import {
  holdsEtcdData,
  isSwitching,
  keptLogFolder,
  keptSnapFolder,
  mustKeepNothing,
  newLogFolder,
  newMemberFolder,
  prepareSwitch,
  snapFolder,
  switchOver,
} from './layout.js';

export { wasImported } from './layout.js';

/** Interval of the log lines that show progress, ms. */
const PROGRESS_MS = 2000;

/** Whether `importEtcdData` has work. An interrupted switch is finished even without the flag, since etcd cannot start any more. */
export function needsImport(disk: Disk, config: Pick<MemberConfig, 'dataDir' | 'importEtcdData'>): boolean {
  return isSwitching(disk, config.dataDir) || (config.importEtcdData && holdsEtcdData(disk, config.dataDir));
}

/** Converts the directory if `needsImport` says so. After an error before the switch, it is as etcd has left it. */
export function importEtcdData(env: Env, config: MemberConfig, cb: IoCallback): void {
  const { disk } = env;
  const { dataDir } = config;
  const work = newMemberFolder(dataDir);
  const fail = (err: Error, isUntouched: boolean): void => cb(explained(err, dataDir, isUntouched));
  try {
    if (!needsImport(disk, config)) return env.timers.defer(() => cb(null));
    if (!isSwitching(disk, dataDir)) mustKeepNothing(disk, config);
    disk.mkdirp(work);
  } catch (err) {
    return env.timers.defer(() => fail(err as Error, true));
  }
  // The lock of an empty store keeps a second Keel out.
  env.stores.open(`${work}/lock`, { create: true }, (lockError, lock) => {
    if ((lockError as { code?: string } | null)?.code === 'ERR_LOCKED') {
      return fail(new ConfigError('another process is importing it'), false);
    }
    const end = (err: Error | null): void => {
      try {
        const isUnfinished = err !== null && isSwitching(disk, dataDir);
        if (!isUnfinished) {
          disk.removeTree(newLogFolder(config));
          disk.removeTree(work);
          disk.fsyncDir(memberFolder(dataDir));
        }
        if (err !== null) return env.timers.defer(() => fail(err, !isUnfinished));
      } catch (cleanError) {
        return env.timers.defer(() => fail(err ?? (cleanError as Error), false));
      }
      env.timers.defer(() => cb(null));
    };
    if (lock === null) return end(lockError);
    runSteps(stepsOf(env, config), (err) => lock.close((closeError) => end(err ?? closeError)));
  });
}

type Step = (cb: IoCallback) => void;

/** Runs the code between the steps too, and ends at the first error that either throws or reports. */
function runSteps(steps: Generator<Step, undefined>, cb: IoCallback): void {
  const next = (err: Error | null): void => {
    if (err !== null) return cb(err);
    try {
      const step = steps.next().value;
      if (step !== undefined) return step(next);
    } catch (thrown) {
      return cb(thrown as Error);
    }
    cb(null);
  };
  next(null);
}

function* stepsOf(env: Env, config: MemberConfig): Generator<Step, undefined> {
  const { disk, clock } = env;
  const { dataDir } = config;
  const log = env.log.with({ caller: 'store/server/start/import/index.ts' });
  const began = clock.now();
  // Another process may have finished before this one got the lock.
  if (!needsImport(disk, config)) return;
  if (isSwitching(disk, dataDir)) log.info("finishing an interrupted import of etcd's data", { 'data-dir': dataDir });
  else {
    log.info("importing etcd's data", { 'data-dir': dataDir, 'wal-dir': logFolder(config) });
    let reported = began;
    const report = (step: string, bytes: number, total: number): void => {
      if (clock.now() - reported < PROGRESS_MS) return;
      reported = clock.now();
      log.info("import of etcd's data is in progress", {
        step,
        percent: Math.min(99, Math.floor((100 * bytes) / total)),
      });
    };
    const work = newMemberFolder(dataDir);
    yield* mustBeStopped(disk, config);
    for (const name of disk.list(work)) if (name !== 'lock') disk.removeTree(`${work}/${name}`);
    disk.removeTree(newLogFolder(config));

    const before = fingerprint(disk, config);
    const data = readEtcdData(disk, config, (bytes, total) => report('check', bytes, total));
    mustHaveRoom(disk, config, data);
    log.info("checked etcd's data", summaryOf(data));
    yield (cb) => writeStore(env, config, data, (bytes) => report('write', bytes, data.bytes), cb);
    yield (cb) => writeLog(env, config, data, cb);
    noteLogFolder(disk, config, work);
    prepareSwitch(disk, config);

    yield* mustBeStopped(disk, config);
    if (fingerprint(disk, config) !== before) throw new ConfigError('etcd has run on it meanwhile; start Keel again');
  }
  switchOver(disk, config);
  log.info("imported etcd's data; etcd's own files are kept until you delete them", {
    kept: [keptSnapFolder(dataDir), keptLogFolder(config)],
    took: `${((clock.now() - began) / 1000).toFixed(1)}s`,
  });
}

/** etcd locks its database, and the segments from its last snapshot on. */
function* mustBeStopped(disk: Disk, config: MemberConfig): Generator<Step> {
  const dir = logFolder(config);
  const last = segmentsAmong(disk.list(dir)).slice(-1);
  for (const path of [`${snapFolder(config.dataDir)}/db`, ...last.map(({ name }) => `${dir}/${name}`)]) {
    const refusal = new ConfigError(`etcd is still running on it (${path} is locked); stop that etcd first`);
    yield (cb) => disk.isLocked(path, newMemberFolder(config.dataDir), (isLocked) => cb(isLocked ? refusal : null));
  }
}

/** Bytes of a database that include both of its meta pages, at the largest page size. */
const META_BYTES = 128 << 10;

/** Changes whenever etcd starts on the directory, since it then commits to its database. */
function fingerprint(disk: Disk, { dataDir }: MemberConfig): number {
  const path = `${snapFolder(dataDir)}/db`;
  return disk.size(path) < 0 ? -1 : crc32c(disk.read(path, 0, META_BYTES));
}

function summaryOf({ metadata, hardState, log, bytes, clusterVersion }: EtcdData): Record<string, string | number> {
  return {
    'local-member-id': hex(metadata.nodeId),
    'cluster-id': hex(metadata.clusterId),
    'cluster-version': clusterVersion.decided ?? '',
    ...(clusterVersion.downgradeTo !== null && { 'downgrade-in-progress-to': clusterVersion.downgradeTo }),
    term: hardState.term,
    vote: hex(hardState.vote),
    'applied-index': log.applied.index,
    'last-index': log.base.index + log.entries.length,
    bytes,
  };
}

const DAMAGE_WAY_OUT =
  'If etcd still starts on it, let it catch up, stop it, and import again; else remove this member from its cluster and add it again with an empty data directory, or restore a snapshot';

function explained(err: Error, dataDir: string, isUntouched: boolean): Error {
  const isDamage = err instanceof BboltError || (err instanceof WalError && err.code !== 'ERR_WAL_IO');
  const why = isDamage ? `it is damaged: ${err.message}. ${DAMAGE_WAY_OUT}` : err.message;
  const text = `cannot import etcd's data directory ${dataDir}${isUntouched ? ', which is left as it is' : ''}: ${why}`;
  return new ConfigError(text, { cause: err });
}
