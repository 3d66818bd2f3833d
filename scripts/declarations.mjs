/** Adapts the type declarations that the compiler has written, for both packages. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** @param entries the folders of `dist` whose index.js the package exports */
export function finishDeclarations(dist, entries) {
  // With `module: node16` TypeScript lets no CommonJS file import an ES module, although Node can require() one. These
  // declarations say that the entry points are CommonJS, and keep the error about their own import to themselves.
  for (const folder of entries) {
    writeFileSync(join(dist, folder, 'index.d.cts'), "// @ts-ignore\nexport * from './index.js';\n");
  }

  // A class that declares `#private` matches only itself, so TypeScript would refuse a client of the other package.
  for (const folder of ['client', 'base']) {
    const names = readdirSync(join(dist, folder), { recursive: true }).filter((name) => name.endsWith('.d.ts'));
    for (const name of names) {
      const file = join(dist, folder, name);
      writeFileSync(file, readFileSync(file, 'utf8').replace(/^ *#private;\r?\n/gm, ''));
    }
  }
}
