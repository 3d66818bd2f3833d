import { describe, expect, it } from 'vitest';
import { opPut, range, txn, watch } from './support/requests.js';
import { answersOf, storeAfter } from './support/stories.js';
import { RecordingSink } from './support/watch-log.js';

describe('a store without options', () => {
  it('splits a watch response into fragments below 2 MiB, as etcd does', () => {
    const [subject, sink] = [storeAfter(''), new RecordingSink()];
    subject.store.watch.openStream(sink).create(watch({ key: 'a', rangeEnd: 'z', fragment: true }));
    sink.take();
    const value = Buffer.alloc(1000 << 10);
    subject.apply((store) => store.applyTxn(txn({ success: [...'abc'].map((key) => opPut(key, '', { value })) })));
    expect(sink.take().map(({ events, fragment }) => [events.length, fragment])).toEqual([
      [2, true],
      [1, false],
    ]);
  });

  it('answers a range of a few small rows whole, also to a caller that could take it in chunks', () => {
    const subject = storeAfter('a,b');
    const request = range({ key: 'a', rangeEnd: 'z' });
    const answers = answersOf(subject, (cb) => subject.store.rangeLater(request, cb, { delivery: 'streamed' }));
    expect(answers).toEqual([
      [null, { revision: 2, kvs: [expect.any(Buffer), expect.any(Buffer)], more: false, count: 2 }],
    ]);
  });
});
