import { expect } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import type { Env, KvScan, KvSnapshot, KvStore, Timers } from '../../../../src/base/util/interfaces/env.js';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import type { BackendCursor, StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket, OFFLINE_RULES, openBackend } from '../../../../src/store/storage/backend/index.js';
import { SimWorld } from '../support/sim-world.js';

export const DIR = '/m/keel';
export const STORE = `${DIR}/db-1`;

export const b = (text: string): Buffer => Buffer.from(text, 'latin1');
export const text = (bytes: Buffer | null | undefined) => (bytes ? bytes.toString('latin1') : bytes);
export const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);
export const ALL = [b('\x00'), b('\xff')] as const;

export const ioError = (code: string): Error => Object.assign(new Error(`injected ${code}`), { code });

/** Matches an error by its code and a part of its message. */
export const failure = (code: string, words = '') =>
  expect.objectContaining({ code, message: expect.stringContaining(words) });

/** Returns a value as the store has it under a key that includes the bucket byte. */
export function stored(key: string, value: string): Buffer {
  const crc = Buffer.alloc(4);
  crc.writeUInt32BE(crc32c(b(key + value)) >>> 0);
  return Buffer.concat([b(value), crc]);
}

/** Applies one entry that puts rows into the bucket of revisions, or deletes those whose value is null. */
export function apply(backend: StoredBackend, rows: Record<string, string | null>): void {
  for (const [key, value] of Object.entries(rows)) {
    if (value === null) backend.del(Bucket.key, b(key));
    else backend.put(Bucket.key, b(key), b(value));
  }
  backend.setApplied(backend.appliedIndex + 1, Math.max(1, backend.appliedTerm));
}

/** Calls of LevelDB, and then calls of the disk for value files. */
type LevelCall = 'write' | 'getMany' | 'next' | 'compact' | 'close';
export type Call = LevelCall | 'append' | 'read' | 'shorten' | 'discard';

type Callback<T> = (err: Error | null, value: T) => void;

interface Batch {
  readonly isBulk: boolean;
  readonly rows: { key: string; value: Buffer | null }[];
  sync?: boolean;
}

/** Simulated storage with fixed durations. It records every asynchronous call, and can fail or delay any of them. */
export class Rig {
  readonly world = new SimWorld(1, {
    writeBufferBytes: 1 << 30,
    readUs: [100, 100],
    writeUs: [100, 100],
    syncUs: [900, 900],
    compactUs: [1000, 1000],
  });
  readonly disk = this.world.disk;
  readonly env: Env;
  readonly log: LogLine[] = [];
  /** Calls with their arguments, such as `append 1 0+2000` for the first 2000 bytes of value file 1. */
  readonly calls: string[] = [];
  readonly batches: Batch[] = [];
  /** Timers that have neither fired nor been cleared. */
  readonly timers = new Set<unknown>();
  /** Value files that are open. */
  readonly descriptors: number[] = [];
  blockingReads = 0;
  /** Time that each write and append reports. */
  diskMs: number | undefined;
  readonly #plans: { call: Call; after: number; error?: Error; held?: (() => void)[] }[] = [];

  constructor() {
    const { env, stores } = this.world;
    this.env = {
      ...env,
      log: memoryLogger(this.log),
      timers: this.#tracedTimers(env.timers),
      stores: {
        open: (dir, options, cb) => stores.open(dir, options, (err, store) => cb(err, store && this.#traced(store))),
      },
    };
    this.#traceDisk();
  }

  /** Makes a call fail, after `after` others of its kind. */
  fail(call: Call, after = 0, code = 'EIO'): void {
    this.#plans.push({ call, after, error: ioError(code) });
  }

  /** Keeps back the response to a call, after `after` others of its kind. @returns the function that delivers the response */
  hold(call: Call, after = 0): () => void {
    const held: (() => void)[] = [];
    this.#plans.push({ call, after, held });
    return () => {
      expect(held, `the ${call} has been answered`).toHaveLength(1);
      held.pop()!();
    };
  }

  /** Returns the calls of some kinds since the last time, and forgets all calls. */
  take(...kinds: Call[]): string[] {
    return this.calls.splice(0).filter((call) => kinds.includes(call.split(' ')[0] as Call));
  }

  /** Lets virtual time pass. The default is enough for any I/O, and too short for any timer. */
  pass(ms = 50): void {
    this.world.runFor(ms * 1000);
  }

  wait<T = unknown>(call: (cb: (err: Error | null, value?: T | null) => void) => void): T {
    return this.world.wait(call);
  }

  open(options: Partial<Parameters<typeof openBackend>[2]> = {}): StoredBackend {
    return this.wait((cb) => openBackend(this.env, DIR, { ...OFFLINE_RULES, ...options }, cb));
  }

  flush(backend: StoredBackend): void {
    this.wait((cb) => backend.flush(cb));
  }

  close(owner: { close(cb: (err: Error | null) => void): void }): void {
    this.wait((cb) => owner.close(cb));
  }

  /** Reads a cursor to its end and closes it. @returns rows as `key=value` */
  rows(cursor: BackendCursor | KvScan): string[] {
    const found: string[] = [];
    for (;;) {
      const rows = this.wait<(readonly [Buffer, Buffer])[]>((cb) => cursor.next(100, cb));
      if (rows.length === 0) break;
      for (const [key, value] of rows) found.push(`${text(key)}=${text(value)}`);
    }
    cursor.close();
    return found;
  }

  /** Changes rows of a closed store, or of a new one. Keys include the bucket byte, and values get their checksum. */
  edit(rows: Record<string, string | null>, dir = STORE): void {
    const store = this.wait<KvStore>((cb) => this.world.stores.open(dir, { create: true }, cb));
    const batch = store.newBatch();
    for (const [key, value] of Object.entries(rows)) {
      if (value === null) batch.del(b(key));
      else batch.put(b(key), stored(key, value));
    }
    this.wait((cb) => batch.write({ sync: true }, cb));
    this.close(store);
  }

  writeFile(path: string, bytes: Buffer): void {
    const file = this.disk.open(path, { create: true });
    file.truncateSync(0);
    file.writeSync(0, bytes);
  }

  #run<T>(call: Call, detail: string, cb: Callback<T>, start: (cb: Callback<T>) => void, none: NoInfer<T>): void {
    this.calls.push(`${call} ${detail}`.trim());
    const plan = this.#plans.filter((plan) => plan.call === call && plan.after-- === 0)[0];
    if (plan?.error !== undefined) this.env.timers.defer(() => cb(plan.error!, none));
    else start((err, value) => (plan?.held ? plan.held.push(() => cb(err, value)) : cb(err, value)));
  }

  #tracedTimers(timers: Timers): Timers {
    return {
      defer: timers.defer,
      set: (ms, fn) => {
        const handle = timers.set(ms, () => {
          this.timers.delete(handle);
          fn();
        });
        this.timers.add(handle);
        return handle;
      },
      clear: (handle) => {
        if (handle === null) throw new Error('null is not a timer');
        this.timers.delete(handle);
        timers.clear(handle);
      },
    };
  }

