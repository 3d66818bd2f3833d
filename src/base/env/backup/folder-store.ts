import { randomBytes } from 'node:crypto';
import type { Worker } from 'node:worker_threads';
import { errorFrom } from '../../util/files/system-error.js';
import type { IoCallback } from '../../util/interfaces/env.js';
import type {
  ExpectedMount,
  ListPage,
  ObjectStore,
  ObjectUpload,
  StoredObject,
} from '../../util/interfaces/object-store.js';
import { startThread } from '../../util/runtime/thread-options.js';
import { threadProgram } from '../thread-program.js';
import type { FolderCall, FolderResponse } from './folder-worker.js';
import { folderWorker } from './folder-worker.js';
import { mountCheck } from './mount-check.js';

type Callback = (err: Error | null, value: FolderResponse['value']) => void;

const NOTHING = Buffer.alloc(0);
const ALL: ListPage = { after: '', limit: Number.POSITIVE_INFINITY };
const FIND_MOUNT_EVERY_MS = 60_000;

/**
 * Objects as files in a folder, readable by their owner alone. The folder may be on a network disk that hangs, so all calls run
 * in a thread of their own, and none in Node's pool, which LevelDB needs.
 */
export class FolderStore implements ObjectStore {
  readonly #root: string;
  readonly #limitMs: number;
  #worker: Worker | null = null;
  /** Callbacks of the calls that the thread has not answered, oldest first. */
  #waiting: Callback[] = [];
  #timer: NodeJS.Timeout | undefined;
  /** The oldest call has passed the time limit. Until it returns, new calls fail at once and hold no memory. */
  #hangs = false;
  /** Memory of finished writes, for the next ones. It is shared: once a buffer is transferred, V8 checks all others at each access. */
  readonly #spare: SharedArrayBuffer[] = [];
  /** Null if the mount is not checked. */
  #mountPoint: string | null;
  readonly #mountTimer: NodeJS.Timeout | undefined;

  /** @param options.limitMs time without a response after which all calls fail */
  constructor(root: string, { limitMs = 60_000, mount }: { limitMs?: number | undefined; mount?: ExpectedMount } = {}) {
    this.#root = root;
    this.#limitMs = limitMs;
    this.#mountPoint = mount?.known ?? null;
    const onFound = mount?.onFound;
    if (onFound === undefined) return;
    // A follower makes no calls, and must know its mount by the time it leads.
    this.#findMount(onFound);
    this.#mountTimer = setInterval(() => this.#findMount(onFound), FIND_MOUNT_EVERY_MS).unref();
  }

  #findMount(onFound: (point: string) => void): void {
    this.#call({ op: 'find-mount' }, (_, point) => {
      if (typeof point !== 'string' || point === '' || point === this.#mountPoint) return;
      this.#mountPoint = point;
      onFound(point);
    });
  }

  put(name: string, bytes: Buffer, done: IoCallback): void {
    const part = randomBytes(8).toString('hex');
    this.#write(name, part, bytes, true, (err) => {
      if (err !== null) this.#send({ op: 'abort', part }, () => {});
      done(err);
    });
  }

  upload(name: string): ObjectUpload {
    const part = randomBytes(8).toString('hex');
    const worker = (this.#worker ??= this.#start());
    const write = (bytes: Buffer, isLast: boolean, done: IoCallback): void => {
      if (this.#worker === worker) this.#write(name, part, bytes, isLast, done);
      else setImmediate(done, new Error(`the thread that wrote ${name} has ended`));
    };
    return {
      write: (bytes, done) => write(bytes, false, done),
      finish: (done) => write(NOTHING, true, done),
      abort: () => this.#send({ op: 'abort', part }, () => {}),
    };
  }

  read(name: string, offset: number, length: number, done: (err: Error | null, bytes: Buffer) => void): void {
    this.#call({ op: 'read', name, offset, length }, (err, value) => {
      done(err, value instanceof Uint8Array ? Buffer.from(value.buffer, value.byteOffset, value.length) : NOTHING);
    });
  }

  list(prefix: string, done: (err: Error | null, objects: StoredObject[]) => void, page = ALL): void {
    this.#call({ op: 'list', prefix, page }, (err, value) => done(err, Array.isArray(value) ? value : []));
  }

  delete(name: string, done: IoCallback): void {
    this.#call({ op: 'delete', name }, (err) => done(err));
  }

  /** The thread removes unfinished objects, and ends. */
  close(): void {
    clearTimeout(this.#timer);
    clearInterval(this.#mountTimer);
    this.#waiting = [];
    this.#worker?.removeAllListeners('message').postMessage(null);
    this.#worker?.unref();
    this.#worker = null;
  }

  #write(name: string, part: string, source: Buffer, isLast: boolean, done: IoCallback): void {
    if (this.#hangs) return void setImmediate(done, this.#timedOut());
    const spare = this.#spare.findIndex(({ byteLength }) => byteLength >= source.length);
    // A size that is a power of two fits many later writes. If none fits, one that is too small is dropped.
    const [unused] = this.#spare.splice(Math.max(spare, 0), 1);
    const memory = spare < 0 ? new SharedArrayBuffer(2 ** Math.ceil(Math.log2(source.length + 1))) : unused!;
    const bytes = new Uint8Array(memory, 0, source.length);
    bytes.set(source);
    this.#call({ op: 'write', name, part, bytes, isLast }, (err) => {
      // After a timeout the thread may still read it.
      if (!this.#hangs) this.#spare.push(memory);
      done(err);
    });
  }

  #call(call: FolderCall, done: Callback): void {
    if (this.#hangs) setImmediate(done, this.#timedOut(), null);
    else this.#send(call, done);
  }

  #send(call: FolderCall, done: Callback): void {
    if (call.op === 'abort' && this.#worker === null) return;
    this.#worker ??= this.#start();
    this.#worker.postMessage(call);
    if (this.#waiting.push(done) === 1) this.#watch();
  }

  /** Restarts the time limit. Its timer keeps the process alive while calls wait. */
  #watch(): void {
    clearTimeout(this.#timer);
    if (this.#waiting.length === 0) return;
    this.#timer = setTimeout(() => {
      const waiting = this.#waiting;
      this.#hangs = true;
      this.#waiting = waiting.map(() => () => {});
      for (const done of waiting) done(this.#timedOut(), null);
    }, this.#limitMs);
  }

  #timedOut(): Error {
    return Object.assign(new Error(`${this.#root} has not responded for ${this.#limitMs / 1000} s`), {
      code: 'ETIMEDOUT',
    });
  }

  #start(): Worker {
    const worker = startThread(threadProgram(folderWorker, mountCheck), {
      workerData: { root: this.#root, mountPoint: this.#mountPoint, canSyncFolders: process.platform !== 'win32' },
      resourceLimits: { maxYoungGenerationSizeMb: 2, stackSizeMb: 1 },
    });
    worker.on('message', (response: FolderResponse) => {
      const done = this.#waiting.shift();
      this.#hangs = false;
      this.#watch();
      done?.(response.error && errorFrom(response.error, response.file ?? this.#root), response.value);
    });
    // The next call starts a new thread.
    worker.on('error', (err: Error) => {
      if (this.#worker !== worker) return;
      const waiting = this.#waiting;
      this.#worker = null;
      this.#waiting = [];
      this.#hangs = false;
      this.#watch();
      for (const done of waiting) done(err, null);
    });
    worker.unref();
    return worker;
  }
}
