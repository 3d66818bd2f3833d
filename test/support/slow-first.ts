import { readFileSync } from 'node:fs';
import type { TestSpecification } from 'vitest/node';
import { BaseSequencer } from 'vitest/node';

/** These take more than a minute in `npm run test:extended`. */
const SLOWEST = [
  'kube/differential',
  'client/helpers-under-faults',
  'docs/commands.long',
  'sim/whole',
  'kube/node/process/network/pod-network',
  'e2e/backup',
  'e2e/failpoints.long',
  'interop/mixed',
  'interop/workloads',
  'cli/parity',
  'fuzz/seeded',
];

/**
 * Starts slow files first, so that none of them runs alone at the end. Vitest's own order does not do that: it goes by the
 * last run, which in CI had only the quick tests.
 */
export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const ranked = (await super.sort(files)).map((file) => ({ file, rank: rankOf(file.moduleId) }));
    return ranked.sort((a, b) => a.rank - b.rank).map(({ file }) => file);
  }
}

function rankOf(path: string): number {
  if (SLOWEST.some((name) => path.endsWith(`/test/${name}.test.ts`))) return 0;
  const hasExtendedTests = /@module-tag extended|\/tiers\.js/.test(readFileSync(path, 'utf8'));
  return hasExtendedTests ? 1 : 2;
}
