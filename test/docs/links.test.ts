import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { expect, test } from 'vitest';
import { trackedFiles } from '../repo/house.js';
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

/** The relative links of a page, each with its target as a path from the repository's root. */
function linksOf(page: string, text: string) {
  const prose = withoutBlocks(text).replace(/`[^`]*`/g, '');
  return [...prose.matchAll(/\]\(([^)\s:]+)\)/g)].map(([, link = '']) => {
    const [path = '', anchor] = link.split('#');
    return { link, anchor, target: path === '' ? page : posix.join(posix.dirname(page), path) };
  });
}

function brokenLinks(page: string, text: string): string[] {
  return linksOf(page, text).flatMap(({ link, anchor, target }) => {
    const file = join(REPO_ROOT, target);
    const resolves = existsSync(file) && (anchor === undefined || anchorsOf(file).includes(anchor));
    return resolves ? [] : [`${page}: ${link}`];
  });
}

const PACKED: string[] = JSON.parse(readFileSync(join(REPO_ROOT, 'package.json'), 'utf8')).files;

/** Whether npm packs a tracked file or folder. npm always adds package.json, and `*.md` matches only in the root folder. */
function isShipped(path: string): boolean {
  const covers = (entry: string): boolean =>
    entry === '*.md' ? /^[^/]+\.md$/.test(path) : `${path}/`.startsWith(`${entry}/`);
  const isExcluded = PACKED.some((entry) => entry.startsWith('!') && covers(entry.slice(1)));
  return path === 'package.json' || (PACKED.some(covers) && !isExcluded);
}

function unshippedLinks(page: string, text: string): string[] {
  return linksOf(page, text).flatMap(({ link, target }) => (isShipped(target) ? [] : [`${page}: ${link}`]));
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

test('the pages in the npm package link only to files in that package', () => {
  const pages = trackedFiles().filter(({ path }) => path.endsWith('.md') && isShipped(path));
  expect(pages.map(({ path }) => path)).toEqual(expect.arrayContaining(['README.md', 'docs/tutorial.md']));
  // The guide to the source links to that source, and says in its first line that the package lacks it.
  const others = pages.filter(({ path }) => path !== 'docs/internals/reading-the-core.md');
  expect(others.flatMap(({ path, text }) => unshippedLinks(path, text))).toEqual([]);
});

test('a link to a file that the npm package lacks is reported', () => {
  const text = '[a](../CHANGELOG.md) [b](../examples) [c](#here) [d](../test/README.md#tools)';
  expect(unshippedLinks('docs/a.md', text)).toEqual(['docs/a.md: ../test/README.md#tools']);
});
