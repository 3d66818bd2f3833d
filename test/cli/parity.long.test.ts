/** Compares the two `check` commands, too slow for parity.test.ts. Their numbers differ, but their format must not. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { etcdctlBinary } from '../support/programs/binaries.js';
import type { CtlResult, CtlRun } from '../support/programs/ctl.js';
import { runKeelctl, runProgram } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { describeNewestEtcd, storesNamed } from '../support/servers/stores.js';

const MINUTES = 120_000;

/** Masks the numbers, and etcdctl's progress on stderr, which keelctl shows on a terminal only. */
function form({ code, out }: CtlResult): Partial<CtlResult> {
  const text = out
    .replaceAll(/-?\d+\.\d{2,6}/g, 'F')
    .replaceAll(/is \d+ writes/g, 'is N writes')
    .replace(/revision \d+/g, 'revision R')
    .replace(/"127\.0\.0\.1:\d+"/, 'ENDPOINT');
  return { code, out: text };
}

describeNewestEtcd('keelctl check beside etcdctl', () => {
  describe.each(storesNamed())('on %s', (kind) => {
    let cluster: Cluster;
    beforeAll(async () => {
      cluster = await Cluster.start({ kind, size: 1 });
    });
    afterAll(() => cluster?.dispose());

    const both = async (...args: string[]) => {
      const run: CtlRun = { args: ['--endpoints', cluster.endpoints[0]!, ...args] };
      const theirs = await runProgram(etcdctlBinary()!, run, MINUTES);
      return [form(theirs), form(await runKeelctl(run))] as const;
    };

    it('datascale prints the same', { timeout: 2 * MINUTES }, async () => {
      const [theirs, ours] = await both('check', 'datascale', '--auto-compact', '--auto-defrag');
      expect(theirs.code).toBe(0);
      expect(theirs.out).toContain('PASS: ');
      expect(ours).toEqual(theirs);
    });

    it('perf prints the same', { timeout: 2 * MINUTES }, async () => {
      const [theirs, ours] = await both('check', 'perf');
      // On a busy machine a store may fail; both must say so in the same form, where they agree.
      if (theirs.code === ours.code) expect(ours).toEqual(theirs);
      expect(ours.out).toMatch(/^(.*(writes\/s|s)\n){3}(PASS|FAIL)\n$/);
      expect(theirs.out).toMatch(/^(.*(writes\/s|s)\n){3}(PASS|FAIL)\n$/);
    });
  });
});
