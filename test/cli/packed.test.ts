/** The programs start from few files: what a command alone needs is loaded when it is called. */

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseAst } from 'vitest/node';
import { KEEL_PROGRAM, missing } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';

const cli = dirname(KEEL_PROGRAM);

/** The files and packages that are loaded before the first line runs. */
function loadedAtStart(entry: string): { files: string[]; packages: string[] } {
  const files = [entry];
  const packages = new Set<string>();
  for (const file of files) {
    const text = readFileSync(file, 'utf8');
    for (const node of parseAst(text).body as { type: string; source?: { value: string } | null }[]) {
      const from = /^(Import|Export(Named|All))Declaration$/.test(node.type) ? node.source?.value : undefined;
      if (from === undefined || from.startsWith('node:')) continue;
      if (!from.startsWith('.')) packages.add(from);
      else if (!files.includes(join(dirname(file), from))) files.push(join(dirname(file), from));
    }
  }
  return { files, packages: [...packages] };
}

describe('packed programs', skipFor(missing('keel')), () => {
  test.each(['keelctl', 'keelutl'])('import no packages and at most three files for %s', (name) => {
    const { files, packages } = loadedAtStart(join(cli, `${name}-main.js`));
    expect(packages).toEqual([]);
    expect(files.length).toBeLessThanOrEqual(3);
  });

  test('load only classic-level and msgpackr for keel server', () => {
    // The command and the member's code have the same name, so the bundler numbers one of their files.
    const files = readdirSync(join(cli, 'packed')).filter((name) => /^keel-server\d*\.js$/.test(name));
    const packages = new Set(files.flatMap((name) => loadedAtStart(join(cli, 'packed', name)).packages));
    expect([...packages].sort()).toEqual(['classic-level', 'msgpackr']);
  });

  test('require no package but grpc-js in the file that keelctl starts from, and no other file at once', () => {
    const text = readFileSync(join(cli, 'packed', 'keelctl-start.cjs'), 'utf8');
    expect(text.match(/(?<!=>|\w)require\((?!["'`]node:)[^)]+\)/g)).toEqual([expect.stringContaining('@grpc/grpc-js')]);
  });

  const texts = (): string[] =>
    readdirSync(join(cli, 'packed'))
      .filter((name) => name.endsWith('js'))
      .map((name) => readFileSync(join(cli, 'packed', name), 'utf8'));

  test('load the installed grpc-js, and hold no copy of it', () => {
    // Each of the three programs loads it in one place.
    expect(texts().filter((text) => /\([`'"]@grpc\/grpc-js[`'"]\)/.test(text))).toHaveLength(3);
    expect(texts().filter((text) => text.includes('GRPC_NODE_VERBOSITY'))).toHaveLength(0);
  });

  test("do not import node:http, which would load Node's client for fetch", () => {
    expect(texts().flatMap((text) => text.match(/(from|import) ?["']node:http["']/g) ?? [])).toEqual([]);
  });

  test('are Latin-1, which V8 keeps at one byte a character', () => {
    expect(texts().flatMap((text) => text.match(/.*[\u0100-\uffff].*/g) ?? [])).toEqual([]);
  });
});
