/** An environment in virtual time for tests of one module. Its destination answers at once, unless a test says otherwise. */
import type { Env, IoCallback } from '../../../../src/base/util/interfaces/env.js';
import type { LogLevel, LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import type { ObjectStore, ObjectUpload, StoredObject } from '../../../../src/base/util/interfaces/object-store.js';
import type { Packer } from '../../../../src/base/util/interfaces/packer.js';
import { Rng } from '../../../../src/base/util/rng.js';
import type { Task } from '../../../../src/base/util/time/task.js';
import { runTask } from '../../../../src/base/util/time/task.js';
import { simCrypto } from '../../../../src/sim/env/crypto.js';
import { SimDisk } from '../../../../src/sim/env/disk/disk.js';
import type { SimTimer } from '../../../../src/sim/env/engine.js';
import { Engine } from '../../../../src/sim/env/engine.js';
import { SimLevel } from '../../../../src/sim/env/store.js';
import type { TestFile } from './files.js';
import { packed } from './files.js';

/** The monotonic time and the Unix time at which a test begins. */
export const START = 1_000_000;
export const WALL = 1_800_000_000_000;
export const HOUR = 3_600_000;
const EVENTS_MAX = 50_000;

export function errorWith(code: string, message = code): Error {
  return Object.assign(new Error(message), { code });
}

export class Machine {
  readonly env: Env;
  readonly disk: SimDisk;
  readonly stores: SimLevel;
  readonly objects = new Objects(this);
  readonly lines: LogLine[] = [];
  readonly fatals: Error[] = [];
  /** Error of this machine's wall clock. */
  wallErrorMs = 0;
  readonly #engine = new Engine();

  constructor() {
    const engine = this.#engine;
    const rng = new Rng(1);
    const schedule = (us: number, fn: () => void) => engine.schedule(us, fn);
    this.disk = new SimDisk({ schedule, rng, options: { syncUs: [0, 0], startUs: [0, 0] } });
    this.stores = new SimLevel({ schedule, rng, disk: this.disk });
    this.env = {
      clock: { now: () => START + this.elapsed, wall: () => WALL + this.elapsed + this.wallErrorMs },
      timers: {
        set: (ms, fn) => schedule(ms * 1000, fn),
        clear: (timer) => engine.cancel(timer as SimTimer),
        defer: (fn) => void schedule(0, fn),
      },
      rng,
      disk: this.disk,
      stores: this.stores,
      net: null as never,
      crypto: simCrypto(rng, schedule),
      log: memoryLogger(this.lines),
      openObjects: () => this.objects,
      packer: labellingPacker(),
      fatal: (err) => void this.fatals.push(err),
    };
  }

  /** Milliseconds since the test began. */
  get elapsed(): number {
    return this.#engine.now / 1000;
  }

  /** Without a time, it runs what is due now. */
  pass(ms = 0): void {
    this.#runUntil(this.#engine.now + ms * 1000, () => false);
  }

  /** Lets time pass until the task has ended. @throws the task's error */
  run<T>(task: Task<T>): T {
    const ends: [Error | null, T | null][] = [];
    runTask(task, (...end) => ends.push(end));
    if (ends.length === 0) this.#runUntil(this.#engine.now + HOUR * 1000, () => ends.length > 0);
    const [err, value] = ends[0] ?? [new Error('the task does not end'), null];
    if (err !== null) throw err;
    return value as T;
  }

  #runUntil(us: number, isDone: () => boolean): void {
    let events = 0;
    this.#engine.run(us, () => {
      if (++events > EVENTS_MAX) throw new Error('the events do not end');
      return isDone();
    });
  }

  /** Returns the lines of the log at a level, each with its fields. */
  logged(level: LogLevel): Record<string, unknown>[] {
    return this.lines.filter((line) => line.level === level).map(({ msg, fields }) => ({ msg, ...fields }));
  }
}

