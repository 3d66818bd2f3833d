/**
 * Conversion of HorizontalPodAutoscalers. autoscaling/v1 has only a CPU target; they are stored as v2. Fields that v1
 * lacks are kept in annotations, in the shapes of the early beta versions, so that the conversion loses nothing.
 */
import type {
  AutoscalingV1HorizontalPodAutoscaler,
  HorizontalPodAutoscaler,
  MetricSpec,
  MetricStatus,
} from '../../../api/api-types.js';
import { copyJson, isJsonObject } from '../../../api/json-value.js';
import type { KubeObject, Loose } from '../../../api/object.js';
import { complete } from '../../../api/schema/complete.js';
import { conform } from '../../../api/schema/conform.js';
import { schemaOf } from '../../../api/types/index.js';

const METRICS = 'autoscaling.alpha.kubernetes.io/metrics';
const BEHAVIOR = 'autoscaling.alpha.kubernetes.io/behavior';
const CURRENT = 'autoscaling.alpha.kubernetes.io/current-metrics';
const CONDITIONS = 'autoscaling.alpha.kubernetes.io/conditions';
export const SPEC_ANNOTATIONS = [METRICS, BEHAVIOR];
export const STATUS_ANNOTATIONS = [CURRENT, CONDITIONS];

type Part = 'target' | 'current';

/**
 * By source of a metric, its fields in annotations and their paths in v2. `%` stands for `target` in the spec and for
 * `current` in the status.
 */
const SOURCES: Readonly<Record<string, string>> = {
  object:
    'target=describedObject metricName=metric.name %Value=%.value selector=metric.selector averageValue=%.averageValue',
  pods: 'metricName=metric.name %AverageValue=%.averageValue selector=metric.selector',
  resource: 'name=name %AverageUtilization=%.averageUtilization %AverageValue=%.averageValue',
  containerResource:
    'name=name %AverageUtilization=%.averageUtilization %AverageValue=%.averageValue container=container',
  external: 'metricName=metric.name metricSelector=metric.selector %Value=%.value %AverageValue=%.averageValue',
};
/** Quantities that annotations have even if they are zero. */
const ALWAYS = [
  ...['object.targetValue', 'pods.targetAverageValue', 'object.currentValue', 'external.currentValue'],
  ...['pods.currentAverageValue', 'resource.currentAverageValue', 'containerResource.currentAverageValue'],
];

/** Converts each source of a metric. @param convert gets the fields of the source, as names and paths */
function mapSources(metric: Loose, part: Part, convert: (source: Loose, fields: string[][], name: string) => Loose) {
  const result: Loose = { type: metric.type };
  for (const [name, fields] of Object.entries(SOURCES)) {
    const pairs = fields.replaceAll('%', part).split(' ');
    if (metric[name])
      result[name] = convert(
        metric[name],
        pairs.map((pair) => pair.split(/[=.]/)),
        name,
      );
  }
  return result;
}

function flatMetric(metric: MetricSpec | MetricStatus, part: Part): Loose {
  return mapSources(metric, part, (source, fields, name) => {
    const flat: Loose = {};
    for (const [field = '', ...path] of fields) {
      const isAlways = ALWAYS.includes(`${name}.${field}`);
      flat[field] = path.reduce((holder, step) => holder?.[step], source) ?? (isAlways ? '0' : undefined);
    }
    return flat;
  });
}

function nestedMetric(metric: Loose, part: Part): Loose {
  return mapSources(metric, part, (flat, fields, name) => {
    const source: Loose = {};
    for (const [field = '', outer = '', inner] of fields) {
      if (flat[field] != null) source[outer] = inner ? { ...source[outer], [inner]: flat[field] } : flat[field];
    }
    const target = source.target;
    if (!target) return source;
    // An object's plain value is always written, so there it is the average that tells the type.
    const isValue = name === 'object' ? target.averageValue === undefined : target.value !== undefined;
    if (name === 'object' && !isValue && target.value === '0') delete target.value;
    target.type = target.averageUtilization !== undefined ? 'Utilization' : isValue ? 'Value' : 'AverageValue';
    return source;
  });
}

/** The annotation of the behavior has the names of Go's fields, which begin with a capital. */
function renamed(value: Loose, rename: (letter: string) => string): Loose {
  if (Array.isArray(value)) return value.map((item) => renamed(item, rename));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name.replace(/^./, rename), renamed(item, rename)]),
  );
}

function behaviorText({ scaleUp, scaleDown }: NonNullable<HorizontalPodAutoscaler['spec']['behavior']>): string {
  const unset = { stabilizationWindowSeconds: null, selectPolicy: null, policies: null, tolerance: null };
  const [up, down] = [scaleUp, scaleDown].map((rules) => (rules ? { ...unset, ...rules } : null));
  return JSON.stringify(renamed({ scaleUp: up, scaleDown: down }, (letter) => letter.toUpperCase()));
}

