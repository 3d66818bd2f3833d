import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import type { KvRow } from '../../../../src/base/util/interfaces/env.js';
import { Rng } from '../../../../src/base/util/rng.js';
import type { BackendCursor, BackendPin, StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket, OFFLINE_RULES, openBackend, readKeelFile } from '../../../../src/store/storage/backend/index.js';
import { defaultSeed } from '../../../support/vitest/slow.js';
import { SimWorld } from '../support/sim-world.js';

const DIR = '/member/keel';
const STORE = `${DIR}/db-1`;
const OPTIONS = { paranoid: true, flushMs: 1e6, largeRowBytes: 100, valueFileBytes: 4000 };
const ALL = [Buffer.alloc(1), Buffer.from([0xff])] as const;

const keyOf = (n: number): Buffer => Buffer.from(String(n).padStart(6, '0'));
/** Every third row is small. */
const rowOf = (n: number): Buffer => Buffer.alloc(n % 3 === 0 ? n % 20 : 100 + ((37 * n) % 400), n);

class Member {
  readonly world: SimWorld;
  readonly reported: unknown[] = [];
  backend!: StoredBackend;

  constructor(seed = 1) {
    this.world = new SimWorld(seed);
    this.open();
  }

  open(options = {}): void {
    const rules = { ...OFFLINE_RULES, onError: (err: Error) => this.reported.push(err) };
    this.backend = this.world.wait((cb) => openBackend(this.world.env, DIR, { ...rules, ...OPTIONS, ...options }, cb));
  }

  close(): void {
    this.world.wait((cb) => this.backend.close(cb));
  }

  apply(puts: readonly number[], deletions: readonly number[] = []): void {
    for (const n of puts) this.backend.put(Bucket.key, keyOf(n), rowOf(n), -1);
    for (const n of deletions) this.backend.del(Bucket.key, keyOf(n), rowOf(n).length);
    this.backend.setApplied(this.backend.appliedIndex + 1, 1);
  }

  /** Writes rows from 0 on, ten in a flush. */
  fill(rows: number): this {
    for (let from = 0; from < rows; from += 10) {
      this.apply(range(from, from + 10));
      this.world.wait((cb) => this.backend.flush(cb));
    }
    return this;
  }

  compact(deletions: readonly number[]): void {
    this.apply([], deletions);
    this.backend.reclaim(Bucket.key, ...ALL);
    this.world.runFor(10e6);
  }

  /** Numbers of the rows, each checked against its value. */
  rows(cursor: BackendCursor = this.backend.scan(Bucket.key, ...ALL), atOnce = 7): number[] {
    const found: number[] = [];
    for (let rows: KvRow[]; (rows = this.world.wait((cb) => cursor.next(atOnce, cb))).length > 0; ) {
      for (const [key, value] of rows) found.push(value.equals(rowOf(Number(`${key}`))) ? Number(`${key}`) : -1);
    }
    cursor.close();
    return found;
  }

  get files(): string[] {
    return this.world.disk
      .list(STORE)
      .filter((name) => name.endsWith('.val'))
      .map((name) => `${STORE}/${name}`);
  }

  get fileBytes(): number {
    return this.files.reduce((sum, path) => sum + this.world.disk.size(path), 0);
  }

  overwrite(path: string, change: (bytes: Buffer) => Buffer): void {
    const { disk } = this.world;
    const bytes = change(disk.read(path, 0, disk.size(path)));
    const file = disk.open(path, { create: false });
    file.truncateSync(0);
    file.writeSync(0, bytes);
    file.syncSync();
  }
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);
const largeBytes = (rows: number[]): number =>
  rows.reduce((sum, n) => sum + (n % 3 === 0 ? 0 : rowOf(n).length + 4), 0);

