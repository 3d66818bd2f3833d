/**
 * Conversion of HorizontalPodAutoscalers. autoscaling/v1 has only a CPU target; they are stored as v2. Fields that v1
 * lacks are kept in annotations, so that the conversion loses nothing.
 */
import type {
  AutoscalingV1HorizontalPodAutoscaler,
  HorizontalPodAutoscaler,
  MetricSpec,
  MetricStatus,
} from '../../../api/api-types.js';
import { copyJson } from '../../../api/json-value.js';

export const METRICS = 'autoscaling.alpha.kubernetes.io/metrics';
const CURRENT = 'autoscaling.alpha.kubernetes.io/current-metrics';
const CONDITIONS = 'autoscaling.alpha.kubernetes.io/conditions';
const BEHAVIOR = 'autoscaling.alpha.kubernetes.io/behavior';

export function cpuTarget(percentage: number): MetricSpec {
  const target = { type: 'Utilization', averageUtilization: percentage };
  return { type: 'Resource', resource: { name: 'cpu', target } };
}

function parseAnnotation(text: string | undefined) {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}

function parseList<T>(text: string | undefined): T[] {
  const list = parseAnnotation(text);
  return Array.isArray(list) ? list : [];
}

/** @param v1 not changed */
export function hpaToV2(v1: AutoscalingV1HorizontalPodAutoscaler): HorizontalPodAutoscaler {
  const { metadata, spec, status, ...type } = copyJson(v1);
  const {
    [METRICS]: others,
    [CURRENT]: now,
    [CONDITIONS]: found,
    [BEHAVIOR]: rules,
    ...rest
  } = metadata.annotations ?? {};
  const { targetCPUUtilizationPercentage: target, ...common } = spec;
  const metrics = parseList<MetricSpec>(others);
  if (target !== undefined) metrics.unshift(cpuTarget(target));
  const behavior = parseAnnotation(rules);
  if (Object.keys(rest).length > 0) metadata.annotations = rest;
  else delete metadata.annotations;
  const v2 = {
    ...type,
    apiVersion: 'autoscaling/v2',
    metadata,
    spec: { ...common, ...(metrics.length > 0 && { metrics }), ...(behavior && { behavior }) },
  } as HorizontalPodAutoscaler;
  if (status) {
    const { currentCPUUtilizationPercentage: current, ...known } = status;
    const currentMetrics = parseList<MetricStatus>(now);
    if (current !== undefined) {
      const resource = { name: 'cpu', current: { averageUtilization: current } };
      currentMetrics.unshift({ type: 'Resource', resource });
    }
    const conditions = parseAnnotation(found);
    v2.status = { ...known, ...(currentMetrics.length > 0 && { currentMetrics }), ...(conditions && { conditions }) };
  }
  return v2;
}

/** @param v2 not changed */
export function hpaToV1(v2: HorizontalPodAutoscaler): AutoscalingV1HorizontalPodAutoscaler {
  const { metadata, spec, status, ...type } = copyJson(v2);
  const { metrics = [], behavior, ...common } = spec;
  const annotations: Record<string, string> = { ...metadata.annotations };
  const isCpu = ({ type, resource }: MetricSpec) =>
    type === 'Resource' && resource?.name === 'cpu' && resource.target.type === 'Utilization';
  const target = metrics.find(isCpu)?.resource?.target.averageUtilization;
  const others = metrics.filter((metric) => metric !== metrics.find(isCpu));
  if (others.length > 0) annotations[METRICS] = JSON.stringify(others);
  if (behavior) annotations[BEHAVIOR] = JSON.stringify(behavior);
  const v1 = {
    ...type,
    apiVersion: 'autoscaling/v1',
    metadata,
    spec: { ...common, ...(target !== undefined && { targetCPUUtilizationPercentage: target }) },
  } as AutoscalingV1HorizontalPodAutoscaler;
  if (status) {
    const { currentMetrics = [], conditions = [], currentReplicas = 0, ...known } = status;
    const isNow = ({ resource }: MetricStatus) =>
      resource?.name === 'cpu' && resource.current.averageUtilization !== undefined;
    const current = currentMetrics.find(isNow)?.resource?.current.averageUtilization;
    const rest = currentMetrics.filter((metric) => metric !== currentMetrics.find(isNow));
    v1.status = {
      ...known,
      currentReplicas,
      ...(current !== undefined && { currentCPUUtilizationPercentage: current }),
    };
    if (rest.length > 0) annotations[CURRENT] = JSON.stringify(rest);
    if (conditions.length > 0) annotations[CONDITIONS] = JSON.stringify(conditions);
  }
  if (Object.keys(annotations).length > 0) metadata.annotations = annotations;
  return v1;
}
