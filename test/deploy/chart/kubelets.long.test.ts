/**
 * The chart on real kubelets, by the steps of docs/deploy/kubernetes.md, bitnami.md and the runbook. The tests mostly wait, so they run
 * side by side. Each also runs alone, with `-t`.
 */
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import type { TestContext } from 'vitest';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HostCluster, program } from '../../kube/support/hosts/host-cluster.js';
import { buildImage, withBusybox } from '../../kube/support/hosts/images.js';
import { findProgram, missingProgram } from '../../support/programs/binaries.js';
import { ACCESS_KEY, BUCKET, prepareSeaweedfs, S3_PORT, SECRET_KEY } from '../../support/servers/seaweedfs.js';
import { untilPasses } from '../../support/time/until.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { KEEL_IMAGE } from '../image.js';
import { addVolumes, kubeletsProblem, startKubelets } from '../kubelets.js';
import { CHART, ETCD_CHART } from './helm.js';
import { PASSWORD, podName, Release, SLOWLY } from './release.js';

const problem = kubeletsProblem() ?? (['helm', 'weed', 'etcd', 'etcdctl'] as const).map(missingProgram).find(Boolean);

const imagesOf = async (release: Release) => (await release.pods()).map(({ spec }) => spec.containers[0].image);
const containersOf = async (release: Release) =>
  (await release.pods()).map(({ status }) => status.containerStatuses[0].containerID);

/** Changes the number of members under load, and checks that the pods which stay are not restarted. */
async function scale(release: Release, replicaCount: number, how: 'upgrade' | 'apply'): Promise<void> {
  const before = await containersOf(release);
  await release.underLoad(`${before.length} to ${replicaCount}`, () => release[how]({ replicaCount }));
  const after = await containersOf(release);
  expect(after).toHaveLength(replicaCount);
  expect(after.slice(0, before.length)).toEqual(before.slice(0, replicaCount));
}

async function stopAndDeleteVolumes(release: Release, members: readonly number[]): Promise<void> {
  await release.upgrade({ replicaCount: 0 });
  await release.settled();
  await release.kubectl(`delete pvc ${members.map((n) => `data-${podName(n)}`).join(' ')}`);
}

/** Starts three members of real etcd with two users, and a writer. */
async function startEtcd(release: Release, how: 'upgrade' | 'apply'): Promise<void> {
  const jwtKey = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({
    type: 'pkcs1',
    format: 'pem',
  });
  await release[how]({ replicaCount: 3, selectByComponent: false, password: PASSWORD, jwtKey }, ETCD_CHART);
  await release.settled();
  for (const words of [
    `user add root:${PASSWORD}`,
    'user add ann:hers',
    'role add reader',
    'role grant-permission reader read written/0',
    'user grant-role ann reader',
    'auth enable',
  ])
    await release.etcdctl(0, words, '');
  await release.startWriter();
}

async function expectKeelWithUsers(release: Release): Promise<void> {
  expect(await imagesOf(release)).toEqual(Array(3).fill('keel:local'));
  expect(await release.etcdctl(2, 'get written/0', 'ann:hers')).toBe('written/0');
  await expect(release.etcdctl(2, 'get written/1', 'ann:hers')).rejects.toThrow('permission denied');
}

