/**
 * Tells the hidden fields that a schema does not know from those that it shows in another form, as by renaming them. The
 * first must be kept. The program has seen the others, so it leaves them out on purpose.
 *
 * A Standard Schema has no list of its fields. So it is asked: a field that it knows changes its result.
 */

import { inspect } from 'node:util';
import { TextMap, TextSet } from '../../base/util/collections/text-map.js';
import type { HiddenField, Rewrite, StoredField } from './json-rewrite.js';

/** Returns what the schema makes of a JSON text. It rejects if the text does not fit. */
type Read = (json: string) => Promise<unknown>;

/**
 * Which of two texts is read in each further trial. A schema may compute the time or a random id, so a difference counts only
 * if every trial shows it. The order is irregular, so that no counter follows it.
 */
const TRIALS = [1, 0, 1, 0, 0, 1, 1, 0, 0, 1, 0, 1, 1, 0] as const;
/** Most fields, or groups of fields, that are looked for one by one. Each costs some hundred readings of the value. */
const KNOWN_MAX = 32;
/** Most groups of stranded fields that are tried. Each costs up to some thirty readings. */
const STRANDED_MAX = 128;
const MADE_UP_NAME = 'a field that no schema knows';

/** Whether a field that cannot be kept may be unknown to the schema. Otherwise the program has seen them all in some form. */
export async function strandsUnknownField(rewrite: Rewrite, stored: string, read: Read): Promise<boolean> {
  /** Paths of known fields that only elements have which the schema filters out. What is inside them goes with them. */
  const filteredOut: string[] = [];
  let tried = 0;
  for (const { path, fields, peers } of rewrite.stranded) {
    if (filteredOut.some((outer) => path.startsWith(outer))) continue;
    if (++tried > STRANDED_MAX) return true;
    if (await differ(read, stored, rewrite.storedWithout(fields))) continue;
    const first = fields[0] as StoredField;
    // A schema may read null as a missing field, but then it still checks the field's type.
    const areNull = fields.every(({ name, from }) => from[name] === null);
    if (areNull && !(await fits(read, rewrite.storedWithWrongType(first)))) continue;
    if (!(await differ(read, stored, rewrite.storedWithCopies(first, peers)))) return true;
    filteredOut.push(path);
  }
  return false;
}

/** @returns the fields to keep, or null if a field can neither be kept nor be shown to be left out on purpose */
export async function unknownFields(rewrite: Rewrite, stored: string, read: Read): Promise<HiddenField[] | null> {
  if (rewrite.hidden.length === 0) return [];
  const bare = rewrite.writtenWith([]);
  const matter = (fields: readonly HiddenField[]) => differ(read, bare, rewrite.writtenWith(fields));
  if (!(await matter(rewrite.hidden))) return rewrite.hidden;
  const groups = await groupsToTry(rewrite, stored, read);
  const known = new Set<Group>();
  const search = async (some: readonly Group[]): Promise<void> => {
    if (some.length === 0 || known.size > KNOWN_MAX || !(await matter(some.flat()))) return;
    if (some.length === 1) return void known.add(some[0] as Group);
    await search(some.slice(0, some.length >> 1));
    await search(some.slice(some.length >> 1));
  };
  const others = () => groups.filter((group) => !known.has(group)).flat();
  await search(groups);
  if (known.size > KNOWN_MAX) return null;
  if (groups.length <= KNOWN_MAX && (await matter(others()))) {
    // Some fields matter only together, such as those of an older version of the value.
    for (const group of groups) if (await differ(read, stored, rewrite.storedWithout(group))) known.add(group);
  }
  for (const group of known) if (!(await isKnown(rewrite, group, stored, read))) return null;
  return (await matter(others())) ? null : others();
}

/** Hidden fields that are tried together. */
type Group = HiddenField[];

/**
 * A few fields are tried one by one. Of many, those with the same name count as one, and the entries that the program has
 * deleted from a large record are not tried at all.
 */
