import { relative } from 'node:path';
import { defineConfig } from 'vitest/config';
import type { TestSpecification } from 'vitest/node';
import { BaseSequencer } from 'vitest/node';
import config from '../../vitest.config.js';

/** The longest time that each file has taken. Its last time says little, since a run may have skipped most of its tests. */
const times = new Map<string, number>();

/** The first test that fails ends the run of a mutant, so the fastest files go first. */
class FastestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { cache, config } = this.ctx;
    for (const { moduleId } of files) {
      const last = cache.getFileTestResults(`:${relative(config.root, moduleId)}`)?.duration ?? 0;
      times.set(moduleId, Math.max(last, times.get(moduleId) ?? 0));
    }
    return files.toSorted((a, b) => times.get(a.moduleId)! - times.get(b.moduleId)!);
  }
}

export default defineConfig({
  ...config,
  test: {
    ...config.test,
    include: JSON.parse(process.env.KEEL_MUTATE_TESTS!),
    // The other tests are too slow to repeat for each mutant, or start the build, which has no mutants.
    tagsFilter: ['!extended'],
    sequence: { sequencer: FastestFirst },
    // Stryker runs the tests in threads, which take no flags of V8.
    execArgv: [],
  },
});
