import { assert } from '../../base/util/assert.js';
import type {
  CompactOptions,
  Disk,
  IoCallback,
  IoError,
  KvBatch,
  KvOpenOptions,
  KvRange,
  KvRow,
  KvScan,
  KvSnapshot,
  KvStore,
  KvStores,
} from '../../base/util/interfaces/env.js';
import type { Rng } from '../../base/util/rng.js';
import type { SimOp, SimRow } from './store-rows.js';
import { SimRows } from './store-rows.js';

/** Times are [min, max] in virtual µs, uniformly distributed. */
export interface SimLevelOptions {
  /** Bytes in a log above which it is switched. */
  readonly writeBufferBytes: number;
  readonly readUs: readonly [number, number];
  /** Duration of an append to the log without a sync. */
  readonly writeUs: readonly [number, number];
  readonly syncUs: readonly [number, number];
  /** Time from a switch of logs to the durable table. */
  readonly compactUs: readonly [number, number];
  /**
   * Whether a synced write also fsyncs the folder, as our LevelDB store does. In plain LevelDB the name of a new log is
   * durable only with the next change of the MANIFEST.
   */
  readonly dirSync: boolean;
}

const DEFAULTS: SimLevelOptions = {
  writeBufferBytes: 16 << 10,
  readUs: [20, 200],
  writeUs: [10, 100],
  syncUs: [200, 4_000],
  compactUs: [1_000, 20_000],
  dirSync: true,
};

export type SimFault = 'open' | 'read' | 'write' | 'sync';

export interface SimLevelDeps {
  /** Calls `fn` after `delayUs` of virtual time; never within this call. */
  schedule(delayUs: number, fn: () => void): void;
  rng: Rng;
  /** The member's disk, which has the folders' names: it lists, removes and loses them. */
  disk: Disk;
  options?: Partial<SimLevelOptions>;
}

/** A log file. Batches up to `synced` are durable, and its name is if `nameDurable`. */
interface Log {
  batches: SimOp[][];
  bytes: number;
  synced: number;
  nameDurable: boolean;
}

/** Durable state of a store folder. */
interface Folder {
  /** Rows in tables, which are durable. */
  tables: SimRows;
  /** Logs, oldest first. There are two between a switch and the end of its compaction. */
  logs: Log[];
  /** Ids of deleted rows whose bytes some table may still have. */
  readonly deleted: Set<string>;
}

/**
 * LevelDB 1.20 in virtual time, with the behaviour that a program can observe (db_impl.cc):
 *
 * - a batch is one log record, which survives entirely or not at all;
 * - only a synced write fsyncs the log, and only the current one. At a switch the old log is closed without an fsync,
 *   so a power cut may lose its end but keep the next log;
 * - recovery skips unreadable pieces of a log and reads on after them, so batches between others can be missing;
 * - the name of a new log is durable after an fsync of the folder, which LevelDB does only with the MANIFEST;
 * - a table is durable with its MANIFEST record, and then its log is deleted. There is one compaction at a time, for
 *   which a full buffer waits. Opening a store writes all logs to tables;
 * - after a failed write or sync every later write fails;
 * - only a thorough compaction is sure to remove a deleted row from the tables, and only if no open reader can read it;
 * - block checksums are not verified: damaged data is returned.
 */
export class SimLevel implements KvStores {
  readonly options: SimLevelOptions;
  readonly #deps: SimLevelDeps;
  readonly #folders = new Map<string, Folder>();
  readonly #open = new Map<string, SimStore>();
  #tokens = 0;
  #faults: { what: SimFault; code: string; after: number }[] = [];

  constructor(deps: SimLevelDeps) {
    this.#deps = deps;
    this.options = { ...DEFAULTS, ...deps.options };
  }

