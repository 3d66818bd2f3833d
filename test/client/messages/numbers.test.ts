import { expect, test } from 'vitest';
import { Compare, Op } from '../../../src/client/index.js';

const rejection = (field: string) =>
  expect.objectContaining({ code: 'ERR_INVALID_ARGUMENT', message: expect.stringContaining(`${field} must be`) });

test.each([5n, null, true, 0.5, '5', Number.NaN])('a condition rejects the number %o, and names its field', (bad) => {
  for (const field of ['version', 'createRevision', 'modRevision'] as const)
    expect(() => Compare[field]('key', '=', bad as never)).toThrow(rejection(field));
});

test.each([5n, true, 0.5, Number.NaN])('a read rejects the number %o, and names its field', (bad) => {
  expect(() => Op.get('key', { revision: bad as never })).toThrow(rejection('revision'));
  expect(() => Op.get('key', { minModRevision: bad as never, maxModRevision: bad as never })).toThrow(
    rejection('minModRevision'),
  );
});
