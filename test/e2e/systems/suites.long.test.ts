import { test } from 'vitest';
import { onPath } from '../../support/programs/binaries.js';
import { runSuite } from '../../support/programs/run-suite.js';
import { skipFor } from '../../support/vitest/tiers.js';

const withWine = { timeout: 900_000, ...skipFor(onPath('wine') === undefined && 'no wine on PATH') };

test('the programs and the library work on this system', { timeout: 900_000 }, () => {
  runSuite('system');
});

test("the programs and the library work with Windows' node.exe under Wine", withWine, () => {
  runSuite('windows');
});
