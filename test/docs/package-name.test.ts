/** The package named keel on npm belongs to another project, so nothing that we tell users to type may fetch it. */
import { expect, test } from 'vitest';
import { trackedFiles } from '../repo/house.js';

/** A package manager's command that names one of our programs as a package, and not as a path. */
const FETCHES =
  /\b(?:npx|bunx|(?:npm|pnpm|yarn) (?:i|install|add|exec|dlx))(?: -[\w-]*)* keel(?:ctl|utl|-client)?(?![\w/-])/;

test('no page, example or help text has a command that fetches keel from npm', () => {
  const files = trackedFiles().filter(({ path }) => !path.startsWith('test/'));
  expect(files.map(({ path }) => path)).toContain('README.md');
  expect(files.filter(({ text }) => FETCHES.test(text)).map(({ path }) => path)).toEqual([]);
});

test('a command that names the package is told from one that names its file', () => {
  const fetching = ['npx keel server', 'npx --yes keelctl put a b', 'npm install -g keel', 'npm i keel@0.3.0'];
  const local = ['npm install ./keel-0.3.0.tgz', 'npm install keel-0.3.0.tgz', 'npx esbuild app.js'];
  expect([...fetching, ...local].filter((command) => FETCHES.test(command))).toEqual(fetching);
});
