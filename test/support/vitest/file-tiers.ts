/** Tells from the text of a test file which tiers need to load it. Loading the other files would take half a minute. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

const TESTS = fileURLToPath(new URL('../..', import.meta.url));

/** Lists the test files that a run of this tier does not load. `npm run test:all` loads every file. */
export function leftOutFiles(tier: string | undefined): string[] {
  return readdirSync(TESTS, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts') && isLeftOut(join(TESTS, file), tier))
    .map((file) => `test/${file.replaceAll(sep, '/')}`);
}

function isLeftOut(path: string, tier: string | undefined): boolean {
  const isLong = path.endsWith('.long.test.ts');
  if (tier === 'extended') return isLong ? !hasModuleTag(path) : !mayHaveExtendedTests(path);
  return isLong || (tier === 'quick' && hasModuleTag(path));
}

/** Whether all tests of the file are extended. Vitest takes the tag from a line comment and from a block comment. */
export function hasModuleTag(path: string): boolean {
  return /(\/\/|\*)\s*@module-tag\s+extended\b/.test(readFileSync(path, 'utf8'));
}

/** A test cannot have the tag unless its file names it, or a file that this one imports, such as tiers.ts. */
function mayHaveExtendedTests(path: string): boolean {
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
