/**
 * The last step of `.ci/run` names the test files and the suites that no step ran. Its argument is the file in which
 * suite.mjs has noted the suites that it started. It imports TypeScript, so it needs Node 24.
 */
import { readFileSync } from 'node:fs';
import { leftOutFiles } from '../test/support/vitest/file-tiers.ts';
import { suiteNames } from './suite-files.mjs';

const notExtended = new Set(leftOutFiles('extended'));
const files = leftOutFiles('quick').filter((file) => notExtended.has(file));
console.log(`These ${files.length} test files did not run. \`npm run test:all\` runs them.`);
for (const file of files.sort()) console.log(`  ${file}`);

const started = readFileSync(process.argv[2], 'utf8').split('\n');
const suites = suiteNames().filter((name) => !started.includes(name));
console.log(`No step started these ${suites.length} suites by name. \`npm run suite -- NAME\` runs one.`);
for (const name of suites) console.log(`  ${name}`);
