import type { JsonObject, KubeObject } from '../../../../src/kube/api/object.js';

export const NAMESPACE = 'chaos';

/** Pods leave a lost node after a second, where a cluster's default is five minutes. */
const LEAVES_SOON = ['unreachable', 'not-ready'].map((key) => ({
  key: `node.kubernetes.io/${key}`,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 1,
}));

function template(app: string, container: JsonObject, more: JsonObject = {}): JsonObject {
  return {
    metadata: { labels: { app } },
    spec: {
      terminationGracePeriodSeconds: 1,
      tolerations: LEAVES_SOON,
      containers: [{ name: 'main', ...container }],
      ...more,
    },
  };
}

function object(apiVersion: string, kind: string, name: string, spec: JsonObject): KubeObject {
  return { apiVersion, kind, metadata: { name, namespace: NAMESPACE }, spec };
}

export function deployment(name: string, replicas: number, image: string): KubeObject {
  return object('apps/v1', 'Deployment', name, {
    replicas,
    selector: { matchLabels: { app: name } },
    template: template(name, { image, ports: [{ containerPort: 80 }] }),
  });
}

export function statefulSet(name: string, replicas: number, image: string): KubeObject {
  return object('apps/v1', 'StatefulSet', name, {
    replicas,
    serviceName: name,
    selector: { matchLabels: { app: name } },
    template: template(name, { image, ports: [{ containerPort: 80 }] }),
  });
}

/** @param type of the Service; `None` for one without an address */
export function service(name: string, type: 'ClusterIP' | 'NodePort' | 'None'): KubeObject {
  return object('v1', 'Service', name, {
    ...(type === 'None' ? { clusterIP: 'None' } : { type }),
    selector: { app: name },
    ports: [{ port: 80 }],
  });
}

export function job(name: string, completions: number, parallelism: number): KubeObject {
  return object('batch/v1', 'Job', name, {
    completions,
    parallelism,
    // Pods that are driven away count as failures.
    backoffLimit: 1000,
    template: template(name, { image: 'busybox', command: ['sleep', '1'] }, { restartPolicy: 'Never' }),
  });
}

export function configMap(name: string): KubeObject {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: NAMESPACE }, data: { name } };
}
