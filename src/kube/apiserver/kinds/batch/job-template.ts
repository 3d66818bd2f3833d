/** Defaults and validation of a Job's spec, also in the template of a CronJob. */
import type {
  JobSpec,
  PodFailurePolicyOnExitCodesRequirement,
  PodFailurePolicyRule,
  SuccessPolicyRule,
} from '../../../api/api-types.js';
import { checkQualifiedName } from '../../../api/names.js';
import { validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { setTemplateDefaults } from '../core/pod/pod-defaults.js';
import { validatePodTemplate } from '../core/pod/pod-validation.js';
import type { Field } from '../field.js';

const BACKOFF_LIMIT = 6;
const BACKOFF_LIMIT_PER_INDEX = 2147483647;
const INDEXES_MAX = 100_000;

export function setJobSpecDefaults(spec: JobSpec): void {
  if (spec.completions === undefined && spec.parallelism === undefined) spec.completions = 1;
  spec.parallelism ??= 1;
  spec.backoffLimit ??= spec.backoffLimitPerIndex === undefined ? BACKOFF_LIMIT : BACKOFF_LIMIT_PER_INDEX;
  spec.completionMode ??= 'NonIndexed';
  spec.suspend ??= false;
  spec.podReplacementPolicy ??= spec.podFailurePolicy ? 'Failed' : 'TerminatingOrFailed';
  for (const rule of spec.podFailurePolicy?.rules ?? []) {
    for (const pattern of rule.onPodConditions ?? []) pattern.status ||= 'True';
  }
  setTemplateDefaults(spec.template);
}

export function validateJobSpec(spec: Field<JobSpec>): void {
  const { podFailurePolicy, template } = spec.value;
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
  spec.at('managedBy').optional(checkQualifiedName);
  spec.at('selector').run(validateLabelSelector);
  for (const rule of spec.at('podFailurePolicy').at('rules').items()) validateFailureRule(rule, spec.value);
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
  else if (template) policy.notSupported(['OnFailure', 'Never']);
}

function validateIndexes(spec: Field<JobSpec>): void {
  const { completionMode, completions = 0, parallelism = 0, backoffLimitPerIndex, maxFailedIndexes } = spec.value;
  spec.at('completionMode').oneOf(['NonIndexed', 'Indexed']);
  if (completionMode === 'NonIndexed') {
    for (const property of ['backoffLimitPerIndex', 'maxFailedIndexes', 'successPolicy'] as const) {
      if (spec.value[property] !== undefined) spec.at(property).invalid('requires indexed completion mode');
    }
  }
  if (completionMode !== 'Indexed') return;
  if (spec.value.completions === undefined) spec.at('completions').required('when completion mode is Indexed');
  const most = `must be less than or equal to ${INDEXES_MAX}`;
  if (parallelism > INDEXES_MAX) spec.at('parallelism').invalid(`${most} when completion mode is Indexed`);
  if (maxFailedIndexes === undefined) return;
  if (backoffLimitPerIndex === undefined) {
    spec.at('backoffLimitPerIndex').required('when maxFailedIndexes is specified');
  }
  const failed = spec.at('maxFailedIndexes');
  if (spec.value.completions !== undefined && maxFailedIndexes > completions) {
    failed.invalid('must be less than or equal to completions');
  }
  if (maxFailedIndexes > INDEXES_MAX) failed.invalid(most);
}

const ACTIONS = ['Count', 'FailIndex', 'FailJob', 'Ignore'];

/** Requires a value from a list, and reports the list if it is absent. */
function validateChoice(choice: Field<string>, values: readonly string[]): void {
  if (choice.value) choice.oneOf(values);
  else choice.required(`valid values: [${values.map((v) => JSON.stringify(v)).join(' ')}]`);
}

function validateFailureRule(rule: Field<PodFailurePolicyRule>, { template, backoffLimitPerIndex }: JobSpec): void {
  const { action, onExitCodes, onPodConditions = [] } = rule.value;
  validateChoice(rule.at('action'), ACTIONS);
  if (action === 'FailIndex' && backoffLimitPerIndex === undefined) {
    rule.at('action').invalid('requires the backoffLimitPerIndex to be set');
  }
  if (Boolean(onExitCodes) === onPodConditions.length > 0) {
    const word = onExitCodes ? 'both OnExitCodes and OnPodConditions is not supported' : ONE_REQUIRED;
    // The value would not help.
    rule.run((_, field) => [{ type: 'FieldValueInvalid', field, message: `Invalid value: specifying ${word}` }]);
  }
  if (onExitCodes) {
    const { containers = [], initContainers = [] } = template.spec;
    const names = [...containers, ...initContainers].map((container) => container.name);
    validateExitCodes(rule.at('onExitCodes').with(onExitCodes), names);
  }
  for (const pattern of rule.at('onPodConditions').items()) {
    pattern.at('type').matches(checkQualifiedName);
    validateChoice(pattern.at('status'), ['False', 'True', 'Unknown']);
  }
}

const ONE_REQUIRED = 'one of OnExitCodes and OnPodConditions is required';
const EXIT_CODES_MAX = 255;

function validateExitCodes(codes: Field<PodFailurePolicyOnExitCodesRequirement>, containers: readonly string[]): void {
  const { operator, containerName } = codes.value;
  validateChoice(codes.at('operator'), ['In', 'NotIn']);
  if (containerName !== undefined && !containers.includes(containerName)) {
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
  for (const rule of rules.items()) validateSuccessRule(rule, completions);
}

function validateSuccessRule(rule: Field<SuccessPolicyRule>, completions: number): void {
  const { succeededCount: count, succeededIndexes: indexes } = rule.value;
  if (count === undefined && indexes === undefined) {
    return rule.required('at least one of succeededCount or succeededIndexes must be specified');
  }
  const read = indexes === undefined ? 0 : countIndexes(indexes, completions);
  if (typeof read === 'string') rule.at('succeededIndexes').invalid(`error parsing succeededIndexes: ${read}`);
  if (count === undefined) return;
  const counted = typeof read === 'number' ? read : 0;
  rule.notNegative('succeededCount');
  const refuse = (most: number, what: string) => {
    if (count > most)
      rule.at('succeededCount').invalid(`must be less than or equal to ${most} (the number of ${what})`);
  };
  refuse(completions, 'specified completions');
  if (indexes !== undefined) refuse(counted, 'indexes in the specified succeededIndexes field');
}

/** Number of indexes in `1,3-5,7`, or the text of an error. */
function countIndexes(text: string, completions: number): number | string {
  let count = 0;
  let last = -1;
  for (const part of text === '' ? [] : text.split(',')) {
    const [from = '', to = from, ...more] = part.split('-');
    if (more.length > 0)
      return `the fragment ${JSON.stringify(part)} violates the requirement that an index interval can have at most two parts separated by '-'`;
    for (const end of [from, to]) {
      if (!/^\d+$/.test(end)) return `cannot convert string to integer for index: ${JSON.stringify(end)}`;
      if (Number(end) >= completions) return `too large index: ${JSON.stringify(end)}`;
    }
    if (Number(from) <= last) return `non-increasing order, previous: ${last}, current: ${from}`;
    if (Number(to) < Number(from)) return `non-increasing order, previous: ${from}, current: ${to}`;
    count += Number(to) - Number(from) + 1;
    last = Number(to);
  }
  return count;
}
