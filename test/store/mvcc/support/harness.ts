import { Lessor, readLeases } from '../../../../src/store/lease/index.js';
import type { MvccOptions, MvccStore, WriteResult } from '../../../../src/store/mvcc/index.js';
import { openMvcc } from '../../../../src/store/mvcc/index.js';
import type { Backend, Bucket } from '../../../../src/store/storage/backend/index.js';
import { BUCKET_MAX, MemoryBackend } from '../../../../src/store/storage/backend/index.js';

/** The turns of an event loop, one at a time. */
export class Loop {
  #tasks: (() => void)[] = [];

  readonly defer = (fn: () => void): void => {
    this.#tasks.push(fn);
  };

  get pending(): number {
    return this.#tasks.length;
  }

  /** Runs up to `count` tasks. */
  run(count = Number.POSITIVE_INFINITY): void {
    for (let n = 0; n < count && this.#tasks.length > 0; n++) {
      if (n > 1_000_000) throw new Error('the loop never comes to rest');
      (this.#tasks.shift() as () => void)();
    }
  }

  clear(): void {
    this.#tasks = [];
  }
}

/** Environment of a store: its event-loop turns, and the backend that a crash leaves. */
export interface World {
  readonly loop: Pick<Loop, 'defer' | 'pending' | 'run'>;
  open(): Backend;
  /** A power cut, and another start. */
  crash(): Backend;
}

export class MemoryWorld implements World {
  readonly loop: Loop;
  #backend: MemoryBackend;

  constructor(loop = new Loop()) {
    this.loop = loop;
    this.#backend = new MemoryBackend(loop.defer);
  }

  open(): Backend {
    return this.#backend;
  }

  crash(): Backend {
    this.loop.clear();
    this.#backend = this.#backend.reopen();
    return this.#backend;
  }
}

export interface TestOptions extends MvccOptions {
  /** Replacement from a build with a known bug. */
  readonly openMvcc?: typeof openMvcc;
}

/** A store with its lessor over a backend, as a server holds them. */
export class TestStore {
  readonly loop: World['loop'];
  backend: Backend;
  store: MvccStore;
  lessor: Lessor;
  readonly options: TestOptions;
  readonly #world: World;
  applied = 0;

  constructor(options: TestOptions = {}, world: World = new MemoryWorld()) {
    this.#world = world;
    this.loop = world.loop;
    this.options = options;
    this.backend = world.open();
    this.applied = this.backend.appliedIndex;
    this.lessor = this.#newLessor();
    this.store = this.#open();
  }

  /** Applies: calls `fn` and closes the apply in the backend. A result that lacks rows gets them. */
  apply<T>(fn: (store: MvccStore, lessor: Lessor) => T): T {
    const result = fn(this.store, this.lessor);
    this.backend.setApplied(++this.applied, 1);
    return this.answer(result);
  }

  /** Reads the rows that an apply has left unread, and runs the loop until they are there. */
  answer<T>(applied: T): T {
    if ((applied as WriteResult | null | undefined)?.unread === undefined) return applied;
    let answer: unknown = null;
    this.store.readResponseRows(applied as WriteResult, (err, result) => {
      if (err !== null) throw err;
      answer = result;
    });
    while (answer === null && this.loop.pending > 0) this.loop.run(1);
    return answer as T;
  }

  /** As the server does it. */
  revoke(id: bigint): 'revoked' | 'lease-not-found' {
    return this.apply((store, lessor) => {
      if (!lessor.exists(id)) return 'lease-not-found';
      store.applyDeleteKeys(lessor.keysOf(id), () => lessor.revoke(id));
      return 'revoked';
    });
  }

  /** Makes everything applied so far durable. */
  flush(): void {
    let done = false;
    this.backend.flush((err) => {
      if (err !== null) throw err;
      done = true;
    });
    for (let i = 0; !done && i < 100_000; i++) this.loop.run(1);
  }

  /** A power cut: what was not flushed is gone. */
  crash(): void {
    this.store.close();
    this.backend = this.#world.crash();
    this.applied = this.backend.appliedIndex;
    this.lessor = this.#newLessor();
    this.store = this.#open();
  }

  /** Installs a snapshot: `backend` holds another member's rows. */
  restore(backend: Backend, whileLoading: () => void = () => {}): void {
    let done = false;
    this.store.restore(backend, (err) => {
      if (err !== null) throw err;
      this.backend = backend;
      this.applied = backend.appliedIndex;
      done = true;
    });
    whileLoading();
    for (let i = 0; !done && i < 100_000; i++) this.loop.run(1);
    this.#resetLeases();
    this.loop.run();
  }

  /** A copy of all rows, as a snapshot carries them. */
  snapshot(loop: Pick<Loop, 'defer'>): MemoryBackend {
    const copy = new MemoryBackend(loop.defer);
    for (let bucket = 1; bucket <= BUCKET_MAX; bucket++) {
      const cursor = this.backend.scan(bucket as Bucket, Buffer.alloc(1), Buffer.alloc(64, 0xff));
      cursor.next(1_000_000, (err, rows) => {
        if (err !== null) throw err;
        for (const [key, value] of rows) copy.put(bucket as Bucket, key, value);
      });
    }
    this.loop.run();
    copy.setApplied(this.applied, 1);
    copy.flush();
    return copy;
  }

  #open(): MvccStore {
    let store: MvccStore | null = null;
    const options: MvccOptions = {
      leases: this.lessor,
      wake: () => this.loop.defer(() => this.#step()),
      ...this.options,
    };
    (this.options.openMvcc ?? openMvcc)(this.backend, options, (err, opened) => {
      if (err !== null) throw err;
      store = opened;
    });
    for (let i = 0; store === null && i < 100_000; i++) this.loop.run(1);
    if (store === null) throw new Error('the store did not open');
    this.store = store;
    this.#resetLeases();
    return store;
  }

  #newLessor(): Lessor {
    return new Lessor(this.backend, { minTtl: 1 });
  }

  #resetLeases(): void {
    let read = false;
    readLeases(this.backend, (err, rows) => {
      if (err !== null) throw err;
      this.lessor.reset(this.backend, rows, this.store.attachments(), 0);
      read = true;
    });
    for (let i = 0; !read && i < 100_000; i++) this.loop.run(1);
  }

  #step(): void {
    if (this.store.step()) this.loop.defer(() => this.#step());
  }
}
