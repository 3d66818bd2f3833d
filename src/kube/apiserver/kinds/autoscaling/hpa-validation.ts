/** Validates HorizontalPodAutoscalers in their v2 form. */
import type {
  HorizontalPodAutoscalerSpec,
  HPAScalingRules,
  MetricIdentifier,
  MetricSpec,
  MetricTarget,
} from '../../../api/api-types.js';
import { checkDnsLabel, checkPathSegment } from '../../../api/names.js';
import type { Field } from '../field.js';
import { nanosOf } from '../quantities.js';
import { checkContainerResourceName } from '../resource-names.js';

export function validateHpaSpec(spec: Field<HorizontalPodAutoscalerSpec>): void {
  const { metrics = [], minReplicas, maxReplicas } = spec.value;
  const mayRest = metrics.some(({ type }) => type === 'Object' || type === 'External');
  const least = mayRest ? 0 : 1;
  const max = spec.at('maxReplicas');
  if (minReplicas !== undefined && minReplicas < least) {
    spec.at('minReplicas').invalid(`must be greater than or equal to ${least}`);
  }
  if (maxReplicas < 1) max.invalid('must be greater than 0');
  if (minReplicas !== undefined && maxReplicas < minReplicas) {
    max.invalid('must be greater than or equal to `minReplicas`');
  }
  validateReference(spec.at('scaleTargetRef'));
  for (const metric of spec.at('metrics').items()) validateMetric(metric);
  for (const field of ['scaleUp', 'scaleDown'] as const) {
    const rules = spec.at('behavior').at(field);
    if (rules.value) validateRules(rules.with(rules.value));
  }
}

function validateReference(reference: Field<{ kind: string; name: string } | undefined>): void {
  reference.at('kind').mandatory(checkPathSegment);
  reference.at('name').mandatory(checkPathSegment);
}

/** Field of each metric type. */
export const METRIC_FIELDS = {
  ContainerResource: 'containerResource',
  External: 'external',
  Object: 'object',
  Pods: 'pods',
  Resource: 'resource',
} as const;
export type MetricType = keyof typeof METRIC_FIELDS;

function validateMetric(metric: Field<MetricSpec>): void {
  if (!metric.value.type) return metric.at('type').required('must specify a metric source type');
  metric.at('type').oneOf(Object.keys(METRIC_FIELDS));
  if (!Object.hasOwn(METRIC_FIELDS, metric.value.type)) return;
  const type = metric.value.type as MetricType;
  const own = METRIC_FIELDS[type];
  for (const field of Object.values(METRIC_FIELDS)) {
    if (field === own || !metric.value[field]) continue;
    metric.at(field).forbidden('must populate the given metric source only');
  }
  const source = metric.at(own);
  if (!source.value) return source.required('must populate information for the given metric source');
  if (type === 'Resource') metric.at('resource').at('name').mandatory(undefined, NO_RESOURCE);
  else if (type === 'ContainerResource') {
    const resource = metric.at('containerResource');
    resource.at('name').mandatory(checkContainerResourceName, NO_RESOURCE);
    resource.at('container').mandatory(checkDnsLabel, 'must specify a container');
  } else {
    const named: Field<{ metric: MetricIdentifier } | undefined> = metric.at(METRIC_FIELDS[type]);
    named.at('metric').at('name').mandatory(checkPathSegment, 'must specify a metric name');
  }
  if (type === 'Object') validateReference(metric.at('object').at('describedObject'));
  validateTarget(source.at('target').with(source.value.target), type);
}

const NO_RESOURCE = 'must specify a resource name';
const TARGET_TYPES = ['Utilization', 'Value', 'AverageValue'];

function validateTarget(target: Field<MetricTarget>, metric: MetricType): void {
  const { type, value, averageValue, averageUtilization } = target.value;
  if (!type) target.at('type').required('must specify a metric target type');
  if (!TARGET_TYPES.includes(type)) {
    target.at('type').invalid('must be either Utilization, Value, or AverageValue');
  }
  if (averageUtilization !== undefined && averageUtilization < 1) {
    target.at('averageUtilization').invalid('must be greater than 0');
  }
  for (const field of ['value', 'averageValue'] as const) {
    const amount = target.at(field);
    if (amount.value !== undefined && nanosOf(amount.value) <= 0n) amount.invalid('must be positive');
  }
  const average = target.at('averageValue');
  if (metric === 'Resource' || metric === 'ContainerResource') {
    if (averageUtilization === undefined && averageValue === undefined) {
      const why = 'must set either a target raw value or a target utilization';
      target.at('averageUtilization').required(why);
    } else if (averageUtilization !== undefined && averageValue !== undefined) {
      average.forbidden('may not set both a target raw value and a target utilization');
    }
  } else if (averageValue === undefined) {
    if (metric === 'Pods') average.required('must specify a positive target averageValue');
    else if (value === undefined) average.required('must set either a target value or averageValue');
  }
}

const WINDOW_SECONDS_MAX = 3600;
const PERIOD_SECONDS_MAX = 1800;

function validateRules(rules: Field<HPAScalingRules>): void {
  rules.at('stabilizationWindowSeconds').inRange(0, WINDOW_SECONDS_MAX);
  rules.at('selectPolicy').oneOf(['Disabled', 'Max', 'Min']);
  rules.at('policies').notEmpty('must specify at least one Policy');
  for (const policy of rules.at('policies').items()) {
    policy.at('type').oneOf(['Percent', 'Pods']);
    if (policy.value.value <= 0) policy.at('value').invalid('must be greater than zero');
    const period = policy.at('periodSeconds');
    if (period.value <= 0) period.invalid('must be greater than zero');
    if (period.value > PERIOD_SECONDS_MAX) period.invalid(`must be less than or equal to ${PERIOD_SECONDS_MAX}`);
  }
}
