import type { KubeObject } from '../../../src/kube/api/object.js';
import { NAMESPACE, nameOf, SLOT, uidOf } from './objects.js';
import type { Workload } from './scenario.js';

function manifest(apiVersion: string, kind: string, metadata: KubeObject['metadata'], rest = {}): KubeObject {
  return { apiVersion, kind, metadata, ...rest };
}

function node(name: string, slots: number): KubeObject {
  const capacity = { cpu: '4', memory: '8Gi', pods: '110', [SLOT]: String(slots) };
  const status = { capacity, conditions: [{ type: 'Ready', status: 'True' }] };
  return manifest('v1', 'Node', { name, labels: { 'kubernetes.io/hostname': name, pool: 'main' } }, { status });
}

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
export const INITIAL_OBJECTS = [SHOP, node('node-1', 100), node('node-2', 1), node('node-3', 2)];

/** It selects the pods of all workloads. */
export const SERVICE: KubeObject = {
  ...manifest('v1', 'Service', { name: 'front', namespace: NAMESPACE }),
  spec: { selector: { tier: 'front' }, ports: [{ port: 80 }] },
};

export function containersOf(kind: string, image: string): object[] {
  return [{ name: 'app', image, ...(kind !== 'DaemonSet' && { resources: { limits: { [SLOT]: '1' } } }) }];
}

export function workloadManifest({ kind, spec, readiness }: Workload, name: string): KubeObject {
  const metadata = { name, namespace: NAMESPACE };
  if (kind === 'Widget') return manifest('example.com/v1', kind, metadata, { spec });
  const leavesSoon = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute', tolerationSeconds: 5 };
  const template = {
    metadata: { labels: { app: name, tier: 'front' } },
    spec: {
      containers: containersOf(kind, `app:v0-${readiness}`),
      automountServiceAccountToken: false,
      restartPolicy: kind === 'Job' ? 'Never' : 'Always',
      ...(kind === 'DaemonSet' ? { nodeSelector: { pool: 'main' } } : { tolerations: [leavesSoon] }),
    },
  };
  if (kind === 'Job') return manifest('batch/v1', kind, metadata, { spec: { ...spec, template } });
  return manifest('apps/v1', kind, metadata, { spec: { ...spec, selector: { matchLabels: { app: name } }, template } });
}

export function configMapOf(owners: readonly KubeObject[]): KubeObject {
  const ownerReferences = owners.map((owner) => {
    const { apiVersion, kind } = owner;
    return { apiVersion, kind, name: nameOf(owner), uid: uidOf(owner), blockOwnerDeletion: true };
  });
  return manifest('v1', 'ConfigMap', { generateName: 'part-', namespace: NAMESPACE, ownerReferences });
}
