/**
 * The image of deploy/Dockerfile on three test hosts with real kubelets,
 * by the steps of deploy/kubernetes/README.md and docs/deploy/kubeadm.md.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Host } from '../kube/support/hosts/host.js';
import { HostCluster, PATIENT } from '../kube/support/hosts/host-cluster.js';
import { buildImage } from '../kube/support/hosts/images.js';
import { findProgram, REPO_ROOT } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';
import { addVolumes, kubeletsProblem, startKubelets } from './kubelets.js';
import { Writer } from './writer.js';

const DEPLOY = join(REPO_ROOT, 'deploy');
const ETCD_IMAGE = 'images.test/etcd:real';

describe('the image on real kubelets', { ...skipFor(kubeletsProblem()), timeout: 900_000 }, () => {
  let cluster: HostCluster;

  beforeAll(async () => {
    cluster = await HostCluster.boot(['one', 'two', 'three']);
    const programs = { '/usr/local/bin/etcd': findProgram('etcd-3.7') as string };
    await startKubelets(cluster, [buildImage(cluster.dir, { tags: [ETCD_IMAGE], programs })]);
  }, 1_200_000);

  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      const tails = 'tail -n 30 /var/log/pods/*_keel-*/*/*.log /var/log/pods/*_etcd-*/*/*.log 2>/dev/null || true';
      console.error(
        [await cluster.report(), ...(await Promise.all(cluster.nodes.map((host) => host.sh(tails))))].join('\n\n'),
      );
    }),
  );

  afterAll(() => cluster?.stop(), 600_000);

  test("kubeadm's static pod keeps its data when its image is changed from etcd's to Keel's", async () => {
    const host = cluster.nodes[0]!;
    // The usual folder has the node's ca.crt without its key, which kubeadm takes for an external CA.
    const certificatesDir = '/etc/kubernetes/etcd-pki';
    const config = [
      { kind: 'InitConfiguration', localAPIEndpoint: { advertiseAddress: host.address } },
      {
        kind: 'ClusterConfiguration',
        certificatesDir,
        kubernetesVersion: await host.sh('kubeadm version -o short'),
        etcd: { local: { imageRepository: 'images.test', imageTag: 'real' } },
      },
    ].map((object) => JSON.stringify({ apiVersion: 'kubeadm.k8s.io/v1beta4', ...object }));
    writeFileSync(join(host.dir, 'kubeadm.yaml'), `---\n${config.join('\n---\n')}`);
    for (const phase of [
      'certs etcd-ca',
      'certs etcd-server',
      'certs etcd-peer',
      'certs etcd-healthcheck-client',
      'etcd local',
    ])
      await host.sh(`kubeadm init phase ${phase} --config ${host.dir}/kubeadm.yaml`);
    const state = () =>
      cluster.kubectl(
        `-n kube-system get pod etcd-one -o 'jsonpath={.spec.containers[0].image} {.status.containerStatuses[0].ready}'`,
      );
    const pki = `${certificatesDir}/etcd`;
    const flags = `--endpoints https://127.0.0.1:2379 --cacert ${pki}/ca.crt --cert ${pki}/healthcheck-client.crt --key ${pki}/healthcheck-client.key`;
    const etcdctl = join(findProgram('etcd-3.7') as string, '..', 'etcdctl');
    await expect.poll(state, PATIENT).toBe(`${ETCD_IMAGE} true`);
    await host.sh(`${etcdctl} ${flags} put written-by etcd`);
    const before = await host.sh(`${etcdctl} ${flags} member list`);

    // The kubelet would take a temporary file in its folder for a second pod.
    await host.sh(`cd /etc/kubernetes; cp manifests/etcd.yaml etcd.yaml.before
      sed 's|image: .*|image: keel:local|' etcd.yaml.before > etcd.yaml; mv etcd.yaml manifests/`);
    await expect.poll(state, PATIENT).toBe('keel:local true');
    const inPod = (words: string) => cluster.kubectl(`-n kube-system exec etcd-one -- ${words}`);
    expect(await inPod('etcd --version')).toContain('Git SHA: keel-');
    expect(await inPod(`etcdctl ${flags} get written-by --print-value-only`)).toBe('etcd');
    expect(await inPod(`etcdctl ${flags} member list`)).toBe(before);
    // The tests below find a member's process by its name.
    await host.sh('rm /etc/kubernetes/manifests/etcd.yaml; while pidof etcd; do sleep 0.5; done');
  });

  describe.each(['tls', 'plain'])('the StatefulSet of kubernetes/%s', (namespace) => {
    const kubectl = (words: string): Promise<string> => cluster.kubectl(`-n ${namespace} ${words}`);
    const pods = (): Promise<any[]> => cluster.items(`-n ${namespace} pods -l app.kubernetes.io/name=keel`);
    const etcdctl = (pod: string, words: string): Promise<string> =>
      kubectl(`exec ${pod} -- etcdctl --command-timeout 30s ${words}`);
    const members = async (): Promise<Record<string, string>> =>
      Object.fromEntries(
        [...(await etcdctl('keel-0', 'member list')).matchAll(/^(\w+), started, (\S+), .*, false$/gm)].map(
          ([, id, name]) => [name, id],
        ),
      );
    const allReady = () =>
      expect
        .poll(async () => (await pods()).map(({ status }) => status.containerStatuses?.[0].ready), PATIENT)
        .toEqual([true, true, true]);
    const hostOf = async (pod: string): Promise<Host> => {
      const node = await kubectl(`get pod ${pod} -o jsonpath={.spec.nodeName}`);
      return cluster.nodes.find(({ name }) => name === node) as Host;
    };
    let writer: Writer;

    /** Makes a fault under load. Afterwards all members are ready, and each has every key that was acknowledged. */
    async function underLoad(fault: () => Promise<unknown>): Promise<void> {
      const since = Date.now();
      await fault();
      await allReady();
      await writer.expectProgress();
      const acknowledged = await writer.acknowledged();
      for (const { metadata } of await pods()) {
        const keys = new Set((await etcdctl(metadata.name, 'get --prefix --keys-only written/')).split('\n'));
        expect(acknowledged.filter(({ key }) => !keys.has(key))).toEqual([]);
      }
      console.log(await writer.summary(since));
    }

    afterAll(() => cluster.kubectl(`delete namespace ${namespace} --wait=false`));

    test('forms a cluster on three nodes, as a user without a home, on a read-only file system', async () => {
      await cluster.kubectl(`create namespace ${namespace}`);
      for (const host of cluster.nodes) await addVolumes(cluster, host, 1);
      if (namespace === 'tls') {
        await cluster.control.sh(`cd ${cluster.dir}
          ${DEPLOY}/certificates.sh keel keel.tls.svc '*.keel-members.tls.svc' '*.keel-members.tls.svc.cluster.local'
          kubectl -n tls create secret generic keel-tls --from-file tls
          kubectl -n tls create secret generic client --from-file ca.crt --from-file client.crt --from-file client.key`);
      }
      await kubectl(`apply -k ${DEPLOY}/kubernetes/${namespace}`);
      await allReady();
      expect(Object.keys(await members()).sort()).toEqual(['keel-0', 'keel-1', 'keel-2']);
      expect(new Set((await pods()).map(({ spec }) => spec.nodeName)).size).toBe(3);
      const probe = 'id -u; cat /proc/1/comm; for dir in / /tmp "$HOME"; do [ ! -w $dir ] || echo $dir; done';
      expect(await kubectl(`exec keel-0 -- sh -c '${probe}'`)).toBe('65532\netcd');
      writer = new Writer(cluster, namespace);
      await writer.start(`${namespace === 'tls' ? 'https' : 'http'}://keel:2379`);
    });

    test('saves and checks a snapshot in a pod', async () => {
      await etcdctl('keel-0', 'snapshot save copy.db');
      const status = await kubectl('exec keel-0 -- etcdutl snapshot status copy.db -w json');
      expect(JSON.parse(status).totalKey).toBeGreaterThan(5);
      await kubectl('exec keel-0 -- etcdutl snapshot restore copy.db --data-dir restored');
    });

    test('serves through a rolling restart', async () => {
      const [before, ids] = [(await pods()).map(({ metadata }) => metadata.uid), await members()];
      await underLoad(async () => {
        await kubectl('rollout restart statefulset/keel');
        await cluster.control.sh(`kubectl -n ${namespace} rollout status statefulset/keel --timeout 600s`, 610_000);
      });
      const after = await pods();
      expect(after.filter(({ metadata }) => before.includes(metadata.uid))).toEqual([]);
      // Each pod was replaced only after the one with the next higher number had started again.
      const times = after
        .reverse()
        .flatMap(({ metadata, status }) => [
          metadata.creationTimestamp,
          status.containerStatuses[0].state.running.startedAt,
        ]);
      expect(times).toEqual(times.toSorted());
      expect(await members()).toEqual(ids);
    });

    test("serves when the leader's process is killed, and when a pod is deleted by force", async () => {
      const ids = await members();
      const [{ Status }] = JSON.parse(
        (await etcdctl('keel-0', 'endpoint status -w json')).replace(/"leader":(\d+)/, '"leader":"$1"'),
      );
      const leader = Object.keys(ids).find((name) => BigInt(`0x${ids[name]}`) === BigInt(Status.leader)) as string;
      await underLoad(async () => {
        await (await hostOf(leader)).sh('kill -9 $(pidof etcd)');
        const restarts = `get pod ${leader} -o jsonpath={.status.containerStatuses[0].restartCount}`;
        await expect.poll(() => kubectl(restarts), PATIENT).toBe('1');
      });
      await underLoad(() => kubectl('delete pod keel-1 --force --grace-period 0'));
      expect(await members()).toEqual(ids);
    });

    test('serves while a volume is deleted, and the member comes back with a new id', async () => {
      const { 'keel-1': lost, ...others } = await members();
      const host = await hostOf('keel-1');
      await underLoad(async () => {
        await kubectl('delete pvc data-keel-1 --wait=false');
        await kubectl('delete pod keel-1');
        // Two members serve, and the budget lets neither of them go.
        await writer.expectProgress();
        const drain = `drain ${(await hostOf('keel-0')).name} --pod-selector app.kubernetes.io/name=keel --dry-run=server --timeout 3s`;
        await expect(cluster.kubectl(drain)).rejects.toThrow('disruption budget');
        await addVolumes(cluster, host, 1);
      });
      const { 'keel-1': found, ...same } = await members();
      expect(same).toEqual(others);
      expect([undefined, lost]).not.toContain(found);
    });

    /** Runs the manual's functions for a StatefulSet, and then the last commands of one section. */
    async function followManual(heading: string, { keepsFlag = false } = {}): Promise<void> {
      const page = readFileSync(join(REPO_ROOT, 'deploy/kubernetes/README.md'), 'utf8');
      const blocksIn = (text: string) => [...text.matchAll(/```text\n(.*?)```/gs)].map(([, block]) => block!);
      const functions = blocksIn(page).find((block) => block.startsWith('stop_all()'));
      const section = page.split('\n## ').find((text) => text.startsWith(heading))!;
      const commands = `${functions}${blocksIn(section).at(-1)}`
        .replace(/kubectl .* ETCD_FORCE_NEW_CLUSTER-$/m, (line) => (keepsFlag ? 'true' : line))
        .replaceAll('-n store', `-n ${namespace}`)
        .replace(/http(:\S+)\.store\./, `${namespace === 'tls' ? 'https' : 'http'}$1.${namespace}.`)
        .replace('deploy/', `${DEPLOY}/`);
      await cluster.control.sh(`cd ${cluster.dir}\n${commands}`, 600_000);
      await allReady();
      for (const pod of ['keel-0', 'keel-1', 'keel-2'])
        expect(await kubectl(`exec ${pod} -- ls`)).toContain('data.before-');
    }

    async function expectOneCluster(value: string): Promise<void> {
      expect(Object.keys(await members()).sort()).toEqual(['keel-0', 'keel-1', 'keel-2']);
      const pods = ['keel-0', 'keel-1', 'keel-2'];
      await etcdctl('keel-2', `put seen-by-all ${value}`);
      for (const pod of pods)
        expect(await etcdctl(pod, 'get --prefix --print-value-only se')).toBe(`${value}\n${value}`);
    }

    test('gets its quorum back by the manual, and survives a restart of all members with the flag left on', async () => {
      await etcdctl('keel-0', 'put secret forced');
      await followManual('A StatefulSet has lost its quorum', { keepsFlag: true });
      const ids = await members();
      await Promise.all(cluster.nodes.map((host) => host.sh('kill -9 $(pidof etcd)')));
      const restarts = async () => (await pods()).map(({ status }) => status.containerStatuses[0].restartCount > 0);
      await expect.poll(restarts, PATIENT).toEqual([true, true, true]);
      await allReady();
      await expectOneCluster('forced');
      expect(await members()).toEqual(ids);
    });

    test('is restored from a snapshot by the manual', async () => {
      await etcdctl('keel-0', 'put secret restored');
      await etcdctl('keel-0', 'snapshot save saved.db');
      await kubectl(`exec keel-0 -- cat saved.db >${cluster.dir}/backup.db`);
      await etcdctl('keel-0', 'put secret too-late');
      await followManual('Restoring a StatefulSet');
      await expectOneCluster('restored');
    });
  });
});
