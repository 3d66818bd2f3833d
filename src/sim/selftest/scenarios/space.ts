import type { Rng } from '../../../base/util/rng.js';
import type { BackendCursor, BackendPin, StoredBackend, StoredRows } from '../../../store/storage/backend/index.js';
import {
  Bucket,
  checkedCounters,
  OFFLINE_RULES,
  openBackend,
  readOnlyStore,
  withValues,
} from '../../../store/storage/backend/index.js';
import { SimCluster } from '../../env/cluster.js';
import { diskDefaults } from '../../env/disk/disk-faults.js';
import type { SimNode } from '../../env/node.js';
import { beyondBounds, deletedRemains, measure, tooManyOpen, valueFiles } from '../invariants/space.js';

const DIR = '/scenario';
const STORE = `${DIR}/db-1`;
const ALL = [Buffer.alloc(1), Buffer.from([0xff])] as const;
const ROUNDS = 7;
/** Longer than the backend waits for a reader, and then before it tries again. */
const REST_MS = 8000;
/** Free space of a nearly full disk: less than the live values of a large file, and enough to copy a few. */
const NEARLY_FULL_BYTES = 48 << 10;

const keyOf = (row: number): Buffer => Buffer.from(String(row).padStart(6, '0'));
/** Every fifth row is small, and stays in LevelDB. */
const rowOf = (row: number): Buffer => Buffer.alloc(row % 5 === 0 ? 20 : 300 + ((row * 731) % 1700), `${row}.`);
const isValueFile = (path: string): boolean => path.endsWith('.val');

type Callback<T> = (err: Error | null, value?: T | null) => void;

interface Reader {
  /** Value files at its start. */
  readonly files: readonly string[];
  /** Checks that it still reads the rows of its start, and closes it. */
  finish(): void;
}

class ScenarioFailure extends Error {}

/**
 * I20 under pressure. A cluster's run is too short and too busy for its stores to come to rest beside a slow reader or on a
 * full disk. So each seed also drives one backend by itself through writes, deletions and such troubles, and checks its rows
 * and its bounds after each round.
 * @returns what went wrong, for a report
 */
export function spaceScenario(seed: number, rng: Rng): string | null {
  const scenario = new Scenario(seed, rng);
  try {
    scenario.run();
    return null;
  } catch (err) {
    const text = err instanceof ScenarioFailure ? err.message : (err as Error).stack;
    return `in the scenario, after ${scenario.steps.join(', ')}: ${text}`;
  }
}

class Scenario {
  readonly steps: string[] = [];
  readonly #cluster: SimCluster;
  readonly #node: SimNode;
  readonly #rng: Rng;
  readonly #fileBytes: number;
  #backend!: StoredBackend;
  /** Rows at each applied index. */
  #states: (readonly number[])[] = [[]];
  #nextRow = 1;
  #readers: Reader[] = [];

  constructor(seed: number, rng: Rng) {
    this.#cluster = new SimCluster({ seed, size: 1 });
    this.#node = this.#cluster.nodes[0] as SimNode;
    this.#rng = rng;
    this.#fileBytes = rng.pick([1000, 20_000, 64 << 20, 64 << 20]);
  }

  run(): void {
    const troubles: Record<string, () => void> = {
      'a slow reader': () => this.#slowReader(),
      'a nearly full disk': () => this.#nearlyFull(),
      'a full disk': () => this.#full(),
      'deletions during a copy': () => this.#busy(),
      restarts: () => this.#restarts(),
      'an interruption': () => this.#interruption(),
      'a disk error': () => this.#diskError(),
      'a short-lived row': () => this.#shortLivedRow(),
      'an offline tool': () => this.#offlineTool(),
      'a defragmentation': () => this.#defragment(),
    };
    this.#open();
    for (const name of this.#rng.shuffle(Object.keys(troubles)).slice(0, ROUNDS)) {
      this.steps.push(name);
      this.#write(this.#rng.between(10, 60));
      troubles[name]?.();
      this.#mustBeInBounds();
      this.#mustRead(this.#backend.scan(Bucket.key, ...ALL, { reuse: this.#rng.chance(1, 2) }), this.#rows);
      if (this.#rng.chance(1, 2)) this.#finishReaders();
    }
    this.#finishReaders();
    this.#mustBeInBounds();
    if (this.#rng.chance(1, 4)) this.#lostFile();
    else this.#damage();
  }

  get #rows(): readonly number[] {
    return this.#states.at(-1) as number[];
  }

  #slowReader(): void {
    this.#beginReader();
    for (let i = this.#rng.between(1, 3); i > 0; i--) {
      this.#write(this.#rng.between(5, 20));
      this.#compact();
      this.#cluster.run(this.#rng.pick([1, 20, 2000]));
    }
  }

