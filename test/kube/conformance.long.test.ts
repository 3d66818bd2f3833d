import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { missingProgram } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';
import { CACHE } from './support/conformance/programs.js';
import { runConformance } from './support/conformance/run.js';

const program = process.env.KEEL_TEST_E2E_BIN ?? join(CACHE, 'e2e.test');
const ifReady = skipFor(
  existsSync(program) ? missingProgram('kubectl') : 'npm run suite -- conformance builds the tests',
);

/** Quick ones of each area; `npm run suite -- conformance` runs all. */
const CHOICE = [
  'server version should find',
  'FieldValidation should detect',
  'AggregatedDiscovery',
  'CustomResourceDefinition resources .* custom resource defaulting',
  'ValidatingAdmissionPolicy .* should validate against a Deployment',
  'ResourceQuota should be able to update and delete',
  'Garbage collector should delete RS created by deployment',
  'ServiceAccounts should mount an API token',
  'Deployment should run the lifecycle',
  'Pods should run through the lifecycle',
  'Secrets should be consumable from pods in env vars',
  'EndpointSliceMirroring',
];

test("a selection of Kubernetes' conformance tests passes", { ...ifReady, timeout: 600_000 }, async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-conformance-'));
  const outcomes = await runConformance({ program, dir, focus: CHOICE.join('|') });
  expect(outcomes.filter(({ failure }) => failure !== undefined)).toEqual([]);
  expect(outcomes.length).toBeGreaterThanOrEqual(CHOICE.length);
  rmSync(dir, { recursive: true, force: true });
});
