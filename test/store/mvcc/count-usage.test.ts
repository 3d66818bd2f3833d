import { expect, test, vi } from 'vitest';
import { Ranking } from '../../../src/base/store/usage.js';
import { TestStore } from './support/harness.js';
import { del, put } from './support/requests.js';

const ALL = { prefix: '', depth: 1, parts: [{ begin: '', end: null }] };

test('a count reads no rows, takes many slices, and ignores the writes between them', () => {
  const it = new TestStore();
  const write = (key: string, value: string, lease = 0n) =>
    it.apply((store) => store.applyPut(put(key, value, { lease })));
  it.apply((_, lessor) => lessor.grant(2n ** 62n, 60));
  for (let i = 0; i < 20_000; i++) write('hot/key', 'value');
  for (let i = 10_000; i < 30_000; i++) write(`many/${i}`, 'x'.repeat(i % 200), i % 2 === 0 ? 0n : 2n ** 62n);
  const reads = [vi.spyOn(it.backend, 'get'), vi.spyOn(it.backend, 'peek')];
  const ranking = new Ranking(10);
  const count = it.store.countUsage(ALL, ranking);
  let slices = 0;
  for (; count.next().done !== true; slices++) {
    for (const read of reads) expect(read).not.toHaveBeenCalled();
    write('hot/key', 'later');
    write(`new/${slices}`, '');
    it.apply((store) => store.applyDeleteRange(del(`many/${29_998 - 2 * slices}`)));
    for (const read of reads) read.mockClear();
  }
  expect(slices).toBeGreaterThanOrEqual(7);
  const [many, hot, ...rest] = ranking.largest;
  expect(many).toEqual({ name: 'many/', keys: 20_000, bytes: 20_000 * (10 + 99.5), oldRevisions: 0, oldBytes: 0 });
  expect([hot, rest]).toMatchObject([{ name: 'hot/', keys: 1, oldRevisions: 19_999, oldBytes: 19_999 * 12 }, []]);
});
