/**
 * Keeps the parts of a stored JSON value that a program could not see when it read the value and wrote it back: fields
 * that its schema left out, and digits that a JavaScript number does not hold.
 *
 * All three versions are parsed with a letter before each string and number, so that numbers stay as they were written:
 * {"price":1.10} becomes { sprice: 'n1.10' }.
 */
type Tagged = null | boolean | string | Tagged[] | Fields;
type Fields = { [name: string]: Tagged };

/** Strings and numbers of a JSON text. */
export const LITERALS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** A stored field that the program does not write, and did not see under its name and with its value. */
export interface HiddenField {
  readonly name: string;
  /** The object of the stored value that has the field. */
  readonly from: Fields;
  /** The object of the written value that would get it. */
  readonly to: Fields;
}

/** A value that is written back, and the stored fields that it lacks. */
export class Rewrite {
  readonly hidden: HiddenField[] = [];
  /** Whether hidden fields lie in an element of an array that has changed: nothing tells which element is its successor. */
  isAmbiguous = false;
  readonly #stored: Tagged;
  readonly #written: Tagged;

  /**
   * @param stored the JSON in the store
   * @param seen the JSON of what the program got for it
   * @param written the JSON that the program writes
   */
  constructor(stored: string, seen: string, written: string) {
    this.#stored = tag(stored);
    this.#written = this.#merge(this.#stored, tag(seen), tag(written));
  }

  /** Returns the JSON that the program writes, with these hidden fields. */
  writtenWith(fields: readonly HiddenField[]): string {
    for (const { name, from, to } of fields) to[name] = from[name] as Tagged;
    const text = untag(this.#written);
    for (const { name, to } of fields) delete to[name];
    return text;
  }

  /** Returns the stored JSON without a field. */
  storedWithout({ name, from }: HiddenField): string {
    return untag(this.#stored, (part) => (part === from ? { ...from, [name]: undefined } : part));
  }

  /** Returns the stored JSON with a copy of a field under another name. */
  storedWithCopy({ name, from }: HiddenField, copyName: string): string {
    return untag(this.#stored, (part) => (part === from ? { ...from, [`s${copyName}`]: from[name] } : part));
  }

  /** @param known undefined, or of another shape than `old`, where the schema has moved or converted this part */
  #merge(old: Tagged | undefined, known: Tagged | undefined, next: Tagged): Tagged {
    if (isNumber(old) && isNumber(next)) return Number(old.slice(1)) === Number(next.slice(1)) ? old : next;
    if (isFields(old) && isFields(next)) return this.#mergeFields(old, isFields(known) ? known : {}, next);
    if (!Array.isArray(old) || !Array.isArray(next)) return next;
    if (Array.isArray(known) && known.length === old.length) return this.#mergeLists(old, known, next);
    // The schema has moved the array, or has changed its length, so its elements cannot be traced.
    const isFiltered = Array.isArray(known) && known.length < old.length && old.some(isFields);
    const shown = fieldPaths([...(Array.isArray(known) ? known : []), ...next]);
    if (isFiltered || (next.length > 0 && [...fieldPaths(old)].some((path) => !shown.has(path))))
      this.isAmbiguous = true;
    return next;
  }

  #mergeFields(old: Fields, known: Fields, next: Fields): Fields {
    const fields: Fields = {};
    for (const [name, value] of Object.entries(next)) fields[name] = this.#merge(old[name], known[name], value);
    for (const [name, value] of Object.entries(old)) {
      if (name in next || (name in known && identity(known[name] as Tagged) === identity(value))) continue;
      this.hidden.push({ name, from: old, to: fields });
    }
    return fields;
  }

  /** An element that is unchanged is found again wherever it has moved. */
  #mergeLists(old: Tagged[], known: Tagged[], next: Tagged[]): Tagged[] {
    const places = new Map<string, number[]>();
    for (let i = known.length - 1; i >= 0; i--) {
      const text = identity(known[i] as Tagged);
      if (!places.get(text)?.push(i)) places.set(text, [i]);
    }
    const origins = next.map((element) => places.get(identity(element))?.pop());
    const left = new Set([...places.values()].flat());
    const hasNew = next.some((element, i) => origins[i] === undefined && typeof element === 'object');
    if (hasNew && [...left].some((i) => hidesFields(old[i], known[i]))) this.isAmbiguous = true;
    return next.map((element, i) => {
      // An unmatched element at the same index hides no fields, and only lends its digits to equal numbers.
      const from = origins[i] ?? (left.has(i) ? i : -1);
      return this.#merge(old[from], known[from], element);
    });
  }
}

function tag(json: string): Tagged {
  return JSON.parse(json.replace(LITERALS, (text) => (text[0] === '"' ? `"s${text.slice(1)}` : `"n${text}"`)));
}

function untag(value: Tagged, replace?: (part: Tagged) => unknown): string {
  const tagged = JSON.stringify(value, replace && ((_, part) => replace(part)));
  return tagged.replace(LITERALS, (text) => (text[1] === 'n' ? text.slice(2, -1) : `"${text.slice(2)}`));
}

/** Collects the paths of all fields in a value, without the indexes of arrays. */
function fieldPaths(value: Tagged, path = '', paths = new Set<string>()): Set<string> {
  if (Array.isArray(value)) for (const element of value) fieldPaths(element, path, paths);
  if (!isFields(value)) return paths;
  for (const [name, part] of Object.entries(value)) fieldPaths(part, `${path}.${name}`, paths.add(`${path}.${name}`));
  return paths;
}

/** A text that is the same for equal values, however their numbers are spelled. */
function identity(value: Tagged): string {
  return JSON.stringify(value, (_, part) => (isNumber(part) ? Number(part.slice(1)) : part));
}

function hidesFields(old: Tagged | undefined, known: Tagged | undefined): boolean {
  if (typeof old !== 'object' || old === null) return false;
  if (typeof known !== 'object' || known === null) return fieldPaths(old).size > 0;
  return Object.entries(old).some(([name, value]) => !(name in known) || hidesFields(value, (known as Fields)[name]));
}

function isNumber(value: Tagged | undefined): value is string {
  return typeof value === 'string' && value[0] === 'n';
}

function isFields(value: Tagged | undefined): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
