// @module-tag extended

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { runSuite } from '../support/programs/run-suite.js';

const FOLDER = join(REPO_ROOT, 'test', 'suites');
const FILES = readdirSync(FOLDER).filter((file) => file.endsWith('-main.ts'));

test.for(FILES)('%s loads, and prints its usage for --help', (file) => {
  // A program that parses no arguments would start its work.
  expect(readFileSync(join(FOLDER, file), 'utf8')).toMatch(/\b(suiteArgs|parseArgs)\(/);
  expect(runSuite(file.replace('-main.ts', ''), '--help')).toMatch(/^usage: /im);
});
