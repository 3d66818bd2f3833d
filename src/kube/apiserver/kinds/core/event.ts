/** Events of the core group and of events.k8s.io: two versions of the same objects, stored as the core version. */
import { ageSince } from '../../../api/age.js';
import type { Event, EventsEvent, ObjectReference } from '../../../api/api-types.js';
import { copyJson, equalJson } from '../../../api/json-value.js';
import { checkQualifiedName } from '../../../api/names.js';
import type { KubeObject } from '../../../api/object.js';
import { NAME, text, UNKNOWN, wide } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { errorsOf } from '../field.js';
import type { FieldReader } from '../kind.js';

const TTL_SECONDS = 3600;

/** Fields with different names in core and in events.k8s.io. */
const RENAMED = [
  ['involvedObject', 'regarding'],
  ['message', 'note'],
  ['reportingComponent', 'reportingController'],
  ['source', 'deprecatedSource'],
  ['firstTimestamp', 'deprecatedFirstTimestamp'],
  ['lastTimestamp', 'deprecatedLastTimestamp'],
  ['count', 'deprecatedCount'],
] as const;

function rename(event: KubeObject, apiVersion: string, from: 0 | 1): KubeObject {
  const renamed: KubeObject = { ...copyJson(event), apiVersion };
  for (const names of RENAMED) {
    const value = renamed[names[from]];
    delete renamed[names[from]];
    if (value !== undefined) renamed[names[1 - from] as string] = value;
  }
  return renamed;
}

const eventToCore = (event: EventsEvent) => rename(event, 'v1', 1) as Event;
const eventFromCore = (event: KubeObject) => rename(event, 'events.k8s.io/v1', 0) as EventsEvent;

const firstSeen = (event: Event) => event.firstTimestamp || event.eventTime;
const lastSeen = (event: Event) => event.series?.lastObservedTime || event.lastTimestamp || firstSeen(event);
const ageOf = (time: string | undefined, now: number) => (time ? ageSince(time, now) : UNKNOWN);

function sourceText({ source, reportingComponent = '', reportingInstance = '' }: Event): string {
  const component = source.component || reportingComponent;
  const host = source.host || (source.component ? '' : reportingInstance);
  return host === '' ? component : `${component}, ${host}`;
}

/** Maximum lengths in new events. */
const LENGTHS = { reportingInstance: 128, action: 128, reason: 128, message: 1024 } as const;

/** @param component name of the reporting component's field, for errors */
function validateAny(event: Field<Event>, component: string): void {
  const { metadata, involvedObject, eventTime, reportingComponent = '' } = event.value;
  const { namespace = '' } = metadata;
  const { namespace: about = '' } = involvedObject;
  // Events of cluster-scoped objects may be in `default`; old ones in any namespace that they name.
  const isHere = eventTime
    ? about !== '' || ['default', 'kube-system'].includes(namespace)
    : [about, about || 'default'].includes(namespace);
  if (!isHere) event.at('involvedObject').at('namespace').invalid('does not match event.namespace', about);
  if (!eventTime) return;
  const reporter = event.as(component).with(reportingComponent);
  reporter.mandatory();
  reporter.matches(checkQualifiedName);
  for (const [name, most] of Object.entries(LENGTHS) as [keyof typeof LENGTHS, number][]) {
    const field = event.at(name);
    if (!field.value && name !== 'message') field.required();
    if (Buffer.byteLength(field.value ?? '') > most) field.invalid(`can have at most ${most} characters`, '');
  }
}

function validateSeries(series: Field<Event['series']>): void {
  if (!series.value) return;
  if ((series.value.count ?? 0) < 2) series.at('count').invalid('should be at least 2', '');
  series.at('lastObservedTime').mandatory();
}

/** events.k8s.io requires more fields, and forbids the deprecated ones of the core version. */
function validateNew(event: Field<Event>): void {
  const { type = '', source } = event.value;
  validateSeries(event.at('series'));
  event.at('eventTime').mandatory();
  if (type !== 'Normal' && type !== 'Warning') event.at('type').invalid(`has invalid value: ${type}`, '');
  for (const name of ['firstTimestamp', 'lastTimestamp', 'count'] as const) {
    if (event.value[name]) event.at(name).invalid('needs to be unset', '');
  }
  if (source.component || source.host) event.at('source').invalid('needs to be unset', '');
}