async function groupsToTry(rewrite: Rewrite, stored: string, read: Read): Promise<Group[]> {
  if (rewrite.hidden.length <= KNOWN_MAX) return rewrite.hidden.map((field) => [field]);
  const remaining: Group[] = [];
  for (const ofObject of groupBy(rewrite.hidden, ({ from }) => from)) {
    const isRecord = ofObject.length > KNOWN_MAX && (await effectOfCopy(rewrite, ofObject, stored, read)) === 'shown';
    if (!isRecord) remaining.push(ofObject);
  }
  return groupBy(remaining.flat(), ({ name }) => name);
}

function groupBy(fields: readonly HiddenField[], keyOf: (field: HiddenField) => unknown): Group[] {
  const groups = new Map<unknown, Group>();
  for (const field of fields) if (!groups.get(keyOf(field))?.push(field)) groups.set(keyOf(field), [field]);
  return [...groups.values()];
}

/** Whether the schema knew these fields in the stored value, where it may have taken another variant of a union. */
async function isKnown(rewrite: Rewrite, group: Group, stored: string, read: Read): Promise<boolean> {
  // A schema that counts or hashes all fields reacts to these without knowing them.
  if ((await effectOfCopy(rewrite, group, stored, read)) === 'counted') return false;
  if (await differ(read, stored, rewrite.storedWithout(group))) return true;
  // A field that another one overrides changes nothing, but the schema still checks its type.
  return !(await fits(read, rewrite.storedWithWrongType(group[0] as HiddenField)));
}

/** Tells what the schema makes of a further field in the object of a group's first field. */
async function effectOfCopy(rewrite: Rewrite, [field]: Group, stored: string, read: Read) {
  const withCopy = rewrite.storedWithCopy(field as HiddenField, MADE_UP_NAME);
  if (!(await fits(read, withCopy))) return 'refused';
  if (leaves(await read(withCopy)).size > leaves(await read(stored)).size) return 'shown';
  return (await differ(read, stored, withCopy)) ? 'counted' : 'ignored';
}

function fits(read: Read, json: string): Promise<boolean> {
  return read(json).then(
    () => true,
    () => false,
  );
}

/** Whether some part of the schema's result is always one thing for the first text, and always another for the second. */
async function differ(read: Read, ...texts: [string, string]): Promise<boolean> {
  const partsOf = (text: string) => read(text).then(leaves, () => new TextMap([['', 'does not fit']]));
  const first = [await partsOf(texts[0]), await partsOf(texts[1])] as const;
  let paths = [...new TextSet([...first[0].keys(), ...first[1].keys()])].filter(
    (path) => first[0].get(path) !== first[1].get(path) && !path.includes(MADE_UP_NAME),
  );
  for (const which of TRIALS) {
    if (paths.length === 0) break;
    const again = await partsOf(texts[which]);
    paths = paths.filter((path) => again.get(path) === first[which].get(path));
  }
  return paths.length > 0;
}

/** Describes each part of a value, by its path. */
function leaves(value: unknown): TextMap<string> {
  const found = new TextMap<string>();
  const visited = new Set<unknown>();
  const visit = (part: unknown, path: string): void => {
    if (typeof part !== 'object' || part === null) return void found.set(path, `${typeof part} ${String(part)}`);
    // Dates, URLs and the like keep their content out of their properties.
    const isPlain = Array.isArray(part) || part instanceof Map || Object.getPrototypeOf(part) === Object.prototype;
    found.set(path, isPlain || Object.keys(part).length > 0 ? 'object' : inspect(part, { maxArrayLength: null }));
    if (visited.has(part)) return;
    visited.add(part);
    for (const [name, inner] of entriesOf(part)) visit(inner, `${path}\0${String(name)}`);
  };
  visit(value, '');
  return found;
}

function entriesOf(part: object): Iterable<readonly [unknown, unknown]> {
  if (part instanceof Map) return part;
  return Object.entries(part instanceof Set ? [...part] : part);
}
