/** A suite is a program test/suites/NAME-main.ts. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './ensure.mjs';

const FOLDER = join(root, 'test', 'suites');
const SUFFIX = '-main.ts';

export function suiteNames() {
  return readdirSync(FOLDER)
    .filter((file) => file.endsWith(SUFFIX))
    .map((file) => file.slice(0, -SUFFIX.length))
    .sort();
}

export function suiteFile(name) {
  return join(FOLDER, name + SUFFIX);
}
