import { describe, expect, test } from 'vitest';
import { runTask, wait } from '../../../../../src/base/util/time/task.js';
import { chunksOf } from '../../../../../src/store/server/backup/layout/file-bytes.js';
import {
  checkSnapshot,
  readSnapshot,
  snapshotBytes,
} from '../../../../../src/store/server/backup/layout/snapshot-file.js';
import { pinStore, uploadSnapshot } from '../../../../../src/store/server/backup/write/snapshot-upload.js';
import { Tail } from '../../../../../src/store/server/backup/write/tail.js';
import { SnapshotError } from '../../../../../src/store/storage/snapshot/index.js';
import { framed, snapshot, snapshotChunks } from '../files.js';
import { Machine } from '../machine.js';
import { Member } from '../member.js';

const readerOf = (...all: Buffer[]) => chunksOf((done) => done(null, all.shift() ?? null));

function exportOf(chunks: Buffer[], recycled: Buffer[] = []): never {
  const next = (done: (err: null, chunk: Buffer | null) => void) => done(null, chunks.shift() ?? null);
  return { next, recycle: (chunk: Buffer) => recycled.push(chunk) } as never;
}

test('each chunk is written after its length, and given back to its source', () => {
  const machine = new Machine();
  const chunks = ['a', 'long', 'same', 'b'].map((text) => Buffer.from(text));
  const recycled: Buffer[] = [];
  const next = snapshotBytes(exportOf([...chunks], recycled));
  for (const chunk of chunks) expect(machine.run(next())).toEqual(framed([chunk]));
  expect(machine.run(next())).toBeNull();
  expect(recycled).toEqual(chunks);
});

describe('a snapshot file', () => {
  const good = () => framed(snapshotChunks(5));

  test('gives its chunks, however its bytes are divided', () => {
    const machine = new Machine();
    const [bytes, none] = [good(), Buffer.alloc(0)];
    const taken: Buffer[] = [];
    const plain = readerOf(bytes.subarray(0, 3), none, bytes.subarray(3, 20), bytes.subarray(20), none);
    const take = (chunk: Buffer) => wait((done) => machine.env.timers.defer(() => done(null, void taken.push(chunk))));
    machine.run(readSnapshot(snapshot(5), plain, take));
    expect(taken).toEqual(snapshotChunks(5));
  });

  test.each<[string, () => Buffer]>([
    ['is cut short', () => good().subarray(0, -1)],
    ['is cut short', () => framed(snapshotChunks(5).slice(0, 2))],
    ['has bytes after its end', () => Buffer.concat([good(), Buffer.alloc(1)])],
    ['has a damaged length of a chunk', () => good().fill(1, 0, 1)],
    ['does not hold the state that its name says', () => framed(snapshotChunks(6))],
    ['is damaged (snapshot: chunk 1 fails its checksum)', () => framed(snapshotChunks(5).toSpliced(1, 1))],
  ])('is refused if it %s', (why, bytes) => {
    const file = snapshot(5);
    expect(() => new Machine().run(checkSnapshot(file, readerOf(bytes())))).toThrow(`${file.name} ${why}`);
  });

  test.each([new SnapshotError('ERR_IO', 'no room'), new Error('no room')])('is not blamed for a local %s', (err) => {
    const reading = readSnapshot(snapshot(5), readerOf(good()), () => wait((done) => done(err)));
    expect(() => new Machine().run(reading)).toThrow(/^no room$/);
  });
});

describe('the pin for a snapshot', () => {
  function setUp() {
    const member = new Member();
    const tail = new Tail(member.env.clock, member.raft.log, { index: 10, revision: 110 }, 1 << 20);
    member.onApplied = (entries) => tail.add(entries, member.mvcc.currentRev, 0);
    return { member, task: pinStore(member.backend as never, tail) };
  }

  test('has the moment of the entries that were applied during the flush', () => {
    const { member, task } = setUp();
    member.env.timers.defer(() => member.apply(2));
    const { pin, moment } = member.run(task);
    expect(pin.index).toBe(12);
    expect(moment).toMatchObject({ index: 12, revision: 112 });
    expect(member.openPins).toBe(1);
  });

  test('is released if a snapshot from the leader has replaced the store', () => {
    const { member, task } = setUp();
    member.env.timers.defer(() => member.skip(5));
    expect(() => member.run(task)).toThrow('a snapshot from the leader has replaced the store');
    expect(member.openPins).toBe(0);
  });

  test('is released if it arrives after the member has given up', () => {
    const { member, task } = setUp();
    member.backend.flush = (done) => done(null);
    runTask(task, () => {})();
    member.pass();
    expect(member.openPins).toBe(0);
  });

  test('may fail after the member has given up', () => {
    const { member, task } = setUp();
    member.backend.flush = (done) => done(null);
    member.backend.pin = (done) => member.env.timers.defer(() => done(new Error('closed') as never, null));
    runTask(task, () => {})();
    expect(() => member.pass()).not.toThrow();
  });
});

describe('the upload of a snapshot', () => {
  function setUp() {
    const machine = new Machine();
    const { env, objects } = machine;
    const file = snapshot(5, { key: 'k' });
    const task = uploadSnapshot({ env, store: objects, recipients: ['k'] }, exportOf(snapshotChunks(5)), file.name);
    return { objects, file, upload: () => machine.run(task) };
  }

  test('stores the sum before the snapshot becomes visible', () => {
    const { objects, file, upload } = setUp();
    upload();
    expect(objects.stored.get(file.name)?.bytes).toEqual(file.bytes);
    expect(objects.calls.slice(-2)).toEqual([`put ${file.sumName}`, `finish ${file.name}`]);
  });

  test.each([/^write/, /^put/, /^finish/])('is aborted if a call like %s fails', (call) => {
    const { objects, file, upload } = setUp();
    objects.disturb(call, new Error('full'));
    expect(upload).toThrow('full');
    expect(objects.calls.at(-1)).toBe(`abort ${file.name}`);
  });
});
