import { describe, expect, it, vi } from 'vitest';
import { keyOf, numbers } from './support/indexes.js';
import { range, watch } from './support/requests.js';
import { compact, restart, rowsOf, storeAfter, tell, textOf } from './support/stories.js';
import { plainEvent, RecordingSink } from './support/watch-log.js';

describe('a compaction waits', () => {
  it('until a watcher has the previous value that is on its way from the disk', () => {
    const [subject, sink] = [storeAfter('a=1'), new RecordingSink()];
    restart(subject);
    subject.store.watch.openStream(sink).create(watch({ key: 'a', prevKv: true }));
    const getMany = subject.backend.getMany.bind(subject.backend);
    let fetch = (): void => {};
    vi.spyOn(subject.backend, 'getMany').mockImplementationOnce((...args) => {
      fetch = () => getMany(...args);
    });
    compact(tell(subject, 'a=2'), 3);
    expect(rowsOf(subject)).toBe('2.0 3.0');
    fetch();
    expect(rowsOf(subject)).toBe('3.0');
    expect(sink.take().flatMap(({ events }) => events.map((event) => plainEvent(event).prev))).toEqual(['1']);
  });

  it('until an older read has walked the index', () => {
    const last = keyOf(799);
    const subject = storeAfter(`${numbers(0, 800).map(keyOf).join()} ${last}=new`, { readSliceKeys: 1 });
    const cb = vi.fn();
    subject.store.rangeLater(range({ key: keyOf(0), rangeEnd: 'l', revision: 2 }), cb);
    compact(subject, 3);
    expect(cb.mock.calls.map(([err, { count, kvs }]) => [err, count, textOf(kvs.slice(-1))])).toEqual([
      [null, 800, last],
    ]);
    expect(subject.store.compactedRows).toBe(1);
  });
});
