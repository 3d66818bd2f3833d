import { expect, test } from 'vitest';
import { missing } from '../../support/programs/binaries.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { runController } from './controller-run.js';

test("a controller with two replicas keeps working for 60 s while the store's leader is killed", {
  ...skipFor(missing('keel')),
  timeout: 180_000,
}, async () => {
  const line = await runController(60);
  console.log(line);
  expect(line).toMatch(/each with its child/);
});
