// @module-tag extended
/** What real programs see of a recovery that has lost writes. test/faults/recoveries.test.ts draws the same in the simulator. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { runKeelctl, runProgram } from '../../support/programs/ctl.js';
import { hashesAtRest } from '../../support/servers/cluster/contents.js';
import { ctl, ctlAt, ctlFlags, ctlLine, etcdTool, tryCtl } from '../../support/servers/cluster/etcdctl.js';
import { addMember } from '../../support/servers/cluster/membership.js';
import { RECOVERIES } from '../../support/servers/cluster/recoveries.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';

const COMPACTED = 'required revision has been compacted';
const AFTER_JUMP = 1_000_000_003;
const OPTIONS = { size: 1, etcd: 'etcd-3.7', flags: ['--strict-reconfig-check=false'] } as const;
const { '--restore-from': _, ...KEEPING_HISTORY } = RECOVERIES;

/** The revisions 2 and 3 survive, and 4 and 5 are lost. */
async function recovered(recover: (typeof RECOVERIES)['--restore-from']): Promise<Cluster> {
  const cluster = await Cluster.start(OPTIONS);
  onTestFinished(() => cluster.dispose());
  const put = async (...values: string[]) => {
    for (const value of values) await ctl(cluster, 'put', 'k', value);
  };
  await put('first', 'second');
  await recover(cluster, () => put('lost', 'lost'));
  expect(await cluster.converged()).toBe(AFTER_JUMP);
  await put('third');
  return cluster;
}

describe.each(Object.entries(KEEPING_HISTORY))('after %s', (_name, recover) => {
  test('the history is readable, and the lost revisions count as compacted', needs('etcd-3.7'), async () => {
    const cluster = await recovered(recover);
    expect(await ctlLine(cluster, 'get k --rev 2 --print-value-only')).toBe('first\n');
    expect((await tryCtl(cluster, ['get', 'k', '--rev=4'])).err).toContain(COMPACTED);
    expect((await tryCtl(cluster, ['watch', 'k', '--rev=6'])).err).toContain(COMPACTED);

    const txn = (stdin: string) =>
      runProgram(etcdTool(cluster, 'etcdctl'), { args: [...ctlFlags(cluster), 'txn'], stdin });
    expect((await txn('\nput other x\nget k --rev=4\n\n\n')).err).toContain(COMPACTED);
    expect((await txn('mod("k") = "5"\n\nput other x\n\n\n')).out).toContain('FAILURE');
    expect(await cluster.converged()).toBe(AFTER_JUMP + 1);

    const { out } = await runKeelctl({ args: [...ctlFlags(cluster), 'history', 'k', '-w', 'json'] });
    expect(JSON.parse(out).revisions).toMatchObject([AFTER_JUMP + 1, 3, 2].map((revision) => ({ revision })));
    const file = join(cluster.dir, 'later.db');
    await ctl(cluster, 'snapshot', 'save', file);
    for (const source of [[], ['--snapshot', file]]) {
      const undo = await runKeelctl({ args: [...ctlFlags(cluster), 'undo', 'k', '--to=4', '--yes', ...source] });
      expect(undo.err).toMatch(/compacted|skipped/);
    }
    await ctlLine(cluster, 'compact 5');
    expect((await tryCtl(cluster, ['get', 'k', '--rev=2'])).err).toContain(COMPACTED);
  });

  test(
    'every kind of joiner has the same revision, and so has an etcd that is restored later',
    needs('etcd-3.7', 'keel-previous'),
    async () => {
      const cluster = await recovered(recover);
      const joiner = await addMember(cluster, 'm2', 'keel');
      await addMember(cluster, 'm3', 'etcd-3.7');
      await addMember(cluster, 'm4', 'keel-previous');
      for (const member of cluster.members) await ctlAt(cluster, member, 'put', 'k', member.name);
      expect(await hashesAtRest(cluster)).toHaveLength(1);
      expect(await cluster.converged()).toBe(AFTER_JUMP + 5);
      expect((await tryCtl(cluster, ['get', 'k', '--rev=4'], [joiner])).err).toContain(COMPACTED);

      const file = join(cluster.dir, 'later.db');
      await ctlAt(cluster, cluster.first, 'snapshot', 'save', file);
      await using etcd = await Cluster.create({ ...OPTIONS, kind: 'etcd-3.7' });
      rmSync(etcd.first.dataDir, { recursive: true, force: true });
      await runProgram(etcdTool(etcd, 'etcdutl'), { args: ['snapshot', 'restore', file, ...etcd.first.identity] });
      await etcd.restart('m1');
      expect(await etcd.converged()).toBe(AFTER_JUMP + 5);
      expect(await ctlLine(etcd, 'get --prefix  --keys-only')).toBe('k\n\n');
    },
  );
});