  /** The space of deleted values must come back in steps, while a client still writes. */
  #nearlyFull(): void {
    this.#finishReaders();
    // The live half of a large file must not fit.
    if (this.#fileBytes > NEARLY_FULL_BYTES) this.#write(100);
    this.#leaveFree(NEARLY_FULL_BYTES);
    this.#compact();
    this.#cluster.run(this.#rng.below(30));
    this.#write(1);
    this.#mustBeInBounds();
    this.#leaveFree(diskDefaults.capacityBytes);
  }

  /** Space that needs no copy must be freed even now, and the rest when there is room again. */
  #full(): void {
    this.#leaveFree(0);
    this.#compact();
    this.#cluster.run(REST_MS);
    const kept = this.#kept();
    const file = measure(this.#node, STORE).find(({ name, size, end }) => !kept.has(name) && size > 1.5 * end);
    this.#must(file === undefined ? null : `${file.name} has ${file.size} bytes, and none after ${file.end} is live`);
    if (this.#rng.chance(1, 2)) this.#attempt((cb) => this.#backend.defragment(cb));
    this.#leaveFree(diskDefaults.capacityBytes);
  }

  #busy(): void {
    for (let i = 0; i < 3; i++) {
      this.#compact();
      this.#cluster.run(this.#rng.below(12));
    }
  }

