import { existsSync, readdirSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { findProgram, missingProgram, REPO_ROOT } from '../support/binaries.js';
import { importEach, importUnderLoad } from '../support/import/in-place.js';
import { LoneEtcd, RELEASES } from '../support/import/lone-etcd.js';
import { ApiServer } from '../support/kube-apiserver.js';
import { sleep } from '../support/member-process.js';
import { MixedCluster, shortLogFlags } from '../support/mixed-cluster.js';
import { skipFor } from '../support/tiers.js';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function fill(lone: LoneEtcd, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    await lone.http('/v3/kv/put', { key: base64(`k${i % 7}`), value: base64(`${i}`.repeat(i % 10 ? 1 : 3000)) });
  }
}

describe.each(RELEASES)('the import of %s', (release) => {
  const options = { ...skipFor(missingProgram(release)), timeout: 600_000 };
  beforeAll(() => void vi.stubEnv('KEEL_TEST_ETCD_BIN', findProgram(release)));
  afterAll(() => void vi.unstubAllEnvs());

  test('turns three members with TLS and users into Keel under load', options, () => importUnderLoad(300));

  test.each([false, true])('takes what etcdutl snapshot restore has made (--wal-dir: %s)', options, (hasWalDir) =>
    LoneEtcd.with(release, hasWalDir, async (lone) => {
      await lone.start('etcd');
      await fill(lone, 20);
      await lone.ctl('snapshot save backup.db');
      await lone.kill();
      rmSync(lone.files, { recursive: true });
      const bump = hasWalDir ? ['--bump-revision=1000', '--mark-compacted'] : [];
      const flags = [...lone.identity, ...bump, '--initial-cluster-token=other'];
      await lone.run('etcdutl', ['snapshot', 'restore', 'backup.db', ...flags]);
      await expectAsEtcd(lone, hasWalDir ? 1021 : 0);
    }),
  );

  test('takes members that were all killed, one of them after a snapshot from the leader', options, async () => {
    const cluster = await MixedCluster.start(['etcd', 'etcd', 'etcd'], { flags: shortLogFlags(50) });
    try {
      const { process: lagging } = cluster.member('m3');
      await lagging.stop();
      await cluster.fill('k', 300);
      lagging.start();
      await lagging.ready(60_000);
      expect(lagging.log()).toContain('applied snapshot');
      const expected = [await cluster.hashes(), await cluster.ctl('member', 'list')];
      await Promise.all(cluster.members.map(({ process }) => process.kill9()));
      await Promise.all(cluster.members.map(({ name }) => cluster.startAsKeel(name, ['--import-etcd-data'])));
      expect([await cluster.hashes(), await cluster.ctl('member', 'list')]).toEqual(expected);
    } finally {
      await cluster.dispose();
    }
  });

  test('takes a member whose database has none of its entries yet', options, () =>
    LoneEtcd.with(release, false, async (lone) => {
      await lone.start('etcd', ['--backend-batch-interval=1h']);
      await fill(lone, 20);
      await lone.kill();
      await expectAsEtcd(lone, 0);
    }),
  );

  test('finishes a compaction that etcd had begun', options, () =>
    LoneEtcd.with(release, false, async (lone) => {
      await lone.start('etcd', [`--${release === 'etcd' ? 'experimental-' : ''}compaction-batch-limit=1`]);
      await fill(lone, 500);
      await lone.ctl('compact 490');
      await lone.kill();
      await expectAsEtcd(lone, 495);
    }),
  );
});

describe.each(['etcd-3.6', 'etcd-3.7'] as const)('the import of %s', (release) => {
  const options = { ...skipFor(missingProgram(release)), timeout: 600_000 };

  test('keeps a downgrade that is in progress', options, () =>
    LoneEtcd.with(release, false, async (lone) => {
      const version = async (): Promise<string> => (await lone.http('/version')).etcdcluster;
      const target = release === 'etcd-3.7' ? '3.6' : '3.5';
      await lone.start('etcd');
      while (!/^3\.[5-7]/.test(await version())) await sleep(50);
      await lone.ctl(`downgrade enable ${target}`);
      while ((await version()) !== `${target}.0`) await sleep(50);
      await fill(lone, 5);
      const expected = await lone.state();
      await lone.kill();
      await lone.start('keel');
      expect([await lone.state(), await version()]).toEqual([expected, `${target}.0`]);
    }),
  );
});

/**
 * Starts etcd and then Keel on the same stopped directory, and compares them.
 * @param compactAt revision of a compaction before the comparison, so that none is still running; 0: none
 */
