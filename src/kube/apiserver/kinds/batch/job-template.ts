/** Defaults and validation of a Job's spec, also in the template of a CronJob. */
import type {
  JobSpec,
  PodFailurePolicyOnExitCodesRequirement,
  PodFailurePolicyRule,
  SuccessPolicyRule,
} from '../../../api/api-types.js';
import { checkDnsSubdomain, checkQualifiedName } from '../../../api/names.js';
import type { KubeObject } from '../../../api/object.js';
import { setTemplateDefaults } from '../core/pod/pod-defaults.js';
import { validatePodTemplate } from '../core/pod/pod-validation.js';
import { nameWarnings, templateWarnings } from '../core/pod/pod-warnings.js';
import type { Field } from '../field.js';
import { readIndexes } from './job-indexes.js';

const BACKOFF_LIMIT = 6;
const BACKOFF_LIMIT_PER_INDEX = 2147483647;
const INDEXES_MAX = 100_000;
/** Limit of parallel and of failed indexes in a Job that has more than INDEXES_MAX, whose lists must fit its status. */
const SCATTERED_MAX = 10_000;
const RULES_MAX = 20;
const MANAGER_BYTES_MAX = 63;
const INDEX_LIST_BYTES_MAX = 64 * 1024;

export function setJobSpecDefaults(spec: JobSpec): void {
  if (spec.completions === undefined && spec.parallelism === undefined) spec.completions = 1;
  spec.parallelism ??= 1;
  spec.backoffLimit ??= spec.backoffLimitPerIndex === undefined ? BACKOFF_LIMIT : BACKOFF_LIMIT_PER_INDEX;
  spec.completionMode ??= 'NonIndexed';
  spec.suspend ??= false;
  spec.podReplacementPolicy ??= spec.podFailurePolicy ? 'Failed' : 'TerminatingOrFailed';
  setTemplateDefaults(spec.template);
}

export function validateJobSpec(spec: Field<JobSpec>): void {
  const { podFailurePolicy, managedBy } = spec.value;
  spec.notNegative(
    'parallelism',
    'completions',
    'activeDeadlineSeconds',
    'backoffLimit',
    'ttlSecondsAfterFinished',
    'backoffLimitPerIndex',
    'maxFailedIndexes',
  );
  validateIndexes(spec);
  spec.at('podReplacementPolicy').oneOf(podFailurePolicy ? ['Failed'] : ['Failed', 'TerminatingOrFailed']);
  if (managedBy !== undefined) spec.at('managedBy').mandatory(checkManager);
  if (Buffer.byteLength(managedBy ?? '') > MANAGER_BYTES_MAX) spec.at('managedBy').tooLong(MANAGER_BYTES_MAX);
  const rules = spec.at('podFailurePolicy').at('rules');
  const { containers, initContainers = [] } = spec.value.template.spec;
  const names = new Set([...(containers ?? []), ...initContainers].map(({ name }) => name));
  rules.atMost(RULES_MAX);
  for (const rule of rules.items()) validateFailureRule(rule, spec.value, names);
  validateSuccessPolicy(spec);
  validatePodTemplate(spec.at('template'));
  const policy = spec.at('template').at('spec').at('restartPolicy');
  const { value } = policy;
  if (value === 'OnFailure' || value === 'Never') {
    if (podFailurePolicy && value === 'OnFailure') {
      policy.invalid('only "Never" is supported when podFailurePolicy is specified');
    }
    // Always is the default of pods, so the author probably set nothing: report it as missing.
  } else if (value === 'Always') policy.required('valid values: "OnFailure", "Never"');
  else policy.notSupported(['OnFailure', 'Never']);
}

/** @param path path of the Job's spec in the object */
export function jobWarnings(object: KubeObject, old: KubeObject | null, spec: JobSpec, path: string): string[] {
  const { completionMode, completions = 0, parallelism = 0 } = spec;
  const isLarge = completionMode === 'Indexed' && completions > INDEXES_MAX && parallelism > SCATTERED_MAX;
  const why =
    'In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than 10^4, Kubernetes might not be able to track completedIndexes when a big number of indexes fail';
  return [
    ...nameWarnings(object, old),
    ...(isLarge && old?.metadata.generation !== object.metadata.generation ? [`${path}: ${why}`] : []),
    ...templateWarnings(object, old, spec.template, `${path}.template`),
  ];
}

