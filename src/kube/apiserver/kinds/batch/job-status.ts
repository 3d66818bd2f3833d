/** Rules of jobs/status, which other controllers write too (`spec.managedBy`). */
import type { Job, JobStatus } from '../../../api/api-types.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { readIndexes, sharedIndex } from './job-indexes.js';

function has({ status }: Job, type: string, value = 'True'): boolean {
  return status.conditions?.some((condition) => condition.type === type && condition.status === value) ?? false;
}

/** A condition, and one that may not be true beside it. */
const EXCLUDES = [
  ['Complete', 'Failed'],
  ['Complete', 'FailureTarget'],
  ['SuccessCriteriaMet', 'Failed'],
  ['SuccessCriteriaMet', 'FailureTarget'],
] as const;
/** A final condition, and the one that announces it. */
const NEEDS = [
  ['Failed', 'FailureTarget'],
  ['Complete', 'SuccessCriteriaMet'],
] as const;

export function validateJobStatus(job: Field<Job>, old: Job): void {
  const status = job.at('status');
  const { active = 0, ready = 0, terminating = 0, uncountedTerminatedPods = {} } = status.value;
  status.notNegative('active', 'succeeded', 'failed', 'ready', 'terminating');
  const uncounted = status.at('uncountedTerminatedPods');
  const seen = new Set();
  for (const uid of [...uncounted.at('succeeded').items(), ...uncounted.at('failed').items()]) {
    if (uid.value === '') uid.invalid('must not be empty');
    else uid.once(seen);
  }
  validateConditions(job, old);
  validateTimes(job, old);
  validateIndexes(job);
  if (isFinished(job.value)) {
    if (active > 0) status.at('active').invalid('active>0 is invalid for finished job');
    if (terminating > 0) status.at('terminating').invalid('terminating>0 is invalid for finished job');
    if (Object.values(uncountedTerminatedPods).flat().length > 0) uncounted.invalid('must be empty for finished job');
  }
  if (status.value.ready !== undefined && ready > active) {
    status.at('ready').invalid('cannot set more ready pods than active');
  }
  // An Indexed Job that is scaled down forgets its highest indexes.
  const { completionMode, completions, parallelism } = job.value.spec;
  const isElastic = completionMode === 'Indexed' && completions === parallelism;
  for (const counter of isElastic ? (['failed'] as const) : (['failed', 'succeeded'] as const)) {
    const count = status.value[counter] ?? 0;
    if (count < (old.status[counter] ?? 0)) status.at(counter).invalid(`cannot decrease the ${counter} counter`, count);
  }
}

const isFinished = (job: Job) => has(job, 'Complete') || has(job, 'Failed');

function validateConditions(field: Field<Job>, old: Job): void {
  const job = field.value;
  const refuse = (why: string) => field.at('status').at('conditions').invalidAsIs(`cannot ${why}`);
  for (const [one, other] of EXCLUDES) {
    if (has(job, one) && has(job, other)) refuse(`set ${one}=True and ${other}=true conditions`);
  }
  for (const [end, before] of NEEDS) {
    if (has(job, end) && !has(job, before)) refuse(`set ${end}=True condition without the ${before}=true condition`);
  }
  for (const type of NEEDS.flat()) {
    const terminal = type === 'SuccessCriteriaMet' ? '' : 'terminal ';
    if (has(old, type) && !has(job, type)) refuse(`disable the ${terminal}${type}=True condition`);
  }
  if (has(old, 'Complete') && !has(old, 'SuccessCriteriaMet') && has(job, 'SuccessCriteriaMet')) {
    refuse('set SuccessCriteriaMet=True for Job already has Complete=true conditions');
  }
}

function validateTimes(field: Field<Job>, old: Job): void {
  const job = field.value;
  const start = field.at('status').at('startTime');
  const end = field.at('status').at('completionTime');
  if (has(job, 'Complete')) end.mandatory(undefined, 'completionTime is required for Complete jobs');
  else if (end.value) end.invalid('cannot set completionTime when there is no Complete=True condition');
  if (Date.parse(end.value ?? '') < Date.parse(start.value ?? '')) end.invalid('must be equal to or after `startTime`');
  if (end.value && old.status.completionTime) end.unchanged(old.status.completionTime, IMMUTABLE);
  // A suspended Job with nothing to do is complete without a start.
  if (isFinished(job) && !(job.spec.suspend && job.spec.completions === 0)) {
    start.mandatory(undefined, 'startTime is required for finished job');
  }
  const isResumed = has(old, 'Suspended') && has(job, 'Suspended', 'False');
  if (old.status.startTime && old.status.startTime !== start.value && !job.spec.suspend && !isResumed) {
    start.invalid('field is immutable for unsuspended job once set', start.value ?? null);
  }
}

function validateIndexes(job: Field<Job>): void {
  const { completions, completionMode, backoffLimitPerIndex } = job.value.spec;
  const status = job.at('status');
  const read = (name: keyof JobStatus & `${string}Indexes`, isChecked: boolean) => {
    const intervals = completions === undefined ? [] : readIndexes(status.value[name] ?? '', completions);
    if (typeof intervals !== 'string') return intervals;
    if (isChecked) status.at(name).invalid(`error parsing ${name}: ${intervals}`);
    return [];
  };
  const shared = sharedIndex(read('completedIndexes', true), read('failedIndexes', backoffLimitPerIndex !== undefined));
  const failed = status.at('failedIndexes');
  if (status.value.completedIndexes && completionMode !== 'Indexed') {
    status.at('completedIndexes').invalid('cannot set non-empty completedIndexes when non-indexed completion mode');
  }
  if (failed.value !== undefined && backoffLimitPerIndex === undefined) {
    failed.invalid('cannot set non-null failedIndexes when backoffLimitPerIndex is null');
  }
  if (shared !== undefined) failed.invalid(`failedIndexes and completedIndexes overlap at index: ${shared}`);
}
