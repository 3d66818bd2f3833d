/**
 * Grammar of the type tables, with one message per line:
 *
 *   Name = number jsonName Type marks; number jsonName Type marks; ...
 *
 * Types: `s` string, `b` bool, `i` int32, `l` int64, `u` uint32, `U` uint64, `d` double, `y` bytes, `Name` a message of
 * the same group, `group.version/Name` of another one, `{s,T}` a map. Numbers are those of protobuf. Marks: `*`
 * repeated, `?` presence counts, `!` printed even when empty, `~` yet optional in input, `^` inlined,
 * `@key` / `@=` / `@rk` / `@replace` strategic merge, `#k1+k2` / `#set` / `#atomic` / `#granular` server-side apply.
 * `Name(atomic)` is one leaf for server-side apply.
 */
import { assert } from '../../../base/util/assert.js';

export type ScalarType = 's' | 'b' | 'i' | 'l' | 'u' | 'U' | 'd' | 'y';

export type FieldType =
  | { readonly of: 'scalar'; readonly scalar: ScalarType }
  | { readonly of: 'message'; readonly ref: string }
  | { readonly of: 'map'; readonly value: FieldType };

export interface Field {
  /** Field number in protobuf. */
  readonly number: number;
  /** Name in JSON. */
  readonly name: string;
  readonly type: FieldType;
  readonly repeated: boolean;
  readonly presence: boolean;
  readonly always: boolean;
  /** Input may leave it out, although it is always printed. */
  readonly optional: boolean;
  readonly inline: boolean;
  readonly mergeKey: string | undefined;
  readonly mergeSet: boolean;
  readonly retainKeys: boolean;
  readonly replace: boolean;
  readonly atomic: boolean;
  /** Merged field by field, although its type is atomic elsewhere. */
  readonly granular: boolean;
  readonly set: boolean;
  readonly mapKeys: readonly string[] | undefined;
}

export interface Message {
  /** `core.v1/Pod`. */
  readonly ref: string;
  readonly atomic: boolean;
  readonly fields: readonly Field[];
}

const SCALAR = /^[sbiluUdy]$/;
const FIELD = /^(\d+) (\S+) (\{s,[\w./]+\}|[A-Za-z][\w.]*(?:\/\w+)?)([*?!~^@#][\w*?!~^@#=+-]*)?$/;
const MARK = /[*?!~^]|@=|@[\w-]+|#[\w+-]+/g;

function typeOf(text: string, group: string): FieldType {
  if (SCALAR.test(text)) return { of: 'scalar', scalar: text as ScalarType };
  if (text.startsWith('{')) return { of: 'map', value: typeOf(text.slice(3, -1), group) };
  return { of: 'message', ref: text.includes('/') ? text : `${group}/${text}` };
}

function parseField(text: string, group: string): Field {
  const match = FIELD.exec(text);
  assert(match !== null, () => `a field that is none: ${text}`);
  const [, number, name = '', type = '', tail = ''] = match;
  const marks: readonly string[] = tail.match(MARK) ?? [];
  assert(marks.join('') === tail, () => `marks that are none: ${text}`);
  const keys = marks.find((mark) => mark.startsWith('#') && !['#set', '#atomic', '#granular'].includes(mark));
  const merge = marks.find((mark) => mark.startsWith('@') && !['@=', '@rk', '@replace'].includes(mark));
  return {
    number: Number(number),
    name,
    type: typeOf(type, group),
    repeated: marks.includes('*'),
    presence: marks.includes('?'),
    always: marks.includes('!'),
    optional: marks.includes('~'),
    inline: marks.includes('^'),
    mergeKey: merge?.slice(1),
    mergeSet: marks.includes('@='),
    retainKeys: marks.includes('@rk'),
    replace: marks.includes('@replace'),
    atomic: marks.includes('#atomic'),
    granular: marks.includes('#granular'),
    set: marks.includes('#set'),
    mapKeys: keys?.slice(1).split('+'),
  };
}

/**
 * @param line without its line break
 * @param group group of references that name none, `core.v1`
 */
export function parseLine(line: string, group: string): Message {
  const at = line.indexOf(' = ');
  assert(at > 0, () => `a line that is none: ${line}`);
  const head = line.slice(0, at);
  const atomic = head.endsWith('(atomic)');
  const body = line.slice(at + 3);
  return {
    ref: `${group}/${atomic ? head.slice(0, -'(atomic)'.length) : head}`,
    atomic,
    fields: body === '-' ? [] : body.split('; ').map((field) => parseField(field, group)),
  };
}
