import { TextMap, TextSet } from '../../base/util/collections/text-map.js';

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

/**
 * Numbers that JavaScript may print in another way: long ones, and those like 1e2, 1.10, 0.0000001 and -0. It also matches
 * inside strings.
 */
const ODD_NUMBERS = /(?:^|[\s:,[])(-?(?:[\d.]{16,}|[\d.]+[eE][+-]?\d+|\d+\.\d*0|0\.0{6}\d+)|-0)(?=[\s,\]}]|$)/g;

/** Whether a JSON text may have a number whose spelling is lost when it is parsed and printed, such as 1.10. */
export function hasOwnSpelling(json: string): boolean {
  for (const [, number] of json.matchAll(ODD_NUMBERS)) if (`${Number(number)}` !== number) return true;
  return false;
}

/** A field of the stored value. */
export interface StoredField {
  readonly name: string;
  /** The object of the stored value that has the field. */
  readonly from: Fields;
}

/** A stored field that the program does not write, and did not see under its name and with its value. */
export interface HiddenField extends StoredField {
  /** The object of the written value that would get it. */
  readonly to: Fields;
}

/** Hidden fields at one path in the elements of an array. They cannot be kept, since nothing tells which element would get them. */
export interface StrandedFields {
  /** The array's number, and the names that lead from its elements to the fields. */
  readonly path: string;
  readonly fields: StoredField[];
  /** All objects in that place, if the schema may have filtered out the elements that have the fields. */
  readonly peers: readonly Fields[];
}

/** A value that is written back, and the stored fields that it lacks. */
export class Rewrite {
  readonly hidden: HiddenField[] = [];
  /** A field comes before the fields inside it. */
  readonly stranded: StrandedFields[] = [];
  readonly #stored: Tagged;
  readonly #written: Tagged;
  #arrays = 0;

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

  /** Returns the stored JSON without these fields. */
  storedWithout(fields: readonly StoredField[]): string {
    const copies = new Map<Tagged, Fields>();
    for (const { name, from } of fields) {
      const copy = copies.get(from) ?? { ...from };
      delete copy[name];
      copies.set(from, copy);
    }
    return untag(this.#stored, (part) => copies.get(part) ?? part);
  }

  /** Returns the stored JSON with a value of another type in a field. */
  storedWithWrongType({ name, from }: StoredField): string {
    const wrong = Array.isArray(from[name]) ? true : [];
    return untag(this.#stored, (part) => (part === from ? { ...from, [name]: wrong } : part));
  }

  /** Returns the stored JSON with a copy of a field under another name. */
  storedWithCopy({ name, from }: StoredField, copyName: string): string {
    return untag(this.#stored, (part) => (part === from ? { ...from, [`s${copyName}`]: from[name] } : part));
  }

  /** Returns the stored JSON with a copy of a field in each of these objects that lacks it. */
  storedWithCopies({ name, from }: StoredField, objects: readonly Fields[]): string {
    const lacking = new Set<Tagged>(objects.filter((object) => !(name in object)));
    return untag(this.#stored, (part) => (lacking.has(part) ? { ...(part as Fields), [name]: from[name] } : part));
  }

  /** @param known undefined, or of another shape than `old`, where the schema has moved or converted this part */
  #merge(old: Tagged | undefined, known: Tagged | undefined, next: Tagged): Tagged {
    if (isNumber(old) && isNumber(next)) return Number(old.slice(1)) === Number(next.slice(1)) ? old : next;
    if (isFields(old) && isFields(next)) return this.#mergeFields(old, isFields(known) ? known : {}, next);
    if (!Array.isArray(old) || !Array.isArray(next)) return next;
    if (Array.isArray(known) && isInSameOrder(old, known)) return this.#mergeLists(old, known, next);
    // The schema has moved, filtered or sorted the array, so its elements cannot be traced.
    const areAllGone = next.length === 0 || (Array.isArray(known) && known.length === 0);
    if (!areAllGone) this.#strandUntraced(old, Array.isArray(known) ? known : next);
    return withSpellings(next, spellingsIn(old));
  }

  #mergeFields(old: Fields, known: Fields, next: Fields): Fields {
    const fields: Fields = {};
    for (const [name, value] of Object.entries(next)) fields[name] = this.#merge(old[name], known[name], value);
    for (const [name, value] of Object.entries(old)) {
      if (name in next) continue;
      const wasSeen = name in known && identity(known[name] as Tagged) === identity(value);
      if (wasSeen) continue;
      this.hidden.push({ name, from: old, to: fields });
    }
    return fields;
  }

  /** An element that is unchanged is found again wherever it has moved. */
  #mergeLists(old: Tagged[], known: Tagged[], next: Tagged[]): Tagged[] {
    const places = new TextMap<number[]>();
    for (let i = known.length - 1; i >= 0; i--) {
      const text = identity(known[i] as Tagged);
      if (!places.get(text)?.push(i)) places.set(text, [i]);
    }
    const origins = next.map((element) => places.get(identity(element))?.pop());
    const left = [...places.values()].flat();
    const added = next.filter((_, i) => origins[i] === undefined);
    if (added.some((element) => typeof element === 'object')) {
      const shownOf = (i: number) => [known[i] as Tagged, origins[i] === undefined ? (next[i] ?? null) : null];
      this.#strand(left.flatMap((i) => fieldsNotIn(old[i] as Tagged, shownOf(i))));
    }
    const spellings = spellingsIn(left.map((i) => old[i] as Tagged));
    return next.map((element, i) => {
      const from = origins[i];
      return from === undefined ? withSpellings(element, spellings) : this.#merge(old[from], known[from], element);
    });
  }

  #strandUntraced(old: Tagged[], shown: Tagged[]): void {
    const fields = fieldsIn(old);
    const objects = new TextMap<Set<Fields>>();
    for (const { parent, from } of fields) objects.set(parent, (objects.get(parent) ?? new Set()).add(from));
    this.#strand(fieldsNotIn(old, shown), objects);
  }