describe('large rows', () => {
  test('lie once in value files, and are read by every means after a power cut', () => {
    const member = new Member().fill(100);
    member.world.crash();
    member.open();
    expect(member.fileBytes).toBe(largeBytes(range(0, 100)));
    expect(member.files.length).toBeGreaterThan(3);
    expect(member.rows()).toEqual(range(0, 100));
    expect(member.backend.get(Bucket.key, keyOf(50))).toEqual(rowOf(50));
    const asked = [98, 1, 3, 2, 2, 500, 4];
    const values = member.world.wait((cb) => member.backend.getMany(Bucket.key, asked.map(keyOf), cb));
    expect(values).toEqual(asked.map((n) => (n < 100 ? rowOf(n) : undefined)));
  });

  test('are scanned into memory that is used again, and stay valid during the next call', () => {
    const { backend, world } = new Member().fill(200);
    const cursor = backend.scan(Bucket.key, ...ALL, { reuse: true });
    const memory = new Set<ArrayBufferLike>();
    for (let from = 0, before: KvRow[] = []; from <= 200; from += 5) {
      const rows: KvRow[] = world.wait((cb) => cursor.next(5, cb));
      expect(before).toEqual(range(Math.max(0, from - 5), from).map((n) => [keyOf(n), rowOf(n)]));
      for (const [, value] of rows) if (value.length >= 100) memory.add(value.buffer);
      before = rows;
    }
    expect(memory.size).toBeLessThan(8);
  });

  test('give their disk back after a compaction, and their files grow together', () => {
    const member = new Member().fill(400);
    const kept = range(0, 400).filter((n) => n % 10 === 1);
    member.compact(range(0, 400).filter((n) => !kept.includes(n)));
    expect([member.fileBytes, member.rows()]).toEqual([largeBytes(kept), kept]);
    expect(member.files.length).toBeLessThanOrEqual(3);
    member.compact(kept);
    expect(member.files).toEqual([]);
  });

  test('stay readable for a pin, a view and a scan from before the compaction, until those are closed', () => {
    const member = new Member().fill(100);
    const { backend, world } = member;
    const pin = world.wait<BackendPin>((cb) => backend.pin(cb));
    const [view, cursor] = [backend.view(Bucket.key), backend.scan(Bucket.key, ...ALL)];
    member.compact(range(0, 100));
    expect(member.rows(cursor)).toEqual(range(0, 100));
    expect(world.wait((cb) => view.getMany(Bucket.key, [keyOf(1)], cb))).toEqual([rowOf(1)]);
    view.close();
    const late = pin.scan(Bucket.key, ...ALL);
    pin.close();
    world.runFor(10e6);
    expect(member.rows(late)).toEqual(range(0, 100));
    world.runFor(10e6);
    expect(member.files).toEqual([]);
  });

  test('are read from more files than may be open at once', () => {
    const member = new Member();
    member.close();
    member.open({ valueFileBytes: 1 });
    member.fill(600);
    expect(member.files).toHaveLength(60);
    expect(member.rows(member.backend.scan(Bucket.key, ...ALL), 600)).toEqual(range(0, 600));
  });

  test('are not copied on a full disk, where a defragmentation fails and says why', () => {
    const member = new Member().fill(10);
    const { backend, world } = member;
    world.disk.free = () => 0;
    member.compact([1, 2, 4]);
    expect(() => world.wait((cb) => backend.defragment(cb))).toThrow('the disk is too full to copy');
    expect(member.rows()).toEqual([0, 3, ...range(5, 10)]);
    member.compact([5, 7, 8]);
    expect(member.files).toEqual([]);
    expect(() => world.wait((cb) => backend.defragment(cb))).toThrow('the disk is too full to compact');
  });

  test('lose at the next start the bytes that a crash has left behind the end of a file', () => {
    const member = new Member().fill(10);
    member.close();
    member.overwrite(member.files[0]!, (bytes) => Buffer.concat([bytes, Buffer.from('a secret')]));
    member.open();
    member.world.runFor(10e6);
    expect([member.fileBytes, member.rows()]).toEqual([largeBytes(range(0, 10)), range(0, 10)]);
  });

  test(`are those of an applied index after a power cut or a close at any time (seed ${defaultSeed()})`, () => {
    for (let seed = defaultSeed(), last = seed + 12; seed < last; seed++) {
      const rng = new Rng(seed);
      const member = new Member(seed);
      const { world } = member;
      let states: number[][] = [[]];
      for (let step = 0; step < 80; step++) {
        const rows = states.at(-1)!;
        const deletions = rng.chance(1, 2) ? rows.filter(() => rng.chance(1, 4)) : [];
        const puts = range(10 * states.length, 10 * states.length + rng.below(10));
        member.apply(puts, deletions);
        states.push([...rows.filter((n) => !deletions.includes(n)), ...puts]);
        if (rng.chance(1, 2)) member.backend.reclaim(Bucket.key, ...ALL);
        else member.backend.flush();
        for (let events = rng.below(25); events > 0; events--) world.step();
        if (rng.chance(1, 6)) {
          const { flushedIndex } = member.backend;
          if (rng.chance(1, 4)) member.close();
          world.crash();
          member.open();
          expect(member.backend.appliedIndex).toBeGreaterThanOrEqual(flushedIndex);
          states = states.slice(0, member.backend.appliedIndex + 1);
        }
        if (step % 4 === 0) expect(member.rows(), `seed ${seed}, step ${step}`).toEqual(states.at(-1));
      }
      world.runFor(10e6);
      member.compact(states.at(-1)!);
      member.close();
      member.open();
      expect(member.files, `seed ${seed}`).toEqual([]);
    }
  });
});

