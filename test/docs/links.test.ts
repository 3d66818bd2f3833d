import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { trackedFiles } from '../house/house.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

const withoutBlocks = (text: string): string => text.replace(/^ *```.*?^ *```/gms, '').replace(/<!--.*?-->/gs, '');

/** Anchors of the headings, spelt as GitHub does. */
function anchorsOf(file: string): string[] {
  const headings = withoutBlocks(readFileSync(file, 'utf8')).matchAll(/^#+ (.+)$/gm);
  return [...headings].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function brokenLinks(page: string, text: string): string[] {
  const prose = withoutBlocks(text).replace(/`[^`]*`/g, '');
  return [...prose.matchAll(/\]\(([^)\s:]+)\)/g)].flatMap(([, link = '']) => {
    const [path = '', anchor] = link.split('#');
    const file = join(REPO_ROOT, path === '' ? page : join(dirname(page), path));
    const resolves = existsSync(file) && (anchor === undefined || anchorsOf(file).includes(anchor));
    return resolves ? [] : [`${page}: ${link}`];
  });
}

test('every relative link and anchor in the Markdown files resolves', () => {
  const pages = trackedFiles().filter(({ path }) => path.endsWith('.md'));
  expect(pages.map(({ path }) => path)).toContain('docs/tutorial.md');
  expect(pages.flatMap(({ path, text }) => brokenLinks(path, text))).toEqual([]);
});

test('a link to a missing file or heading is reported', () => {
  const text = '[a](tutorial.md#take-a-lock) [b](tutorial.md#nowhere) [c](nowhere.md) [d](https://example.com/)';
  expect(brokenLinks('docs/a.md', text)).toEqual(['docs/a.md: tutorial.md#nowhere', 'docs/a.md: nowhere.md']);
});
