/** Evaluates one metric of an autoscaler: its current value, and how many replicas it asks for. */

import type * as api from '../../api/api-types.js';
import type { Loose } from '../../api/object.js';
import { formatQuantity, parseQuantity, quantityMillis } from '../../api/quantity.js';
import type { ApiClient } from '../../kit/index.js';
import { isRunningAndReady } from '../pods.js';
import { externalValue, objectValue, podSamples, resourceSamples } from './metrics-api.js';
import type { Count, Tolerance } from './replicas.js';
import { averageGauge, countReplicas, isWithin, requestsOf, utilizationGauge } from './replicas.js';

/** Scaled object, as its scale subresource describes it. */
export interface Target {
  readonly namespace: string;
  readonly pods: readonly api.Pod[];
  /** Selector as text. */
  readonly selector: string;
  /** spec.replicas and status.replicas of the scale. */
  readonly current: number;
  readonly running: number;
  readonly tolerance: Tolerance;
  readonly now: number;
}

export interface Proposal<Status = api.MetricStatus> {
  readonly replicas: number;
  /** Name for events: `cpu resource utilization (percentage of request)`. */
  readonly name: string;
  /** Entry for status.currentMetrics. */
  readonly status: Status;
}

/** Failure to read a metric. */
export class MetricFailure extends Error {
  /** Reason for the condition ScalingActive and the event: `FailedGetResourceMetric`. */
  readonly reason: string;
  /** Message for use among other metrics: `failed to get cpu resource metric value: ...`. */
  readonly inContext: string;

  constructor(reason: string, subject: string, message: string) {
    super(message);
    this.reason = reason;
    this.inContext = `failed to get ${subject} metric value: ${message}`;
  }
}

type MetricType = readonly [
  field: keyof Omit<api.MetricSpec, 'type'>,
  subject: (source: Loose) => string,
  ask: (client: ApiClient, source: Loose, target: Target) => Promise<Proposal<object>>,
];

/** By metric type: the field of its source, its name in error messages, and the function that evaluates it. */
const TYPES: Readonly<Record<string, MetricType>> = {
  Resource: ['resource', (source) => `${source.name} resource`, ofResource],
  ContainerResource: ['containerResource', (source) => `${source.name} container`, ofResource],
  Pods: ['pods', () => 'pods', ofPods],
  Object: ['object', () => 'object', ofObject],
  External: ['external', (source) => `${source.metric.name} external`, ofExternal],
};

/** @throws MetricFailure */
export async function propose(client: ApiClient, metric: api.MetricSpec, target: Target): Promise<Proposal> {
  const type = TYPES[metric.type];
  if (type === undefined) {
    throw new MetricFailure('InvalidMetricSourceType', 'this', `unknown metric source type "${metric.type}"`);
  }
  const [field, subject, ask] = type;
  const source = metric[field];
  try {
    const proposal = await ask(client, source, target);
    return { ...proposal, status: { type: metric.type, [field]: proposal.status } };
  } catch (err) {
    throw new MetricFailure(`FailedGet${metric.type}Metric`, subject(source), (err as Error).message);
  }
}

const amount = (millis: number): string => formatQuantity({ nanos: BigInt(millis) * 1_000_000n, format: 'decimal' });
const millisOf = (text: string): number => Number(quantityMillis(parseQuantity(text)));

/** Evaluates the resource usage of pods, or of one container in each pod if the source names it. */
async function ofResource(
  client: ApiClient,
  source: api.ResourceMetricSource & { container?: string },
  target: Target,
) {
  const { name: resource, container } = source;
  const { averageValue, averageUtilization } = source.target;
  const { namespace, selector, pods } = target;
  const isUsage = averageValue !== undefined;
  const isCpu = resource === 'cpu';
  const count = async (): Promise<Count> => {
    const samples = await resourceSamples(client, namespace, selector, resource, container).catch((err) => {
      throw new Error(`unable to get metrics for resource ${resource}: ${err.message}`);
    });
    const gauge = isUsage
      ? averageGauge(millisOf(averageValue))
      : utilizationGauge(requestsOf(pods, resource, container), averageUtilization!);
    return countReplicas({ ...target, samples, isCpu }, gauge);
  };
  const { replicas, utilization, average } = await count().catch((err) => {
    throw new Error(`failed to get ${resource} ${isUsage ? 'usage' : 'utilization'}: ${err.message}`);
  });
  const current = {
    averageValue: amount(average),
    ...(utilization === undefined ? {} : { averageUtilization: utilization }),
  };
  const what = `${resource}${container === undefined ? '' : ' container'} resource`;
  return {
    replicas,
    name: isUsage ? what : `${what} utilization (percentage of request)`,
    status: { name: resource, ...(container === undefined ? {} : { container }), current },
  };
}

async function ofPods(client: ApiClient, { metric, target: wanted }: api.PodsMetricSource, target: Target) {
  const samples = await podSamples(client, target.namespace, target.selector, metric).catch((err) => {
    throw new Error(`unable to get metric ${metric.name}: ${err.message}`);
  });
  const gauge = averageGauge(millisOf(wanted.averageValue!));
  const { replicas, average } = countReplicas({ ...target, samples, isCpu: false }, gauge);
  const current = { averageValue: amount(average) };
  return { replicas, name: `pods metric ${metric.name}`, status: { metric, current } };
}

async function ofObject(client: ApiClient, source: api.ObjectMetricSource, target: Target) {
  const { metric, describedObject: object } = source;
  const value = await objectValue(client, target.namespace, object, metric).catch((err) => {
    throw new Error(
      `unable to get metric ${metric.name}: ${object.kind} on ${target.namespace} ${object.name}/${err.message}`,
    );
  });
  const { replicas, current } = byValue(value, source.target, target);
  const name = `${object.kind} metric ${metric.name}`;
  return { replicas, name, status: { describedObject: object, metric, current } };
}

async function ofExternal(client: ApiClient, source: api.ExternalMetricSource, target: Target) {
  const { metric } = source;
  const value = await externalValue(client, target.namespace, metric).catch((err) => {
    throw new Error(`unable to get external metric ${target.namespace}/${metric.name}: ${err.message}`);
  });
  const { replicas, current } = byValue(value, source.target, target);
  return { replicas, name: `external metric ${metric.name}`, status: { metric, current } };
}

/**
 * Computes replicas from a single value: divided among the pods (averageValue), or compared as a whole (value). @param
 * value in thousandths
 */
export function byValue(
  value: number,
  wanted: Pick<api.MetricTarget, 'value' | 'averageValue'>,
  { pods, current, running, tolerance }: Pick<Target, 'pods' | 'current' | 'running' | 'tolerance'>,
): { replicas: number; current: api.MetricValueStatus } {
  if (wanted.averageValue !== undefined) {
    const each = millisOf(wanted.averageValue);
    const isRight = running > 0 && isWithin(value / (each * running), tolerance);
    const average = running === 0 ? 0 : Math.ceil(value / running);
    return { replicas: isRight ? running : Math.ceil(value / each), current: { averageValue: amount(average) } };
  }
  const ratio = value / millisOf(wanted.value ?? '0');
  const told = { value: amount(value) };
  if (current === 0) return { replicas: Math.ceil(ratio), current: told };
  if (isWithin(ratio, tolerance)) return { replicas: current, current: told };
  return { replicas: Math.ceil(ratio * pods.filter(isRunningAndReady).length), current: told };
}
