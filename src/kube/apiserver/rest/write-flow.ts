import type { FieldError } from '../../api/field-error.js';
import { invalidObject, notAmong } from '../../api/field-error.js';
import { equalJson } from '../../api/json-value.js';
import { validateMetadata, validateMetadataUpdate } from '../../api/metadata-validation.js';
import type { KubeObject, ManagedFieldsEntry } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import { equalIgnoringTimes, trackUpdate } from '../../api/patch/apply/managed-fields.js';
import { timeText } from '../../api/time-text.js';
import { runYielding, yieldIfBusy } from '../../util/turn.js';
import type { Kind, ObjectReader } from '../kinds/kind.js';
import { scaleOf, setReplicas } from '../kinds/scale.js';
import type { Admission, AdmissionRequest } from './admission.js';
import {
  carryMetadata,
  dropRepeatedOwners,
  metadataRules,
  specChanged,
  startMetadata,
  takeNamespace,
  wipeMetadata,
} from './metadata-rules.js';
import type { WriteContext } from './resource.js';
import type { UndoList } from './undo-list.js';
import type { UpdateStrategy } from './update-strategy.js';

/** Dependencies of every write of a kind. */
export interface WriteTools {
  readonly kind: Kind;
  readonly admission: Admission;
  /** Read by the kind's hooks. */
  readonly objects: ObjectReader;
  /** ms since the epoch */
  readonly now: () => number;
}

/** State of a write in progress. */
export interface WriteCase {
  readonly context: WriteContext;
  readonly namespace: string;
  readonly name: string;
  readonly subresource: string;
  readonly undos: UndoList;
  readonly guardNamespace?: AdmissionRequest['guardNamespace'];
  /** Result of an apply; if absent, the write is tracked. */
  readonly managedFields?: readonly ManagedFieldsEntry[] | undefined;
}

const OPTION_KINDS = { CREATE: 'CreateOptions', UPDATE: 'UpdateOptions', DELETE: 'DeleteOptions' };

/** The options of a write, as admission sees them. */
export function optionsOf(
  operation: keyof typeof OPTION_KINDS,
  { dryRun, sentOptions }: WriteContext,
): Record<string, unknown> {
  return {
    kind: OPTION_KINDS[operation],
    apiVersion: 'meta.k8s.io/v1',
    ...(dryRun ? { dryRun: ['All'] } : {}),
    ...(operation === 'DELETE' ? {} : sentOptions),
  };
}

export function admissionRequest(
  tools: WriteTools,
  operation: keyof typeof OPTION_KINDS,
  write: WriteCase,
  object: KubeObject | null,
  oldObject: KubeObject | null,
  options: Readonly<Record<string, unknown>> = {},
): AdmissionRequest {
  const { context, namespace, name, subresource, undos } = write;
  const { user, dryRun } = context;
  const shown = (what: KubeObject | null) => (subresource === 'scale' && what ? scaleOf(tools.kind, what) : what);
  return {
    operation,
    kind: tools.kind,
    subresource,
    namespace,
    name,
    user,
    verb: context.verb,
    sourceAddress: context.sourceAddress,
    dryRun,
    options: { ...optionsOf(operation, context), ...options },
    object: shown(object),
    oldObject: shown(oldObject),
    warn: (text) => context.warn(text),
    onFailure: undos.add,
    guardNamespace: write.guardNamespace,
  };
}

/**
 * Runs defaults, admission and validation of a new object.
 * @param object changed in place
 * @throws ApiError
 */
export async function runCreate(tools: WriteTools, write: WriteCase, object: KubeObject): Promise<void> {
  const { kind, admission, objects } = tools;
  const { context, undos } = write;
  wipeMetadata(object);
  kind.setDefaults?.(object);
  nameOwnersOnce(object, context);
  await yieldIfBusy();
  const managers = write.managedFields ?? (await track(tools, write, object, null));
  await yieldIfBusy();
  setManagers(object, managers);
  // Mutating admission sees the object as it was sent: without a uid or a generated name, and with its status.
  await admission.admit(admissionRequest(tools, 'CREATE', write, object, null));
  takeNamespace(kind, object, write.namespace);
  startMetadata(kind, object, tools.now());
  if (kind.hasStatus && !kind.keepsStatusOnCreate) delete object.status;
  kind.setDefaults?.(object);
  kind.prepareForCreate?.(object, (text) => context.warn(text));
  kind.setDefaults?.(object);
  undos.add(await kind.hooks?.beforeCreate?.(object, objects, context.dryRun));
  await yieldIfBusy();
  await refuse(kind, object, null, context, [
    ...validateMetadata(object.metadata, metadataRules(kind)),
    ...(kind.validate?.(object) ?? []),
    ...(kind.validateCreate?.(object) ?? []),
  ]);
  setManagers(object, managers);
  await admission.validate(admissionRequest(tools, 'CREATE', { ...write, name: object.metadata.name! }, object, null));
  for (const text of kind.warnings?.(object, null) ?? []) context.warn(text);
}

/**
 * Runs defaults, admission and validation of an update.
 * @param sent changed in place; becomes part of the result
 * @param old in the kind's version; not changed
 */