const URL_PATH = /^[A-Za-z0-9/\-._~%!$&'()*+,;=:]+$/;

function checkManager(name: string): string[] {
  const slash = name.indexOf('/');
  if (slash < 1 || slash === name.length - 1) return ['must be a domain-prefixed path (such as "acme.io/foo")'];
  const path = URL_PATH.test(name.slice(slash + 1))
    ? []
    : [`Invalid path (regex used for validation is '${URL_PATH.source}')`];
  return [...checkDnsSubdomain(name.slice(0, slash)), ...path];
}

function validateIndexes(spec: Field<JobSpec>): void {
  const { completionMode = 'NonIndexed', completions, backoffLimitPerIndex, maxFailedIndexes } = spec.value;
  spec.at('completionMode').oneOf(['NonIndexed', 'Indexed']);
  if (maxFailedIndexes !== undefined && backoffLimitPerIndex === undefined) {
    spec.at('backoffLimitPerIndex').required('when maxFailedIndexes is specified');
  }
  if (completionMode !== 'Indexed') {
    const counts = completionMode === 'NonIndexed' ? (['backoffLimitPerIndex', 'maxFailedIndexes'] as const) : [];
    for (const name of [...counts, 'successPolicy'] as const) {
      if (spec.value[name] !== undefined) spec.at(name).invalid('requires indexed completion mode');
    }
    return;
  }
  const limit = (name: 'parallelism' | 'maxFailedIndexes', most: number | undefined, text = String(most)) => {
    if (spec.value[name]! > most!) spec.at(name).invalid(`must be less than or equal to ${text}`);
  };
  if (completions === undefined) spec.at('completions').required('when completion mode is Indexed');
  limit('parallelism', INDEXES_MAX, `${INDEXES_MAX} when completion mode is Indexed`);
  limit('maxFailedIndexes', completions, 'completions');
  limit('maxFailedIndexes', INDEXES_MAX);
  if ((completions ?? 0) <= INDEXES_MAX || backoffLimitPerIndex === undefined) return;
  if (maxFailedIndexes === undefined) {
    spec.at('maxFailedIndexes').required(`must be specified when completions is above ${INDEXES_MAX}`);
  }
  const text = `${SCATTERED_MAX} when completions are above ${INDEXES_MAX} and used with backoff limit per index`;
  limit('parallelism', SCATTERED_MAX, text);
  limit('maxFailedIndexes', SCATTERED_MAX, text);
}

const ACTIONS = ['Count', 'FailIndex', 'FailJob', 'Ignore'];

/** Requires a value from a list, and reports the list if it is absent. */
function validateChoice(choice: Field<string>, values: readonly string[]): void {
  if (choice.value) choice.oneOf(values);
  else choice.required(`valid values: [${values.map((v) => JSON.stringify(v)).join(' ')}]`);
}

function validateFailureRule(
  rule: Field<PodFailurePolicyRule>,
  { backoffLimitPerIndex }: JobSpec,
  containers: ReadonlySet<string>,
): void {
  const { action, onExitCodes, onPodConditions = [] } = rule.value;
  validateChoice(rule.at('action'), ACTIONS);
  if (action === 'FailIndex' && backoffLimitPerIndex === undefined) {
    rule.at('action').invalid('requires the backoffLimitPerIndex to be set');
  }
  if (Boolean(onExitCodes) === onPodConditions.length > 0) {
    const word = onExitCodes ? 'both OnExitCodes and OnPodConditions is not supported' : ONE_REQUIRED;
    rule.invalidAsIs(`specifying ${word}`);
  }
  if (onExitCodes) validateExitCodes(rule.at('onExitCodes').with(onExitCodes), containers);
  rule.at('onPodConditions').atMost(RULES_MAX);
  for (const pattern of rule.at('onPodConditions').items()) {
    pattern.at('type').matches(checkQualifiedName);
    validateChoice(pattern.at('status'), ['False', 'True', 'Unknown']);
  }
}

const ONE_REQUIRED = 'one of OnExitCodes and OnPodConditions is required';
const EXIT_CODES_MAX = 255;

function validateExitCodes(
  codes: Field<PodFailurePolicyOnExitCodesRequirement>,
  containers: ReadonlySet<string>,
): void {
  const { operator, containerName } = codes.value;
  validateChoice(codes.at('operator'), ['In', 'NotIn']);
  if (containerName !== undefined && !containers.has(containerName)) {
    const why = 'must be one of the container or initContainer names in the pod template';
    codes.at('containerName').invalid(why);
  }
  const values = codes.at('values');
  const numbers = values.value ?? [];
  if (numbers.length === 0) values.invalid('at least one value is required');
  values.atMost(EXIT_CODES_MAX);
  if (numbers.some((value, i) => value < numbers[i - 1]!)) values.invalid('must be ordered');
  const seen = new Set();
  for (const value of values.items()) {
    value.once(seen);
    if (operator === 'In' && value.value === 0) value.invalid('must not be 0 for the In operator');
  }
}

function validateSuccessPolicy(spec: Field<JobSpec>): void {
  const { successPolicy, completionMode, completions = 0 } = spec.value;
  if (!successPolicy || completionMode !== 'Indexed') return;
  const rules = spec.at('successPolicy').at('rules');
  rules.notEmpty('at least one rules must be specified when the successPolicy is specified');
  rules.atMost(RULES_MAX);
  for (const rule of rules.items()) validateSuccessRule(rule, completions);
}

function validateSuccessRule(rule: Field<SuccessPolicyRule>, completions: number): void {
  const { succeededCount: count, succeededIndexes: indexes } = rule.value;
  if (count === undefined && indexes === undefined) {
    return rule.required('at least one of succeededCount or succeededIndexes must be specified');
  }
  if (Buffer.byteLength(indexes ?? '') > INDEX_LIST_BYTES_MAX)
    rule.at('succeededIndexes').tooLong(INDEX_LIST_BYTES_MAX);
  const read = readIndexes(indexes ?? '', completions);
  if (typeof read === 'string') rule.at('succeededIndexes').invalid(`error parsing succeededIndexes: ${read}`);
  if (count === undefined) return;
  const counted = typeof read === 'string' ? 0 : read.reduce((sum, [first, last]) => sum + last - first + 1, 0);
  rule.notNegative('succeededCount');
  const refuse = (most: number, what: string) => {
    if (count > most)
      rule.at('succeededCount').invalid(`must be less than or equal to ${most} (the number of ${what})`);
  };
  refuse(completions, 'specified completions');
  if (indexes !== undefined) refuse(counted, 'indexes in the specified succeededIndexes field');
}
