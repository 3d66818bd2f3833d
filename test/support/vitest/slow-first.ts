import type { TestSpecification } from 'vitest/node';
import { BaseSequencer } from 'vitest/node';

/** These take more than a minute in `npm run test:extended`. */
const SLOWEST = [
  'kube/differential',
  'client/helpers-under-faults',
  'e2e/members-file.long',
  'cli/keel/init/changes.long',
  'e2e/import.long',
  'docs/commands.long',
  'cluster/sequences.long',
  'cluster/commands',
  'faults/whole',
  'kube/node/process/network/pod-network',
  'e2e/backup',
  'e2e/restore-at-start',
  'e2e/cut-off',
  'e2e/ended-certificates',
  'e2e/load-balancer',
  'e2e/releases',
  'cli/history/undo',
  'e2e/failpoints.long',
  'e2e/interop/mixed',
  'e2e/interop/workloads',
  'cli/parity',
  'cli/keel/try/faults',
  'cli/keel/try/trial',
  'deploy/chart/api-server',
  'faults/fuzz/seeded',
  'faults/helpers',
  'e2e/interop/snapshot',
  'base/env/backup/s3',
  'store/server/start/import/crash',
  'e2e/protections/server',
  'e2e/syncs/failed',
  'e2e/syncs/order',
  'e2e/rolling-restart.long',
  'e2e/mixed-cluster.long',
  'cli/history/model',
];

/**
 * This file starts 200 pods as processes, each in a session of its own. Linux's autogroup gives each session as much CPU
 * time as all tests together, so it runs when the others have ended.
 */
const LAST = ['kube/node/like-a-kubelet'];

/**
 * Starts slow files first, so that none of them runs alone at the end. Vitest's own order does not do that: it goes by the
 * last run, which in CI had only the quick tests.
 */
export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return sorted.toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}

function rankOf({ moduleId }: TestSpecification): number {
  const isFile = (name: string) => moduleId.endsWith(`/test/${name}.test.ts`);
  if (SLOWEST.some(isFile)) return -1;
  return LAST.some(isFile) ? 1 : 0;
}
