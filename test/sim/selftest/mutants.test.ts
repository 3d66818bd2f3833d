import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseAst } from 'vitest/node';
import { FAULTS } from '../../../src/sim/selftest/faults/registry.js';
import { CLIENT_MUTANTS } from '../../../src/sim/selftest/mutants/client.js';
import { MUTANTS, mutantNamed } from '../../../src/sim/selftest/mutants/index.js';
import type { Mutant } from '../../../src/sim/selftest/mutants/mutant.js';
import { applyEdit } from '../../../src/sim/selftest/mutants/mutant.js';
import { CLIENT_KINDS } from '../../../src/sim/selftest/workload/client-kinds.js';
import { filesUnder } from '../../repo/house.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';

const ALL = [...MUTANTS, ...CLIENT_MUTANTS];

/** Returns the file and line that define a known bug. */
function placeOf(name: string): string {
  for (const { path, text } of filesUnder('src/sim/selftest/mutants', '.ts')) {
    const line = text.split('\n').findIndex((code) => code.includes(`'${name}'`));
    if (line >= 0) return `${path}:${line + 1}`;
  }
  return 'src/sim/selftest/mutants/';
}

/** Returns the edited files of the build. If an edit no longer matches, the error says where to mend it. */
function applyEdits({ name, edits }: Pick<Mutant, 'name' | 'edits'>): Map<string, string> {
  const files = new Map<string, string>();
  for (const edit of edits) {
    try {
      const text = files.get(edit.file) ?? readFileSync(join(REPO_ROOT, 'dist', edit.file), 'utf8');
      files.set(edit.file, applyEdit(text, edit));
    } catch (err) {
      const source = `src/${edit.file.replace(/js$/, 'ts')}`;
      throw new Error(`${placeOf(name)}: mend this known bug to match ${source}. ${(err as Error).message}`);
    }
  }
  return files;
}

describe('the known bugs of the simulator', () => {
  test.each(ALL)('$name: each edit matches the build exactly once, and the result parses', (mutant) => {
    const files = applyEdits(mutant);
    expect(files.size).toBeGreaterThan(0);
    for (const [file, text] of files) parseAst(text, { lang: 'js' }, file);
  });

  test.each(['store/raft/raft.js', 'store/raft/moved.js'])('name the line to mend if %s lacks their code', (file) => {
    const mutant = { name: 'server-lease-wall-clock', edits: [{ file, from: 'this.renamed()', to: '' }] };
    expect(() => applyEdits(mutant)).toThrow(
      /^src\/sim\/selftest\/mutants\/\w+\.ts:\d+: mend this known bug to match src\/store\/raft/,
    );
  });

  test('have unique names', () => {
    const names = ALL.map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
  });

  test('are not found under an unknown name', () => {
    expect(() => mutantNamed('66')).toThrow('no known bug is named 66');
  });
});

describe('the registries of the simulator', () => {
  test.each([
    ['faults', FAULTS.map(({ name }) => name)],
    ['clients', CLIENT_KINDS.map(({ name }) => name)],
  ])('have unique names of %s that are valid in --set', (_what, names) => {
    expect(new Set(names).size).toBe(names.length);
    for (const name of names) expect(name).toMatch(/^[a-z][a-z-]*$/);
  });
});
