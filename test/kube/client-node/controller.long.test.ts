import { expect, test } from 'vitest';
import { missing } from '../../support/programs/binaries.js';
import { runController } from './controller-run.js';

test.skipIf(missing('keel'))(
  "a controller with two replicas keeps working for 60 s while the store's leader is killed",
  async () => {
    const line = await runController(60);
    console.log(line);
    expect(line).toMatch(/each with its child/);
  },
  180_000,
);
