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
import { dropGatedOfTemplate } from './gated-fields.js';
import type { ScalePaths } from './kind.js';

interface WorkloadSpec {
  readonly selector?: LabelSelector;
  readonly template: PodTemplateSpec;
}

interface Workload extends KubeObject {
  spec: WorkloadSpec;
}

/** Prepares a new or changed object that has `spec.template`. */
export function dropGatedOfWorkload(object: KubeObject, old?: KubeObject): void {
  dropGatedOfTemplate(object.spec.template, old?.spec.template);
}

function isEmptySelector({ matchLabels = {}, matchExpressions = [] }: LabelSelector): boolean {
  return Object.keys(matchLabels).length === 0 && matchExpressions.length === 0;
}

/** Reports that a selector does not match the labels of its template. */
export function notSelected(template: Field<PodTemplateSpec | undefined>): void {
  template.at('metadata').at('labels').invalid('`selector` does not match template `labels`');
}

/**
 * Validates spec.selector, which must match the template's labels. An absent one matches nothing.
 * @param kind its name in the error for an empty selector, which Jobs may have
 * @returns false if the selector cannot be read
 */
export function validateSelector(spec: Field<WorkloadSpec>, kind?: string): boolean {
  const { selector, template } = spec.value;
  const field = spec.at('selector');
  const { errorCount } = spec;
  field.run(validateLabelSelector);
  if (spec.errorCount > errorCount) return false;
  if (!selector && kind !== 'daemonset') field.required();
  if (kind && selector && isEmptySelector(selector)) field.invalid(`empty selector is invalid for ${kind}`);
  if (!matchesLabels(labelSelectorOf(selector), template.metadata.labels)) notSelected(spec.at('template'));
  return true;
}

/** Validates the selector and the template of Deployments and ReplicaSets. */
export function validateReplicaSpec(spec: Field<WorkloadSpec>): void {
  if (validateSelector(spec, 'deployment')) validateAlwaysTemplate(spec.at('template'), 'ReplicaSet');
  else spec.at('selector').invalid('invalid label selector');
}

/** Validates the type of an update strategy. Kubernetes reports an unsupported type for the whole strategy. */
export function validateStrategyType(strategy: Field<{ type?: string }>, types: readonly string[]): void {
  if (!types.includes(strategy.value.type ?? '')) strategy.notSupported(types);
}

/** Validates a template whose pods run without end. */
export function validateAlwaysTemplate(template: Field<PodTemplateSpec>, kind: string): void {
  validatePodTemplate(template);
  validateEndless(template, kind);
}

export function validateEndless(template: Field<PodTemplateSpec>, kind: string): void {
  const spec = template.at('spec');
  spec.at('restartPolicy').oneOf(['Always']);
  if (spec.value.activeDeadlineSeconds === undefined) return;
  spec.at('activeDeadlineSeconds').forbidden(`activeDeadlineSeconds in ${kind} is not Supported`);
}

/** Counts of pods that are among `status.replicas`, by kind. */
const SHARES: Readonly<Record<string, readonly string[]>> = {
  Deployment: ['updatedReplicas', 'readyReplicas', 'availableReplicas'],
  ReplicaSet: ['fullyLabeledReplicas', 'readyReplicas', 'availableReplicas'],
  ReplicationController: ['fullyLabeledReplicas', 'readyReplicas', 'availableReplicas'],
  StatefulSet: ['readyReplicas', 'currentReplicas', 'updatedReplicas', 'availableReplicas'],
};

/** Validates the status of any of these kinds: each of its numbers counts something. */
export function validateWorkloadStatus(object: Field<KubeObject>, old: KubeObject): void {
  const status: Field<Record<string, number | undefined>> = object.with(object.value).at('status');
  const { replicas = 0, readyReplicas = 0, availableReplicas = 0, collisionCount } = status.value;
  status.notNegative(...Object.keys(status.value));
  for (const name of SHARES[object.value.kind ?? ''] ?? []) {
    const count = status.value[name] ?? 0;
    if (count > replicas) status.at(name).invalid('cannot be greater than status.replicas', count);
  }
  if (availableReplicas > readyReplicas) {
    const ready = object.value.kind === 'StatefulSet' ? 'status.readyReplicas' : 'readyReplicas';
    status.at('availableReplicas').invalid(`cannot be greater than ${ready}`, availableReplicas);
  }
  const before = old.status.collisionCount;
  if (before !== undefined && (collisionCount === undefined || collisionCount < before)) {
    status.at('collisionCount').invalid('cannot be decremented', collisionCount ?? 0);
  }
}

/** Paths for /scale of apps/v1 kinds. */
export const SCALE: ScalePaths<Workload> = {
  specReplicas: 'spec.replicas',
  statusReplicas: 'status.replicas',
  selector: ({ spec }) => printLabelSelector(labelSelectorOf(spec.selector)),
};
