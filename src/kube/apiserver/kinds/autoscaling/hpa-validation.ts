/** Validates HorizontalPodAutoscalers in their v2 form. */

import { getOwn } from '../../../../base/util/objects/own.js';
import type {
  CrossVersionObjectReference,
  HorizontalPodAutoscalerSpec,
  HPAScalingRules,
  MetricIdentifier,
  MetricSpec,
  MetricTarget,
} from '../../../api/api-types.js';
import { checkDnsLabel, checkPathSegment } from '../../../api/names.js';
import type { Field } from '../field.js';
import type { Rule, Rules } from '../field-rules.js';
import { all, each, ifSet, mandatory, oneOf, optional, struct } from '../field-rules.js';
import { nanosOf, validateNotNegative } from '../quantities.js';
import { checkContainerResourceName } from '../resource-names.js';

/** Field of each metric type. */
export const METRIC_FIELDS = {
  ContainerResource: 'containerResource',
  External: 'external',
  Object: 'object',
  Pods: 'pods',
  Resource: 'resource',
} as const;
export type MetricType = keyof typeof METRIC_FIELDS;

const WINDOW_SECONDS_MAX = 3600;
const PERIOD_SECONDS_MAX = 1800;
const NO_RESOURCE = 'must specify a resource name';

function bound(isRight: (value: number) => boolean, why: string): Rule<number | undefined> {
  return ifSet((number) => (isRight(number.value) ? undefined : number.invalid(why)));
}
const atMost = (most: number) => bound((value) => value <= most, `must be less than or equal to ${most}`);
const positive = (zero: '0' | 'zero') => bound((value) => value > 0, `must be greater than ${zero}`);
const POSITIVE_AMOUNT = optional((amount) => (nanosOf(amount) > 0n ? [] : ['must be positive']));

const REFERENCE = struct<CrossVersionObjectReference>({
  kind: mandatory(checkPathSegment),
  name: mandatory(checkPathSegment),
  apiVersion: optional((text) => (text.split('/').length > 2 ? [`unexpected GroupVersion string: ${text}`] : [])),
});
const METRIC = struct<MetricIdentifier>({ name: mandatory(checkPathSegment, 'must specify a metric name') });

type Amount = 'value' | 'averageValue' | 'averageUtilization';
/** A field at which an error is reported, and its text. */
type Refusal = readonly [Amount, string];

/** Makes the rule of a target that needs one of some amounts. @param both absent if it may have them all */
function target(amounts: readonly Amount[], none: Refusal, both?: Refusal): Rule<MetricTarget> {
  const rules: Rules<MetricTarget> = {
    type(type) {
      type.mandatory(undefined, 'must specify a metric target type');
      if (['Utilization', 'Value', 'AverageValue'].includes(type.value)) return;
      type.invalid('must be either Utilization, Value, or AverageValue');
    },
    value: POSITIVE_AMOUNT,
    averageValue: POSITIVE_AMOUNT,
    averageUtilization: positive('0'),
  };
  return struct(rules, (field) => {
    const given = amounts.filter((name) => field.value[name] !== undefined).length;
    if (given === 0) field.at(none[0]).required(none[1]);
    if (given > 1 && both) field.at(both[0]).forbidden(both[1]);
  });
}

const RESOURCE_TARGET = target(
  ['averageUtilization', 'averageValue'],
  ['averageUtilization', 'must set either a target raw value or a target utilization'],
  ['averageValue', 'may not set both a target raw value and a target utilization'],
);

/** In the order in which Kubernetes looks for the source. It validates only the first. */
const SOURCES: Rules<MetricSpec> = {
  object: struct({
    describedObject: REFERENCE,
    metric: METRIC,
    target: target(['value', 'averageValue'], ['averageValue', 'must set either a target value or averageValue']),
  }),
  external: struct({
    metric: METRIC,
    target: target(
      ['value', 'averageValue'],
      ['averageValue', 'must set either a target value for metric or a per-pod target'],
      ['value', 'may not set both a target value for metric and a per-pod target'],
    ),
  }),
  pods: struct({
    metric: METRIC,
    target: target(['averageValue'], ['averageValue', 'must specify a positive target averageValue']),
  }),
  resource: struct({ name: mandatory(undefined, NO_RESOURCE), target: RESOURCE_TARGET }),
  containerResource: struct({
    name: mandatory(checkContainerResourceName, NO_RESOURCE),
    container: mandatory(checkDnsLabel, 'must specify a container'),
    target: RESOURCE_TARGET,
  }),
};

function validateMetric(metric: Field<MetricSpec>): void {
  const own = getOwn(METRIC_FIELDS, metric.value.type);
  const given = (Object.keys(SOURCES) as (keyof MetricSpec)[]).filter((name) => metric.value[name]);
  metric.at('type').mandatory(undefined, 'must specify a metric source type');
  metric.at('type').oneOf(Object.keys(METRIC_FIELDS));
  if (given[0]) (SOURCES[given[0]] as Rule<unknown>)(metric.at(given[0]));
  if (own && !metric.value[own]) metric.at(own).required('must populate information for the given metric source');
  for (const name of given.length > 1 ? given : []) {
    if (name !== own) metric.at(name).forbidden('must populate the given metric source only');
  }
}

const SCALING = struct<HPAScalingRules>(
  {
    stabilizationWindowSeconds: all(
      bound((seconds) => seconds >= 0, 'must be greater than or equal to zero'),
      atMost(WINDOW_SECONDS_MAX),
    ),
    tolerance: validateNotNegative,
    selectPolicy: oneOf('Disabled', 'Max', 'Min'),
    policies: each(
      struct({
        type: oneOf('Percent', 'Pods'),
        value: positive('zero'),
        periodSeconds: all(positive('zero'), atMost(PERIOD_SECONDS_MAX)),
      }),
    ),
  },
  (rules) => rules.at('policies').notEmpty('must specify at least one Policy'),
);

export const validateHpaSpec = struct<HorizontalPodAutoscalerSpec>(
  {
    minReplicas: bound((count) => count >= 0, 'must be greater than or equal to 0'),
    maxReplicas: (count) => (count.value ? positive('0')(count) : count.required('must be set and greater than 0')),
    scaleTargetRef: REFERENCE,
    metrics: each(validateMetric),
    behavior: struct({ scaleUp: SCALING, scaleDown: SCALING }),
  },
  (spec) => {
    const { metrics = [], minReplicas, maxReplicas, scaleTargetRef } = spec.value;
    const { apiVersion = '', kind } = scaleTargetRef;
    if (maxReplicas < minReplicas!) spec.at('maxReplicas').invalid('must be greater than or equal to `minReplicas`');
    if (kind !== 'ReplicationController' && /^\/?[^/]*$/.test(apiVersion)) {
      spec.at('scaleTargetRef').at('apiVersion').invalid('apiVersion must specify API group', apiVersion);
    }
    if (minReplicas === 0 && !metrics.some(({ type }) => type === 'Object' || type === 'External')) {
      const why = 'must specify at least one Object or External metric to support scaling to zero replicas';
      spec.at('metrics').forbidden(why);
    }
  },
);
