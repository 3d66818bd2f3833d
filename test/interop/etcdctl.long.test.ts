import { describe, expect, it } from 'vitest';
import { kindUnderTest } from '../support/binaries.js';
import { withCluster } from '../support/cluster.js';
import { Etcdctl } from '../support/etcdctl.js';
import { needs } from '../support/tiers.js';

const kind = kindUnderTest();

describe(`etcdctl check perf against ${kind}`, needs('etcdctl'), () => {
  it('passes with the small load at every member', { timeout: 400_000 }, async () => {
    await withCluster({ kind, heartbeatMs: 100, electionMs: 1000 }, async (cluster) => {
      for (const endpoint of cluster.endpoints) {
        const etcdctl = new Etcdctl(cluster, [endpoint]);
        const { code, stdout, stderr } = await etcdctl.run(['check', 'perf', '--load', 's'], '', 120_000);
        const lines = stdout.split(/[\r\n]+/).filter((line) => /PASS|FAIL/.test(line));
        console.log(`${endpoint}: ${lines.join('; ')}`);
        const failed = lines.filter((line) => line.includes('FAIL'));
        expect({ code, failed, stderr }).toEqual({ code: 0, failed: [], stderr: '' });
        expect(lines.at(-1)).toBe('PASS');
      }
    });
  });
});
