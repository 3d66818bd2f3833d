/**
 * Three test hosts with real kubelets, local volumes and Keel's image.
 * KEEL_TEST_IMAGE names an archive of keel:local to use instead of building one.
 */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../kube/support/hosts/host.js';
import type { HostCluster } from '../kube/support/hosts/host-cluster.js';
import { clusterProblem, joinAs, PATIENT } from '../kube/support/hosts/host-cluster.js';
import { missingProgram } from '../support/programs/binaries.js';
import { untilPasses } from '../support/time/until.js';
import { buildKeelImage } from './image.js';

/** Returns why this machine cannot run the image on kubelets, or undefined. */
export const kubeletsProblem = (): string | undefined =>
  clusterProblem() ??
  (process.env.KEEL_TEST_IMAGE ? undefined : missingProgram('buildah')) ??
  missingProgram('etcd-3.7');

const STORAGE_CLASS = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'local', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
  provisioner: 'kubernetes.io/no-provisioner',
  volumeBindingMode: 'WaitForFirstConsumer',
};

export interface KubeletOptions {
  /** An archive of keel:local. The default is built from the Dockerfile. */
  readonly keelImage?: string;
  /** Whether the DNS keeps its answers for 30 s, as that of most clusters does. */
  readonly cachesDns?: boolean;
}

const CACHING_COREFILE =
  '.:53 {\n errors\n health\n ready\n kubernetes cluster.local in-addr.arpa {\n  ttl 30\n }\n cache 30\n}\n';

/** Starts Kubernetes on booted hosts. @param images archives that the nodes get beside Keel's image */
export async function startKubelets(
  cluster: HostCluster,
  images: readonly string[],
  { keelImage, cachesDns }: KubeletOptions = {},
): Promise<void> {
  const keel = process.env.KEEL_TEST_IMAGE ?? keelImage ?? (await buildKeelImage(cluster.dir));
  // On a busy machine, the controllers would lose their leases and restart again and again.
  await cluster.startKeel('--leader-elect-lease-duration 120s --leader-elect-renew-deadline 100s');
  const line = await cluster.joinCommand();
  await cluster.prepareNodes([keel, ...images]);
  if (cachesDns) {
    const patch = jsonFile(cluster, { data: { Corefile: CACHING_COREFILE } });
    await cluster.kubectl(`-n kube-system patch configmap coredns --patch-file ${patch}`);
  }
  await Promise.all(cluster.nodes.map((host) => joinAs(host, line)));
  await untilPasses(() => cluster.kubectl(`get nodes ${cluster.nodes.map(({ name }) => name).join(' ')}`), PATIENT);
  await cluster.kubectl('wait --for condition=Ready nodes --all --timeout 170s');
  await cluster.addRoutes();
  await cluster.kubectl('-n kube-system rollout status deployment/coredns --timeout 170s');
  await cluster.kubectl(`apply -f ${jsonFile(cluster, STORAGE_CLASS)}`);
}

/** Writes a file that all hosts can read. @returns its path */
export function jsonFile(cluster: HostCluster, content: object): string {
  const path = join(cluster.dir, `${randomUUID()}.json`);
  writeFileSync(path, JSON.stringify(content));
  return path;
}

/** Does the job of a provisioner: offers empty folders of that host, which only root may write. */
export async function addVolumes(cluster: HostCluster, host: Host, count: number): Promise<void> {
  const paths = await host.sh(`for n in $(seq ${count}); do mktemp -d /var/lib/disk-XXXXXX; done`);
  const here = { key: 'kubernetes.io/hostname', operator: 'In', values: [host.name] };
  const items = paths.split('\n').map((path) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: path.slice('/var/lib/'.length).toLowerCase() },
    spec: {
      storageClassName: 'local',
      capacity: { storage: '8Gi' },
      accessModes: ['ReadWriteOnce'],
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [here] }] } },
    },
  }));
  await cluster.kubectl(`create -f ${jsonFile(cluster, { apiVersion: 'v1', kind: 'List', items })}`);
}
