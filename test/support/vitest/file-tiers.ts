/** Tells from the text of a test file which tiers need to load it. Loading the other files would take half a minute. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const TESTS = fileURLToPath(new URL('../..', import.meta.url));

/** Whether all tests of the file are extended. Vitest takes the tag from a line comment and from a block comment. */
export function hasModuleTag(path: string): boolean {
  return /(\/\/|\*)\s*@module-tag\s+extended\b/.test(readFileSync(path, 'utf8'));
}

/** A test cannot have the tag unless its file names it, or a file that this one imports, such as tiers.ts. */
export function mayHaveExtendedTests(path: string): boolean {
  const files = new Set([path]);
  for (const file of files) {
    const text = readFileSync(file, 'utf8');
    if (text.includes('extended')) return true;
    for (const [, name] of text.matchAll(/'(\.\.?\/[^']+)\.js'/g)) {
      const imported = resolve(dirname(file), `${name}.ts`);
      if (imported.startsWith(TESTS) && existsSync(imported)) files.add(imported);
    }
  }
  return false;
}