  /** @param objects the objects of an array that the schema may have filtered, by their path */
  #strand(fields: readonly FieldAt[], objects?: TextMap<Set<Fields>>): void {
    const array = this.#arrays++;
    const groups = new TextMap<StrandedFields>();
    for (const field of fields) {
      const path = `${array}${field.path}`;
      const group = groups.get(path) ?? { path, fields: [], peers: [...(objects?.get(field.parent) ?? [])] };
      group.fields.push(field);
      if (!groups.has(path)) this.stranded.push(group);
      groups.set(path, group);
    }
  }
}

function tag(json: string): Tagged {
  return JSON.parse(json.replace(LITERALS, (text) => (text[0] === '"' ? `"s${text.slice(1)}` : `"n${text}"`)));
}

function untag(value: Tagged, replace?: (part: Tagged) => unknown): string {
  const tagged = JSON.stringify(value, replace && ((_, part) => replace(part)));
  return tagged.replace(LITERALS, (text) => (text[1] === 'n' ? text.slice(2, -1) : `"${text.slice(2)}`));
}

/** A field with its path and that of its object. Paths leave out the indexes of arrays, and end in a zero byte. */
interface FieldAt extends StoredField {
  readonly path: string;
  readonly parent: string;
}

function fieldsIn(value: Tagged, parent = '\0', found: FieldAt[] = []): FieldAt[] {
  if (Array.isArray(value)) for (const element of value) fieldsIn(element, parent, found);
  if (!isFields(value)) return found;
  for (const [name, part] of Object.entries(value)) {
    const path = `${parent}${name}\0`;
    found.push({ name, from: value, path, parent });
    fieldsIn(part, path, found);
  }
  return found;
}

/** Returns the fields of a value whose paths are in none of the others. */
function fieldsNotIn(value: Tagged, others: Tagged[]): FieldAt[] {
  const paths = new TextSet(fieldsIn(others).map(({ path }) => path));
  return fieldsIn(value).filter(({ path }) => !paths.has(path));
}

/** False if the lengths differ, or if some field has the same values in both arrays, but in another order. */
function isInSameOrder(old: Tagged[], known: Tagged[]): boolean {
  if (old.length !== known.length) return false;
  const after = columnsOf(known);
  for (const [name, before] of columnsOf(old)) {
    const now = after.get(name) ?? [];
    if (`${before}` !== `${now}` && `${before.sort()}` === `${now.sort()}`) return false;
  }
  return true;
}

/** Returns the values of each field in the elements of an array, except objects and arrays. */
function columnsOf(list: Tagged[]): TextMap<string[]> {
  const columns = new TextMap<string[]>();
  for (const [name, value] of list.filter(isFields).flatMap((element) => Object.entries(element))) {
    if (typeof value === 'object') continue;
    if (!columns.get(name)?.push(identity(value))) columns.set(name, [identity(value)]);
  }
  return columns;
}

/** Returns how the numbers in a value are written, by their path and value. Null stands for several spellings. */
function spellingsIn(value: Tagged): TextMap<string | null> {
  const spellings = new TextMap<string | null>();
  mapNumbers(value, '', (number, key) => {
    spellings.set(key, spellings.has(key) && spellings.get(key) !== number ? null : number);
    return number;
  });
  return spellings;
}

function withSpellings(value: Tagged, spellings: TextMap<string | null>): Tagged {
  return mapNumbers(value, '', (number, key) => spellings.get(key) ?? number);
}

function mapNumbers(value: Tagged, path: string, change: (number: string, key: string) => string): Tagged {
  if (isNumber(value)) return change(value, `${path}\0${Number(value.slice(1))}`);
  if (Array.isArray(value)) return value.map((element) => mapNumbers(element, path, change));
  if (!isFields(value)) return value;
  const entries = Object.entries(value).map(([name, part]) => [name, mapNumbers(part, `${path}\0${name}`, change)]);
  return Object.fromEntries(entries);
}

/** A text that is the same for equal values, however their numbers are spelled. */
function identity(value: Tagged): string {
  return JSON.stringify(value, (_, part) => (isNumber(part) ? Number(part.slice(1)) : part));
}

function isNumber(value: Tagged | undefined): value is string {
  return typeof value === 'string' && value[0] === 'n';
}

function isFields(value: Tagged | undefined): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
