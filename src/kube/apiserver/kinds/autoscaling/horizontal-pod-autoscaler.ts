import type {
  AutoscalingV1HorizontalPodAutoscaler,
  HorizontalPodAutoscaler,
  HorizontalPodAutoscalerBehavior,
  MetricSpec,
  MetricStatus,
  MetricTarget,
  MetricValueStatus,
} from '../../../api/api-types.js';
import { AGE, NAME, NONE, text, UNKNOWN } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { errorsOf } from '../field.js';
import {
  cpuTarget,
  hpaToV1,
  hpaToV2,
  SPEC_ANNOTATIONS,
  STATUS_ANNOTATIONS,
  takeAnnotations,
} from './hpa-conversion.js';
import type { MetricType } from './hpa-validation.js';
import { METRIC_FIELDS, validateHpaSpec } from './hpa-validation.js';

const CPU_PERCENT = 80;
const SHOWN_METRICS = 2;

/** Sets the defaults of given scaling rules. Without any, the controller uses its own. */
function setRulesDefaults(behavior: HorizontalPodAutoscalerBehavior): void {
  const up = (behavior.scaleUp ??= {});
  up.stabilizationWindowSeconds ??= 0;
  up.selectPolicy ??= 'Max';
  up.policies ??= [
    { type: 'Pods', value: 4, periodSeconds: 15 },
    { type: 'Percent', value: 100, periodSeconds: 15 },
  ];
  const down = (behavior.scaleDown ??= {});
  down.selectPolicy ??= 'Max';
  down.policies ??= [{ type: 'Percent', value: 100, periodSeconds: 15 }];
}

/** `cpu: 12%/50%` */
function metricText(metric: MetricSpec, status: MetricStatus | undefined): string {
  const field = METRIC_FIELDS[metric.type as MetricType];
  const target: Partial<MetricTarget> = metric[field]?.target ?? {};
  const now: MetricValueStatus = status?.[field]?.current ?? {};
  const resource = metric.resource ?? metric.containerResource;
  const name = resource === undefined ? '' : `${resource.name}: `;
  if (target.averageUtilization !== undefined) {
    const percent = now.averageUtilization === undefined ? UNKNOWN : `${now.averageUtilization}%`;
    return `${name}${percent}/${target.averageUtilization}%`;
  }
  if (target.averageValue !== undefined) {
    const suffix = resource === undefined && metric.type !== 'Pods' ? ' (avg)' : '';
    return `${name}${now.averageValue ?? UNKNOWN}/${target.averageValue}${suffix}`;
  }
  return `${name}${now.value ?? UNKNOWN}/${target.value ?? '<auto>'}`;
}

function targetsText({ spec: { metrics = [] }, status: { currentMetrics = [] } }: HorizontalPodAutoscaler): string {
  const shown = metrics.slice(0, SHOWN_METRICS).map((metric, i) => metricText(metric, currentMetrics[i]));
  const more = metrics.length - shown.length;
  return `${shown.join(', ') || NONE}${more > 0 ? ` + ${more} more...` : ''}`;
}

function validateStatus(object: Field<HorizontalPodAutoscaler | AutoscalingV1HorizontalPodAutoscaler>): void {
  object.at('status').notNegative('currentReplicas', 'desiredReplicas');
  const { status } = object.value;
  const conditions = object.at('status').below('conditions', 'conditions' in status ? status.conditions : []);
  for (const condition of conditions.items()) condition.notNegative('observedGeneration');
}

/** An autoscaler without metrics watches the CPU. */
function fillCpuTarget(object: AutoscalingV1HorizontalPodAutoscaler): void {
  if (!hpaToV2(object).spec.metrics) object.spec.targetCPUUtilizationPercentage = CPU_PERCENT;
}

const common = {
  group: 'autoscaling',
  kind: 'HorizontalPodAutoscaler',
  shortNames: ['hpa'],
  categories: ['all'],
  hasGeneration: true,
};

export const hpaKind = defineKind<HorizontalPodAutoscaler>({
  ...common,
  version: 'v2',
  setDefaults(object) {
    const { spec } = object;
    takeAnnotations(object, [...SPEC_ANNOTATIONS, ...STATUS_ANNOTATIONS]);
    if (!spec.metrics?.length) spec.metrics = [cpuTarget(CPU_PERCENT)];
    if (spec.behavior) setRulesDefaults(spec.behavior);
  },
  validate: (object) => validateHpaSpec(object.at('spec')),
  validateStatusUpdate: validateStatus,
  columns: [
    NAME,
    text('Reference', 'What it scales.', ({ spec }) => `${spec.scaleTargetRef.kind}/${spec.scaleTargetRef.name}`),
    text('Targets', 'Metrics as they are and as they should be.', targetsText),
    text('MinPods', 'Never fewer pods.', ({ spec }) => String(spec.minReplicas)),
    text('MaxPods', 'Never more pods.', ({ spec }) => String(spec.maxReplicas)),
    text('Replicas', 'Pods that there are.', ({ status }) => String(status.currentReplicas ?? 0)),
    AGE,
  ],
});

/** autoscaling/v1 of the same objects, with only a CPU target. */
export const hpaV1Kind = defineKind<AutoscalingV1HorizontalPodAutoscaler>({
  ...common,
  storedApiVersion: 'autoscaling/v2',
  toStored: hpaToV2,
  fromStored: hpaToV1,
  setDefaults(object) {
    // Not for a stored one: a write of its status may lack the annotation with the other metrics.
    if (object.metadata.resourceVersion === undefined) fillCpuTarget(object);
  },
  // Annotations hold parts of the spec and of the status, and each path may write only its own.
  prepareForCreate(object) {
    takeAnnotations(object, STATUS_ANNOTATIONS);
    fillCpuTarget(object);
  },
  prepareForUpdate(object, old) {
    takeAnnotations(object, STATUS_ANNOTATIONS, old);
    fillCpuTarget(object);
  },
  prepareForStatusUpdate: (object, old) => takeAnnotations(object, SPEC_ANNOTATIONS, old),
  validateStatusUpdate: validateStatus,
  validate: (object) => object.run((v1) => errorsOf(hpaToV2(v1), (v2) => validateHpaSpec(v2.at('spec')))),
  columns: hpaKind.columns!,
  cells: (object, now) => hpaKind.cells!(hpaToV2(object), now),
});
