import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseAst } from 'vitest/node';
import { FAULTS } from '../../src/sim/faults/registry.js';
import { CLIENT_MUTANTS } from '../../src/sim/mutants/client.js';
import { MUTANTS, mutantNamed } from '../../src/sim/mutants/index.js';
import { applyEdit } from '../../src/sim/mutants/mutant.js';
import { CLIENT_KINDS } from '../../src/sim/workload/client-kinds.js';
import { REPO_ROOT } from '../support/binaries.js';

const ALL = [...MUTANTS, ...CLIENT_MUTANTS];

describe('the known bugs of the simulator', () => {
  test.each(ALL)('$name: each edit matches the build exactly once, and the result parses', ({ edits }) => {
    const files = new Map<string, string>();
    for (const edit of edits) {
      const text = files.get(edit.file) ?? readFileSync(join(REPO_ROOT, 'dist', edit.file), 'utf8');
      files.set(edit.file, applyEdit(text, edit));
    }
    expect(files.size).toBeGreaterThan(0);
    for (const [file, text] of files) parseAst(text, { lang: 'js' }, file);
  });

  test('have unique names', () => {
    const names = ALL.flatMap(({ name, alias }) => [name, ...(alias === undefined ? [] : [alias])]);
    expect(new Set(names).size).toBe(names.length);
  });

  test('are still found under their former numbers', () => {
    for (const number of [5, 28, 30, 33, 35, 36, 43, 44, 45, 46, 47, 48, 49, 55, 56, 59, 62, 63, 65]) {
      expect(mutantNamed(String(number)).breaks).not.toBe('');
    }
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
