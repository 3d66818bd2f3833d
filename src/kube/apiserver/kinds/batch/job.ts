import { humanDuration } from '../../../api/age.js';
import type { Container, Job, PodSpec, PodTemplateSpec } from '../../../api/api-types.js';
import { hasCondition } from '../../../api/conditions.js';
import { equalJson } from '../../../api/json-value.js';
import { checkDnsLabel } from '../../../api/names.js';
import { labelSelectorOf, matchesLabels, validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { AGE, NAME, SELECTOR, text, WORKLOAD_COLUMNS } from '../columns.js';
import { withNodeAffinityOf } from '../core/pod/scheduling-validation.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { dropGatedOfJob } from '../gated-fields.js';
import { validateSelector } from '../workload.js';
import { validateJobStatus } from './job-status.js';
import { jobWarnings, setJobSpecDefaults, validateJobSpec } from './job-template.js';

const UID_LABEL = 'batch.kubernetes.io/controller-uid';

/** Labels that tell the pods of a Job, each also under its older name. */
function generatedLabels({ metadata: { name = '', uid = '' } }: Job): Record<string, string> {
  return { 'controller-uid': uid, 'job-name': name, [UID_LABEL]: uid, 'batch.kubernetes.io/job-name': name };
}

function statusText(job: Job): string {
  if (hasCondition(job, 'Complete')) return 'Complete';
  if (hasCondition(job, 'Failed')) return 'Failed';
  if (job.metadata.deletionTimestamp !== undefined) return 'Terminating';
  return ['Suspended', 'FailureTarget', 'SuccessCriteriaMet'].find((type) => hasCondition(job, type)) ?? 'Running';
}

function completionsText({ spec: { completions, parallelism = 0 }, status: { succeeded = 0 } }: Job): string {
  if (completions !== undefined) return `${succeeded}/${completions}`;
  return parallelism > 1 ? `${succeeded}/1 of ${parallelism}` : `${succeeded}/1`;
}

function durationText({ status }: Job, now: number): string {
  const start = Date.parse(status.startTime ?? '');
  const end = Date.parse(status.completionTime ?? '');
  return Number.isNaN(start) ? '' : humanDuration((Number.isNaN(end) ? now : end) - start);
}

function validateGeneratedSelector(job: Field<Job>): void {
  const { selector, manualSelector } = job.value.spec;
  if (manualSelector || !selector) return;
  const labels = job.at('spec').at('template').at('metadata').at('labels');
  const generated = generatedLabels(job.value);
  for (const [key, value] of Object.entries(generated)) {
    const label = labels.entry(key);
    if (label.value === undefined) label.required(`must be '${value}'`);
    else if (label.value !== value) label.invalid(`must be '${value}'`, labels.value);
  }
  if (validateLabelSelector(selector, '').length > 0 || matchesLabels(labelSelectorOf(selector), generated)) return;
  job.at('spec').at('selector').invalid('`selector` not auto-generated');
}

/** Pods of an Indexed Job get host names that end in their index. */
function validateHostNames(job: Field<Job>): void {
  const { completionMode, completions = 0 } = job.value.spec;
  if (completionMode !== 'Indexed' || completions <= 0) return;
  const host = `${job.value.metadata.name ?? ''}-${completions - 1}`;
  if (checkDnsLabel(host).length === 0) return;
  job.at('metadata').at('name').invalid(`will not able to create pod with invalid DNS label: ${host}`);
}

/** A queueing system may change the scheduling and the resources of a suspended Job that has no pods. */
function validateTemplateChange(template: Field<PodTemplateSpec>, old: Job): void {
  const { suspend, template: then } = old.spec;
  const isIdle = suspend && (!old.status.startTime || hasCondition(old, 'Suspended')) && !old.status.active;
  if (!isIdle) return template.unchanged(then);
  const unsized = (containers: readonly Container[] = []) =>
    containers.map((each) => ({ ...each, resources: undefined }));
  const fixedPart = (spec: PodSpec) => ({
    ...spec,
    ...{ nodeSelector: undefined, tolerations: undefined, schedulingGates: undefined },
    containers: unsized(spec.containers),
    initContainers: unsized(spec.initContainers),
  });
  const isKept = equalJson(fixedPart(withNodeAffinityOf(template.value.spec, then.spec)), fixedPart(then.spec));
  if (!isKept) template.at('spec').invalid(IMMUTABLE);
}

const LASTING = [
  'selector',
  'completionMode',
  'podFailurePolicy',
  'backoffLimitPerIndex',
  'managedBy',
  'successPolicy',
] as const;

export const jobKind = defineKind<Job>({
  group: 'batch',
  kind: 'Job',
  categories: ['all'],
  hasGeneration: true,
  defaultPropagation: 'Orphan',
  deletionWarning:
    'child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress this warning',
  setDefaults({ metadata, spec }) {
    setJobSpecDefaults(spec);
    spec.manualSelector ??= false;
    // The map is shared, so that the Job also gets the labels that are generated for its pods.
    const { labels } = spec.template.metadata;
    if (labels && Object.keys(metadata.labels ?? {}).length === 0) metadata.labels = labels;
  },
  /** The Job's uid is in its selector, so that no two Jobs share pods. */
  prepareForCreate(job) {
    const { metadata, spec } = job;
    dropGatedOfJob(spec);
    if (spec.manualSelector) return;
    const labels = (spec.template.metadata.labels ??= {});
    for (const [key, value] of Object.entries(generatedLabels(job))) labels[key] ??= value;
    spec.selector ??= {};
    spec.selector.matchLabels ??= {};
    spec.selector.matchLabels[UID_LABEL] ??= metadata.uid ?? '';
  },
  prepareForUpdate: ({ spec }, old) => dropGatedOfJob(spec, old.spec),
  validateCreate: validateGeneratedSelector,
  validate(job) {
    validateJobSpec(job.at('spec'));
    validateSelector(job.at('spec'));
    validateHostNames(job);
  },
  validateUpdate(job, old) {
    const spec = job.at('spec');
    const { completionMode, completions, parallelism } = spec.value;
    if (completionMode !== 'Indexed') spec.at('completions').unchanged(old.spec.completions);
    else if (completions !== undefined && completions !== parallelism) {
      spec.at('completions').unchanged(old.spec.completions, 'can only be modified in tandem with spec.parallelism');
    }
    for (const property of LASTING) spec.at(property).unchanged(old.spec[property]);
    validateTemplateChange(spec.at('template'), old);
  },
  validateStatusUpdate: validateJobStatus,
  warnings: (job, old) => jobWarnings(job, old, job.spec, 'spec'),
  fieldSelectors: { 'status.successful': ({ status }) => String(status.succeeded ?? 0) },
  columns: [
    NAME,
    text('Status', 'What has become of it.', statusText),
    text('Completions', 'Pods that ended well, of those asked for.', completionsText),
    text('Duration', 'From its start to its end, or to now.', durationText),
    AGE,
    ...WORKLOAD_COLUMNS,
    SELECTOR,
  ],
});