export async function runUpdate(
  tools: WriteTools,
  write: WriteCase,
  strategy: UpdateStrategy,
  sent: KubeObject,
  old: KubeObject,
): Promise<KubeObject> {
  const { kind, admission, objects } = tools;
  const { context, undos } = write;
  sent.apiVersion = apiVersionOf(kind);
  sent.kind = kind.kind;
  carryMetadata(sent, old);
  kind.setDefaults?.(sent);
  nameOwnersOnce(sent, context);
  const take = (): KubeObject => {
    const taken = strategy.take({ ...sent, metadata: { ...sent.metadata } }, old);
    carryMetadata(taken, old);
    kind.setDefaults?.(taken);
    return taken;
  };
  await yieldIfBusy();
  const managers = write.managedFields ?? (await track(tools, write, take(), old));
  await yieldIfBusy();
  setManagers(sent, managers);
  // Mutating admission sees all that was sent. It can change only the part that the path may write.
  const request = admissionRequest(tools, 'UPDATE', write, sent, old);
  await admission.admit(request);
  if (write.subresource === 'scale') setReplicas(kind, sent, request.object?.spec?.replicas ?? 0);
  kind.setDefaults?.(sent);
  const object = take();
  strategy.prepare(object, old, timeText(tools.now()));
  kind.setDefaults?.(object);
  undos.add(await kind.hooks?.beforeUpdate?.(object, old, objects, context.dryRun));
  await yieldIfBusy();
  if (kind.hasGeneration && strategy.countsGeneration && isNewGeneration(kind, object, old)) {
    object.metadata.generation = (old.metadata.generation ?? 0) + 1;
  }
  const wrong = validateMetadata(object.metadata, metadataRules(kind));
  await refuse(kind, object, old, context, [
    ...(wrong.length === 0 ? wrong : wrong.filter(notAmong(validateMetadata(old.metadata, metadataRules(kind))))),
    ...validateMetadataUpdate(object.metadata, old.metadata),
    ...strategy.validate(object, old),
  ]);
  setManagers(object, managers);
  await yieldIfBusy();
  if (sameButTimes(object, old)) object.metadata.managedFields = old.metadata.managedFields!;
  await admission.validate(admissionRequest(tools, 'UPDATE', write, object, old));
  if (write.subresource === '') for (const text of kind.warnings?.(object, old) ?? []) context.warn(text);
  if (write.subresource === 'status') for (const text of kind.statusWarnings?.(object) ?? []) context.warn(text);
  return object;
}

/** Records who sent which fields. Fields added by preparation, admission and allocation have no manager. */
function track(
  tools: WriteTools,
  write: WriteCase,
  object: KubeObject,
  old: KubeObject | null,
): Promise<ManagedFieldsEntry[]> {
  const { kind, now } = tools;
  return runYielding(
    trackUpdate({
      schema: kind.schema,
      old,
      object,
      manager: write.context.fieldManager,
      operation: 'Update',
      subresource: write.subresource,
      apiVersion: apiVersionOf(kind),
      now: timeText(now()),
      ...(kind.hasStatus ? {} : { ignored: [] }),
    }),
  );
}

/** Whether only times in managedFields differ, so that nothing needs to be written. */
function sameButTimes(object: KubeObject, old: KubeObject): boolean {
  const { managedFields = [], ...metadata } = object.metadata;
  const { managedFields: before = [], ...oldMetadata } = old.metadata;
  if (managedFields.length === 0 || !equalIgnoringTimes(managedFields, before)) return false;
  return equalJson(metadata, oldMetadata) && equalJson({ ...object, metadata: null }, { ...old, metadata: null });
}

function setManagers(object: KubeObject, entries: readonly ManagedFieldsEntry[]): void {
  if (entries.length > 0) object.metadata.managedFields = [...entries];
  else delete object.metadata.managedFields;
}

function nameOwnersOnce(object: KubeObject, context: WriteContext): void {
  const repeated = dropRepeatedOwners(object.metadata);
  if (repeated.length === 0) return;
  const why =
    'API server dedups owner references in 1.20+, and may reject such requests as early as 1.24; please fix your requests';
  const uids = repeated.join(', ');
  context.warn(`.metadata.ownerReferences contains duplicate entries; ${why}; duplicate UID(s) observed: ${uids}`);
}

/** @throws ApiError if there are errors, or the kind's own rules find some */
async function refuse(
  kind: Kind,
  object: KubeObject,
  old: KubeObject | null,
  context: WriteContext,
  errors: readonly FieldError[],
): Promise<void> {
  const more = (await kind.checkRules?.(object, old, errors, (text) => context.warn(text))) ?? [];
  const all = [...errors, ...more];
  if (all.length > 0) throw invalidObject(kind.group, kind.kind, object.metadata.name ?? '', all);
}

function isNewGeneration(kind: Kind, object: KubeObject, old: KubeObject): boolean {
  const differ = (field: 'labels' | 'annotations') =>
    !equalJson(object.metadata[field] ?? {}, old.metadata[field] ?? {});
  if (specChanged(object, old)) return true;
  // Without its subresource, the status of a custom resource is a field like any other.
  if (!kind.hasStatus && !equalJson(object.status, old.status)) return true;
  return (kind.countsAnnotations === true && differ('annotations')) || (kind.countsLabels === true && differ('labels'));
}
