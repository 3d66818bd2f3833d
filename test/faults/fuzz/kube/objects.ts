/** Objects of the built-in kinds: a valid one with some members changed as its schema allows, or does not. */

import { getOwn } from '../../../../src/base/util/objects/own.js';
import { jsonText } from '../../../../src/kube/api/encoding/whole-json.js';
import { copyJson, isJsonObject, setOwn } from '../../../../src/kube/api/json-value.js';
import type { Loose } from '../../../../src/kube/api/object.js';
import { apiVersionOf } from '../../../../src/kube/api/object.js';
import type { Schema } from '../../../../src/kube/api/schema/schema.js';
import { builtinKindList } from '../../../../src/kube/apiserver/kinds/index.js';
import type { Kind } from '../../../../src/kube/apiserver/kinds/kind.js';
import * as samples from '../../../kube/apiserver/kinds/samples.js';
import type { Draw } from './draw.js';

export const KINDS = builtinKindList();

const { SELECTOR: selector, TEMPLATE: template } = samples;
const indexed = { completionMode: 'Indexed', completions: 3, backoffLimitPerIndex: 1 };
const backend = { ports: [{ port: 80 }], addresses: [{ ip: '127.0.0.9' }] };
const VALID: Readonly<Record<string, readonly object[]>> = {
  Pod: [samples.POD],
  PodTemplate: [{ template }],
  Deployment: [samples.WORKLOAD],
  ReplicaSet: [samples.WORKLOAD],
  DaemonSet: [samples.WORKLOAD],
  ReplicationController: [{ spec: { template } }],
  StatefulSet: [samples.STATEFUL, { spec: { ...samples.STATEFUL.spec, podManagementPolicy: 'Parallel' } }],
  Job: [samples.JOB, { spec: { ...samples.JOB.spec, ...indexed } }],
  CronJob: [samples.CRON_JOB, { spec: { ...samples.CRON_JOB.spec, schedule: '@every 1s' } }],
  Service: [samples.SERVICE, { spec: { ...samples.SERVICE.spec, type: 'LoadBalancer' } }],
  Endpoints: [{ subsets: [backend] }],
  EndpointSlice: [{ addressType: 'IPv4', endpoints: [{ addresses: ['10.0.0.9'] }] }],
  Ingress: [samples.INGRESS],
  NetworkPolicy: [{ spec: { podSelector: selector } }],
  PodDisruptionBudget: [{ spec: { selector, minAvailable: 1 } }],
  PersistentVolumeClaim: [samples.CLAIM],
  PersistentVolume: [samples.VOLUME],
  StorageClass: [{ provisioner: 'example.com/a' }],
  HorizontalPodAutoscaler: [samples.HPA],
  Role: [samples.ROLE],
  ClusterRole: [samples.ROLE],
  RoleBinding: [samples.BINDING],
  ValidatingWebhookConfiguration: [samples.WEBHOOKS],
  MutatingWebhookConfiguration: [samples.WEBHOOKS],
  CertificateSigningRequest: [samples.REQUEST],
  FlowSchema: [samples.FLOW],
  PriorityLevelConfiguration: [samples.LEVEL],
  LimitRange: [{ spec: { limits: [{ type: 'Container', max: { cpu: '1' } }] } }],
  ResourceQuota: [{ spec: { hard: { cpu: '1' } } }],
  Node: [{ status: { allocatable: { cpu: '1', pods: '9' }, conditions: [{ type: 'Ready', status: 'True' }] } }],
};

const WORDS = [
  ...'web web c TCP UDP Always Never OnFailure Ready True False Running Failed Succeeded Bound In Exists'.split(' '),
  ...'None NoExecute Resource Pods Percent Utilization v1 apps/v1 Deployment Pod node-1 kubernetes.io/hostname'.split(
    ' ',
  ),
  ...['10.0.0.1', '::1', 'fe80::1%a', '0.0.0.0/0', '10.244.0.0/30', '::/0', '0-2147483646', '0 0 30 2 *', 'Asia/Tokyo'],
  ...['sh', '-c', 'while true; do sleep 0; done', '1h', '1e9', 'https://a.example/', 'object.a == 1'],
];
const KEYS = ['cpu', 'memory', 'storage', 'pods', 'app', 'a.example/b', 'tls.crt', 'tls.key'].concat(
  ['run-for', 'exit-code', 'log', 'log-every', 'cpu', 'ready-delay', 'live-for'].map((rule) => `sim.keel/${rule}`),
);
const TIMES = ['0001-01-01T00:00:00Z', '1970-01-01T00:00:00Z', '2026-07-01T10:00:00Z', '9999-12-31T23:59:59Z'];
const QUANTITIES = ['0', '1', '1n', '500m', '1Gi', '-1', '8Ei', '1e999999999'];

