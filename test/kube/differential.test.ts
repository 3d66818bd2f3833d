import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { noNamespace } from '../support/network/loopback-only.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import { needs, skipFor } from '../support/vitest/tiers.js';

/** Kinds whose differences are all on the list. `npm run suite -- kube-differential` tries the others too. */
const USUAL_KINDS = [
  'ConfigMap|Secret|ServiceAccount|Namespace|Node|LimitRange|ResourceQuota|Event|Lease',
  'Service|Endpoints|EndpointSlice|Ingress|IngressClass|NetworkPolicy',
  '.*Role|.*RoleBinding|CertificateSigningRequest|.*Review',
  'PriorityClass|StorageClass|APIService|.*WebhookConfiguration|ValidatingAdmissionPolicy.*',
  'ControllerRevision|PersistentVolumeClaim|PersistentVolume',
  'Pod|Deployment|ReplicaSet|StatefulSet|DaemonSet|Job|CronJob',
  'HorizontalPodAutoscaler|PodDisruptionBudget|CustomResourceDefinition|Widget',
];
/** The same holds for these, but few charts and operators use them. Only `npm run test:all` tries them. */
const RARE_KINDS = [
  'ServiceCIDR|IPAddress|FlowSchema|PriorityLevelConfiguration|RuntimeClass|PodTemplate|ReplicationController',
  'CSI.*|VolumeAttachment|VolumeAttributesClass|DeviceClass|ResourceClaim.*|ResourceSlice',
];
const KINDS = TESTS_ALL ? [...USUAL_KINDS, ...RARE_KINDS] : USUAL_KINDS;

const { share, workloads } = TESTS_ALL ? { share: 0.1, workloads: 15 } : { share: 0.03, workloads: 6 };

const options = { ...skipFor(noNamespace()), ...needs('kube-apiserver', 'etcd'), timeout: 1_800_000 };

/** @returns the output of the suite, which must succeed */
async function differential(...args: string[]): Promise<string> {
  const child = spawn(process.execPath, [
    join(REPO_ROOT, 'scripts', 'suite.mjs'),
    'kube-differential',
    '--seed=1',
    ...args,
  ]);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const [status] = await once(child, 'close');
  expect(status, output).toBe(0);
  return output;
}

test('keel kube answers as a real kube-apiserver when fields are set, left out and spoiled', options, async () => {
  expect(await differential(`--share=${share}`, `--kind=${KINDS.join('|')}`)).toMatch(
    TESTS_ALL ? / \d{4,} of them accepted by the judge/ : / \d{3,} of them accepted by the judge/,
  );
});

test('keel kube allows a node what a real kube-apiserver allows it', options, async () => {
  expect(await differential('--kind=AsNode')).toMatch(/ \d{3,} of them accepted by the judge/);
});

test('keel kube allows drawn users and roles nothing that a real kube-apiserver forbids', options, async () => {
  expect(await differential(`--access=${TESTS_ALL ? 20_000 : 4000}`)).toMatch(/ \d{4,} of them accepted by the judge/);
});

test('keel kube finds the same users in certificate chains as a real kube-apiserver', options, async () => {
  expect(await differential('--chains=200')).toMatch(/ \d{2,} of them accepted by the judge/);
});

test('webhooks and watches see the same of keel kube as of a real kube-apiserver', options, async () => {
  expect(await differential('--sequences=25')).toMatch(/ \d{3,} of them accepted by the judge/);
});

test("Kubernetes' controllers come to rest on keel kube, with the same revisions as on a real kube-apiserver", {
  ...options,
  ...needs('kube-apiserver', 'etcd', 'kube-controller-manager', 'kube-scheduler'),
}, async () => {
  expect(await differential(`--workloads=${workloads}`)).toContain(`${workloads} workloads, ${2 * workloads} answers`);
});
