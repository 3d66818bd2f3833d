import { humanDuration } from '../../../api/age.js';
import type { Job } from '../../../api/api-types.js';
import { hasCondition } from '../../../api/conditions.js';
import { equalJson } from '../../../api/json-value.js';
import { checkDnsLabel } from '../../../api/names.js';
import { labelSelectorOf, matchesLabels } from '../../../api/selectors/label-selector.js';
import { AGE, NAME, SELECTOR, text, WORKLOAD_COLUMNS } from '../columns.js';
import { templateWarnings } from '../core/pod/pod-warnings.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { notSelected } from '../workload.js';
import { setJobSpecDefaults, validateJobSpec } from './job-template.js';

const UID_LABEL = 'batch.kubernetes.io/controller-uid';
const NAME_LABEL = 'batch.kubernetes.io/job-name';
const OLD_UID_LABEL = 'controller-uid';
const OLD_NAME_LABEL = 'job-name';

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

function validateSelector(job: Field<Job>): void {
  const { metadata, spec } = job.value;
  const { selector, template, manualSelector } = spec;
  const { labels } = template.metadata;
  const field = job.at('spec').at('selector');
  if (!selector) field.required();
  else if (!matchesLabels(labelSelectorOf(selector), labels)) notSelected(job.at('spec').at('template'));
  if (manualSelector || metadata.uid === undefined) return;
  if (selector?.matchLabels?.[UID_LABEL] !== metadata.uid && labels?.[OLD_UID_LABEL] !== metadata.uid) {
    field.invalid('`selector` not auto-generated', selector ?? {});
  }
}

/** The scheduling of a suspended Job may change until it has started, for queueing systems. */
function templateChanged({ spec: { template: now } }: Job, { spec, status }: Job): boolean {
  if (!spec.suspend || status.startTime) return !equalJson(now, spec.template);
  const free = { nodeSelector: undefined, tolerations: undefined, affinity: undefined, schedulingGates: undefined };
  return !equalJson({ ...now.spec, ...free }, { ...spec.template.spec, ...free });
}

const LASTING = ['selector', 'completionMode', 'podFailurePolicy', 'backoffLimitPerIndex', 'managedBy'] as const;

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
    // The template's labels include the generated ones that select the pods.
    const { labels } = spec.template.metadata;
    if (spec.selector && labels && Object.keys(metadata.labels ?? {}).length === 0) metadata.labels = { ...labels };
  },
  /** The Job's uid is in its selector, so that no two Jobs share pods. */
  prepareForCreate({ metadata: { name = '', uid = '' }, spec }) {
    if (spec.manualSelector) return;
    const { metadata } = spec.template;
    metadata.labels ??= {};
    for (const label of [UID_LABEL, OLD_UID_LABEL]) metadata.labels[label] = uid;
    for (const label of [NAME_LABEL, OLD_NAME_LABEL]) metadata.labels[label] = name;
    spec.selector ??= {};
    spec.selector.matchLabels ??= {};
    spec.selector.matchLabels[UID_LABEL] ??= uid;
  },
  validate(job) {
    validateSelector(job);
    validateJobSpec(job.at('spec'));
  },
  validateCreate(job) {
    const { completionMode, completions = 0 } = job.value.spec;
    if (completionMode !== 'Indexed' || completions <= 0) return;
    // Pods get host names that end in their index.
    const host = `${job.value.metadata.name ?? ''}-${completions - 1}`;
    if (checkDnsLabel(host).length === 0) return;
    job.at('metadata').at('name').invalid(`will not able to create pod with invalid DNS label: ${host}`);
  },
  validateUpdate(job, old) {
    const spec = job.at('spec');
    const { completionMode, completions, parallelism } = spec.value;
    if (completionMode !== 'Indexed' || completions !== parallelism) {
      const inTandem = old.spec.completionMode === 'Indexed';
      const why = inTandem ? 'can only be modified in tandem with spec.parallelism' : IMMUTABLE;
      spec.at('completions').unchanged(old.spec.completions, why);
    }
    for (const property of LASTING) spec.at(property).unchanged(old.spec[property]);
    if (templateChanged(job.value, old)) spec.at('template').invalid(IMMUTABLE);
  },
  validateStatusUpdate(job, old) {
    for (const type of ['Complete', 'Failed']) {
      if (!hasCondition(old, type) || hasCondition(job.value, type)) continue;
      job.at('status').at('conditions').forbidden(`cannot remove the ${type} condition of a finished job`);
    }
  },
  warnings: (job, old) => templateWarnings(job, old, job.spec.template),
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
