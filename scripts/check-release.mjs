// @ts-check
/** `npm run check:release [-- --all | PART...]`: runs the release check, or the named parts. test/README.md describes it. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { ensureInstalled, fail, root, say } from './ensure.mjs';
import { PARTS } from './release-check/parts.mjs';
import { runParts } from './release-check/run.mjs';
import { TESTED_PAGE, withResults } from './release-check/tested-page.mjs';

const CACHE = join(homedir(), '.cache', 'keel');

const runsAll = process.argv.includes('--all');
const names = process.argv.slice(2).filter((word) => word !== '--all');
if (names.includes('--help') || names.includes('-h')) {
  const width = Math.max(...PARTS.map(({ name }) => name.length));
  /** @param {typeof PARTS} parts */
  const list = (parts) => parts.map(({ name, about }) => `  ${name.padEnd(width)}  ${about}`).join('\n');
  console.log('usage: npm run check:release -- [--all | PART...]');
  console.log(`\nThe release check has these parts:\n${list(PARTS.filter(({ isFurther }) => !isFurther))}`);
  console.log(`\nFurther parts run by name, or with --all:\n${list(PARTS.filter(({ isFurther }) => isFurther))}`);
  process.exit(0);
}
const unknown = names.find((name) => !PARTS.some((part) => part.name === name));
if (unknown !== undefined) {
  say(`the release check has no part "${unknown}". To list the parts, run: npm run check:release -- --help`);
  process.exit(2);
}

if (!existsSync(join(root, '.git'))) fail('the release check needs a git clone, since it builds the previous release');

// The parts find their programs and their Node as the steps of .ci/run do.
const ownTools = join(root, '.tools');
const tools = resolve(process.env.KEEL_TOOLS || (existsSync(ownTools) ? ownTools : join(CACHE, 'tools')));
// Variables such as KEEL_TEST_PROGRAM would make the parts test something else than this commit.
for (const name of Object.keys(process.env)) if (name.startsWith('KEEL_')) delete process.env[name];
process.env.KEEL_TOOLS = tools;
await ensureInstalled();
const nodes = spawnSync(process.execPath, [join(root, 'scripts', 'tools.mjs'), 'node-20', 'node-24'], {
  stdio: 'inherit',
});
if (nodes.status !== 0) fail('the release check cannot start without Node 20 and Node 24');
process.env.PATH = `${join(tools, 'node-24', 'bin')}${delimiter}${process.env.PATH}`;
process.env.KEEL_SIM_NODE = join(tools, 'node-20', 'bin', 'node');

const chosen = PARTS.filter(({ name, isFurther }) => runsAll || (names.length > 0 ? names.includes(name) : !isFurther));
process.exitCode = await runParts(chosen, {
  root,
  logs: join(CACHE, 'release-check'),
  version: JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version,
  writePage: () => writeFileSync(join(root, TESTED_PAGE), withResults(root)),
});