describe('the Helm chart on real kubelets', { ...skipFor(problem), concurrent: true, timeout: 2_400_000 }, () => {
  let cluster: HostCluster;

  beforeAll(async () => {
    cluster = await HostCluster.boot(['one', 'two', 'three']);
    const etcd = withBusybox(program('busybox'), {
      tags: ['images.test/etcd:scripted'],
      programs: { '/bin/etcd': findProgram('etcd') as string, '/bin/etcdctl': findProgram('etcdctl') as string },
      folders: { '/scripts': join(ETCD_CHART, '../scripts') },
      config: { Cmd: ['sh', '/scripts/start.sh'] },
    });
    await startKubelets(cluster, [buildImage(cluster.dir, etcd)]);
    for (const host of cluster.nodes) {
      await addVolumes(cluster, host, 15);
      await host.sh(`ctr -n k8s.io images tag ${KEEL_IMAGE} ${KEEL_IMAGE}-next`);
    }
  }, 1_200_000);

  afterAll(() => cluster?.stop(), 600_000);

  const releaseIn = (namespace: string, context: TestContext) => Release.create(cluster, namespace, context);

  /** Starts an S3 server on the control host. @returns the values of backup.s3 */
  async function startS3(release: Release): Promise<object> {
    const { control } = cluster;
    const dir = join(control.dir, 's3');
    mkdirSync(dir);
    const args = prepareSeaweedfs(dir, control.address).map((arg) => `'${arg}'`);
    control.start('s3', `env -C ${dir} -u TMPDIR unshare ${args.join(' ')}`);
    const endpoint = `http://${control.address}:${S3_PORT}`;
    const create = `echo s3.bucket.create -name ${BUCKET} | ${findProgram('weed')} shell -master ${control.address}:9333 -filer ${control.address}:8888`;
    await untilPasses(async () => expect(await control.sh(create)).toContain('created bucket'), SLOWLY);
    await release.kubectl(
      `create secret generic s3 --from-literal AWS_ACCESS_KEY_ID=${ACCESS_KEY} --from-literal AWS_SECRET_ACCESS_KEY=${SECRET_KEY}`,
    );
    return { existingSecret: 's3', endpoint, region: 'us-east-1' };
  }

  test('scales from 1 to 3, 5, 3, 1 and 3, and survives a rollback in the middle of a change', async (context) => {
    const release = await releaseIn('scaling', context);
    await release.secure();
    await release.upgrade({ replicaCount: 1 });
    await release.startWriter();
    for (const replicaCount of [3, 5, 3, 1, 3]) await scale(release, replicaCount, 'upgrade');
    await release.underLoad('3 to 1, rolled back at once', async () => {
      await release.upgrade({ replicaCount: 1 });
      await untilPasses(async () => expect((await release.pods())[1].metadata.deletionTimestamp).toBeDefined(), SLOWLY);
      await release.helm('rollback app');
    });
    expect(await release.pods()).toHaveLength(3);
  });

  test('keeps its keys through a new image, its rollback, a lost volume, a reinstall and a lost quorum', async (context) => {
    const release = await releaseIn('lifecycle', context);
    await release.secure();
    await release.upgrade({ replicaCount: 3 });
    await release.startWriter();
    await release.helm('test app');
    const first = await release.members();

    await release.underLoad('new image', () =>
      release.helm(`upgrade app ${CHART} --reuse-values --set keelImage.tag=local-next`),
    );
    expect(await imagesOf(release)).toEqual(Array(3).fill('keel:local-next'));
    await release.underLoad('rollback', () => release.helm('rollback app'));
    expect(await imagesOf(release)).toEqual(Array(3).fill('keel:local'));

    await release.underLoad('lost volume', () => release.followRunbook('A member is dead'));
    const second = await release.members();
    expect(Object.keys(first).filter((name) => first[name] !== second[name])).toEqual(['app-etcd-2']);

    await release.reinstall();

    const stopped = Date.now();
    await release.underLoad('lost quorum', async () => {
      await stopAndDeleteVolumes(release, [0, 2]);
      await release.recover(
        { replicaCount: 3, extraEnvVars: [{ name: 'ETCD_FORCE_NEW_CLUSTER', value: 'true' }] },
        stopped,
      );
    });
  });

  test("goes on from one member by the runbook's commands, and keeps a copy of its data", async (context) => {
    const release = await releaseIn('forced', context);
    await release.secure();
    await release.upgrade({ replicaCount: 3 });
    await release.settled();
    await release.etcdctl(0, 'put state kept');
    const before = await release.members();

    expect(await release.followRunbook('The quorum is lost')).toContain('keel_raft_last_index');
    const after = await release.members();
    expect([0, 1, 2].map((n) => after[podName(n)] === before[podName(n)])).toEqual([true, false, false]);
    expect(await release.etcdctl(2, 'get state --print-value-only')).toBe('kept');
    expect(await release.kubectl('exec app-etcd-0 -- ls')).toContain('before-');
  });

  test("rescues a single member, puts an old volume back, and resets root's password by the runbook's commands", async (context) => {
    const release = await releaseIn('store', context);
    await release.upgrade({ replicaCount: 1, auth: { rbac: { rootPassword: PASSWORD } } });
    await release.settled();
    await release.etcdctl(0, 'put state kept');
    const state = (user?: string) => release.etcdctl(0, 'get state --print-value-only', user);

    await release.followRunbook('A single member is damaged');
    await release.upgrade({ restore: { enabled: true, url: 'file:///bitnami/etcd/rescued.db' } });
    delete release.values.restore;
    await release.settled();
    expect(await state()).toBe('kept');

    const volume = await release.kubectl('get pvc data-app-etcd-0 -o jsonpath={.spec.volumeName}');
    await release.followRunbook('Undoing a recovery', (step) => step.replace('VOLUMES', volume));
    expect(await state()).toBe('kept');

    await release.followRunbook('The root password is lost', (step) =>
      step.replace('passwd root', '$& --interactive=false <<<changed'),
    );
    expect(await state('root:changed')).toBe('kept');
  });

  test('comes back from its encrypted backup after all volumes are deleted, to the newest state and to a time', async (context) => {
    const release = await releaseIn('restore', context);
    const identity = await generateIdentity();
    const backup = {
      url: `s3://${BUCKET}/app`,
      encryptTo: await identityToRecipient(identity),
      s3: await startS3(release),
    };
    await release.secure();
    await release.upgrade({ replicaCount: 3, backup });
    await release.startWriter();
    const list = await untilPasses(
      () => release.kubectl(`exec app-etcd-0 -- keelutl backup list ${backup.url}`),
      SLOWLY,
    );
    const history = /^history (\S+)/m.exec(list)?.[1];
    await release.etcdctl(0, 'put state early');
    const early = Date.now();
    await sleep(10_000);
    const time = new Date().toISOString();
    await sleep(10_000);
    await release.etcdctl(0, 'put state late');

    async function restore(keepsUntil: number, values: object): Promise<void> {
      await stopAndDeleteVolumes(release, [0, 1, 2]);
      await release.kubectl(`create secret generic backup-key --from-literal backup.key=${identity}`);
      await release.recover(
        { replicaCount: 3, restore: { enabled: true, identitySecret: 'backup-key', ...values } },
        keepsUntil,
      );
      await release.kubectl('delete secret backup-key');
    }
    await release.underLoad('to the newest state', () => restore(Date.now(), {}));
    expect(await release.etcdctl(1, 'get state --print-value-only')).toBe('late');

    await release.underLoad('restart of all pods without the key, and without one volume', async () => {
      await stopAndDeleteVolumes(release, [0]);
      await release.upgrade({ replicaCount: 3 });
    });

    await release.underLoad('to a time', () => restore(early, { time, history }));
    expect(await release.etcdctl(1, 'get state --print-value-only')).toBe('early');
  });

  test('replaces etcd in place by the documented steps, with its members, keys, users and volumes', async (context) => {
    const release = await releaseIn('in-place', context);
    await startEtcd(release, 'upgrade');
    await expect(release.upgrade({})).rejects.toThrow('removeMemberOnContainerTermination=false');
    await release.underLoad('etcd drops its hook', () =>
      release.upgrade({ removeMemberOnContainerTermination: false }, ETCD_CHART),
    );
    const state = async () => [await release.members(), await release.kubectl('get pvc -o jsonpath={..volumeName}')];
    const before = await state();
    await release.underLoad('etcd to Keel', () => release.upgrade({}));
    expect(await state()).toEqual(before);
    await expectKeelWithUsers(release);
    await release.helm('test app');
    await scale(release, 4, 'upgrade');
  });

  test("loses nothing if etcd's pods remove their members during the upgrade, and finishes when they are added again", async (context) => {
    const release = await releaseIn('hook', context);
    await startEtcd(release, 'apply');
    await release.underLoad('etcd to Keel', async () => {
      const token = { privateKey: { existingSecret: 'app-etcd-jwt-token' } };
      await release.apply({ auth: { rbac: { rootPassword: PASSWORD }, token }, networkPolicy: { enabled: true } });
      for (const name of [podName(2), podName(1)]) {
        const state = () =>
          release.kubectl(
            `get pod ${name} -o 'jsonpath={.spec.containers[0].image} {.status.phase} {.status.containerStatuses[0].ready}'`,
          );
        await untilPasses(async () => expect(await state()).toBe('keel:local Running false'), SLOWLY);
        // The update must not go on by itself, since each further pod would take another member away.
        await sleep(45_000);
        expect(await state()).toBe('keel:local Running false');
        expect(Object.keys(await release.members())).toHaveLength(2);
        await release.writer.expectProgress();
        expect(await release.lostWrites(0)).toEqual([]);
        await release.etcdctl(
          0,
          `member add ${name} --peer-urls http://${name}.app-etcd-headless.hook.svc.cluster.local:2380`,
        );
      }
    });
    await expectKeelWithUsers(release);
  });

  test('installs with no other setting than the image, and passes helm test only with the right password', async (context) => {
    const release = await releaseIn('laptop', context);
    await release.helm(`install app ${CHART} --set keelImage.tag=local --wait`);
    expect(await release.helm('test app --logs')).toMatch(/^written$/m);
    await release.helm(`upgrade app ${CHART} --reuse-values --set auth.rbac.rootPassword=wrong`);
    await expect(release.helm('test app')).rejects.toThrow();
    expect(await release.kubectl('logs app-etcd-test')).toContain('The password of root in the values differs');
  });

  test('is installed, scaled and given TLS between its members by helm template and kubectl apply', async (context) => {
    const release = await releaseIn('applied', context);
    await release.secure(false);
    const { auth } = release.values;
    await release.apply({ replicaCount: 1, auth: { ...auth, peer: {} }, networkPolicy: { enabled: true } });
    await release.startWriter();
    expect(
      await release.kubectl(`exec app-etcd-0 -- etcdctl --user root:${PASSWORD} --command-timeout 60s get written/0`),
    ).toBe('written/0');
    await scale(release, 3, 'apply');
    await release.underLoad('http to https', () => release.apply({ auth }));
    await untilPasses(async () => expect(await release.etcdctl(0, 'member list')).not.toContain('http:'), SLOWLY);
    // A terminating pod gets no new list, so the hardest case is a leader that has to leave.
    const { 'app-etcd-2': last } = await release.members();
    await Promise.any([0, 1, 2].map((member) => release.etcdctl(member, `move-leader ${last}`)));
    await scale(release, 1, 'apply');
  });
});
