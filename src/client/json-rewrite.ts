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
 * @param stored the JSON in the store
 * @param seen the JSON of what the program got for it
 * @param written the JSON that the program writes
 * @returns null if hidden fields lie in an element of an array that has changed: nothing tells which element is its successor
 */
export function rewrite(stored: string, seen: string, written: string): string | null {
  let isAmbiguous = false;

  const merge = (old: Tagged | undefined, known: Tagged | undefined, next: Tagged): Tagged => {
    if (isNumber(old) && isNumber(next)) return Number(old.slice(1)) === Number(next.slice(1)) ? old : next;
    if (isFields(old) && isFields(known) && isFields(next)) {
      const fields: Fields = {};
      for (const [name, value] of Object.entries(next)) fields[name] = merge(old[name], known[name], value);
      for (const [name, value] of Object.entries(old)) if (!(name in known || name in next)) fields[name] = value;
      return fields;
    }
    const areLists = Array.isArray(old) && Array.isArray(known) && Array.isArray(next);
    return areLists && old.length === known.length ? mergeLists(old, known, next) : next;
  };

  /** An element that is unchanged is found again wherever it has moved. */
  const mergeLists = (old: Tagged[], known: Tagged[], next: Tagged[]): Tagged[] => {
    const places = new Map<string, number[]>();
    for (let i = known.length - 1; i >= 0; i--) {
      const text = identity(known[i] as Tagged);
      if (!places.get(text)?.push(i)) places.set(text, [i]);
    }
    const origins = next.map((element) => places.get(identity(element))?.pop());
    const left = new Set([...places.values()].flat());
    const hasNew = next.some((element, i) => origins[i] === undefined && typeof element === 'object');
    if (hasNew && [...left].some((i) => hidesFields(old[i], known[i]))) isAmbiguous = true;
    return next.map((element, i) => {
      // An unmatched element at the same index hides no fields, and only lends its digits to equal numbers.
      const from = origins[i] ?? (left.has(i) ? i : -1);
      return merge(old[from], known[from], element);
    });
  };

  const merged = merge(tag(stored), tag(seen), tag(written));
  if (isAmbiguous) return null;
  return JSON.stringify(merged).replace(LITERALS, (text) =>
    text[1] === 'n' ? text.slice(2, -1) : `"${text.slice(2)}`,
  );
}

function tag(json: string): Tagged {
  return JSON.parse(json.replace(LITERALS, (text) => (text[0] === '"' ? `"s${text.slice(1)}` : `"n${text}"`)));
}

/** A text that is the same for equal values, however their numbers are spelled. */
function identity(value: Tagged): string {
  return JSON.stringify(value, (_, part) => (isNumber(part) ? Number(part.slice(1)) : part));
}

function hidesFields(old: Tagged | undefined, known: Tagged | undefined): boolean {
  if (typeof old !== 'object' || typeof known !== 'object' || old === null || known === null) return false;
  return Object.entries(old).some(([name, value]) => !(name in known) || hidesFields(value, (known as Fields)[name]));
}

function isNumber(value: Tagged | undefined): value is string {
  return typeof value === 'string' && value[0] === 'n';
}

function isFields(value: Tagged | undefined): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