async function expectAsEtcd(lone: LoneEtcd, compactAt: number): Promise<void> {
  const putBack = lone.save();
  const states = [];
  for (const kind of ['etcd', 'keel'] as const) {
    putBack();
    await lone.start(kind);
    const oldest = await lone.ctl('get k1 --rev=10').catch((err) => /has been compacted/.exec(err.message)?.[0]);
    await lone.ctl('put after 1');
    if (compactAt > 0) await lone.ctl(`compact ${compactAt + 1} --physical`);
    states.push([oldest, await lone.state()]);
    await lone.kill();
  }
  expect(states[1]).toEqual(states[0]);
}

describe('the import', { ...skipFor(missingProgram('etcd')), timeout: 900_000 }, () => {
  test.each([2, 1000])('refuses keys of the v2 API until they are deleted (--snapshot-count=%i)', (count) =>
    LoneEtcd.with('etcd', false, async (lone) => {
      const flags = ['--enable-v2', `--snapshot-count=${count}`];
      await lone.start('etcd', flags);
      await lone.ctlV2('set /network/config 1');
      await fill(lone, 10);
      await lone.kill();
      const files = lone.checksums();
      const refused = lone.spawn('keel');
      expect(await refused.exited()).toBe('exited with code 1');
      expect(refused.log()).toMatch(/keys of etcd's v2 API, such as ..\/network\/config/);
      expect(lone.checksums()).toEqual(files);

      await lone.start('etcd', flags);
      await lone.ctlV2('rm --recursive /network');
      await lone.kill();
      await expectAsEtcd(lone, 0);
    }),
  );

  test('ends with the same hash if its process is killed at any step', () =>
    LoneEtcd.with('etcd', true, async (lone) => {
      await lone.start('etcd', ['--snapshot-count=20']);
      await fill(lone, 50);
      const hash = async (): Promise<number> => (await lone.http('/v3/maintenance/hashkv', {})).hash;
      const expected = [await hash(), await lone.ctl('member list')];
      await lone.kill();
      // The log's files are mostly zeros, which each step would copy and hash.
      for (const name of readdirSync(`${lone.files}/log`)) truncateSync(`${lone.files}/log/${name}`, 1 << 20);
      const [putBack, files] = [lone.save(), lone.checksums()];
      const nodeArgs = ['--require', join(REPO_ROOT, 'test/support/import/kill-at-step.cjs')];
      let step = 0;
      for (let isOver = false; !isOver; step++) {
        putBack();
        expect(await lone.spawn('keel', [], { nodeArgs, env: { KILL_AT_STEP: `${step}` } }).exited()).toContain(
          'SIGKILL',
        );
        isOver = existsSync(`${lone.files}/data/member/keel`) && !existsSync(`${lone.files}/data/member/importing`);
        await lone.start('keel');
        expect([await hash(), await lone.ctl('member list')], `after step ${step}`).toEqual(expected);
        await lone.kill();
        expect(lone.checksums(/before-import/)).toEqual(files);
      }
      expect(step).toBeGreaterThan(40);
    }));

  test(
    'goes on beneath a real kube-apiserver, whose watch misses nothing',
    skipFor(missingProgram('kube-apiserver')),
    async () => {
      const cluster = await MixedCluster.start(['etcd', 'etcd', 'etcd']);
      let server: ApiServer | undefined;
      try {
        const api = await ApiServer.start(cluster.endpoints);
        server = api;
        const maps = '/api/v1/namespaces/default/configmaps';
        const [created, told]: [string[], string[]] = [[], []];
        api.watch(`${maps}?watch=1`, told);
        let isWriting = true;
        const writer = (async () => {
          for (; isWriting; await sleep(30)) {
            const name = `map-${created.length}`;
            const { status } = await api.call('POST', maps, { metadata: { name } }).catch(() => ({ status: 0 }));
            // A create whose answer was lost with a member may have taken place.
            if (status === 201 || status === 409) created.push(name);
          }
        })();
        await importEach(cluster, async () => {
          for (const goal = created.length + 30; created.length < goal; ) await sleep(100);
        }).finally(() => {
          isWriting = false;
        });
        await writer;
        const { items } = (await api.call('GET', maps)).body;
        expect(items.map(({ metadata }: any) => metadata.name)).toEqual(expect.arrayContaining(created));
        await expect.poll(() => told.slice(0, created.length), { timeout: 60_000 }).toEqual(created);
        await expect.poll(() => cluster.hashes(), { timeout: 60_000 }).toHaveLength(1);
      } finally {
        server?.stop();
        await cluster.dispose();
      }
    },
  );
});