/** Reads an annotation as a value of a v2 type, or as a list of them. Kubernetes ignores one that is neither. */
function parse(text: string | undefined, type: string, convert: (value: Loose) => Loose = (value) => value): Loose {
  const schema = schemaOf(`autoscaling.v2/${type}`);
  const typed = (value: Loose) => {
    const result = conform(schema, convert(value)).value as Loose;
    complete(schema, result);
    return result;
  };
  try {
    if (text === undefined) return undefined;
    return type.endsWith('Behavior') ? typed(JSON.parse(text)) : JSON.parse(text).map(typed);
  } catch {
    return undefined;
  }
}

export function cpuTarget(percentage: number): MetricSpec {
  const target = { type: 'Utilization', averageUtilization: percentage };
  return { type: 'Resource', resource: { name: 'cpu', target } };
}

/** Gives an object these annotations of another one, or removes them. */
export function takeAnnotations({ metadata }: KubeObject, names: readonly string[], from?: KubeObject): void {
  const annotations = { ...metadata.annotations };
  for (const name of names) {
    const value = from?.metadata.annotations?.[name];
    if (value === undefined) delete annotations[name];
    else annotations[name] = value;
  }
  if (Object.keys(annotations).length > 0) metadata.annotations = annotations;
  else delete metadata.annotations;
}

/** @param v1 not changed */
export function hpaToV2(v1: AutoscalingV1HorizontalPodAutoscaler): HorizontalPodAutoscaler {
  const { metadata, spec, status, ...type } = copyJson(v1);
  const annotations = metadata.annotations ?? {};
  const { targetCPUUtilizationPercentage: target, ...common } = spec;
  const metrics: MetricSpec[] = parse(annotations[METRICS], 'MetricSpec', (one) => nestedMetric(one, 'target')) ?? [];
  if (target !== undefined) metrics.push(cpuTarget(target));
  const behavior = parse(annotations[BEHAVIOR], 'HorizontalPodAutoscalerBehavior', (value) =>
    renamed(value, (letter) => letter.toLowerCase()),
  );
  const v2 = {
    ...type,
    apiVersion: 'autoscaling/v2',
    metadata,
    spec: {
      ...common,
      ...(metrics.length > 0 && { metrics }),
      ...((behavior?.scaleUp || behavior?.scaleDown) && { behavior }),
    },
  } as HorizontalPodAutoscaler;
  takeAnnotations(v2, [...SPEC_ANNOTATIONS, ...STATUS_ANNOTATIONS]);
  if (!status) return v2;
  const { currentCPUUtilizationPercentage: averageUtilization, currentReplicas, ...known } = status;
  const cpu = { type: 'Resource', resource: { name: 'cpu', current: { averageUtilization } } };
  const currentMetrics =
    parse(annotations[CURRENT], 'MetricStatus', (one) => nestedMetric(one, 'current')) ??
    (averageUtilization === undefined ? [] : [cpu]);
  const conditions = parse(annotations[CONDITIONS], 'HorizontalPodAutoscalerCondition');
  v2.status = {
    ...known,
    ...(currentReplicas !== 0 && { currentReplicas }),
    ...(currentMetrics.length > 0 && { currentMetrics }),
    ...(conditions?.length > 0 && { conditions }),
  };
  return v2;
}

/** @param v2 not changed */
export function hpaToV1(v2: HorizontalPodAutoscaler): AutoscalingV1HorizontalPodAutoscaler {
  const { metadata, spec, status, ...type } = copyJson(v2);
  const { metrics = [], behavior, ...common } = spec;
  const annotations: Record<string, string> = { ...metadata.annotations };
  const isCpu = ({ resource }: MetricSpec) =>
    resource?.name === 'cpu' && resource.target.averageUtilization !== undefined;
  const target = metrics.find(isCpu)?.resource?.target.averageUtilization;
  const others = metrics.filter((metric) => !isCpu(metric)).map((metric) => flatMetric(metric, 'target'));
  if (others.length > 0) annotations[METRICS] = JSON.stringify(others);
  if (behavior) annotations[BEHAVIOR] = behaviorText(behavior);
  const v1 = {
    ...type,
    apiVersion: 'autoscaling/v1',
    metadata,
    spec: { ...common, ...(target !== undefined && { targetCPUUtilizationPercentage: target }) },
  } as AutoscalingV1HorizontalPodAutoscaler;
  if (status) {
    const { currentMetrics, conditions, currentReplicas = 0, ...known } = status;
    const isNow = ({ resource }: MetricStatus) =>
      resource?.name === 'cpu' && resource.current.averageUtilization !== undefined;
    const current = currentMetrics?.find(isNow)?.resource?.current.averageUtilization;
    v1.status = {
      ...known,
      currentReplicas,
      ...(current !== undefined && { currentCPUUtilizationPercentage: current }),
    };
    if (currentMetrics?.length) {
      annotations[CURRENT] = JSON.stringify(currentMetrics.map((metric) => flatMetric(metric, 'current')));
    }
    if (conditions?.length) annotations[CONDITIONS] = JSON.stringify(conditions);
  }
  if (Object.keys(annotations).length > 0) metadata.annotations = annotations;
  return v1;
}
