import { relative } from 'node:path';
import { TestRunner, test } from 'vitest';
import { REPO_ROOT } from '../programs/binaries.js';
import { needsOf, needsSystem } from './systems.js';

/** Vitest's runner, except that a file that this system cannot run is not loaded, and counts as one skipped test. */
export default class SystemRunner extends TestRunner {
  override importFile(path: string, source: 'collect' | 'setup'): unknown {
    const file = relative(REPO_ROOT, path).replaceAll('\\', '/');
    const skipped = needsOf(file)
      .map(needsSystem)
      .find(({ skip }) => skip);
    return skipped === undefined ? super.importFile(path, source) : test('the whole file', skipped);
  }
}
