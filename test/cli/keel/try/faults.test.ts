/** `keel try` is killed, promoted, and given wrong settings. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { freePorts } from '../../../support/network/ports.js';
import { ctl } from '../../../support/servers/cluster/etcdctl.js';
import { changeMembers, listMembers } from '../../../support/servers/cluster/membership.js';
import { until } from '../../../support/time/until.js';
import { Authority } from '../../../support/tls/certificates.js';
import { AGREED, busyCluster, startTrial, trialDir } from '../../../support/trial/fixture.js';
import { TESTS_ALL } from '../../../support/vitest/slow.js';
import { needs } from '../../../support/vitest/tiers.js';

const STEPS = [
  '"type":"plan"',
  'Added the learner',
  'has caught up',
  AGREED,
  '--for is over',
  'no member of the trial',
];

describe('keel try', { ...needs('etcd', 'etcd-3.6', 'etcd-3.7'), timeout: 480_000 }, () => {
  test('removes what a run has left that was killed at any of its steps', async () => {
    const { trial, expectNoTrace } = await busyCluster('etcd', 3);
    for (const step of STEPS.filter((_, i) => TESTS_ALL || i % 3 === 1)) {
      const killed = trial('--for=500ms');
      await killed.printed(step);
      await killed.stop('SIGKILL');
      const second = trial('--for=0s');
      expect(await second.exited, `${step}\n${second.output}`).toBe(0);
      await expectNoTrace();
    }
  });

  test('finds its learner if it was killed before it knew the ID, and never removes another member', async () => {
    const { cluster, trial, expectNoTrace } = await busyCluster('etcd-3.7', 1);
    const recordPath = join(trialDir(cluster), 'keel-try.json');
    const [port] = await freePorts(1);
    // The learner cannot be reached, so it is still waiting for its peers when it is killed.
    const peerUrl = `https://127.0.0.1:${port}`;
    const killAfterAdding = async () => {
      const killed = trial('--initial-advertise-peer-urls', peerUrl);
      await killed.printed('Added the learner');
      await killed.stop('SIGKILL');
      return JSON.parse(readFileSync(recordPath, 'utf8'));
    };

    writeFileSync(recordPath, JSON.stringify({ ...(await killAfterAdding()), memberId: undefined }));
    expect(await trial('--for=0s').exited).toBe(0);
    await expectNoTrace();

    await changeMembers(cluster, ['remove', (await killAfterAdding()).memberId]);
    await changeMembers(cluster, ['add', 'other', '--learner', '--peer-urls', peerUrl]);
    const members = await listMembers(cluster);
    const refused = trial();
    expect(await refused.exited).toBe(2);
    expect(refused.stderr).toContain('no room for a learner');
    expect(await listMembers(cluster)).toEqual(members);
  });

  test.for([1, 3])('votes until it is removed, if it is promoted beside %i members', async (size) => {
    const { cluster, trial, learnerId, expectNoTrace } = await busyCluster('etcd-3.6', size);
    const running = trial();
    await running.printed(AGREED);
    await changeMembers(cluster, ['promote', await learnerId()]);
    await running.printed('Somebody has promoted');
    // An impatient user must not be able to end a voter.
    for (const signal of ['SIGINT', 'SIGHUP', 'SIGTERM'] as const) running.child.kill(signal);
    expect(await running.exited, running.output).toBe(0);
    await expectNoTrace();
  });

  test('restarts a member that was killed while it was half the quorum, and then removes it', async () => {
    const { cluster, traffic, trial, learnerId, expectNoTrace } = await busyCluster('etcd', 1);
    const killed = trial();
    await killed.printed(AGREED);
    const id = await learnerId();
    await traffic.pause();
    await killed.stop('SIGKILL');
    await changeMembers(cluster, ['promote', id]);
    await until(() => cluster.first.process.log().includes('stepped down to follower since quorum is not active'));

    const second = trial('--for=0s');
    expect(await second.exited, second.output).toBe(0);
    expect(second.stdout).toContain("Restarting the trial's member");
    await expectNoTrace();
    await ctl(cluster, 'put', 'after', 'the trial');
  });

  test('keeps its record if the next run is given another cluster', async () => {
    const [first, other] = await Promise.all([busyCluster('etcd-3.7', 1), busyCluster('etcd-3.7', 1)]);
    const killed = first.trial();
    await killed.printed(AGREED);
    await killed.stop('SIGKILL');

    const astray = other.trial('--data-dir', trialDir(first.cluster));
    expect(await astray.exited).toBe(2);
    expect(astray.stderr).toContain('is from a trial in cluster');
    const elsewhere = first.trial('--data-dir', trialDir(other.cluster));
    expect(await elsewhere.exited).toBe(2);
    expect(elsewhere.stderr).toContain('belongs to another trial');
    expect(existsSync(trialDir(first.cluster))).toBe(true);

    expect(await first.trial('--for=0s').exited).toBe(0);
    await Promise.all([first.expectNoTrace(), other.expectNoTrace()]);
  });

  test('names the cause of a wrong setting, and leaves no learner behind', async () => {
    const { cluster, trial, expectNoTrace } = await busyCluster('etcd-3.7', 1);
    const foreign = Authority.make('foreign ca', join(cluster.dir, 'foreign'));
    const pair = (authority: Authority, name: string, host: string): string[] => {
      const { cert, key } = authority.issue(name, { commonName: name, hosts: [host] });
      return ['--peer-cert-file', cert, '--peer-key-file', key];
    };
    const { cert, key } = cluster.pki;
    const dialsAsMember = ['--peer-client-cert-file', cert, '--peer-client-key-file', key];
    const [closedPort] = await freePorts(1);
    const mistakes: [flags: string[], cause: RegExp][] = [
      [['--user=root:wrong'], /invalid user ID or password/],
      [['--user=app:secret'], /permission denied; give --user a user with the role root/],
      [['--cacert', foreign.caFile], /unknown authority/],
      [['--peer-cert-file=', '--peer-key-file='], /the members use TLS among themselves/],
      [['--peer-key-file', join(cluster.dir, 'missing')], /missing/],
      [['--peer-trusted-ca-file', foreign.caFile], /unknown authority.*--peer-trusted-ca-file/],
      [
        pair(foreign, 'foreign', '127.0.0.1'),
        /cannot reach the peer port of member m1.*remote error: tls: .*rejects --peer-cert-file/,
      ],
      [[...pair(cluster.pki.authority, 'elsewhere', '127.0.0.9'), ...dialsAsMember], /would reject.*127\.0\.0\.9/],
      [['--listen-peer-urls', `https://${cluster.endpoints[0]}`], /address already in use/],
      [['--initial-advertise-peer-urls', `https://127.0.0.1:${closedPort}`], /cannot reach the learner's peer port/],
    ];
    for (const [flags, cause] of mistakes) {
      const refused = trial(...flags);
      expect(await refused.exited, refused.output).toBe(2);
      expect(refused.stderr).toMatch(cause);
      await expectNoTrace();
    }
  });
});

test.for([
  [['--for=1 hour'], 'invalid argument "1 hour" for "--for"'],
  [['-w', 'table'], '--write-out must be simple or json'],
  [['127.0.0.1:2379'], 'name the cluster with --endpoints'],
] as const)('keel try refuses the arguments %j with status 2', async ([flags, message]) => {
  const refused = startTrial(flags);
  expect(await refused.exited).toBe(2);
  expect(refused.stderr).toContain(message);
});
