/** Entries of metadata.managedFields, and how writes other than applies change them. */
import { parseJsonText } from '../../encoding/json-text.js';
import { equalJson, isJsonObject } from '../../json-value.js';
import type { JsonObject, KubeObject, ManagedFieldsEntry } from '../../object.js';
import type { Schema } from '../../schema/schema.js';
import type { FieldSet } from './field-set.js';
import { differenceOf, equalSets, isEmptySet, LEAF, sortedSet, unionOf, unionOfAll } from './field-set.js';
import type { Comparison } from './field-walk.js';
import { compareFields, ownable } from './field-walk.js';

/** Maximum of Update entries. The oldest are merged beyond it. */
export const UPDATE_ENTRIES_MAX = 10;
const FOLDED_MANAGER = 'ancient-changes';
/** Manager of all fields that existed before the first apply to an untracked object. */
export const BEFORE_FIRST_APPLY = 'before-first-apply';

/** Identity of an entry. Update entries also differ by apiVersion, Apply entries do not. */
export interface Manager {
  readonly manager: string;
  readonly operation: 'Apply' | 'Update';
  readonly apiVersion: string;
  readonly subresource: string;
}

export interface TrackedUpdate {
  readonly schema: Schema;
  /** Null on create. */
  readonly old: KubeObject | null;
  /** Object to store, still with the managedFields that the client sent. */
  readonly object: KubeObject;
  readonly manager: string;
  readonly operation: 'Update';
  /** Empty for the main path. */
  readonly subresource: string;
  readonly apiVersion: string;
  /** RFC 3339, whole seconds. */
  readonly now: string;
  /** Fields of the object that this path cannot write. Default `status` for the main path, `spec` for /status. */
  readonly ignored?: readonly string[];
}

export function ignoredFields(subresource: string): readonly string[] {
  if (subresource === '') return ['status'];
  return subresource === 'status' ? ['spec'] : [];
}

export function isEntryOf(entry: ManagedFieldsEntry, who: Manager): boolean {
  return (
    entry.manager === who.manager &&
    entry.operation === who.operation &&
    (entry.subresource ?? '') === who.subresource &&
    (who.operation === 'Apply' || entry.apiVersion === who.apiVersion)
  );
}

export function fieldsOf(entry: ManagedFieldsEntry): FieldSet {
  return (entry.fieldsV1 ?? LEAF) as FieldSet;
}

export function makeEntry(who: Manager, fields: FieldSet, time: string | undefined): ManagedFieldsEntry {
  return {
    manager: who.manager,
    operation: who.operation,
    apiVersion: who.apiVersion,
    ...(time === undefined ? {} : { time }),
    fieldsType: 'FieldsV1',
    fieldsV1: sortedSet(fields) as JsonObject,
    ...(who.subresource === '' ? {} : { subresource: who.subresource }),
  };
}

/** Replaces an entry's fields. Returns the same entry if they are equal, undefined if there are none. */
export function withFields(entry: ManagedFieldsEntry, fields: FieldSet): ManagedFieldsEntry | undefined {
  if (isEmptySet(fields)) return undefined;
  const before = fieldsOf(entry);
  if (fields === before || equalSets(fields, before)) return entry;
  return { ...entry, fieldsV1: sortedSet(fields) as JsonObject };
}

/** Whether all entries are well-formed. Clients may send anything. */
function areValid(entries: readonly ManagedFieldsEntry[]): boolean {
  return entries.every(
    (entry) =>
      isJsonObject(entry) &&
      (entry.operation === 'Apply' || entry.operation === 'Update') &&
      (entry.fieldsType === undefined || entry.fieldsType === 'FieldsV1') &&
      (entry.fieldsV1 === undefined || isFieldSet(entry.fieldsV1)),
  );
}

function isFieldSet(value: unknown): boolean {
  if (!isJsonObject(value)) return false;
  for (const element of Object.keys(value)) {
    if (element !== '.' && !/^[fkvi]:/.test(element)) return false;
    if (!isFieldSet(value[element])) return false;
    if (element.startsWith('k:') || element.startsWith('v:')) {
      try {
        const key = parseJsonText(element.slice(2)).value;
        if (element.startsWith('k:') && !isJsonObject(key)) return false;
      } catch {
        return false;
      }
    }
  }
  return true;
}

/**
 * Entries before the write: those sent, so that clients can edit managedFields, or the stored ones if none or invalid
 * ones were sent. A list with one empty entry resets them; an empty list has no effect.
 */
export function startingEntries(
  old: KubeObject | null,
  object: KubeObject,
  subresource: string,
): readonly ManagedFieldsEntry[] {
  const stored = old?.metadata.managedFields ?? [];
  if (subresource !== '') return stored;
  const sent = object.metadata.managedFields ?? [];
  if (sent.length === 0 || equalJson(sent, stored)) return stored;
  if (sent.length === 1 && isJsonObject(sent[0]) && Object.keys(sent[0]).length === 0) return [];
  if (!Array.isArray(sent) || !areValid(sent)) return stored;
  const owning = sent.filter((entry) => !isEmptySet(fieldsOf(entry)));
  return owning.length === 0 ? stored : owning;
}

