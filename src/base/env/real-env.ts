import { randomBytes, randomInt } from 'node:crypto';
import { writeSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isMainThread } from 'node:worker_threads';
import type { Clock, Env, SlowCrypto, TimerHandle, Timers } from '../util/interfaces/env.js';
import { PATH_LOST_TEXT } from '../util/interfaces/env.js';
import type { Logger } from '../util/interfaces/log.js';
import type { ObjectStore, ObjectStoreOptions } from '../util/interfaces/object-store.js';
import type { Packer } from '../util/interfaces/packer.js';
import { Rng } from '../util/rng.js';
import { setLongTimeout } from '../util/time/timeout.js';
import { BcryptThread } from './auth/bcrypt.js';
import { makeTokenSigner } from './auth/token-signer.js';
import { FolderStore } from './backup/folder-store.js';
import { realPacker } from './backup/real-packer.js';
import { openS3 } from './backup/s3/index.js';
import { busyMs } from './busy-time.js';
import type { LevelOptions } from './disk/level-store.js';
import { LevelStores } from './disk/level-store.js';
import { RealDisk } from './disk/real-disk.js';
import { JsonLogger } from './logs/json-logger.js';
import { RealNet } from './real-net.js';

export interface RealEnvOptions {
  /** Default: JSON lines to stderr. */
  readonly log?: Logger;
  /** Handles an unrecoverable error. Default: logs it, also on stderr, and exits the process with 1, unless a path is lost. */
  readonly fatal?: (err: Error) => void;
  readonly level?: Partial<LevelOptions>;
  /** Default: whether KEEL_TEST_LOSSY_DISK is 1. */
  readonly lossyDisk?: boolean;
  /** Turns the disk's guard on, as a member needs it. Default: false. */
  readonly guardsPaths?: boolean;
  /** Seed of `rng`. Default: random. */
  readonly seed?: number;
}

const clock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  busy: busyMs,
};

/** Timers that end with their environment: one that outlived a member would keep it in memory, and its process alive. */
class RealTimers implements Timers {
  readonly #pending = new Set<TimerHandle>();

  set(delayMs: number, fn: () => void): TimerHandle {
    const handle = setLongTimeout(() => {
      this.#pending.delete(handle);
      fn();
    }, delayMs);
    this.#pending.add(handle);
    return handle;
  }

  clear(handle: TimerHandle): void {
    this.#pending.delete(handle);
    clearTimeout(handle as NodeJS.Timeout);
  }

  defer(fn: () => void): void {
    setImmediate(fn);
  }

  clearAll(): void {
    for (const handle of this.#pending) this.clear(handle);
  }
}

/** Environment of a member on the real machine. Must be closed. */
export class RealEnv implements Env {
  readonly clock = clock;
  readonly #timers = new RealTimers();
  readonly timers: Timers = this.#timers;
  readonly crypto: SlowCrypto;
  readonly #bcrypt = new BcryptThread();
  readonly rng: Rng;
  readonly disk: RealDisk;
  readonly stores: LevelStores;
  readonly net = new RealNet();
  readonly packer: Packer = realPacker;
  readonly log: Logger;
  /** Called after a lost path, unless the options have a `fatal`. */
  onPathLost: () => void = () => {};
  readonly #fatal: (err: Error) => void;

  constructor(options: RealEnvOptions = {}) {
    this.crypto = {
      bcryptHash: (password, cost, cb) => this.#bcrypt.hash(password, cost, cb),
      bcryptCompare: (password, hash, cb) => this.#bcrypt.compare(password, hash, cb),
      randomBytes,
      tokenSigner: makeTokenSigner,
    };
    this.rng = new Rng(options.seed ?? randomInt(2 ** 48 - 1));
    const { lossyDisk, guardsPaths = false } = options;
    this.disk = new RealDisk({ guardsPaths, ...(lossyDisk === undefined ? {} : { lossy: lossyDisk }) });
    const log = options.log ?? new JsonLogger();
    this.log = log;
    this.stores = new LevelStores(options.level, log, this.disk.guard);
    if (options.lossyDisk ?? process.env.KEEL_TEST_LOSSY_DISK === '1')
      log.warn(
        'KEEL_TEST_LOSSY_DISK is set: this is a test, and a killed process loses what it has not synced; unset it',
      );
    this.#fatal = options.fatal ?? ((err) => (err === this.disk.guard.loss ? this.#outlive(err) : exitWith(err, log)));
  }

  openObjects(url: string, options: ObjectStoreOptions = {}): ObjectStore {
    if (url.startsWith('s3:')) return openS3(url, { onWarning: (text) => this.log.warn(text), ...options });
    return new FolderStore(fileURLToPath(url), options);
  }

  fatal(err: Error): void {
    const { guard } = this.disk;
    if (err === guard.loss) return this.#fatal(err);
    // The errors of a halted member only follow from its halt.
    if (guard.rejection !== null) return;
    // A lost path often shows first as another error, such as a missing file. Only the loss is reported then.
    guard.suspect(err);
    guard.whenDecided(() => guard.loss === null && this.#fatal(err));
  }

  /** The process must not end for a lost path, since its supervisor would start an empty member there. The member has logged the loss. */
  #outlive(loss: Error): void {
    if (!reachesStderr(this.log)) tryToLog(stderrLogger(), PATH_LOST_TEXT, { error: loss.message });
    this.onPathLost();
  }

  /** Ends the threads and timers, and releases reserved ports. The caller closes its files, stores and listeners before. */
  close(cb: () => void): void {
    const closed = (): void => {
      this.#timers.clearAll();
      cb();
    };
    this.disk.guard.whenDecided(() => this.#bcrypt.close(() => this.net.release(() => this.disk.stop(closed))));
  }
}

/** Ends the process. The reason always reaches stderr, since a program's logger may drop it, buffer it, or throw. */
function exitWith(err: Error, log: Logger): never {
  for (const logger of reachesStderr(log) ? [log] : [stderrLogger(), log])
    tryToLog(logger, 'the member cannot go on; the process ends', { error: err.message, stack: err.stack });
  process.exit(1);
}

function reachesStderr(log: Logger): boolean {
  // In a worker thread, process.stderr is asynchronous, and may lose its last lines.
  return isMainThread && log instanceof JsonLogger && log.writesToStderr('error');
}

function stderrLogger(): Logger {
  return new JsonLogger({ outputs: [(line) => writeSync(2, line)] });
}

function tryToLog(log: Logger, ...line: Parameters<Logger['error']>): void {
  try {
    log.error(...line);
  } catch {
    // The output may be on the disk that has failed.
  }
}
