import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ignoredByProcesses } from '../../../src/kube/node/process/ignored-fields.js';
import { IGNORED_ON_ALL_NODES } from '../../../src/kube/node/runtime/ignored-fields.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';

test("the manual's table has each field that the event FieldsIgnored names even as root", () => {
  const page = readFileSync(join(REPO_ROOT, 'docs', 'reference', 'kubernetes-fields.md'), 'utf8');
  const table = page.split('\n## ').find((section) => section.startsWith('Fields without effect')) ?? '';
  const paths = [
    ...IGNORED_ON_ALL_NODES,
    ...ignoredByProcesses({ namespaces: { shared: [] }, canLimit: true } as never),
  ];
  const names = paths
    .filter((path) => !/fsGroup|supplementalGroups/.test(path))
    .map((path) => path.replace(/(\.type)?=.*/, '').replace(/^.*\./, ''));
  expect(names.length).toBeGreaterThan(15);
  expect(names.filter((name) => !new RegExp(`[\`.]${name}[\`:]`).test(table))).toEqual([]);
});
