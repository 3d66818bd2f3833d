import { readFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { parseTricksOff, TRICKS } from '../../../../src/base/util/runtime/tricks.js';

afterEach(() => vi.restoreAllMocks());

test('KEEL_TRICKS_OFF turns off the tricks that it names, or all', () => {
  expect([...parseTricksOff(undefined)]).toEqual([]);
  expect([...parseTricksOff('own-dns, small-young')]).toEqual(['small-young', 'own-dns']);
  expect([...parseTricksOff('all')]).toEqual(TRICKS);
});

test('an unknown name in KEEL_TRICKS_OFF causes a warning, and the others still count', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  expect([...parseTricksOff('maps,pod-net')]).toEqual(['pod-net']);
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/unknown trick "maps".*level-maps/));
});

test('the page of tricks has a row for each switch, and for no other', () => {
  const [page = ''] = readFileSync('src/base/README.md', 'utf8').split('## Without a switch');
  expect(page.match(/(?<=^\| `)[a-z-]+(?=` \|)/gm)?.sort()).toEqual([...TRICKS].sort());
});
