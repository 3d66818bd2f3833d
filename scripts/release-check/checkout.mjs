// @ts-check
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { RECORDS } from './records.mjs';
import { TESTED_PAGE } from './tested-page.mjs';

/**
 * Reads the state of the checkout, without the files that a run writes. `source` is the hash of the commit's files, unless the working
 * tree differs from them. `stamp` changes with any edit of a file, even with one that is undone again.
 * @param {string} root
 */
export function readCheckout(root) {
  /** @param {string[]} args */
  const git = (...args) => execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 }).trim();
  const paths = ['--', `:!${RECORDS}`, `:!${TESTED_PAGE}`];
  const isClean = git('status', '--porcelain', '--untracked-files=all', ...paths) === '';
  const files = git('ls-files', '-z', '--cached', '--others', '--exclude-standard', ...paths).split('\0');
  const times = files
    .filter(Boolean)
    .map((file) => `${file} ${statSync(join(root, file), { throwIfNoEntry: false })?.mtimeMs}`);
  const blobs = git('ls-files', '--stage', ...paths);
  const source = isClean ? createHash('sha256').update(blobs).digest('hex').slice(0, 16) : undefined;
  return { commit: git('rev-parse', '--short=8', 'HEAD'), source, stamp: times.sort().join('\n') };
}
