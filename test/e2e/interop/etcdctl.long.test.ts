import { describe, expect, it } from 'vitest';
import { kindUnderTest } from '../../support/programs/binaries.js';
import { Etcdctl } from '../../support/programs/etcdctl.js';
import { withCluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';

const kind = kindUnderTest();

// The check also judges speed, which a busy machine decides. `npm run bench -- --only perf` measures that.
describe(`etcdctl check perf against ${kind}`, needs('etcdctl'), () => {
  it('runs the small load at every member without a failed request', { timeout: 400_000 }, async () => {
    await withCluster({ kind, heartbeatMs: 100, electionMs: 1000 }, async (cluster) => {
      for (const endpoint of cluster.endpoints) {
        const etcdctl = new Etcdctl(cluster, [endpoint]);
        const { stdout, stderr } = await etcdctl.run(['check', 'perf', '--load', 's'], '', 120_000);
        const lines = stdout.split(/[\r\n]+/).filter((line) => /PASS|FAIL|Slowest|Stddev/.test(line));
        console.log(`${endpoint}: ${lines.join('; ')}`);
        expect(stderr).toBe('');
        // Failed requests would be listed in lines before these.
        expect(lines).toEqual([
          expect.stringMatching(/Throughput\D+[1-9]\d* writes\/s$/),
          expect.stringContaining('Slowest request took'),
          expect.stringContaining('Stddev'),
          expect.stringMatching(/^(PASS|FAIL)$/),
        ]);
        expect((await etcdctl.run(['get', '--prefix', '/etcdctl-check-perf/', '--keys-only'])).stdout).toBe('');
      }
    });
  });
});
