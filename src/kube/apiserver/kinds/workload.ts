/** Rules common to controllers of pods (Deployment, ReplicaSet, DaemonSet, StatefulSet, ...). */
import type { LabelSelector, PodTemplateSpec } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import {
  labelSelectorOf,
  matchesLabels,
  printLabelSelector,
  validateLabelSelector,
} from '../../api/selectors/label-selector.js';
import { validatePodTemplate } from './core/pod/pod-validation.js';
import type { Field } from './field.js';
import type { ScalePaths } from './kind.js';

interface WorkloadSpec {
  readonly selector: LabelSelector;
  readonly template: PodTemplateSpec;
}

interface Workload extends KubeObject {
  spec: WorkloadSpec;
}

function isEmptySelector({ matchLabels = {}, matchExpressions = [] }: LabelSelector): boolean {
  return Object.keys(matchLabels).length === 0 && matchExpressions.length === 0;
}

/** Reports that a selector does not match the labels of its template. */
export function notSelected(template: Field<PodTemplateSpec | undefined>): void {
  template.at('metadata').at('labels').invalid('`selector` does not match template `labels`');
}

/** Validates spec.selector of apps/v1: required, not empty, and matching the template's labels. */
export function validateSelectorAndTemplate(spec: Field<WorkloadSpec>, kind: string): void {
  const { selector, template } = spec.value;
  const field = spec.at('selector');
  const { errorCount } = spec;
  if (!selector) {
    field.required();
    notSelected(spec.at('template'));
  } else {
    field.run(validateLabelSelector);
    // An invalid selector matches nothing, so the template is not checked.
    if (spec.errorCount > errorCount) return field.invalid('invalid label selector');
    if (isEmptySelector(selector)) field.invalid(`empty selector is invalid for ${kind}`);
    else if (!matchesLabels(labelSelectorOf(selector), template.metadata.labels)) notSelected(spec.at('template'));
  }
  validateAlwaysTemplate(spec.at('template'));
}

/** Same for DaemonSets, for which Kubernetes reports a missing selector as a mismatch with the template. */
export function validateDaemonSelectorAndTemplate(spec: Field<WorkloadSpec>): void {
  const { selector, template } = spec.value;
  const { errorCount } = spec;
  spec.at('selector').run(validateLabelSelector);
  if (spec.errorCount === errorCount && !matchesLabels(labelSelectorOf(selector), template.metadata.labels)) {
    notSelected(spec.at('template'));
  }
  if (selector && isEmptySelector(selector)) {
    spec.at('selector').invalid('empty selector is invalid for daemonset');
  }
  validateAlwaysTemplate(spec.at('template'));
}

/** Validates the type of an update strategy. Kubernetes reports an unsupported type for the whole strategy. */
export function validateStrategyType(strategy: Field<{ type?: string }>, types: readonly string[]): void {
  const { type } = strategy.value;
  if (!type) strategy.at('type').required();
  else if (!types.includes(type)) strategy.notSupported(types);
}

/** Validates a template whose pods must have restartPolicy Always. */
export function validateAlwaysTemplate(template: Field<PodTemplateSpec>): void {
  validatePodTemplate(template);
  const spec = template.at('spec');
  spec.at('restartPolicy').oneOf(['Always']);
  if (spec.value.activeDeadlineSeconds === undefined) return;
  spec.at('activeDeadlineSeconds').forbidden('activeDeadlineSeconds in this workload is not Supported');
}

/** Paths for /scale of apps/v1 kinds. */
export const SCALE: ScalePaths<Workload> = {
  specReplicas: 'spec.replicas',
  statusReplicas: 'status.replicas',
  selector: ({ spec }) => printLabelSelector(labelSelectorOf(spec.selector)),
};
