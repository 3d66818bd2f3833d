import { expect, test, vi } from 'vitest';
import type { HistorySizes } from '../../../src/store/mvcc/index.js';
import { keyOf, numbers } from './support/indexes.js';
import { compact, restart, storeAfter } from './support/stories.js';

test.each([0.3, 0.7, 1])('the measured history is what compactions free, up to a share of %f of its parts', (share) => {
  // So many keys take several slices.
  const keys = numbers(0, 6000).map(keyOf);
  const deletions = keys.slice(0, 500).map((key) => `-${key}`);
  const subject = storeAfter(`${keys} ${keys} ${deletions} ${keys.slice(250)} last`);
  restart(subject);
  const measured = vi.fn<(sizes: HistorySizes) => void>();
  subject.store.measureHistory(measured);
  subject.loop.run();
  const [history] = measured.mock.lastCall!;
  const parts = history.oldestFirst();
  const dropped = parts.slice(0, Math.ceil(share * parts.length));
  const droppedBytes = dropped.reduce((sum, { bytes }) => sum + bytes, 0);
  const freedAt = (at: number): number => {
    if (at > subject.store.compactRev) compact(subject, at);
    return history.databaseBytes - subject.backend.sizeInUse;
  };
  expect(freedAt(dropped.at(-1)!.revision) / droppedBytes).toBeCloseTo(1);
  expect(freedAt(history.revision) / history.bytes).toBeCloseTo(1);
});
