/** Variants of an object: each field of its type set, left out and spoiled in turn. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import type { Loose } from '../../../../src/kube/api/object.js';
import type { Schema } from '../../../../src/kube/api/schema/schema.js';
import { fieldSchemaOf } from '../../../../src/kube/api/schema/schema.js';
import { REPO_ROOT } from '../../../support/programs/binaries.js';

export const FOLDER = join(REPO_ROOT, 'test', 'kube', 'support', 'differential');

export type Path = readonly (string | number)[];

export interface Variant {
  /** `spec.ports.0.name = ""` */
  readonly name: string;
  readonly path: Path;
  /** Undefined leaves the field out. */
  readonly value: unknown;
  /** Value of the absent field that `path` leads through, with all that its type requires. */
  readonly holder?: { readonly path: Path; readonly value: unknown } | undefined;
  /** The value is meant to be valid. Such variants are also applied and patched. */
  readonly isGood: boolean;
}

export interface Draw {
  readonly seed: number;
  /** Share of the spoiled values that are tried, 0 to 1. */
  readonly share: number;
}

const VALUES: Record<string, unknown[]> = parse(readFileSync(join(FOLDER, 'values.yaml'), 'utf8'));
const BY_FORMAT: Record<string, unknown[]> = {
  'date-time': ['2024-01-02T03:04:05Z'],
  'micro-time': ['2024-01-02T03:04:05.000006Z'],
  quantity: ['1'],
  byte: ['YWJj'],
};
const BY_TYPE: Record<string, unknown[]> = {
  string: ['abc'],
  integer: [1],
  number: [1],
  boolean: [true, false],
  'int-or-string': [1, 'abc', '10%'],
};
/** Types that many kinds contain, with the kind in which all of their variants are tried. */
const HOMES: Record<string, string> = {
  ObjectMeta: 'ConfigMap',
  PodSpec: 'Pod',
  JobSpec: 'Job',
  PersistentVolumeSpec: 'PersistentVolume',
};
const SHARE_AWAY_FROM_HOME = 0.04;
/** All fields share the decoder, so few need a value of another type. */
const SHARE_OF_WRONG_TYPES = 0.1;

const nameOf = (schema?: Schema): string => schema?.ref?.split('/')[1] ?? '';
const isObject = (value: unknown): value is Loose => typeof value === 'object' && value !== null;

/** Returns a copy with the value at a path. Only the objects along the path are copied. */
function withValue(object: Loose, [step, ...rest]: Path, value: unknown): Loose {
  const inner = rest.length === 0 ? value : withValue(object?.[step!], rest, value);
  if (typeof step === 'string') return { ...object, [step]: inner };
  const items: unknown[] = Array.isArray(object) ? [...object] : [];
  items.splice(step!, 1, ...(inner === undefined ? [] : [inner]));
  return items;
}

export function varied(object: Loose, { holder, path, value }: Variant): Loose {
  return withValue(holder ? withValue(object, holder.path, holder.value) : object, path, value);
}

/** Valid values of a field, as far as values.yaml and the type tell. The first one fills objects. */
function goodValues(schema: Schema, owner = '', field = ''): unknown[] {
  const listed = VALUES[`${owner}.${field}`];
  if (listed) return listed;
  if (schema.items) return goodValues(schema.items, owner, `${field}[]`).map((item) => [item]);
  if (schema.properties) return VALUES[nameOf(schema)] ?? [leastObject(schema)];
  if (schema.additionalProperties) {
    const [value] = goodValues(schema.additionalProperties);
    return [{ [schema.additionalProperties.format === 'quantity' ? 'cpu' : 'abc']: value }];
  }
  return schema.enum?.slice() ?? BY_FORMAT[schema.format ?? ''] ?? VALUES[field] ?? BY_TYPE[schema.type] ?? [{}];
}

/** An object with the required fields of its type. */
export function leastObject(schema: Schema): Loose {
  const fill = (field: string) => goodValues(fieldSchemaOf(schema, field)!, nameOf(schema), field)[0];
  return Object.fromEntries((schema.required ?? []).map((field) => [field, fill(field)]));
}

function spoiledTexts(text: string, format = ''): unknown[] {
  if (format === 'quantity') return ['-1', '0', '0.0005', '1500m', '1024Mi', '12e6', 2, '1MB'];
  if (format.endsWith('time')) return ['', '2024-01-02', '2024-01-02T05:04:05+02:00', '2024-01-02T03:04:05.1234567Z'];
  if (format === 'byte') return ['', 'YQ', '!'];
  const texts = ['', 'other', 'No_Good !', 'a.b', 'x'.repeat(64), 'x'.repeat(300), ` ${text}`];
  if (/^[\d.]+\.\d+$/.test(text)) texts.push('192.0.02.1', '::ffff:192.0.2.1', '2001:DB8::1', '169.254.0.1', '0.0.0.0');
  else if (/^[\d.]+\/\d+$/.test(text)) texts.push('192.0.2.1/24', '192.0.02.0/24', '2001:db8::/64', '192.0.2.0');
  else if (text.includes('/')) texts.push(`${text}/../x`, text.startsWith('/') ? text.slice(1) : `/${text}`, '*');
  else if (text.includes('.')) texts.push(`${text}.`, `*.${text}`, '192.0.2.1', text.toUpperCase());
  else texts.push(/[A-Z]/.test(text) ? text.toLowerCase() : '1a/b', '*');
  return texts;
}

