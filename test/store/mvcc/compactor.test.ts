import { describe, expect, it, vi } from 'vitest';
import { encodeRevision } from '../../../src/store/mvcc/revision.js';
import type { Bucket } from '../../../src/store/storage/backend/index.js';
import { MemoryBackend } from '../../../src/store/storage/backend/index.js';
import { TestStore } from './support/harness.js';
import { put } from './support/requests.js';

/** Compacts at `revision`. @returns the first revisions of the ranges that the backend was asked to reclaim */
function reclaimed(subject: TestStore, revision: number): string[] {
  const from: string[] = [];
  subject.backend.reclaim = (_: Bucket, gte: Buffer) => void from.push(gte.toString('hex'));
  subject.apply((store) => store.applyCompact(revision));
  subject.loop.run();
  return from;
}

const at = (revision: number): string => encodeRevision(revision, 0).toString('hex');

describe('the range that a compaction reclaims in the backend', () => {
  it('begins at the lowest revision that was removed, and is empty if none was', () => {
    const subject = new TestStore();
    for (const key of ['a', 'a', 'b', 'b', 'a', 'c']) subject.apply((store) => store.applyPut(put(key)));
    // Revisions 2 and 3 are of a, 4 and 5 of b, 6 is of a again.
    expect(reclaimed(subject, 3)).toEqual([at(2)]);
    expect(reclaimed(subject, 5)).toEqual([at(4)]);
    expect(reclaimed(subject, 6)).toEqual([at(3)]);
    expect(reclaimed(subject, 7)).toEqual([]);
  });

  it('has the tombstones that waited for a newer checkpoint of the index', () => {
    const subject = new TestStore();
    subject.apply((store) => store.applyPut(put('a')));
    subject.store.checkpoint()!.close();
    subject.apply((store) => store.applyDeleteRange({ key: 'a', rangeEnd: '', prevKv: false }));
    subject.apply((store) => store.applyPut(put('b')));
    reclaimed(subject, 4);
    const reclaim = vi.spyOn(subject.backend, 'reclaim');
    subject.store.checkpointed(4);
    subject.loop.run();
    expect(reclaim.mock.calls.map(([, gte]) => gte.toString('hex'))).toEqual([at(3)]);
  });

  it('begins at the first revision if a crash interrupted the compaction', () => {
    let resting = true;
    const compactionPause = (resume: () => void): void => {
      if (!resting) subject.loop.defer(resume);
    };
    const subject: TestStore = new TestStore({ compactionSliceRows: 1, compactionPause });
    for (let i = 0; i < 6; i++) subject.apply((store) => store.applyPut(put('a')));
    subject.apply((store) => store.applyCompact(6));
    subject.flush();
    const reclaim = vi.spyOn(MemoryBackend.prototype, 'reclaim');
    try {
      subject.loop.run();
      expect(reclaim.mock.calls).toEqual([]);
      resting = false;
      subject.crash();
      subject.loop.run();
      expect((reclaim.mock.calls as unknown[][]).map(([, gte]) => (gte as Buffer).toString('hex'))).toEqual([at(0)]);
    } finally {
      reclaim.mockRestore();
    }
  });
});
