/** `npm run test:kill`, `npm run soak`: builds what is missing, then runs test/suites/<name>-main.ts with the arguments. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ensureInstalled, ensureSuitesBuilt, root } from './ensure.mjs';

const [name, ...args] = process.argv.slice(2);
await ensureInstalled();
await ensureSuitesBuilt();

const main = join(root, 'dist-suites', 'test', 'suites', `${name}-main.js`);
process.argv = [process.argv[0], main, ...args];
await import(pathToFileURL(main).href);
