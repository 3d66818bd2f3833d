/** --import-etcd-data on the directories of real etcds. import.long.test.ts has more of them. */

import { describe, expect, test } from 'vitest';
import { importUnderLoad } from '../support/import/in-place.js';
import { checksums, fetchJson, singleMember, visibleState } from '../support/import/single-member.js';
import { freePorts } from '../support/network/ports.js';
import { ctlLine } from '../support/servers/cluster/etcdctl.js';
import { ETCD_RELEASES } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { needs } from '../support/vitest/tiers.js';

describe.each(ETCD_RELEASES)('the data directory of a killed %s', (release) => {
  const options = { ...needs(release), timeout: 180_000 };

  test('is served by Keel as by that etcd, which then refuses to start on it', options, async () => {
    await using lone = await Cluster.create(singleMember(release, { hasWalDir: release === 'etcd-3.6' }));
    // `auth enable` commits the database despite the interval. import.long.test.ts has entries that are in the log alone.
    const flags = ['--snapshot-count=12', '--backend-batch-interval=1h', '--strict-reconfig-check=false'];
    const running = await lone.startAs('m1', 'etcd', { flags });
    while (!/^3\.[5-7]/.test((await fetchJson(lone, '/version')).etcdcluster)) await sleep(50);
    const [first, second, third, client] = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`);
    const addLearner = async (url?: string): Promise<string | undefined> =>
      /Member +(\w+) added/.exec(await ctlLine(lone, `member add b --learner --peer-urls=${url}`))?.[1];
    await ctlLine(lone, `member remove ${await addLearner(first)}`);
    const lease = (await ctlLine(lone, 'lease grant 1000')).split(' ')[1];
    const lines = ['put a 1', 'put a 2', 'put b 1', 'del b', 'compact 3 --physical', `put c 1 --lease=${lease}`];
    for (const line of [...lines, 'user add root:pw', 'user grant-role root root']) await ctlLine(lone, line);
    await ctlLine(lone, `member update ${await addLearner(second)} --peer-urls=${third}`);
    await ctlLine(lone, 'put last 1');
    await fetchJson(lone, '/v3/maintenance/alarm', { action: 'ACTIVATE', memberID: '1', alarm: 'NOSPACE' });
    await ctlLine(lone, 'auth enable');
    lone.user = 'root:pw';
    // etcd 3.5 lists a learner with new URLs as a voter, although raft does not count it as one.
    const expected = (await visibleState(lone)).map((line) => line.replace(`${third}, , false`, `${third}, , true`));

    const beside = lone.spawnAs('m1', 'keel', {
      flags: [`--listen-client-urls=${client}`, `--listen-peer-urls=${first}`],
    });
    expect(await beside.exited()).toBe('exited with code 1');
    expect(beside.log()).toContain('etcd is still running on it');
    await running.kill9();
    const files = checksums(lone);

    await lone.startAs('m1', 'keel', { flags });
    expect(await visibleState(lone)).toEqual(expected);
    await lone.kill9('m1');
    expect(checksums(lone, /before-import/)).toEqual(files);

    const etcd = lone.spawnAs('m1', 'etcd');
    expect(await etcd.exited()).toMatch(/exited with code [12]/);
    expect(etcd.log()).toContain('failed to open database');
  });
});

test(
  'three etcds with TLS and users become Keel in place, and their clients lose nothing',
  { ...needs('etcd', 'etcdctl'), timeout: 300_000 },
  () => importUnderLoad(40),
);
