/** `npm run suite` lists the suites. `npm run suite -- NAME ARGS` builds what is missing, and runs test/suites/NAME-main.ts. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ensureInstalled, ensureSuitesBuilt, root } from './ensure.mjs';
import { suiteFile, suiteNames } from './suite-files.mjs';

const names = suiteNames();

/** Returns the first line of the comment that opens a suite's file, without the command in front and a link behind. */
function summaryOf(name) {
  const source = readFileSync(suiteFile(name), 'utf8');
  const line = /^\/\*\*[\s*]*(.*?)(?: \*\/)?$/m.exec(source)?.[1] ?? '';
  return line.replace(/^`npm run .*?`: /, '').replace(/, see \S+$/, '.');
}

function list() {
  console.log('usage: npm run suite -- NAME [ARGS]\n');
  const width = Math.max(...names.map(({ length }) => length));
  for (const name of names) console.log(`  ${name.padEnd(width)}  ${summaryOf(name)}`);
}

async function run(name, args) {
  await ensureInstalled();
  await ensureSuitesBuilt();
  const main = join(root, 'dist-suites', 'test', 'suites', `${name}-main.js`);
  process.argv = [process.argv[0], main, ...args];
  await import(pathToFileURL(main).href);
}

const [name = '--help', ...args] = process.argv.slice(2);
if (name === '--help' || name === '-h') {
  list();
} else if (names.includes(name)) {
  await run(name, args);
} else {
  console.error(`There is no suite "${name}". The suites are: ${names.join(', ')}.`);
  process.exitCode = 2;
}