  #tracedReads(source: Pick<KvSnapshot, 'getMany' | 'scan'>): Pick<KvSnapshot, 'getMany' | 'scan'> {
    return {
      getMany: (keys, cb) => this.#run('getMany', `${keys.length}`, cb, (done) => source.getMany(keys, done), []),
      scan: (bounds) => {
        const scan = source.scan(bounds);
        return { next: (n, cb) => this.#run('next', `${n}`, cb, (done) => scan.next(n, done), []), close: scan.close };
      },
    };
  }

  #traced(store: KvStore): KvStore {
    return {
      ...this.#tracedReads(store),
      getSync: (key) => {
        this.blockingReads++;
        return store.getSync(key);
      },
      snapshot: () => {
        const snapshot = store.snapshot();
        return { ...this.#tracedReads(snapshot), close: snapshot.close };
      },
      newBatch: (isBulk = false) => {
        const batch = store.newBatch();
        const seen: Batch = { isBulk, rows: [] };
        return {
          put: (key, value, isKept) => {
            seen.rows.push({ key: text(key)!, value: isKept ? value : Buffer.from(value) });
            batch.put(key, value);
          },
          del: (key) => {
            seen.rows.push({ key: text(key)!, value: null });
            batch.del(key);
          },
          write: (options, cb) => {
            this.batches.push({ ...seen, ...options });
            const timed = (err: Error | null) => cb(err, this.diskMs);
            this.#run('write', '', timed, (done) => batch.write(options, done), undefined as number | undefined);
          },
        };
      },
      compactRange: (gte, lt, cb, options) => {
        const bounds = `${gte.toString('hex')}-${lt.toString('hex')}`;
        // No row has such a key, so the call only moves LevelDB's log to a table.
        const what = gte[0] === 0xff ? 'log' : `${bounds}${options?.isThorough ? ' thorough' : ''}`;
        this.#run<void>('compact', what, cb, (done) => store.compactRange(gte, lt, done, options), undefined);
      },
      close: (cb) => this.#run<void>('close', '', cb, (done) => store.close(done), undefined),
    };
  }

  #traceDisk(): void {
    const { disk } = this;
    const [openBulk, shorten, discard] = [disk.openBulk.bind(disk), disk.shorten.bind(disk), disk.discard.bind(disk)];
    const numberOf = (path: string) => Number.parseInt(path.slice(path.lastIndexOf('/') + 1), 10);
    disk.shorten = (path, size, cb) =>
      this.#run<void>('shorten', `${numberOf(path)} ${size}`, cb, (done) => shorten(path, size, done), undefined);
    disk.discard = (path, cb) =>
      this.#run<void>('discard', `${numberOf(path)}`, cb, (done) => discard(path, done), undefined);
    disk.openBulk = (path) => {
      const [file, number] = [openBulk(path), numberOf(path)];
      this.descriptors.push(number);
      return {
        append: (offset, chunks, cb) => {
          const detail = `${number} ${offset}+${chunks.reduce((sum, { length }) => sum + length, 0)}`;
          const timed = (err: Error | null) => cb(err, this.diskMs);
          const start = (done: Callback<number | undefined>) => file.append(offset, chunks, done);
          this.#run('append', detail, timed, start, undefined);
        },
        read: (offset, into, cb) =>
          this.#run('read', `${number} ${offset}+${into.length}`, cb, (done) => file.read(offset, into, done), 0),
        close: () => {
          if (!this.descriptors.includes(number)) throw new Error(`${path} is closed twice`);
          this.descriptors.splice(this.descriptors.indexOf(number), 1);
        },
      };
    };
  }
}

/** Collects the outcomes of callbacks in their order, as `name` or `name ERR_CODE`. */
export class Outcomes {
  readonly list: string[] = [];

  of(name: string): (err?: Error | null) => void {
    return (err) => void this.list.push(err ? `${name} ${(err as Error & { code: string }).code}` : name);
  }
}
