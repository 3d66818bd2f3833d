import { ageSince } from '../../../api/age.js';
import type { CronJob, CronJobSpec } from '../../../api/api-types.js';
import { labelSelectorCell } from '../../../api/selectors/label-selector.js';
import { AGE, containerColumns, integer, NAME, NONE, selectorColumn, text, wide } from '../columns.js';
import { setTemplateDefaults } from '../core/pod/pod-defaults.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { dropGatedOfJob } from '../gated-fields.js';
import { checkSchedule } from './cron-schedule.js';
import { jobWarnings, validateJobSpec } from './job-template.js';

/** Job names are eleven characters longer, and names of their pods longer again. */
const NAME_LENGTH_MAX = 52;
const ZONES = 'https://www.iana.org/time-zones';

function validateSchedule(spec: Field<CronJobSpec>): void {
  const schedule = spec.at('schedule');
  schedule.mandatory(checkSchedule);
  if (schedule.value.includes('TZ')) {
    schedule.invalid('cannot use TZ or CRON_TZ in schedule, use timeZone field instead');
  }
  const zone = spec.at('timeZone');
  const timeZone = zone.value;
  if (timeZone === undefined) return;
  if (timeZone === '') return zone.invalid('timeZone must be nil or non-empty string');
  if (timeZone.toLowerCase() === 'local') {
    return zone.invalid(`timeZone must be an explicit time zone as defined in ${ZONES}`);
  }
  if (!isZone(timeZone)) zone.invalid(`unknown time zone ${timeZone}`);
}

/** Intl also takes offsets, any case of letters and abbreviations of its own, which the zone database lacks. */
function isZone(timeZone: string): boolean {
  if (!timeZone.split('/').every((part) => /^[A-Z][-+.\w]{0,13}$/.test(part))) return false;
  if (timeZone.length === 3 && !/^([CEMW]ET|[EHM]ST|GMT|PRC|RO[CK]|UCT|UTC)$/.test(timeZone)) return false;
  try {
    const known = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
    return known === timeZone || known.toLowerCase() !== timeZone.toLowerCase();
  } catch {
    return false;
  }
}

export const cronJobKind = defineKind<CronJob>({
  group: 'batch',
  kind: 'CronJob',
  shortNames: ['cj'],
  categories: ['all'],
  hasGeneration: true,
  setDefaults({ spec }) {
    // All other defaults are set when a Job is created.
    setTemplateDefaults(spec.jobTemplate.spec.template);
  },
  prepareForCreate: ({ spec }) => dropGatedOfJob(spec.jobTemplate.spec),
  prepareForUpdate: ({ spec }, old) => dropGatedOfJob(spec.jobTemplate.spec, old.spec.jobTemplate.spec),
  validate(object) {
    const spec = object.at('spec');
    const job = spec.at('jobTemplate').at('spec');
    validateSchedule(spec);
    spec.notNegative('startingDeadlineSeconds', 'successfulJobsHistoryLimit', 'failedJobsHistoryLimit');
    spec.at('concurrencyPolicy').mandatoryOneOf(['Allow', 'Forbid', 'Replace']);
    validateJobSpec(job);
    if (job.value.selector) job.at('selector').invalid('`selector` will be auto-generated');
    if (job.value.manualSelector) job.at('manualSelector').notSupported(['nil', 'false']);
  },
  validateCreate(object) {
    const name = object.at('metadata').at('name');
    if ((name.value ?? '').length > NAME_LENGTH_MAX) name.invalid(`must be no more than ${NAME_LENGTH_MAX} characters`);
  },
  warnings: (object, old) => jobWarnings(object, old, object.spec.jobTemplate.spec, 'spec.jobTemplate.spec'),
  columns: [
    NAME,
    text('Schedule', 'When it is due.', ({ spec }) => spec.schedule),
    text('Timezone', 'By which clock.', ({ spec }) => spec.timeZone || NONE),
    text('Suspend', 'It makes no more Jobs for now.', ({ spec }) => (spec.suspend ? 'True' : 'False')),
    integer('Active', 'Its Jobs that are running.', ({ status }) => status.active?.length ?? 0),
    text('Last Schedule', 'When it made a Job the last time.', ({ status }, now) => {
      return status.lastScheduleTime ? ageSince(status.lastScheduleTime, now) : NONE;
    }),
    AGE,
    ...containerColumns<CronJob>(({ spec }) => spec.jobTemplate.spec.template).map(wide),
    selectorColumn(({ spec }) => labelSelectorCell(spec.jobTemplate.spec.selector)),
  ],
});