describe('damage to value files', () => {
  const CORRUPT = expect.objectContaining({ code: 'ERR_CORRUPT' });

  test.each([
    ['a flipped bit', (bytes: Buffer) => bytes.fill(bytes[10]! ^ 1, 10, 11)],
    ['values that have moved', (bytes: Buffer) => Buffer.concat([bytes.subarray(141), bytes.subarray(0, 141)])],
  ])('is found by every read, also after a rewrite: %s', (_, change) => {
    const member = new Member().fill(20);
    member.overwrite(member.files[0]!, change);
    member.compact(range(2, 20));
    expect(() => member.backend.get(Bucket.key, keyOf(1))).toThrow(CORRUPT);
    expect(() => member.world.wait((cb) => member.backend.getMany(Bucket.key, [keyOf(1)], cb))).toThrow(CORRUPT);
    expect(() => member.rows()).toThrow(CORRUPT);
    expect(member.reported).toEqual([CORRUPT]);
  });

  test.each([
    ['is gone', (member: Member) => member.world.disk.unlink(member.files[1]!)],
    ['has 5 of', (member: Member) => member.overwrite(member.files[1]!, (bytes) => bytes.subarray(0, 5))],
  ])('is found at the open, which removes nothing: a file %s', (text, damage) => {
    const member = new Member().fill(60);
    member.close();
    damage(member);
    const { files } = member;
    expect(() => member.open()).toThrow(`000002.val ${text}`);
    expect(member.files).toEqual(files);
  });

  test('in a pointer is found', () => {
    const member = new Member().fill(10);
    member.world.stores.rot(STORE, Buffer.concat([Buffer.from([Bucket.key]), keyOf(1)]));
    expect(() => member.backend.get(Bucket.key, keyOf(1))).toThrow(CORRUPT);
  });
});

describe('a folder of format 1', () => {
  function ofFormat1(seed: number): Member {
    const member = new Member(seed);
    member.close();
    member.open({ largeRowBytes: Number.POSITIVE_INFINITY });
    member.fill(20).close();
    const json = '{"keel":1,"store":"db-1"}';
    const line = `${json} ${crc32c(Buffer.from(json)).toString(16).padStart(8, '0')}\n`;
    member.overwrite(`${DIR}/KEEL`, () => Buffer.from(line));
    member.open();
    return member;
  }
  const formatOf = ({ world }: Member) => readKeelFile(world.disk, DIR)?.format;

  test('keeps its format until it gets a large row', () => {
    const member = ofFormat1(1);
    member.apply([21]);
    member.compact([1, 2]);
    expect(formatOf(member)).toBe(1);
    member.apply([22]);
    member.compact([4]);
    expect([formatOf(member), member.files.length]).toEqual([2, 1]);
    expect(member.rows()).toEqual([0, 3, ...range(5, 20), 21, 22]);
  });

  test('opens whole after a power cut at each change of the migration, and has no value file in format 1', () => {
    for (let changes = 0, isDone = false; !isDone; changes++) {
      const member = ofFormat1(changes);
      const { world } = member;
      world.disk.crashAt = world.disk.changes + changes;
      try {
        member.apply([22]);
        world.wait((cb) => member.backend.flush(cb));
        isDone = true;
      } catch (err) {
        expect(`${err}`).toContain('change');
      }
      world.crash();
      expect(formatOf(member) === 2 || member.files.length === 0).toBe(true);
      member.open();
      expect(member.rows()).toEqual([...range(0, 20), ...(isDone ? [22] : [])]);
    }
  });
});
