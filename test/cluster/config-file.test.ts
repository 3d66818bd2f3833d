import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runInThisContext } from 'node:vm';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { editConfig, entryOf, withMember, withoutMember, writeDefaultConfig } from '../../src/cluster/config-file.js';
import { loadClusterConfig } from '../../src/cluster/index.js';
import { blocksOf } from '../support/docs/docs.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-config-'));
afterAll(() => rmSync(dir, { recursive: true }));

const NEW = entryOf('new', '127.0.0.1', 100);

test('adding and removing a member keeps all comments around the members, wherever they stand', () => {
  const gap = fc.constantFrom('', ' ', '\n  ', ' // note, ]\n', '\n  // note\n  ', '/* note, { */', '\n/** note\n*/');
  const gaps = fc.array(fc.tuple(gap, gap), { minLength: 2, maxLength: 4 });
  // JavaScript reads comments and trailing commas too.
  const namesIn = (text: string) => runInThisContext(`(${text})`).members.map(({ name }: { name: string }) => name);
  fc.assert(
    fc.property(gaps, fc.constantFrom('', ','), gap, fc.nat(), (around, comma, last, pick) => {
      const names = around.map((_, i) => `m${i}`);
      const items = around.map(([before, after], i) => `${before}{"name": "m${i}"}${after}`);
      const text = `{"members": [${items.join()}${comma}${last}]}`;
      const gone = names[pick % names.length]!;
      const edited = [withMember(text, NEW), withoutMember(text, gone)];
      expect(edited.map(namesIn)).toEqual([[...names, 'new'], names.filter((name) => name !== gone)]);
      for (const one of edited) expect(one.match(/note/g)).toEqual(text.match(/note/g));
    }),
  );
});

test("the default file is the repository's, and stays plain JSON when a member is added", () => {
  const file = join(dir, 'default.json');
  writeDefaultConfig(file, 3);
  const text = readFileSync(file, 'utf8');
  expect(text).toBe(readFileSync(join(REPO_ROOT, 'cluster.config.json'), 'utf8'));
  expect(JSON.parse(withMember(text, NEW)).members[3]).toEqual(NEW);
  expect(withoutMember(withMember(text, NEW), 'new')).toBe(text);
});

test("the manual's file is read, and is the same after a member has come and gone, also with CRLF", () => {
  const file = join(dir, 'manual.json');
  const { text } = blocksOf('docs/store/local-cluster.md').find(({ language }) => language === 'jsonc')!;
  const saved = text.replaceAll('\n', '\r\n');
  writeFileSync(file, saved);
  editConfig(file, (old) => withMember(old, NEW));
  expect(loadClusterConfig(file, new Set(['election-timeout', 'log-level'])).members).toHaveLength(2);
  editConfig(file, (old) => withoutMember(old, 'new'));
  expect(readFileSync(file, 'utf8')).toBe(saved);
});