/** @param isTyped whether all values have the types of the schema */
export function valueFor(draw: Draw, schema: Schema, depth: number, isTyped = true): Loose {
  if (schema.type === 'any' || (!isTyped && draw.oneIn(10))) return draw.json();
  switch (schema.type) {
    case 'boolean':
      return draw.oneIn(2);
    case 'integer':
    case 'number':
      return draw.integer(schema.format === 'int32' ? 32 : 64);
    case 'int-or-string':
      return draw.pick([0, 1, 2 ** 31 - 1, 'http', '25%', '0%', '99999999999999999999%']);
    case 'string':
      return textFor(draw, schema);
    case 'array': {
      if (depth <= 0 || schema.items === undefined) return [];
      return grown(
        draw,
        [0, ...draw.some(1, () => 0)].map(() => valueFor(draw, schema.items!, depth - 1, isTyped)),
      );
    }
    default: {
      const object = {};
      for (let left = depth > 0 ? 1 + draw.below(4) : 0; left > 0; left--) {
        const [name, member] = fieldFor(draw, schema);
        if (member !== undefined) setOwn(object, name, valueFor(draw, member, depth - 1, isTyped));
      }
      return object;
    }
  }
}

/** At times makes a list long with copies of its first item, equal or with names of their own. */
function grown(draw: Draw, items: Loose[]): Loose[] {
  const [first] = items;
  const count = draw.times(400_000 / (jsonText(first).length + 1));
  if (count === 1) return items;
  const isNamed = isJsonObject(first) && 'name' in first && draw.oneIn(2);
  return Array.from({ length: count }, (_, i) => (isNamed ? { ...first, name: `n${i}` } : first));
}

function textFor(draw: Draw, { format, enum: choices }: Schema): string {
  if (format === 'quantity') return draw.pick(QUANTITIES);
  if (format === 'date-time' || format === 'micro-time') return draw.pick(TIMES);
  if (format === 'byte') return Buffer.from(draw.text()).toString('base64');
  return draw.oneIn(5) ? draw.text() : draw.pick(choices ?? WORDS);
}

function fieldFor(draw: Draw, schema: Schema): readonly [string, Schema | undefined] {
  const fields = [...(schema.properties?.() ?? [])].filter(([name]) => name !== 'apiVersion' || draw.oneIn(5));
  if (fields.length > 0) return draw.pick(fields);
  return [draw.oneIn(2) ? draw.name() : draw.pick(KEYS), schema.additionalProperties];
}

/** Changes one field somewhere in the value, mostly below the existing ones. */
export function changed(draw: Draw, schema: Schema, value: Loose, isTyped: boolean): Loose {
  if (Array.isArray(value) && schema.items !== undefined && value.length > 0) {
    return grown(draw, [changed(draw, schema.items, value[0], isTyped), ...value.slice(1)]);
  }
  if (!isJsonObject(value) || schema.type !== 'object') return valueFor(draw, schema, 3, isTyped);
  const present = [...(schema.properties?.() ?? [])].filter(([name]) => typeof getOwn(value, name) === 'object');
  const [name, member] = present.length > 0 && !draw.oneIn(3) ? draw.pick(present) : fieldFor(draw, schema);
  if (member === undefined || (isTyped && (name === 'kind' || name === 'apiVersion'))) return value;
  return { ...value, [name]: changed(draw, member, getOwn(value, name), isTyped) };
}

export function kindFor(draw: Draw): Kind {
  return draw.pick(draw.oneIn(4) ? KINDS : KINDS.filter(({ kind }) => Object.hasOwn(VALID, kind)));
}

export function objectFor(draw: Draw, kind: Kind, isTyped = !draw.oneIn(4)): Loose {
  const metadata = { name: draw.pick(['web', 'web', 'constructor', `n${draw.below(99)}`]), labels: { app: 'web' } };
  const valid = copyJson(draw.pick(getOwn(VALID, kind.kind) ?? [{}]));
  let object = { apiVersion: apiVersionOf(kind), kind: kind.kind, metadata, ...valid };
  for (let left = draw.below(5); left > 0; left--) object = changed(draw, kind.schema, object, isTyped);
  return object;
}

/** The kind that an object names; Pod if it names none. */
export function kindNamedBy(object: Loose): Kind {
  const { apiVersion, kind } = isJsonObject(object) ? object : ({} as Loose);
  return KINDS.find((one) => one.kind === kind && apiVersionOf(one) === apiVersion) ?? samples.kindOf('Pod');
}
