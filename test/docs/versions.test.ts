import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ETCD_VERSION, KEEL_VERSION } from '../../src/base/release/versions.js';
import { KUBERNETES_VERSION } from '../../src/kube/api/types/version.js';
import { KEEL_FORMAT } from '../../src/store/storage/backend/keel-file.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

const read = (path: string) => readFileSync(join(REPO_ROOT, path), 'utf8');

const rows = read('docs/store/versions.md')
  .split('\n')
  .filter((line) => /^\| \d+\.\d+\.\d+ /.test(line))
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .map(([, version, , format, etcd, kubernetes]) => ({ version, format: Number(format), etcd, kubernetes }));

test('the table of versions begins with this version, and what it serves', () => {
  const kubernetes = `${KUBERNETES_VERSION.major}.${KUBERNETES_VERSION.minor}`;
  expect(rows[0]).toEqual({ version: KEEL_VERSION, format: KEEL_FORMAT, etcd: ETCD_VERSION, kubernetes });
});

test('a new data format comes with a new version', () => {
  // Add a line for a new version. The format of a version that stands here never changes.
  const formats = {
    '0.1.0': 1,
    '0.2.0': 2,
    '0.3.0': 2,
    '0.4.0': 2,
    '0.5.0': 2,
    '0.6.0': 2,
    '0.7.0': 2,
    '0.8.0': 2,
    '0.9.0': 2,
    '0.10.0': 2,
    '0.11.0': 2,
    '0.12.0': 2,
    '0.13.0': 2,
  };
  expect(Object.fromEntries(rows.map(({ version, format }) => [version, format]))).toEqual(formats);
  expect(formats).toHaveProperty([KEEL_VERSION], KEEL_FORMAT);
});

test('the changelog has a heading for each version', () => {
  expect(read('CHANGELOG.md').match(/(?<=^## )\S+/gm)).toEqual(rows.map(({ version }) => version));
});