  /** Each start begins a new file. */
  #restarts(): void {
    this.#finishReaders();
    for (let i = this.#rng.pick([2, 2, 22]); i > 0; i--) {
      this.#wait((cb) => this.#backend.close(cb));
      this.#open();
      this.#write(2);
    }
  }

  /** Ends the process when it first frees space, or at any time. A store whose log has lost its end must not point to freed bytes. */
  #interruption(): void {
    this.#finishReaders();
    this.#compact();
    if (this.#rng.chance(1, 2)) this.#backend.defragment();
    const free = this.#node.disk.free('');
    if (this.#rng.chance(1, 2)) this.#cluster.run(200, () => this.#node.disk.free('') > free);
    else {
      this.#cluster.run(this.#rng.below(60));
      this.#apply(this.#newRows(3), []);
      this.#backend.flush();
      this.#cluster.run(this.#rng.below(6));
    }
    let { flushedIndex } = this.#backend;
    if (this.#rng.chance(1, 4)) this.#wait((cb) => this.#backend.close(cb));
    this.#node.crash(this.#rng.pick(['process', 'none', 'prefix', 'mixed'] as const));
    if (this.#rng.chance(1, 2)) {
      this.#node.stores.loseLogEnd(STORE);
      flushedIndex = 0;
    }
    this.#open();
    const { appliedIndex } = this.#backend;
    this.#must(appliedIndex < flushedIndex ? `index ${flushedIndex} was durable, and ${appliedIndex} is left` : null);
    this.#states.length = appliedIndex + 1;
    this.#write(1);
  }

  /** A failure while space is freed must lose nothing, and the work must be done later. A reader is told of its own. */
  #diskError(): void {
    const { disk, stores } = this.#node;
    this.#compact();
    const kind = this.#rng.pick(['read-error', 'sync-error', 'table'] as const);
    if (kind === 'table') stores.failNext('read', 'EIO', this.#rng.below(4));
    else disk.inject({ kind, path: isValueFile });
    this.#cluster.run(500);
    disk.clearFaults();
    stores.clearFaults();
    this.#cluster.run(REST_MS);
    stores.failNext('read', 'EIO');
    const err = this.#attempt((cb) => this.#backend.getMany(Bucket.key, this.#rows.map(keyOf), cb));
    this.#must(err === null && this.#rows.length > 0 ? 'a read that has failed gives no error' : null);
    stores.clearFaults();
  }

  /** A large row that is deleted before its flush must leave neither a pointer nor bytes behind. */
  #shortLivedRow(): void {
    const rows = this.#newRows(3);
    this.#apply(rows, []);
    this.#compact(rows.slice(1, 2));
    this.#wait((cb) => this.#backend.flush(cb));
  }

  /** keelutl reads the files of a closed store by itself. */
  #offlineTool(): void {
    this.#finishReaders();
    this.#wait((cb) => this.#backend.close(cb));
    this.#node.crash('process');
    const { disk, timers } = this.#node.startTool();
    const rows = withValues(disk, STORE, this.#storedRows);
    const store = readOnlyStore(rows, checkedCounters(rows), timers);
    this.#mustRead(store.scan(Bucket.key, ...ALL), this.#rows);
    const values = this.#wait<(Buffer | undefined)[]>((cb) => store.getMany(Bucket.key, this.#rows.map(keyOf), cb));
    this.#must(this.#rows.every((row, i) => values[i]?.equals(rowOf(row))) ? null : 'an offline read is wrong');
    this.#open();
    this.#write(1);
  }

  readonly #storedRows: StoredRows = (gte, lt) =>
    this.#node.stores
      .rows(STORE)
      .filter(({ key }) => key.compare(gte) >= 0 && key.compare(lt) < 0)
      .map(({ key, value }) => [key, value]);

  /** A store that lacks a value file must not open, and a tool that salvages it must be told of each lost row. */
  #lostFile(): void {
    this.steps.push('a lost file');
    this.#write(2);
    this.#wait((cb) => this.#backend.close(cb));
    this.#node.crash('process');
    this.#node.disk.unlink(`${STORE}/${valueFiles(this.#node, STORE).at(-1)}`);
    const env = this.#node.startTool();
    const err = this.#attempt((cb) => openBackend(env, DIR, OFFLINE_RULES, cb));
    this.#must(/is gone/.test(`${err}`) ? null : `a store that lacks a value file opens with ${err}`);
    let told = 0;
    const rows = [...withValues(env.disk, STORE, this.#storedRows, () => told++)(...ALL)];
    const lost = rows.filter(([, value]) => value.length === 0).length;
    this.#must(told > 0 && told === lost ? null : `${lost} rows are lost, and ${told} were reported`);
  }

  #defragment(): void {
    if (this.#rng.chance(1, 2)) this.#beginReader();
    this.#compact(this.#rng.chance(1, 2) ? this.#rows.filter(() => this.#rng.chance(1, 12)) : undefined);
    if (this.#rng.chance(1, 2)) this.#backend.defragment();
    this.#wait((cb) => this.#backend.defragment(cb));
    if (this.#readers.length > 0) this.#finishReaders();
    this.#must(deletedRemains(this.#node, STORE));
  }

  /** Flips a bit of a value, or brings back its old pointer, as a LevelDB that has lost a write would. Every read must notice. */
  #damage(): void {
    this.steps.push('damage');
    this.#write(5);
    const row = this.#rows.findLast((one) => one % 5 !== 0) as number;
    const key = Buffer.concat([Buffer.from([Bucket.key]), keyOf(row)]);
    const { stores } = this.#node;
    const pointer = stores.value(STORE, key) as Buffer;
    this.#compact(this.#rows.filter((one) => one !== row));
    this.#wait((cb) => this.#backend.defragment(cb));
    const hasMoved = stores.value(STORE, key)?.equals(pointer) !== true;
    if (hasMoved && this.#rng.chance(1, 2)) stores.damage(STORE, key, () => pointer);
    else this.#node.disk.flipBit(`${STORE}/${valueFiles(this.#node, STORE)[0]}`, this.#rng.below(300), 0);
    const errors = [
      this.#attempt((cb) => this.#backend.getMany(Bucket.key, [keyOf(row)], cb)),
      this.#attempt((cb) => this.#backend.scan(Bucket.key, ...ALL).next(1, cb)),
      this.#attempt((cb) => cb(null, this.#backend.get(Bucket.key, keyOf(row)))),
    ];
    const isFound = errors.every((err) => (err as { code?: string } | null)?.code === 'ERR_CORRUPT');
    this.#must(isFound ? null : `reads of a damaged value give ${errors.map(String).join('; ')}`);
  }

  #beginReader(): void {
    const [backend, rows, files] = [this.#backend, this.#rows, valueFiles(this.#node, STORE)];
    const kind = this.#rng.pick(['scan', 'view', 'pin'] as const);
    if (kind === 'scan') {
      const cursor = backend.scan(Bucket.key, ...ALL);
      this.#readers.push({ files, finish: () => this.#mustRead(cursor, rows) });
    } else if (kind === 'view') {
      const view = backend.view(Bucket.key);
      const finish = (): void => {
        const values = this.#wait<(Buffer | undefined)[]>((cb) => view.getMany(Bucket.key, rows.map(keyOf), cb));
        this.#must(rows.every((row, i) => values[i]?.equals(rowOf(row))) ? null : 'a view has a wrong value');
        view.close();
      };
      this.#readers.push({ files, finish });
    } else {
      const pin = this.#wait<BackendPin>((cb) => backend.pin(cb));
      const finish = (): void => {
        this.#mustRead(pin.scan(Bucket.key, ...ALL), rows);
        pin.close();
      };
      this.#readers.push({ files: [...files, ...valueFiles(this.#node, STORE)], finish });
    }
  }

  #finishReaders(): void {
    for (const reader of this.#readers.splice(0)) reader.finish();
    this.#cluster.run(REST_MS);
  }

  #kept(): Set<string> {
    return new Set(this.#readers.flatMap(({ files }) => files));
  }

  #open(): void {
    if (this.#node.up) this.#node.crash('process');
    const env = this.#node.startTool();
    const options = { paranoid: true, largeRowBytes: 100, valueFileBytes: this.#fileBytes, numbersMax: 16 };
    this.#backend = this.#wait((cb) => openBackend(env, DIR, { ...OFFLINE_RULES, ...options }, cb));
    this.#node.disk.fsyncDir('/');
  }

  #newRows(count: number): number[] {
    return Array.from({ length: count }, () => this.#nextRow++);
  }

  #write(count: number): void {
    for (let left = count; left > 0; ) {
      const rows = this.#newRows(Math.min(left, this.#fileBytes < 2000 ? 2 : 15));
      left -= rows.length;
      this.#apply(rows, []);
      this.#wait((cb) => this.#backend.flush(cb));
    }
  }

  /** Deletes rows, by default the older half, the newer half or any, and lets the backend free their space. */
  #compact(rows: readonly number[] = this.#victims()): void {
    this.#apply([], rows);
    this.#backend.reclaim(Bucket.key, ...ALL);
  }

  #victims(): readonly number[] {
    const [rows, rng] = [this.#rows, this.#rng];
    const half = rows.length >> 1;
    return rng.pick([rows.slice(0, half), rows.slice(half), rows.filter(() => rng.chance(1, 2))]);
  }

  #apply(puts: readonly number[], deletions: readonly number[]): void {
    for (const row of puts) this.#backend.put(Bucket.key, keyOf(row), rowOf(row), -1);
    for (const row of deletions) this.#backend.del(Bucket.key, keyOf(row), rowOf(row).length);
    this.#backend.setApplied(this.#states.length, 1);
    this.#states.push([...this.#rows.filter((row) => !deletions.includes(row)), ...puts]);
  }

  #leaveFree(bytes: number): void {
    const { disk } = this.#node;
    disk.configure({ capacityBytes: disk.options.capacityBytes - disk.free('') + bytes });
  }

  #mustBeInBounds(): void {
    this.#cluster.run(REST_MS);
    this.#must(tooManyOpen(this.#node) ?? beyondBounds(measure(this.#node, STORE), this.#fileBytes, this.#kept()));
  }

  #mustRead(cursor: BackendCursor, expected: readonly number[]): void {
    const found: number[] = [];
    for (;;) {
      const rows = this.#wait<(readonly [Buffer, Buffer])[]>((cb) => cursor.next(100, cb));
      if (rows.length === 0) break;
      for (const [key, value] of rows) found.push(value.equals(rowOf(Number(`${key}`))) ? Number(`${key}`) : -1);
    }
    cursor.close();
    this.#must(`${found}` === `${expected}` ? null : `a scan gives the rows ${found}, not ${expected}`);
  }

  #must(fault: string | null): void {
    if (this.#node.failure !== null) throw this.#node.failure;
    if (fault !== null) throw new ScenarioFailure(fault);
  }

  #wait<T>(call: (cb: Callback<T>) => void): T {
    const outcome: { err: Error | null; value: T }[] = [];
    call((err, value) => outcome.push({ err, value: value as T }));
    this.#cluster.run(60_000, () => outcome.length > 0);
    this.#must(outcome.length === 0 ? 'a call of the backend never ends' : null);
    const { err, value } = outcome[0]!;
    if (err !== null) throw err;
    return value;
  }

  /** @returns the error of a call that may fail */
  #attempt<T>(call: (cb: Callback<T>) => void): Error | null {
    try {
      this.#wait(call);
      return null;
    } catch (err) {
      if (err instanceof ScenarioFailure) throw err;
      return err as Error;
    }
  }
}