/** Values near a valid one that a rule may refuse. */
function spoiledValues(good: unknown, schema?: Schema): unknown[] {
  if (schema?.type === 'int-or-string') return [-1, 0, 65536, '', '80', '0%', '101%', 'No_Good !'];
  if (typeof good === 'string') return spoiledTexts(good, schema?.format);
  if (typeof good === 'number') return [-1, 0, good + 1, 101, 65536, 2147483647];
  if (Array.isArray(good)) return [[], [...good, good[0]], [...good, null], Array(130).fill(good[0])];
  if (!isObject(good)) return [!good];
  const [value] = Object.values(good);
  const keys = schema?.additionalProperties ? ['', 'No Good', 'example.com/a', 'kubernetes.io/a', 'x'.repeat(64)] : [];
  return [{}, ...keys.map((key) => ({ ...good, [key]: value }))];
}

function wrongTypes(good: unknown): unknown[] {
  if (typeof good === 'number') return [null, String(good), 1.5, 2 ** 31];
  if (Array.isArray(good)) return [null, good[0]];
  return isObject(good) ? [null, [good], { ...good, unknown: null }] : [null, 7];
}

interface Place {
  readonly path: Path;
  readonly schema: Schema | undefined;
  /** Type and field that the place is in. */
  readonly owner: string;
  readonly field: string;
  /** The place's key with that of its holder: a type is walked once for each field that has it. */
  readonly key: string;
  readonly weight: number;
  readonly holder?: Variant['holder'];
}

/** Draws the variants for the objects of one kind. A field is varied in the first object that can show it. */
export class Variants {
  readonly #kind: string;
  readonly #schema: Schema | undefined;
  readonly #draw: Draw;
  readonly #seen = new Set<string>();

  /** @param schema without one, only the fields that an object has are varied */
  constructor(kind: string, schema: Schema | undefined, draw: Draw) {
    this.#kind = kind;
    this.#schema = schema;
    this.#draw = draw;
  }

  /** @param absent whether to set the fields that the object lacks */
  of(object: Loose, absent: boolean): Variant[] {
    const root = { path: [], schema: this.#schema, owner: '', field: '', key: '', weight: 1 };
    return [...this.#inside(root, object, absent)];
  }

  *#inside(place: Place, value: Loose, absent: boolean): Generator<Variant> {
    const { schema, path } = place;
    const home = HOMES[nameOf(schema)] ?? this.#kind;
    const weight = home === this.#kind ? place.weight : SHARE_AWAY_FROM_HOME;
    if (Array.isArray(value)) {
      const item = { ...place, schema: schema?.items, field: `${place.field}[]`, key: `${place.key}[]` };
      for (const [i, each] of value.entries()) yield* this.#at({ ...item, path: [...path, i] }, each, absent);
      return;
    }
    const known = absent ? (schema?.properties?.().keys() ?? []) : [];
    for (const name of new Set([...Object.keys(value), ...known])) {
      if (path.length === 0 && (name === 'apiVersion' || name === 'kind')) continue;
      const [owner, field] = schema?.additionalProperties ? [place.owner, `${place.field}{}`] : [nameOf(schema), name];
      const key = `${place.owner}.${place.field} ${owner}.${field}`;
      const inner = { path: [...path, name], schema: schema && fieldSchemaOf(schema, name), owner, field, key };
      yield* this.#at({ ...place, ...inner, weight }, value[name], absent);
    }
  }

  *#at(place: Place, present: unknown, absent: boolean): Generator<Variant> {
    const { path, schema, holder } = place;
    const isNew = !this.#seen.has(place.key);
    if (present === undefined && !isNew) return;
    this.#seen.add(place.key);
    const good = schema ? goodValues(schema, place.owner, place.field) : [];
    const value = present ?? good[0];
    const { share } = this.#draw;
    const groups: [values: unknown[], share: number][] = [
      [good, 1],
      [[undefined], 1],
      [spoiledValues(value, schema), share],
      [wrongTypes(value), share * SHARE_OF_WRONG_TYPES],
    ];
    const names = new Set<string>();
    for (const [values, part] of isNew ? groups : []) {
      for (const each of values) {
        const name = `${path.join('.')} = ${shown(each)}`;
        if (names.has(name) || isDeepStrictEqual(each, present) || !this.#isDrawn(name, part * place.weight)) continue;
        names.add(name);
        yield { name, path, value: each, holder, isGood: values === good };
      }
    }
    if (!isObject(value)) return;
    const filled = present === undefined ? { path, value } : undefined;
    const inner = holder && filled ? withValue(holder.value, path.slice(holder.path.length), value) : undefined;
    yield* this.#inside({ ...place, holder: inner ? { ...holder!, value: inner } : (holder ?? filled) }, value, absent);
  }

  #isDrawn(name: string, share: number): boolean {
    if (share >= 1) return true;
    return (
      createHash('sha1').update(`${this.#draw.seed} ${this.#kind} ${name}`).digest().readUInt32BE() < share * 2 ** 32
    );
  }
}

export function shown(value: unknown): string {
  if (value === undefined) return 'absent';
  const text = JSON.stringify(value).replace(/x{20,}/g, (run) => `x*${run.length}`);
  return text.length <= 120 ? text : `${text.slice(0, 70)}...${text.slice(-40)} (${text.length})`;
}
