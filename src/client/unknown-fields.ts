/**
 * Tells the hidden fields that a schema does not know from those that it shows in another form, as by renaming them. The
 * first must be kept. The program has seen the others, so it leaves them out on purpose.
 *
 * A Standard Schema has no list of its fields. So it is asked: a field that it knows changes its result.
 */
import { inspect } from 'node:util';
import type { HiddenField, Rewrite } from './json-rewrite.js';

/** Returns what the schema makes of a JSON text. It rejects if the text does not fit. */
type Read = (json: string) => Promise<unknown>;

/**
 * Which of two texts is read in each further trial. A schema may compute the time or a random id, so a difference counts only
 * if every trial shows it. The order is irregular, so that no counter follows it.
 */
const TRIALS = [1, 0, 1, 0, 0, 1, 1, 0, 0, 1, 0, 1, 1, 0] as const;
/** Each known field costs some hundred readings of the value. */
const KNOWN_MAX = 32;
const MADE_UP_NAME = 'a field that no schema knows';

/** @returns the fields to keep, or null if a field can neither be kept nor be shown to be left out on purpose */
export async function unknownFields(rewrite: Rewrite, stored: string, read: Read): Promise<HiddenField[] | null> {
  const bare = rewrite.writtenWith([]);
  const matter = (fields: readonly HiddenField[]) => differ(read, bare, rewrite.writtenWith(fields));
  const known = new Set<HiddenField>();
  const search = async (fields: readonly HiddenField[]): Promise<void> => {
    if (fields.length === 0 || known.size > KNOWN_MAX || !(await matter(fields))) return;
    if (fields.length === 1) return void known.add(fields[0] as HiddenField);
    await search(fields.slice(0, fields.length >> 1));
    await search(fields.slice(fields.length >> 1));
  };
  if (rewrite.hidden.length === 0 || !(await matter(rewrite.hidden))) return rewrite.hidden;
  await search(rewrite.hidden);
  if (known.size > KNOWN_MAX) return null;
  for (const field of known) {
    const wasShown = await differ(read, stored, rewrite.storedWithout(field));
    // A schema that counts or hashes all fields reacts to this one without knowing it.
    const withCopy = rewrite.storedWithCopy(field, MADE_UP_NAME);
    if (!wasShown || ((await fits(read, withCopy)) && (await differ(read, stored, withCopy)))) return null;
  }
  const unknown = rewrite.hidden.filter((field) => !known.has(field));
  return (await matter(unknown)) ? null : unknown;
}

function fits(read: Read, json: string): Promise<boolean> {
  return read(json).then(
    () => true,
    () => false,
  );
}

/** Whether some part of the schema's result is always one thing for the first text, and always another for the second. */
async function differ(read: Read, ...texts: [string, string]): Promise<boolean> {
  const partsOf = (text: string) => read(text).then(leaves, () => new Map([['', 'does not fit']]));
  const first = [await partsOf(texts[0]), await partsOf(texts[1])] as const;
  let paths = [...new Set([...first[0].keys(), ...first[1].keys()])].filter(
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
function leaves(value: unknown): Map<string, string> {
  const found = new Map<string, string>();
  const visited = new Set<unknown>();
  const visit = (part: unknown, path: string): void => {
    if (typeof part !== 'object' || part === null) return void found.set(path, `${typeof part} ${String(part)}`);
    // Dates, URLs and the like keep their content out of their properties.
    const isPlain = Array.isArray(part) || part instanceof Map || Object.getPrototypeOf(part) === Object.prototype;
    found.set(path, isPlain || Object.keys(part).length > 0 ? 'object' : inspect(part, { maxArrayLength: null }));
    if (visited.has(part)) return;
    visited.add(part);
    for (const [name, inner] of part instanceof Map ? part : Object.entries(part))
      visit(inner, `${path}\0${String(name)}`);
  };
  visit(value, '');
  return found;
}
