import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { copyMutated } from '../../../src/sim/selftest/mutants/build-copy.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import type { PlantedBug } from './planted-bugs.js';

/** Gives `work` the search's worker in a temporary copy of the build that has the bug. */
export async function withPlanted<T>(bug: PlantedBug, work: (workerUrl: URL) => Promise<T>): Promise<T> {
  const copy = mkdtempSync(join(tmpdir(), 'keel-planted-'));
  try {
    return await work(plant(bug, copy));
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

function plant(bug: PlantedBug, copy: string): URL {
  cpSync(join(REPO_ROOT, 'dist', 'kube'), join(copy, 'dist', 'kube'), {
    recursive: true,
    filter: (path) => !/\.(map|ts)$/.test(path),
  });
  copyMutated(copy, [bug]);
  const suites = join(copy, 'dist-suites');
  for (const folder of ['faults', 'sim', 'store', 'support']) {
    cpSync(join(REPO_ROOT, 'dist-suites', 'test', folder), join(suites, 'test', folder), { recursive: true });
  }
  symlinkSync(join(copy, 'dist'), join(suites, 'src'), 'junction');
  symlinkSync(join(REPO_ROOT, 'node_modules'), join(suites, 'node_modules'), 'junction');
  const file = 'docs/reference/client-promises.md';
  cpSync(join(REPO_ROOT, file), join(copy, file));
  return pathToFileURL(join(suites, 'test/faults/search/worker.js'));
}