/** Fields that events.k8s.io cannot change, besides the reporting controller. */
const LASTING = [
  'involvedObject',
  'reason',
  'message',
  'source',
  'firstTimestamp',
  'lastTimestamp',
  'count',
  'type',
  'eventTime',
  'action',
  'related',
  'reportingInstance',
] as const;

const FIELDS = ['kind', 'namespace', 'name', 'uid', 'apiVersion', 'resourceVersion', 'fieldPath'] as const;

function referenceFields<T extends KubeObject>(name: string, of: (event: T) => ObjectReference) {
  return Object.fromEntries(
    FIELDS.map((f): [string, FieldReader<T>] => [`${name}.${f}`, (event) => of(event)[f] ?? '']),
  );
}

const common = {
  kind: 'Event',
  shortNames: ['ev'],
  ttlSeconds: TTL_SECONDS,
  allowCreateOnUpdate: true,
  garbageCollected: false,
};

export const eventKind = defineKind<Event>({
  ...common,
  // Recorders name an event after its object, which may be `system:node`.
  nameRule: 'path-segment',
  validate: (event) => validateAny(event, 'reportingComponent'),
  fieldSelectors: {
    ...referenceFields<Event>('involvedObject', (event) => event.involvedObject),
    reason: ({ reason }) => reason ?? '',
    reportingComponent: ({ reportingComponent }) => reportingComponent ?? '',
    source: ({ source, reportingComponent }) => source.component || reportingComponent || '',
    type: ({ type }) => type ?? '',
  },
  columns: [
    text('Last Seen', 'When it happened the last time.', (event, now) => ageOf(lastSeen(event), now)),
    text('Type', 'Normal or Warning.', ({ type }) => type ?? ''),
    text('Reason', 'What happened, in a word.', ({ reason }) => reason ?? ''),
    text('Object', 'To what.', ({ involvedObject: { kind = '', name = '' } }) => `${kind.toLowerCase()}/${name}`),
    wide(text('Subobject', 'To which part of it.', ({ involvedObject }) => involvedObject.fieldPath ?? '')),
    wide(text('Source', 'Who tells.', sourceText)),
    text('Message', 'What happened, for people.', ({ message = '' }) => message.trim()),
    wide(text('First Seen', 'When it happened the first time.', (event, now) => ageOf(firstSeen(event), now))),
    wide(text('Count', 'How often it happened.', ({ series, count }) => String(series?.count ?? (count || 1)))),
    wide(NAME),
  ],
});

/** Validates an event as its core version. */
function validateAsCore(event: Field<EventsEvent>, validate: (core: Field<Event>) => void): void {
  event.run((value) => errorsOf(eventToCore(value), validate));
}

export const newEventKind = defineKind<EventsEvent>({
  ...common,
  group: 'events.k8s.io',
  storedApiVersion: 'v1',
  toStored: eventToCore,
  fromStored: eventFromCore,
  validate: (event) => validateAsCore(event, (core) => validateAny(core, 'reportingController')),
  validateCreate: (event) => validateAsCore(event, validateNew),
  validateUpdate(event, old) {
    const before = eventToCore(old);
    validateAsCore(event, (core) => {
      for (const field of LASTING) core.at(field).unchanged(before[field]);
      core.at('reportingComponent').as('reportingController').unchanged(before.reportingComponent);
      if (!equalJson(core.value.series, before.series)) validateSeries(core.at('series'));
    });
  },
  fieldSelectors: {
    ...referenceFields<EventsEvent>('regarding', (event) => event.regarding),
    reason: ({ reason }) => reason ?? '',
    reportingController: ({ reportingController }) => reportingController ?? '',
    source: ({ deprecatedSource, reportingController }) => deprecatedSource.component || reportingController || '',
    type: ({ type }) => type ?? '',
  },
  columns: eventKind.columns!,
  cells: (event, now) => eventKind.cells!(eventToCore(event), now),
});