/** In place of compression and encryption, it puts a line with the keys before the bytes. Each key opens itself. */
function labellingPacker(): Packer {
  return {
    pack(source, recipients) {
      const label = [packed(Buffer.alloc(0), recipients.join())];
      return (done) => (label.length > 0 ? done(null, label.pop()!) : source((e, b) => done(e, b && Buffer.from(b))));
    },
    unpack(source, identities) {
      let isOpen = false;
      return (done) =>
        source((err, bytes) => {
          if (isOpen || bytes === null || err !== null) return done(err, bytes);
          const [label, key] = /^packed for (.*)\n/.exec(bytes.toString('latin1', 0, 100)) ?? [];
          if (label === undefined) return done(errorWith('ERR_UNPACK', 'no label'), null);
          if (key === '' && identities.length > 0) return done(errorWith('ERR_UNPACK', 'not encrypted'), null);
          if (key !== '' && !identities.includes(key!)) return done(errorWith('ERR_NO_IDENTITY'), null);
          isOpen = true;
          done(null, bytes.subarray(label.length));
        });
    },
  };
}

export class Objects implements ObjectStore {
  readonly stored = new Map<string, { bytes: Buffer; modifiedAt: number }>();
  /** Each call as its verb and its name or prefix, such as `list v2/`. */
  calls: string[] = [];
  /** Gives a call an error, or a delay in ms. */
  trouble: (call: string) => Error | number | undefined = () => undefined;
  readonly #machine: Machine;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  /** Stores an object as another program would, at the right time. */
  set(name: string, bytes: Buffer = Buffer.alloc(0)): void {
    this.stored.set(name, { bytes, modifiedAt: WALL + this.#machine.elapsed });
  }

  add(...files: TestFile[]): void {
    for (const { name, bytes, sumName } of files) {
      this.set(name, bytes);
      if (sumName !== null) this.set(sumName);
    }
  }

  /** Changes one bit of an object, and keeps its size. */
  flip(name: string): void {
    const bytes = Buffer.from(this.stored.get(name)!.bytes);
    bytes[bytes.length - 1]! ^= 1;
    this.set(name, bytes);
  }

  names(pattern = /./): string[] {
    return [...this.stored.keys()].filter((name) => pattern.test(name)).sort();
  }

  count(pattern: RegExp): number {
    return this.calls.filter((call) => pattern.test(call)).length;
  }

  /** Gives all matching calls from now on an error or a delay. */
  disturb(pattern: RegExp, trouble: Error | number): void {
    this.trouble = (call) => (pattern.test(call) ? trouble : undefined);
  }

  heal(): void {
    this.trouble = () => undefined;
  }

  #call<T>(call: string, done: (err: Error | null, value: T) => void, effect: () => T | Error): void {
    this.calls.push(call);
    const trouble = this.trouble(call);
    this.#machine.env.timers.set(typeof trouble === 'number' ? trouble : 0, () => {
      const result = trouble instanceof Error ? trouble : effect();
      if (result instanceof Error) done(result, null as T);
      else done(null, result);
    });
  }

  put(name: string, bytes: Buffer, done: IoCallback): void {
    this.#call(`put ${name}`, done, () => this.set(name, Buffer.from(bytes)));
  }

  upload(name: string): ObjectUpload {
    const parts: Buffer[] = [];
    return {
      write: (bytes, done) => this.#call(`write ${name}`, done, () => parts.push(Buffer.from(bytes))),
      finish: (done) => this.#call(`finish ${name}`, done, () => this.set(name, Buffer.concat(parts))),
      abort: () => void this.calls.push(`abort ${name}`),
    };
  }

  read: ObjectStore['read'] = (name, offset, length, done) => {
    const effect = () => this.stored.get(name)?.bytes.subarray(offset, offset + length) ?? errorWith('ENOENT');
    this.#call<Buffer>(`read ${name}`, done, effect);
  };

  list: ObjectStore['list'] = (prefix, done, page) => {
    this.#call<StoredObject[]>(`list ${prefix}`, done, () =>
      [...this.stored]
        .filter(([name]) => name.startsWith(prefix) && name > (page?.after ?? ''))
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .slice(0, page?.limit)
        .map(([name, { bytes, modifiedAt }]) => ({ name, size: bytes.length, modifiedAt })),
    );
  };

  delete(name: string, done: IoCallback): void {
    this.#call(`delete ${name}`, done, () => this.stored.delete(name));
  }

  close(): void {
    this.calls.push('close');
  }
}
