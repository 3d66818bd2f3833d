/** A package whose private parts Keel uses can break it in any release, so users must get the version that was tested. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { importsOf, root, sourceFiles } from './house.js';

/** Packages that are pinned although Keel uses only their public parts. */
const PINNED_OTHERWISE = [
  // The binary of 1.6.0 crashes Node 20.
  'fs-native-extensions',
  // It has a release almost every day, and only this one was tested against an S3 server.
  '@aws-sdk/client-s3',
];

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const manifest = JSON.parse(read('package.json'));
const versions: Record<string, string> = {
  ...manifest.dependencies,
  ...manifest.optionalDependencies,
  ...manifest.devDependencies,
};
const pinned = Object.keys(versions).filter((name) => /^\d+\.\d+\.\d+$/.test(versions[name]!));

const [, table = ''] = /^\| package \|.*\n((?:\|.*\n)+)/m.exec(read('src/base/README.md')) ?? [];
const listed = new Set(table.match(/(?<=^\| `)[^`]+/gm));

test('package.json pins the packages in the table of tricks, and no other without a reason', () => {
  expect(pinned.toSorted()).toEqual([...listed, ...PINNED_OTHERWISE].toSorted());
});

test('the tests run with the pinned version of each package', () => {
  const { packages } = JSON.parse(read('package-lock.json'));
  for (const name of pinned) expect(packages[`node_modules/${name}`].version, name).toBe(versions[name]);
});

test('the table of tricks lists each package from which the source imports a file by its path', () => {
  const specifiers = sourceFiles().flatMap((file) => importsOf(file).map(({ specifier }) => specifier));
  const packages = specifiers.flatMap((specifier) => /^(?:@[^/]+\/)?\w[^/]*(?=\/.*\.[cm]?js$)/.exec(specifier) ?? []);
  expect(packages).toContain('protobufjs');
  expect(packages.filter((name) => !listed.has(name))).toEqual([]);
});
