import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { ETCD_VERSION, KEEL_VERSION } from '../../src/base/release/versions.js';
import { KUBERNETES_VERSION } from '../../src/kube/api/types/version.js';
import { KEEL_FORMAT } from '../../src/store/storage/backend/keel-file.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { FIXTURES, fixtureFile } from '../support/releases/fixtures.js';

const read = (path: string) => readFileSync(join(REPO_ROOT, path), 'utf8');

const rows = read('docs/store/versions.md')
  .split('\n')
  .filter((line) => /^\| \d+\.\d+\.\d+ /.test(line))
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .map(([, version, , format]) => ({ version, format: Number(format) }));

test('the table of versions begins with this version, and the page says what it serves', () => {
  const kubernetes = `${KUBERNETES_VERSION.major}.${KUBERNETES_VERSION.minor}`;
  expect(rows[0]).toEqual({ version: KEEL_VERSION, format: KEEL_FORMAT });
  expect(read('docs/store/versions.md')).toContain(`the APIs of etcd ${ETCD_VERSION} and Kubernetes ${kubernetes}.`);
});

test('each earlier release has its fixture, and `npm run suite -- freeze` writes a missing one', () => {
  const files = rows.slice(1).map(({ version }) => basename(fixtureFile(version!)));
  expect(new Set(readdirSync(FIXTURES))).toEqual(new Set(files));
});

test('the changelog has a heading for each version', () => {
  expect(read('CHANGELOG.md').match(/(?<=^## )\S+/gm)).toEqual(rows.map(({ version }) => version));
});
