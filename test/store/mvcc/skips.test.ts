import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SKIPPED_REASON } from '../../../src/base/wire/watch.js';
import type { WatchPart } from '../../../src/store/mvcc/index.js';
import { putJump } from '../../../src/store/mvcc/index.js';
import type { TestStore } from './support/harness.js';
import { compare, opPut, opRange, opTxn, range, txn, watch } from './support/requests.js';
import type { Checkpoint } from './support/stories.js';
import { answersOf, compact, contentOf, restart, storeAfter, takeCheckpoint, tell } from './support/stories.js';

/** Lets the revision jump to `to` while the store is stopped. */
function jump(subject: TestStore, to: number, checkpoint?: Checkpoint): TestStore {
  subject.apply(({ currentRev }) => putJump(subject.backend, { from: currentRev, to }));
  expect(restart(subject, checkpoint)).toEqual([]);
  return subject;
}

/** The revisions 2 and 3 come before the jump, and 101 after it. */
const recovered = (): TestStore => tell(jump(storeAfter('a=1 a=2'), 100), 'a=3');

function watchFrom(subject: TestStore, startRevision: number): WatchPart[] {
  const parts: WatchPart[] = [];
  const stream = subject.store.watch.openStream({ send: (part) => parts.push(part) > 0 });
  stream.create(watch({ key: 'a', startRevision }));
  subject.loop.run();
  return parts;
}

const eventsOf = (parts: readonly WatchPart[]): number => parts.flatMap(({ events }) => events).length;

describe('a store whose revision has jumped', () => {
  it('reads its history, and reports a skipped revision as compacted', () => {
    const subject = recovered();
    const revisions = [2, 3, 4, 99, 100, 101];
    expect(revisions.map((at) => contentOf(subject, at))).toEqual([
      'a=1',
      'a=2',
      'compacted',
      'compacted',
      'a=2',
      'a=3',
    ]);
    const { store } = subject;
    expect(store.keyCount).toBe(1);
    expect(answersOf(subject, (cb) => store.rangeLater(range({ key: 'a', revision: 4 }), cb))).toEqual([
      [null, 'compacted'],
    ]);
    const reads = txn({ success: [opRange({ key: 'a', revision: 4 })] });
    expect(answersOf(subject, (cb) => store.txnLater(reads, cb))).toEqual([[null, 'compacted']]);
  });

  it('serves a watch from within its history, from right after its end, and from the jump on', () => {
    const subject = recovered();
    expect([2, 3, 4, 100, 101].map((start) => eventsOf(watchFrom(subject, start)))).toEqual([3, 2, 1, 1, 1]);
  });

  it.each([5, 99])('cancels a watch from the skipped revision %i as a compacted one', (start) => {
    const canceled = { canceled: true, compactRevision: 100, cancelReason: SKIPPED_REASON };
    expect(watchFrom(recovered(), start)).toMatchObject([{ created: true }, canceled]);
  });

  it('cancels such a watch if the jump arrives with a snapshot', () => {
    const joiner = storeAfter('');
    const [lost, kept] = [watchFrom(joiner, 5), watchFrom(joiner, 4)];
    joiner.restore(recovered().snapshot(joiner.loop));
    joiner.loop.run();
    expect([lost.at(-1)?.compactRevision, eventsOf(lost), eventsOf(kept)]).toEqual([100, 0, 1]);
  });

  it('compacts at a skipped revision, and then sends older watches to the end of the jump', () => {
    const subject = recovered();
    compact(subject, 50);
    expect([subject.store.compactRev, contentOf(subject, 50), contentOf(subject, 100)]).toEqual([
      50,
      'compacted',
      'a=2',
    ]);
    expect(watchFrom(subject, 2).at(-1)).toMatchObject({ compactRevision: 100, cancelReason: '' });
  });

  it('applies a transaction as a store does that knows of no jump', () => {
    const subject = recovered();
    const guarded = txn({ compare: [compare({ key: 'a', target: 2, targetUnion: 6, modRevision: 50 })] });
    const reading = txn({ success: [opPut('b'), opRange({ key: 'a', revision: 50 })] });
    expect(subject.apply((store) => store.applyTxn(guarded))).toMatchObject({ succeeded: false });
    expect(subject.apply((store) => store.applyTxn(reading))).toMatchObject({ revision: 102 });
  });

  it('finds a read at a skipped revision in each branch of a transaction', () => {
    const { skips } = recovered().store;
    const nested = (revision: number) => txn({ failure: [opPut('b'), opTxn({ success: [opRange({ revision })] })] });
    expect([0, 3, 4, 100].map((revision) => skips.isReadBy(nested(revision)))).toEqual([false, false, true, false]);
  });

  it('knows each skipped revision after any jumps, compactions and checkpoints, and counts only the others', () => {
    const steps = fc.array(fc.tuple(fc.constantFrom('write', 'jump', 'compact', 'checkpoint'), fc.nat(6)), {
      maxLength: 12,
    });
    fc.assert(
      fc.property(steps, (drawn) => {
        const subject = storeAfter('a');
        const real = [1, 2];
        let checkpoint: Checkpoint | undefined;
        for (const [step, n] of drawn) {
          subject.loop.run();
          const { currentRev, compactRev } = subject.store;
          if (step === 'write') real.push(tell(subject, 'a').store.currentRev);
          else if (step === 'jump') real.push(jump(subject, currentRev + 1 + n, checkpoint).store.currentRev);
          else if (step === 'checkpoint') checkpoint = takeCheckpoint(subject);
          else if (currentRev - n > Math.max(0, compactRev)) compact(subject, currentRev - n);
        }
        restart(subject, checkpoint);
        const { currentRev, compactRev, skips } = subject.store;
        const kept = real.filter((revision) => revision >= compactRev);
        const all = Array.from({ length: currentRev }, (_, i) => i + 1);
        expect(all.filter((revision) => contentOf(subject, revision) !== 'compacted')).toEqual(kept);
        const newestFirst = kept.toReversed();
        expect(newestFirst.map((_, count) => skips.before(currentRev, count))).toEqual(newestFirst);
        expect(newestFirst.map((revision) => skips.distance(revision, currentRev))).toEqual([...kept.keys()]);
      }),
    );
  });
});
