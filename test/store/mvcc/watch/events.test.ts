import fc from 'fast-check';
import { test } from 'vitest';
import { check } from '../../../support/vitest/fc.js';
import type { Step } from '../support/model.js';
import { anyBounds, anyStream, Model } from '../support/model.js';
import { anyDelete, anyKey, anyPut, anyValue, anyWatch, opDel, opPut, txn } from '../support/requests.js';

/** A transaction that puts many keys, and not in their order. */
const anyFill = fc.record({ prefix: anyKey, count: fc.integer({ min: 2, max: 90 }), value: anyValue }).map(
  ({ prefix, count, value }): Step => ({
    do: 'txn',
    req: txn({ success: Array.from({ length: count }, (_, i) => opPut(`${prefix}/${(i * 37) % 97}`, value)) }),
  }),
);

/** A transaction that changes one key up to three times. */
const anyRewrite = fc.record({ key: anyKey, from: anyKey, isDeletedAgain: fc.boolean() }).map(
  ({ key, from, isDeletedAgain }): Step => ({
    do: 'txn',
    req: txn({ success: [opDel(from, '\0'), opPut(key, 'again'), ...(isDeletedAgain ? [opDel(from, '\0')] : [])] }),
  }),
);

/** Half of the watchers have the same range, so that they share their work. */
const anyWatcher = fc
  .record({ req: anyWatch, isOfAll: fc.boolean(), stream: anyStream })
  .map(({ req, isOfAll, stream }): Step => {
    return { do: 'watch', stream, req: isOfAll ? { ...req, key: '\0', rangeEnd: '\0' } : req };
  });

const anyStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 8, arbitrary: anyPut.map((req): Step => ({ do: 'put', req })) },
  { weight: 4, arbitrary: anyDelete.map((req): Step => ({ do: 'delete', req })) },
  { weight: 4, arbitrary: anyFill },
  { weight: 3, arbitrary: anyRewrite },
  { weight: 8, arbitrary: anyWatcher },
  { weight: 4, arbitrary: fc.nat(3).map((back): Step => ({ do: 'compact', back })) },
  { weight: 6, arbitrary: fc.nat(12).map((tasks): Step => ({ do: 'run', tasks })) },
  { weight: 8, arbitrary: fc.record({ do: fc.constantFrom('full', 'resume', 'progress'), stream: anyStream }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('reconnect'), stream: anyStream }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('cancel'), stream: anyStream, nth: fc.nat(4) }) },
  { weight: 3, arbitrary: fc.constant({ do: 'flush' }) },
  { weight: 1, arbitrary: fc.constant({ do: 'minute' }) },
);

test('every watcher gets exactly the events of a plain model, whatever the sizes of chunks, budgets and buffers', () => {
  check(
    fc.property(anyBounds, fc.array(anyStep, { maxLength: 50, size: 'max' }), (bounds, steps) => {
      const model = new Model(bounds);
      for (const step of steps) model.step(step);
      model.settle();
      model.close();
    }),
    { runs: 300 },
  );
});
