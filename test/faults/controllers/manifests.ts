import type { KubeObject, Loose } from '../../../src/kube/api/object.js';
import { OWN_PROVISIONER, RUNTIME_LABEL } from '../../../src/kube/api/own-nodes.js';
import { NAMESPACE, nameOf, SLOT, uidOf } from './objects.js';
import type { Workload } from './scenarios/workloads.js';

const HOSTNAME = 'kubernetes.io/hostname';

function manifest(apiVersion: string, kind: string, metadata: KubeObject['metadata'], rest = {}): KubeObject {
  return { apiVersion, kind, metadata, ...rest };
}

function node(name: string, slots: number): KubeObject {
  const capacity = { cpu: '4', memory: '8Gi', pods: '110', [SLOT]: String(slots) };
  const status = { capacity, conditions: [{ type: 'Ready', status: 'True' }] };
  // Keel provisions volumes only for its own nodes.
  const labels = { [HOSTNAME]: name, pool: 'main', [RUNTIME_LABEL]: 'sim' };
  return manifest('v1', 'Node', { name, labels }, { status });
}

function storageClass(name: string, rest = {}): KubeObject {
  return manifest('storage.k8s.io/v1', 'StorageClass', { name }, { provisioner: OWN_PROVISIONER, ...rest });
}

/** Such a volume belongs to one node, so it is made on the node that always stays. */
const WAITS_FOR_POD = {
  volumeBindingMode: 'WaitForFirstConsumer',
  allowedTopologies: [{ matchLabelExpressions: [{ key: HOSTNAME, values: ['node-1'] }] }],
};

const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };

export const WIDGET_CRD: KubeObject = {
  ...manifest('apiextensions.k8s.io/v1', 'CustomResourceDefinition', { name: 'widgets.example.com' }),
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Widget', plural: 'widgets' },
    versions: [{ name: 'v1', served: true, storage: true, schema }],
  },
};

export const SHOP = manifest('v1', 'Namespace', { name: NAMESPACE });

/** The objects with which each run begins. */
export const INITIAL_OBJECTS = [
  SHOP,
  node('node-1', 100),
  node('node-2', 1),
  node('node-3', 2),
  storageClass('immediate'),
  storageClass('waiting', WAITS_FOR_POD),
];

const KUBERNETES = { name: 'kubernetes', namespace: 'default' };

/** Objects that every cluster or namespace starts with. Kubernetes restores each of them, or rejects its deletion. */
export const BUILT_IN_OBJECTS = {
  service: manifest('v1', 'Service', KUBERNETES),
  endpoints: manifest('v1', 'Endpoints', KUBERNETES),
  endpointSlice: manifest('discovery.k8s.io/v1', 'EndpointSlice', KUBERNETES),
  namespace: manifest('v1', 'Namespace', { name: 'kube-node-lease' }),
  priorityClass: manifest('scheduling.k8s.io/v1', 'PriorityClass', { name: 'system-node-critical' }),
  authentication: manifest('v1', 'ConfigMap', { name: 'extension-apiserver-authentication', namespace: 'kube-system' }),
  rootCa: manifest('v1', 'ConfigMap', { name: 'kube-root-ca.crt', namespace: NAMESPACE }),
  serviceAccount: manifest('v1', 'ServiceAccount', { name: 'default', namespace: NAMESPACE }),
};

/** It selects the pods of all workloads. */
export const SERVICE: KubeObject = {
  ...manifest('v1', 'Service', { name: 'front', namespace: NAMESPACE }),
  spec: { selector: { tier: 'front' }, ports: [{ port: 80 }] },
};

export function containersOf(kind: string, image: string): object[] {
  return [{ name: 'app', image, ...(kind !== 'DaemonSet' && { resources: { limits: { [SLOT]: '1' } } }) }];
}

function claimSpec(storageClassName: string): object {
  return { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
}

/** The spec that suits the claims. A scenario's volume may override it with a mistake. */
const RIGHT_VOLUME = { storageClassName: 'disks', capacity: { storage: '1Gi' } };

const quotaOf = (pods: number) => ({ hard: { pods, [`requests.${SLOT}`]: pods, persistentvolumeclaims: pods } });

/** What the step `correct` sets in the spec, by kind. */
export const CORRECTIONS: Readonly<Record<string, object>> = {
  PersistentVolume: RIGHT_VOLUME,
  ResourceQuota: quotaOf(1000),
  PodDisruptionBudget: { minAvailable: 0, maxUnavailable: null },
  CronJob: { schedule: '* * * * *' },
};

function podTemplate({ kind, readiness, storage }: Workload, name: string): object {
  const leavesSoon = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute', tolerationSeconds: 5 };
  const scratch = storage?.isEphemeral && { volumeClaimTemplate: { spec: claimSpec(storage.className) } };
  return {
    metadata: { labels: { app: name, tier: 'front' } },
    spec: {
      containers: containersOf(kind, `app:v0-${readiness}`),
      automountServiceAccountToken: false,
      restartPolicy: kind === 'Job' || kind === 'CronJob' ? 'Never' : 'Always',
      ...(kind === 'DaemonSet' ? { nodeSelector: { pool: 'main' } } : { tolerations: [leavesSoon] }),
      ...(scratch && { volumes: [{ name: 'scratch', ephemeral: scratch }] }),
    },
  };
}

export function workloadManifest(workload: Workload, name: string): KubeObject {
  const { kind, storage } = workload;
  const spec: Loose = workload.spec;
  const withSpec = (apiVersion: string, more = {}) =>
    manifest(apiVersion, kind, { name, namespace: NAMESPACE }, { spec: { ...spec, ...more } });
  const template = podTemplate(workload, name);
  switch (kind) {
    case 'Widget':
      return withSpec('example.com/v1');
    case 'ResourceQuota':
      return withSpec('v1', quotaOf(spec.hard.pods));
    case 'PodDisruptionBudget':
      return withSpec('policy/v1', { selector: { matchLabels: { tier: 'front' } } });
    case 'PersistentVolumeClaim':
      return withSpec('v1', claimSpec(RIGHT_VOLUME.storageClassName));
    case 'PersistentVolume': {
      const disk = { accessModes: ['ReadWriteOnce'], hostPath: { path: `/data/${name}` } };
      return manifest('v1', kind, { name }, { spec: { ...RIGHT_VOLUME, ...disk, ...spec } });
    }
    case 'Job':
      return withSpec('batch/v1', { template });
    case 'CronJob':
      return withSpec('batch/v1', { jobTemplate: { spec: { ...spec.jobTemplate.spec, template } } });
    default: {
      const data = storage?.isEphemeral === false && { metadata: { name: 'data' }, spec: claimSpec(storage.className) };
      const selector = { matchLabels: { app: name } };
      return withSpec('apps/v1', { selector, template, ...(data && { volumeClaimTemplates: [data] }) });
    }
  }
}

export function configMapOf(owners: readonly KubeObject[]): KubeObject {
  const ownerReferences = owners.map((owner) => {
    const { apiVersion, kind } = owner;
    return { apiVersion, kind, name: nameOf(owner), uid: uidOf(owner), blockOwnerDeletion: true };
  });
  return manifest('v1', 'ConfigMap', { generateName: 'part-', namespace: NAMESPACE, ownerReferences });
}
