import { expect, test } from 'vitest';
import { filesUnder } from './house.js';

/** A patch, the deletion of a collection, or a deletion whose first argument is a namespace. */
const WRITE_BY_NAME = /\.(patch|deleteCollection)\(|\.delete\(\s*('[\w-]*'|[\w.#]*[nN]amespace[^,)]*),/;

const EXCEPTIONS = [
  'seen-objects.ts',
  // It applies fixed objects, and decides nothing from a cache.
  'joining/kubeadm-objects.ts',
].map((file) => `src/kube/controllers/${file}`);

test('controllers delete and patch through seen-objects.ts, which names the uid', () => {
  const writers = filesUnder('src/kube/controllers', '.ts').filter(({ text }) => WRITE_BY_NAME.test(text));
  expect(writers.map(({ path }) => path).sort()).toEqual(EXCEPTIONS.toSorted());
});
