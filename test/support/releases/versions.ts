import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../programs/binaries.js';

/** The releases before this build, the newest first. The table in the manual is their only list. */
export const RELEASED: readonly string[] = readFileSync(join(REPO_ROOT, 'docs/store/versions.md'), 'utf8').match(
  /(?<=^\| )\d+\.\d+\.\d+(?= \| [0-9a-f]{8} )/gm,
)!;

/** The version of the program `keel-previous`. */
export const PREVIOUS_VERSION = RELEASED[0]!;