/**
 * Computes managedFields after a create, update or patch. The manager becomes the only owner of added and changed
 * fields; removed fields lose all owners. An object without entries is not tracked before its first apply.
 */
export function* trackUpdate(update: TrackedUpdate): Generator<void, ManagedFieldsEntry[], void> {
  const { schema, old, object, subresource, now } = update;
  const entries = startingEntries(old, object, subresource);
  if (entries.length === 0 && old !== null) return [];
  yield;
  const comparison = compareFields(schema, (old ?? {}) as JsonObject, object as JsonObject);
  yield;
  const ignored = update.ignored ?? ignoredFields(subresource);
  const tracked = recordChange(entries, update, comparison, ignored, now);
  return sortedEntries(foldOldest(tracked));
}

export function recordChange(
  entries: readonly ManagedFieldsEntry[],
  who: Manager,
  comparison: Comparison,
  ignored: readonly string[],
  now: string,
): ManagedFieldsEntry[] {
  const changed = ownable(comparison.changed, ignored);
  const removed = ownable(comparison.removed, ignored);
  if (isEmptySet(changed) && isEmptySet(removed)) return [...entries];
  const result: ManagedFieldsEntry[] = [];
  let mine: ManagedFieldsEntry | undefined;
  for (const entry of entries) {
    if (mine === undefined && isEntryOf(entry, who)) {
      mine = entry;
      continue;
    }
    const left = withFields(entry, differenceOf(differenceOf(fieldsOf(entry), changed), removed));
    if (left !== undefined) result.push(left);
  }
  const fields = differenceOf(unionOf(mine === undefined ? LEAF : fieldsOf(mine), changed), removed);
  if (!isEmptySet(fields)) {
    const time = isEmptySet(changed) ? mine?.time : now;
    result.push(mine !== undefined && isEmptySet(changed) ? withFields(mine, fields)! : makeEntry(who, fields, time));
  }
  return result;
}

/** Merges the oldest Update entries of each apiVersion until at most UPDATE_ENTRIES_MAX remain. */
export function foldOldest(entries: ManagedFieldsEntry[]): ManagedFieldsEntry[] {
  const updates = entries.filter((entry) => entry.operation === 'Update' && (entry.subresource ?? '') === '');
  const all = entries.filter((entry) => entry.operation === 'Update');
  let count = all.length;
  if (count <= UPDATE_ENTRIES_MAX) return entries;
  const oldest = updates.sort((a, b) => compareText(a.time ?? '', b.time ?? '') || compareText(a.manager!, b.manager!));
  const gone = new Set<ManagedFieldsEntry>();
  const folded = new Map<string, ManagedFieldsEntry[]>();
  for (const entry of oldest) {
    if (count <= UPDATE_ENTRIES_MAX) break;
    const version = entry.apiVersion ?? '';
    const list = folded.get(version);
    if (list === undefined) folded.set(version, [entry]);
    else {
      list.push(entry);
      count--;
    }
  }
  const made: ManagedFieldsEntry[] = [];
  for (const [apiVersion, list] of folded) {
    if (list.length === 1) continue;
    for (const entry of list) gone.add(entry);
    const who: Manager = { manager: FOLDED_MANAGER, operation: 'Update', apiVersion, subresource: '' };
    const fields = unionOfAll(list.map(fieldsOf));
    made.push(makeEntry(who, fields, list[list.length - 1]!.time));
  }
  return [...entries.filter((entry) => !gone.has(entry)), ...made];
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Sorts Apply entries first, then by time and name. */
export function sortedEntries(entries: ManagedFieldsEntry[]): ManagedFieldsEntry[] {
  return entries.sort(
    (a, b) =>
      compareText(a.operation ?? '', b.operation ?? '') ||
      compareText(a.time ?? '', b.time ?? '') ||
      compareText(a.manager ?? '', b.manager ?? '') ||
      compareText(a.apiVersion ?? '', b.apiVersion ?? '') ||
      compareText(a.subresource ?? '', b.subresource ?? ''),
  );
}

/** Whether two lists differ in nothing but times. */
export function equalIgnoringTimes(a: readonly ManagedFieldsEntry[], b: readonly ManagedFieldsEntry[]): boolean {
  if (a.length !== b.length) return false;
  const untimed = ({ time: _, ...rest }: ManagedFieldsEntry): unknown => rest;
  const text = (list: readonly ManagedFieldsEntry[]): ManagedFieldsEntry[] =>
    [...list].sort((x, y) => compareText(identity(x), identity(y)));
  const left = text(a);
  const right = text(b);
  return left.every((entry, i) => equalJson(untimed(entry), untimed(right[i]!)));
}

function identity(entry: ManagedFieldsEntry): string {
  return [entry.operation, entry.manager, entry.apiVersion, entry.subresource ?? ''].join('\0');
}
