import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseAst } from 'vitest/node';
import { enableFailpoints } from '../../src/env/gofail-hooks.js';
import { REPO_ROOT } from '../support/binaries.js';

test('comments become failpoints, and lines keep their numbers', () => {
  const lines = enableFailpoints(
    'act();\n  // gofail: beforeX\n  // gofail: afterX if !this.leads\n// gofail is a tool\n',
  ).split('\n');
  expect(lines[0]).toMatch(
    /^import \{ failpoint \} from 'file:.*gofail\.js'; const beforeX = failpoint\('beforeX'\); const afterX = /,
  );
  expect(lines.slice(1)).toEqual(['  if (true) beforeX();', '  if (!this.leads) afterX();', '// gofail is a tool', '']);
  expect(enableFailpoints('act();')).toBe('act();');
});

test('each documented failpoint is at one place of the build, and its module still parses', () => {
  const table = readFileSync(join(REPO_ROOT, 'docs/internals/process-suites.md'), 'utf8').split(
    '| where | names |',
  )[1]!;
  const documented = table.split('\n\n')[0]!.match(/\b(?:\w+(?:Before|After)|before|after)[A-Z]\w+/g)!;
  const found: string[] = [];
  const dist = join(REPO_ROOT, 'dist');
  for (const file of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.js') || /^(cli|env|kube)\b/.test(file)) continue;
    const code = readFileSync(join(dist, file), 'utf8');
    const enabled = enableFailpoints(code);
    if (enabled === code) continue;
    parseAst(enabled, { lang: 'js' }, file);
    found.push(...Array.from(enabled.matchAll(/const (\w+) = failpoint\(/g), ([, name]) => name!));
  }
  expect(found.sort()).toEqual(documented.sort());
});
