/**
 * Computes how many pods a target needs from the usage of the existing ones. Pods without metrics count against a
 * change: they are assumed to use nothing when scaling up, and their full target when scaling down. Source: Kubernetes
 * horizontal pod autoscaling, algorithm details.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import type { HorizontalPodAutoscalerBehavior, Pod } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';
import { podRequests } from '../../api/pod-resources.js';
import { parseQuantity, quantityMillis } from '../../api/quantity.js';
import { isTerminating, podPhase } from '../pods.js';

/** Time after its start in which a pod's CPU usage may be that of its start. */
const CPU_INITIALIZATION_MS = 300_000;
/** A pod that became unready this soon after its start has never been ready. */
const FIRST_READINESS_MS = 30_000;

/** The fraction by which a load may miss its target without scaling, unless the autoscaler has its own. */
const TOLERANCE = '0.1';

/** Metric value of one pod. */
export interface Sample {
  /** In thousandths. */
  readonly value: number;
  readonly at: number;
  readonly windowMs: number;
}

/** Fractions by which the load may differ from its target without scaling. */
export interface Tolerance {
  readonly up: number;
  readonly down: number;
}

export interface Count {
  readonly replicas: number;
  /** Percentage of the requests, for utilization targets. */
  readonly utilization?: number;
  /** In thousandths per pod. */
  readonly average: number;
}

/** Thrown if the metrics are not sufficient. The message is for conditions and events. */
export class InsufficientMetricsError extends Error {}

/** Compares the load with its target. */
export interface Gauge {
  read(values: ReadonlyMap<string, number>): {
    readonly ratio: number;
    readonly utilization?: number;
    readonly average: number;
  };
  /** Returns the usage to assume for a pod without metrics when scaling down. */
  full(pod: string): number;
}

function sum(values: Iterable<number>): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}

/** @param target thousandths per pod */
export function averageGauge(target: number): Gauge {
  return {
    read(values) {
      const average = Math.trunc(sum(values.values()) / values.size);
      return { ratio: average / target, average };
    },
    full: () => target,
  };
}

/** @param requests thousandths, by pod @param target percentage of the requests */
export function utilizationGauge(requests: ReadonlyMap<string, number>, target: number): Gauge {
  const requestOf = (pod: string): number => requests.get(pod) ?? 0;
  return {
    read(values) {
      const used = sum(values.values());
      const requested = sum([...values.keys()].map(requestOf));
      if (requested === 0) throw new InsufficientMetricsError('no metrics returned matched known pods');
      const utilization = Math.trunc((used * 100) / requested);
      return { ratio: utilization / target, utilization, average: Math.trunc(used / values.size) };
    },
    full: (pod) => Math.trunc((requestOf(pod) * Math.max(100, target)) / 100),
  };
}

/**
 * Returns the requests of each pod, in thousandths. @param container absent: all containers @throws InsufficientMetricsError if a
 * request is missing
 */
