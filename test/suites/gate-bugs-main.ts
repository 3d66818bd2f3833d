/** Plants bugs in code that no simulator runs, and checks that a named test of the gate fails for each, see test/README.md. */
import { ACCESS_BUGS } from './gate-bugs/access.js';
import type { GateBug } from './gate-bugs/bug.js';
import { RepositoryCopy, whyNotApplicable } from './gate-bugs/copy.js';
import { DATA_BUGS } from './gate-bugs/data.js';
import { MANUAL_BUGS } from './gate-bugs/from-the-manual.js';
import { SYNC_BUGS } from './gate-bugs/syncs.js';
import { suiteArgs } from './suite-args.js';

const SETS = { syncs: SYNC_BUGS, access: ACCESS_BUGS, data: DATA_BUGS, 'from-the-manual': MANUAL_BUGS };

const USAGE = `usage: npm run suite -- gate-bugs [--only A,B] [--explain]

  --only A,B   names of bugs, or of the sets ${Object.keys(SETS).join(', ')}; default: all
  --explain    print the output of the tests for every bug, and not only for a bug that they miss
`;

const values = suiteArgs(USAGE, {
  only: { type: 'string', default: Object.keys(SETS).join() },
  explain: { type: 'boolean' },
});

function bugsNamed(name: string): GateBug[] {
  const bugs = Object.entries(SETS).flatMap(([set, all]) => all.filter((bug) => name === set || name === bug.name));
  if (bugs.length === 0) throw new Error(`--only: test/suites/gate-bugs/ has no bug or set ${name}`);
  return bugs;
}

/** A failure proves nothing unless the same test passes on the source as it is. @returns why it does not, if so */
async function whyNoProof(bug: GateBug): Promise<string | undefined> {
  const { passed, failed, output } = await copy.runWithout(bug);
  if (passed.length > 0 && failed.length === 0) return undefined;
  console.log(output);
  if (failed.length > 0) return `its test fails without the bug: ${failed[0]}`;
  return `the gate runs no test of ${bug.test} with "${bug.title}" in its title`;
}

/** @returns whether the bug's test has failed */
async function plant(bug: GateBug): Promise<boolean> {
  const { failed, output } = await copy.runWith(bug);
  const isFound = failed.length > 0;
  if (values.explain || !isFound) console.log(output);
  console.log(`${bug.name}: ${isFound ? `found by ${failed[0]}` : `MISSED, although ${bug.effect}`}`);
  return isFound;
}

const bugs = values.only.split(',').flatMap(bugsNamed);
const copy = new RepositoryCopy();
process.once('exit', () => copy.remove());
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

// Every bug needs a build of its own, so all tests first run on the one build that has no bug.
const reasonsByTest = new Map<string, string | undefined>();
const plantable: GateBug[] = [];
for (const bug of bugs) {
  const test = `${bug.test} > ${bug.title}`;
  if (!reasonsByTest.has(test)) reasonsByTest.set(test, await whyNoProof(bug));
  const reason = whyNotApplicable(bug) ?? reasonsByTest.get(test);
  if (reason === undefined) plantable.push(bug);
  else console.log(`${bug.name}: NOT PLANTED, since ${reason}`);
}
let found = 0;
for (const bug of plantable) if (await plant(bug)) found++;
console.log(`The gate fails for ${found} of ${bugs.length} bugs.`);
process.exitCode = found === bugs.length ? 0 : 1;