  open(dir: string, { create, rewind }: KvOpenOptions, cb: (err: Error | null, store: KvStore | null) => void): void {
    const epoch = this.#epoch;
    this.after(this.options.readUs, () => {
      if (epoch !== this.#epoch) return;
      const err = this.fault('open') ?? (this.#open.has(dir) ? ioError('ERR_LOCKED', `${dir} is open`) : null);
      if (err !== null) return cb(err, null);
      let folder: Folder | undefined;
      try {
        folder = this.#find(dir) ?? (create ? this.#create(dir) : undefined);
      } catch (diskError) {
        return cb(diskError as Error, null);
      }
      if (folder === undefined) return cb(ioError('ERR_MISSING', `there is no store in ${dir}`), null);
      if (rewind !== undefined) {
        const batches = folder.logs.flatMap((log) => log.batches);
        try {
          batches.length = rewind(batches.map((ops) => ops.map(({ key, value }) => [key, value] as const)));
        } catch (damage) {
          return cb(damage as Error, null);
        }
        folder.logs = [{ ...newLog(true), batches }];
      }
      // Recovery writes the logs to tables, and fsyncs the MANIFEST with the folder.
      folder.tables = rowsOf(folder);
      folder.logs = [newLog(true)];
      const store = new SimStore(this, folder, () => this.#open.delete(dir));
      this.#open.set(dir, store);
      cb(null, store);
    });
  }

  /** Takes the stores of a machine whose disk was copied to this one's. */
  copyFrom(other: SimLevel): void {
    this.#tokens = other.#tokens;
    for (const [token, folder] of other.#folders) {
      this.#folders.set(token, { tables: rowsOf(folder), logs: [], deleted: new Set(folder.deleted) });
    }
  }

  /** Simulates a power cut: processes end, and of unsynced data a random part survives. */
  crash(): void {
    this.kill();
    for (const folder of this.#folders.values()) this.#losePower(folder);
  }

  /** Kills the process. Data that the system has survives. */
  kill(): void {
    this.#epoch++;
    for (const store of this.#open.values()) store.die();
    this.#open.clear();
    this.#faults = [];
  }
  #epoch = 0;

  #losePower(folder: Folder): void {
    const { rng } = this.#deps;
    for (const log of folder.logs) {
      if (!log.nameDurable && rng.chance(1, 2)) {
        log.batches = [];
        continue;
      }
      const unsynced = log.batches.splice(log.synced);
      let kept: SimOp[][];
      switch (rng.below(4)) {
        case 0:
          kept = [];
          break;
        case 1:
          kept = unsynced;
          break;
        case 2:
          kept = unsynced.slice(0, rng.below(unsynced.length + 1));
          break;
        default:
          kept = unsynced.filter(() => rng.chance(1, 2));
      }
      for (const batch of kept) log.batches.push(batch);
      log.synced = log.batches.length;
      log.nameDurable = true;
    }
  }

  /**
   * Lets the (`after` + 1)-th next operation of this kind fail once. A failed write or sync breaks the store for all
   * later writes.
   */
  failNext(what: SimFault, code: string, after = 0): void {
    this.#faults.push({ what, code, after });
  }

  /** Removes injected faults that have not occurred yet. */
  clearFaults(): void {
    this.#faults = [];
  }

  /** Silently flips one bit of a random row under `prefix`. @returns the row's key, if there is one */
  rot(dir: string, prefix: Buffer = Buffer.alloc(0)): Buffer | undefined {
    const { rng } = this.#deps;
    const some = this.rows(dir).filter(
      (row) => row.key.subarray(0, prefix.length).equals(prefix) && row.value.length > 0,
    );
    if (some.length === 0) return undefined;
    const row = rng.pick(some);
    const flipped = Buffer.from(row.value);
    const at = rng.below(flipped.length);
    flipped[at] = flipped[at]! ^ (1 << rng.below(8));
    row.value = flipped;
    return row.key;
  }

  /**
   * Silently changes the stored value of a random row under `prefix`, whether the store is open or not.
   * @param change gets the value, and that of another row under `prefix`
   * @returns the row's key, if there is one
   */
  damage(dir: string, prefix: Buffer, change: (value: Buffer, other: Buffer) => Buffer): Buffer | undefined {
    const { rng } = this.#deps;
    const some = this.rows(dir).filter((row) => row.key.subarray(0, prefix.length).equals(prefix));
    if (some.length === 0) return undefined;
    const at = rng.below(some.length);
    const row = some[at]!;
    row.value = change(Buffer.from(row.value), Buffer.from(some[(at + 1) % some.length]!.value));
    return row.key;
  }

  /** Copies a store's tables and logs as they are now. @returns the content of the copy's file CURRENT */
  copy(dir: string): Buffer {
    const token = `store-${++this.#tokens}`;
    const folder = this.#find(dir)!;
    const copied = folder.logs.map(({ batches }) => ({
      ...newLog(true),
      batches: [...batches],
      synced: batches.length,
    }));
    this.#folders.set(token, { ...folder, deleted: structuredClone(folder.deleted), logs: copied });
    return Buffer.from(token);
  }

  /** Returns the keys that the next open would find without a crash. For tests. */
  peek(dir: string): Buffer[] {
    return this.rows(dir).map((row) => row.key);
  }

  /** Returns the stored value of a key that `peek` returned. */
  value(dir: string, key: Buffer): Buffer | undefined {
    const folder = this.#find(dir);
    return folder === undefined ? undefined : rowsOf(folder).get(key);
  }

  /** Returns the ids of deleted rows whose bytes a table may still have. */
  deletedRows(dir: string): string[] {
    return [...(this.#find(dir)?.deleted ?? [])];
  }

  /** Damages the end of a closed store's log: recovery drops the last batches, synced or not, without a word. */
  loseLogEnd(dir: string): void {
    const log = this.#find(dir)?.logs.at(-1);
    if (log === undefined) return;
    const left = Math.max(0, log.batches.length - this.#deps.rng.between(1, 4));
    const lost = log.batches.splice(left);
    // Without the batch that created it, nothing would be left of the store, and Keel rightly refuses to open that.
    if (this.rows(dir).length === 0) log.batches.push(...lost.slice(0, 1));
    log.synced = Math.min(log.synced, log.batches.length);
  }

  /** Returns the rows that the next open would find without a crash. */
  rows(dir: string): readonly SimRow[] {
    const folder = this.#find(dir);
    return folder === undefined ? [] : [...rowsOf(folder)];
  }

  /** @internal */
  after([least, most]: readonly [number, number], fn: () => void): void {
    this.#deps.schedule(this.#deps.rng.between(least, most), fn);
  }

  /** @internal */
  fault(what: SimFault): IoError | null {
    const i = this.#faults.findIndex((f) => f.what === what);
    if (i < 0) return null;
    const f = this.#faults[i]!;
    if (f.after-- > 0) return null;
    this.#faults.splice(i, 1);
    return ioError(f.code, `injected failure of ${what}`);
  }

  /** Finds a folder's state by its file CURRENT, so that removing or losing the folder removes the state. */
  #find(dir: string): Folder | undefined {
    const { disk } = this.#deps;
    const path = `${dir}/CURRENT`;
    const size = disk.size(path);
    return size < 0 ? undefined : this.#folders.get(disk.read(path, 0, size).toString());
  }

  #create(dir: string): Folder {
    const { disk } = this.#deps;
    const token = `store-${++this.#tokens}`;
    const folder: Folder = { tables: SimRows.EMPTY, logs: [], deleted: new Set() };
    disk.mkdirp(dir);
    const file = disk.open(`${dir}/CURRENT`, { create: true });
    file.writeSync(0, Buffer.from(token));
    file.syncSync();
    file.close();
    disk.fsyncDir(dir);
    disk.fsyncDir(dir.slice(0, dir.lastIndexOf('/')));
    this.#folders.set(token, folder);
    return folder;
  }
}

/** Operation that changes the log. Calls `done` when the next may start. */
type Job = (done: () => void) => void;

class SimStore implements KvStore {
  readonly #sim: SimLevel;
  readonly #folder: Folder;
  readonly #unlock: () => void;
  /** Rows that reads return. Replaced, never changed in place. */
  #rows: SimRows;
  #jobs: Job[] = [];
  #working = false;
  #dead = false;
  #closing: IoCallback | null = null;
  #children = 0;
  /** Rows of the open scans and snapshots. */
  readonly #readers = new Set<{ rows: SimRows }>();
  #broken: IoError | null = null;

  constructor(sim: SimLevel, folder: Folder, unlock: () => void) {
    this.#sim = sim;
    this.#folder = folder;
    this.#unlock = unlock;
    this.#rows = folder.tables;
  }

  /** Ends the store with its process: no pending operation calls back. */
  die(): void {
    this.#dead = true;
    this.#jobs = [];
  }

  getSync(key: Buffer): Buffer | undefined {
    this.#mustBeOpen();
    const err = this.#sim.fault('read');
    if (err !== null) throw err;
    return this.#rows.get(key);
  }

  getMany(keys: Buffer[], cb: (err: Error | null, values: (Buffer | undefined)[]) => void): void {
    this.#mustBeOpen();
    this.#getMany(this.#rows, keys, cb);
  }

  #getMany(rows: SimRows, keys: Buffer[], cb: Parameters<KvStore['getMany']>[1]): void {
    this.#children++;
    this.#after(this.#sim.options.readUs, () => {
      const err = this.#sim.fault('read');
      const values = err === null ? keys.map((key) => rows.get(key)) : [];
      this.#childClosed();
      cb(err, values);
    });
  }

  newBatch(): KvBatch {
    this.#mustBeOpen();
    const ops: SimOp[] = [];
    let bytes = 0;
    let written = false;
    return {
      put: (key, val) => {
        ops.push({ id: key.toString('latin1'), key: Buffer.from(key), value: Buffer.from(val) });
        bytes += key.length + val.length + 8;
      },
      del: (key) => {
        ops.push({ id: key.toString('latin1'), key: Buffer.from(key), value: null });
        bytes += key.length + 8;
      },
      write: ({ sync }, cb) => {
        this.#mustBeOpen();
        assert(!written, 'a batch is written once');
        written = true;
        this.#job((done) => this.#write(ops, bytes, sync, done, cb));
      },
    };
  }

  #write(ops: SimOp[], bytes: number, sync: boolean, done: () => void, cb: IoCallback): void {
    const { options } = this.#sim;
    this.#makeRoom(() => {
      this.#after(options.writeUs, () => {
        const finish = (err: IoError | null): void => {
          this.#broken ??= err;
          done();
          cb(err);
        };
        const err = this.#broken ?? this.#sim.fault('write');
        if (err !== null) return finish(err);
        const log = this.#log();
        log.batches.push(ops);
        log.bytes += bytes;
        for (const { id, value } of ops) if (value === null) this.#folder.deleted.add(id);
        this.#rows = this.#rows.with(ops);
        if (!sync) return finish(null);
        this.#after(options.syncUs, () => {
          const syncErr = this.#sim.fault('sync');
          if (syncErr !== null) return finish(syncErr);
          log.synced = log.batches.length;
          if (options.dirSync) for (const l of this.#folder.logs) l.nameDurable = true;
          finish(null);
        });
      });
    });
  }

  /** Switches a full log, which first waits for the compaction of the log before. */
  #makeRoom(then: () => void): void {
    if (this.#log().bytes <= this.#sim.options.writeBufferBytes) return then();
    this.#switch(then, () => {});
  }

  #switch(switched: () => void, compacted: () => void): void {
    const { logs } = this.#folder;
    if (logs.length > 1) {
      this.#after(this.#sim.options.writeUs, () => this.#switch(switched, compacted));
      return;
    }
    logs.push(newLog(false));
    // There is only one older log, and all of it has been applied to these rows.
    const rows = this.#rows;
    this.#after(this.#sim.options.compactUs, () => {
      logs.shift();
      this.#folder.tables = rows;
      // LevelDB fsyncs the MANIFEST, and with it the folder.
      this.#log().nameDurable = true;
      compacted();
    });
    switched();
  }

  #log(): Log {
    return this.#folder.logs[this.#folder.logs.length - 1]!;
  }

  scan(range: KvRange): KvScan {
    this.#mustBeOpen();
    return this.#scan(this.#rows, range);
  }

  snapshot(): KvSnapshot {
    this.#mustBeOpen();
    const rows = this.#rows;
    const reader = { rows };
    this.#readers.add(reader);
    this.#children++;
    let open = true;
    return {
      getMany: (keys, cb) => {
        assert(open, 'the snapshot is closed');
        this.#getMany(rows, keys, cb);
      },
      scan: (range) => {
        assert(open, 'the snapshot is closed');
        return this.#scan(rows, range);
      },
      close: () => {
        if (!open) return;
        open = false;
        this.#readers.delete(reader);
        this.#childClosed();
      },
    };
  }

  #scan(all: SimRows, { gte, lt }: KvRange): KvScan {
    const cursor = all.cursor(gte, lt);
    const reader = { rows: all };
    this.#readers.add(reader);
    let open = true;
    this.#children++;
    return {
      next: (n, cb) => {
        this.#after(this.#sim.options.readUs, () => {
          if (!open) return cb(ioError('ERR_CLOSED', 'the scan is closed'), []);
          const err = this.#sim.fault('read');
          if (err !== null) return cb(err, []);
          const some: KvRow[] = [];
          while (some.length < n) {
            const row = cursor();
            if (row === undefined) break;
            some.push([Buffer.from(row.key), Buffer.from(row.value)]);
          }
          cb(null, some);
        });
      },
      close: () => {
        if (!open) return;
        open = false;
        this.#readers.delete(reader);
        this.#childClosed();
      },
    };
  }

  /** Moves the log's rows to a table. Tables take no space on the simulated disk. */
  compactRange(gte: Buffer, lt: Buffer, cb: IoCallback, options?: CompactOptions): void {
    this.#mustBeOpen();
    const { deleted } = this.#folder;
    for (const id of options?.isThorough === true ? deleted : []) {
      const key = Buffer.from(id, 'latin1');
      const isRead = [...this.#readers].some(({ rows }) => rows.get(key) !== undefined);
      if (!isRead && key.compare(gte) >= 0 && key.compare(lt) < 0) deleted.delete(id);
    }
    // As with LevelDB, a close waits for the compaction.
    this.#children++;
    const compacted = (): void => {
      this.#childClosed();
      cb(this.#broken);
    };
    this.#job((done) => this.#switch(done, compacted));
  }

  close(cb: IoCallback): void {
    this.#mustBeOpen();
    this.#closing = cb;
    this.#maybeClose();
  }

  #childClosed(): void {
    this.#children--;
    this.#maybeClose();
  }

  #maybeClose(): void {
    const cb = this.#closing;
    if (cb === null || this.#children > 0 || this.#working || this.#jobs.length > 0 || this.#dead) return;
    this.#after(this.#sim.options.writeUs, () => {
      this.#dead = true;
      this.#unlock();
      cb(null);
    });
  }

  #job(job: Job): void {
    this.#jobs.push(job);
    if (!this.#working) this.#work();
  }

  #work(): void {
    const job = this.#jobs.shift();
    this.#working = job !== undefined;
    if (job === undefined) return this.#maybeClose();
    job(() => this.#work());
  }

  #after(us: readonly [number, number], fn: () => void): void {
    this.#sim.after(us, () => {
      if (!this.#dead) fn();
    });
  }

  #mustBeOpen(): void {
    if (this.#dead || this.#closing !== null) throw ioError('ERR_CLOSED', 'the store is closed');
  }
}

/** Returns the rows that the next open would find without a crash. */
function rowsOf({ tables, logs }: Folder): SimRows {
  let rows = tables;
  for (const log of logs) for (const batch of log.batches) rows = rows.with(batch);
  return rows;
}

function newLog(nameDurable: boolean): Log {
  return { batches: [], bytes: 0, synced: 0, nameDurable };
}

function ioError(code: string, message: string): IoError {
  return Object.assign(new Error(message), { code });
}