export function requestsOf(pods: readonly Pod[], resource: string, container: string | undefined): Map<string, number> {
  const requests = new Map<string, number>();
  for (const pod of pods) {
    const { metadata, spec } = pod;
    if (container === undefined && Object.keys(spec?.resources?.requests ?? {}).length > 0) {
      const request = podRequests(pod).get(resource);
      if (request === undefined) {
        throw new InsufficientMetricsError(`missing pod-level request for ${resource} in Pod ${metadata.name}`);
      }
      requests.set(metadata.name ?? '', Number(quantityMillis(request)));
      continue;
    }
    const sidecars = (spec?.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
    const all = [...(spec?.containers ?? []), ...sidecars];
    const counted = container === undefined ? all : all.filter((one) => one.name === container);
    if (counted.length === 0)
      throw new InsufficientMetricsError(`container ${container} not found in Pod ${metadata.name}`);
    let total = 0;
    for (const { name, resources } of counted) {
      const request = getOwn(resources?.requests, resource);
      if (request === undefined) {
        throw new InsufficientMetricsError(
          `missing request for ${resource} in container ${name} of Pod ${metadata.name}`,
        );
      }
      total += Number(quantityMillis(parseQuantity(request)));
    }
    requests.set(metadata.name ?? '', total);
  }
  return requests;
}

interface Groups {
  /** Metric values that count, by pod. */
  readonly ready: Map<string, number>;
  readonly unready: string[];
  readonly silent: string[];
}

function groupsOf(pods: readonly Pod[], samples: ReadonlyMap<string, Sample>, isCpu: boolean, now: number): Groups {
  const groups: Groups = { ready: new Map(), unready: [], silent: [] };
  for (const pod of pods) {
    const name = pod.metadata.name ?? '';
    const sample = samples.get(name);
    if (isTerminating(pod) || podPhase(pod) === 'Failed') continue;
    if (podPhase(pod) === 'Pending') groups.unready.push(name);
    else if (sample === undefined) groups.silent.push(name);
    else if (isCpu && !isCpuSampleUsable(pod, sample, now)) groups.unready.push(name);
    else groups.ready.set(name, sample.value);
  }
  return groups;
}

/** Whether a pod's CPU usage reflects its work, not its start. */
function isCpuSampleUsable(pod: Pod, sample: Sample, now: number): boolean {
  const condition = conditionOf(pod, 'Ready');
  const started = Date.parse(pod.status.startTime ?? '');
  if (condition === undefined || Number.isNaN(started)) return false;
  const isReady = condition.status !== 'False';
  const since = Date.parse(condition.lastTransitionTime ?? '') || 0;
  if (started + CPU_INITIALIZATION_MS > now) return isReady && sample.at >= since + sample.windowMs;
  return isReady || started + FIRST_READINESS_MS <= since;
}

export interface Load {
  readonly pods: readonly Pod[];
  readonly samples: ReadonlyMap<string, Sample>;
  readonly isCpu: boolean;
  /** spec.replicas of the target's scale. */
  readonly current: number;
  readonly tolerance: Tolerance;
  readonly now: number;
}

export function isWithin(ratio: number, { up, down }: Tolerance): boolean {
  return ratio >= 1 - down && ratio <= 1 + up;
}

/** @throws InsufficientMetricsError */
export function countReplicas({ pods, samples, isCpu, current, tolerance, now }: Load, gauge: Gauge): Count {
  if (pods.length === 0)
    throw new InsufficientMetricsError('no pods returned by selector while calculating replica count');
  const { ready: values, unready, silent } = groupsOf(pods, samples, isCpu, now);
  if (values.size === 0)
    throw new InsufficientMetricsError('did not receive metrics for targeted pods (pods might be unready)');
  const { ratio, ...told } = gauge.read(values);
  const raisesUnready = unready.length > 0 && ratio > 1;
  if (!raisesUnready && silent.length === 0) {
    return { ...told, replicas: isWithin(ratio, tolerance) ? current : Math.ceil(ratio * values.size) };
  }
  if (ratio !== 1) for (const pod of silent) values.set(pod, ratio < 1 ? gauge.full(pod) : 0);
  if (raisesUnready) for (const pod of unready) values.set(pod, 0);
  const cautious = gauge.read(values).ratio;
  const replicas = Math.ceil(cautious * values.size);
  // Assumed values may cancel a change, but never reverse it.
  const turned = (ratio < 1 && cautious > 1) || (ratio > 1 && cautious < 1);
  const against = (cautious < 1 && replicas > current) || (cautious > 1 && replicas < current);
  return { ...told, replicas: turned || against || isWithin(cautious, tolerance) ? current : replicas };
}

/** Reads the tolerances, which are quantities: 0.2 is stored as `200m`. */
export function toleranceOf(behavior: HorizontalPodAutoscalerBehavior | undefined): Tolerance {
  const fraction = (text: string | undefined) => Number(parseQuantity(text ?? TOLERANCE).nanos) / 1e9;
  return { up: fraction(behavior?.scaleUp?.tolerance), down: fraction(behavior?.scaleDown?.tolerance) };
}
