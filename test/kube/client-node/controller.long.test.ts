import { expect, test } from 'vitest';
import { missing } from '../../support/programs/binaries.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { runController } from './controller-run.js';

test("a controller with two replicas keeps working while the store's leader is killed", {
  ...skipFor(missing('keel')),
  timeout: 900_000,
}, async () => {
  const line = await runController({ creates: 500, changes: 250, killsMin: 10 });
  console.log(line);
  expect(line).toMatch(/each with its child/);
});
