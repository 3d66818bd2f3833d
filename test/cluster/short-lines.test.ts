import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ShortLines } from '../../src/cluster/index.js';
import { EFFECTS_ON_CLUSTER, EFFECTS_ON_MEMBER } from '../../src/cluster/short-lines.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

const IDS = { a: '8ddab73534be950c', b: '19a15fb018bb76d8', c: 'ffbac16c2fd8f644' };
const struck = (...names: string[]) =>
  Object.entries(IDS).map(([name, id]) => ({ name, id, isStruck: names.includes(name) }));
const line = (msg: string, fields: object = {}, level = 'warn') =>
  `a | ${JSON.stringify({ level, ts: new Date().toISOString(), caller: 'x.ts', msg, ...fields })}`;
const lost = (peer: string) =>
  line('lost the connection to a remote peer', { 'remote-peer-id': peer, error: 'closed' });

beforeEach(() => void vi.useFakeTimers({ now: new Date(2027, 0, 1, 12, 30, 5) }));
afterEach(() => void vi.useRealTimers());

test('a warning has its time, its member, its message, and names in place of IDs', () => {
  expect(new ShortLines().of(lost(IDS.b), 100, struck())).toBe(
    '12:30:05 a lost the connection to a remote peer  remote-peer=b error=closed',
  );
});

test('a fault hides only what it must cause, and only until shortly after its end', () => {
  const lines = new ShortLines();
  const isShown = (text: string, ...names: string[]) => lines.of(text, 100, struck(...names)) !== null;
  expect(isShown(lost(IDS.b), 'b')).toBe(false);
  expect(isShown(lost(IDS.c), 'b')).toBe(true);
  expect(isShown(line('the main thread is busy'), 'b')).toBe(true);
  expect(isShown(line('database is nearly at its quota'), 'a', 'b')).toBe(true);
  vi.advanceTimersByTime(600_000);
  expect(isShown(lost(IDS.b))).toBe(false);
  vi.advanceTimersByTime(11_000);
  expect(isShown(lost(IDS.b))).toBe(true);
});

test('repeats of a warning are counted, and shown once a minute', () => {
  const lines = new ShortLines();
  const shown = Array.from({ length: 7 }, (_, i) => {
    vi.advanceTimersByTime(10_000);
    return lines.of(line('slow', { took: `${i}.5ms` }), 100);
  });
  expect(shown.filter(Boolean)).toEqual(['12:30:15 a slow  took=0.5ms', '12:31:15 a (6 times) slow  took=6.5ms']);
});

test('an error always shows in full, and a line that is not JSON stays as it is', () => {
  const lines = new ShortLines();
  for (let i = 0; i < 2; i++)
    expect(lines.of(line('no leader', { error: 'x'.repeat(200) }, 'error'), 40, struck('a'))).toMatch(
      /error: .*x{200}$/,
    );
  for (const text of ['keel: a ended', 'a | {"level":', 'a | Segmentation fault'])
    expect(lines.of(text, 10)).toBe(text);
});

test('no text makes a warning wrap, or sends a control character to the terminal', () => {
  const property = fc.property(
    fc.string({ unit: 'binary', maxLength: 200 }),
    fc.integer({ min: 20, max: 200 }),
    (key, columns) => {
      const shown = new ShortLines().of(line('slow', { key }), columns)!;
      expect([...shown].length).toBeLessThanOrEqual(columns);
      expect(shown).not.toMatch(/\p{C}/u);
    },
  );
  fc.assert(property);
});

test('each warning that a fault hides begins a message in the source of the members', () => {
  const store = join(REPO_ROOT, 'src', 'store');
  const sources = readdirSync(store, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(join(store, file), 'utf8'))
    .filter((source) => source.includes('.warn('))
    // Of a choice between two words within a message, the first one counts.
    .map((source) => source.replace(/(?<= )\$\{\w+ \? '(\w+)' : '\w+'\}/g, '$1'));
  const isLogged = (start: string) => sources.some((source) => new RegExp(`['\`]${start}`).test(source));
  expect([...EFFECTS_ON_CLUSTER, ...EFFECTS_ON_MEMBER].filter((start) => !isLogged(start))).toEqual([]);
});
