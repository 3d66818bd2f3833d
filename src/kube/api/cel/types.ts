/** Types of CEL expressions, and the rules by which one fits another. */
import { SyntaxIssue } from './syntax-error.js';

/** Opaque types have the name of their declaration as kind: `kubernetes.Quantity`. */
export interface CelType {
  readonly kind: string;
  readonly params: readonly CelType[];
  /** Fields of an object by their name in expressions, made when first asked for: types may contain themselves. */
  readonly fields?: () => ReadonlyMap<string, CelField>;
  /** How lists of this type are compared and added: by these fields of their items, or as sets if there are none. */
  readonly listKeys?: readonly string[];
  /** Most bytes or items that a schema allows, for estimates. */
  readonly sizeMax?: number;
}

export interface CelField {
  /** Name in JSON. */
  readonly name: string;
  readonly type: CelType;
}

/** Field by its escaped name, or by a reserved word as it is: `namespace` for `__namespace__`. */
export function fieldOf(type: CelType, name: string): CelField | undefined {
  const fields = type.fields?.();
  return fields?.get(name) ?? fields?.get(`__${name}__`);
}

const simple = new Map<string, CelType>();

/** @param kind such as `int`, `dyn`, `google.protobuf.Timestamp`; a single capital letter is a type parameter */
export function typeOf(kind: string, ...params: CelType[]): CelType {
  if (params.length > 0) return { kind, params };
  let known = simple.get(kind);
  if (known === undefined) simple.set(kind, (known = { kind, params }));
  return known;
}

export const DYN = typeOf('dyn');
export const BOOL = typeOf('bool');
export const INT = typeOf('int');
export const UINT = typeOf('uint');
export const DOUBLE = typeOf('double');
export const STRING = typeOf('string');
export const BYTES = typeOf('bytes');
export const NULL = typeOf('null_type');
export const TIMESTAMP = typeOf('google.protobuf.Timestamp');
export const DURATION = typeOf('google.protobuf.Duration');
/** Type of an expression with an error, which fits everywhere so that one fault is told once. */
export const FAULTY = typeOf('!error!');
export const listOf = (item: CelType): CelType => typeOf('list', item);
export const mapOf = (key: CelType, value: CelType): CelType => typeOf('map', key, value);
export const optionalOf = (value: CelType): CelType => typeOf('optional_type', value);
/** Object with these fields. */
export function struct(kind: string, properties: Readonly<Record<string, CelType>>): CelType {
  const fields = new Map(Object.entries(properties).map(([name, type]) => [name, { name, type }]));
  return { kind, params: [], fields: () => fields };
}
export const isOptional = (type: CelType): boolean => type.kind === 'optional_type';

const SCALARS = new Set(['bool', 'int', 'uint', 'double', 'string', 'bytes', 'list', 'map', 'type']);
const SHORT: Readonly<Record<string, string>> = {
  null_type: 'null',
  'google.protobuf.Timestamp': 'timestamp',
  'google.protobuf.Duration': 'duration',
};

/** @param names other names than those of the types themselves */
export function formatType({ kind, params }: CelType, names = SHORT): string {
  const name = names[kind] ?? kind;
  return params.length === 0 ? name : `${name}(${params.map((param) => formatType(param, names)).join(', ')})`;
}

function isParam({ kind }: CelType): boolean {
  return kind.length === 1 || kind.startsWith('_var');
}
const isAny = (type: CelType): boolean => type.kind === 'dyn' || type === FAULTY;

/** Most parts of a type. Each `.map(x, {x: x})` doubles them. */
const PARTS_MAX = 300;

/** Type parameters that are known so far. */
export class Substitutions {
  readonly #known = new Map<string, CelType>();
  /** Earlier values of what `fit` has changed. */
  readonly #undo: [string, CelType | undefined][] = [];
  #count = 0;

  fresh(): CelType {
    return typeOf(`_var${this.#count++}`);
  }

  /** Whether each type fits its counterpart. Only then is learnt from it. */
  fit(types: readonly CelType[], wanted: readonly CelType[]): boolean {
    this.#undo.length = 0;
    if (types.length === wanted.length && types.every((type, i) => this.#fits(type, wanted[i]!))) return true;
    for (const [param, type] of this.#undo.reverse()) {
      if (type === undefined) this.#known.delete(param);
      else this.#known.set(param, type);
    }
    return false;
  }

  #learn(param: CelType, type: CelType): void {
    this.#undo.push([param.kind, this.#known.get(param.kind)]);
    this.#known.set(param.kind, type);
  }

  /**
   * @param rest what stands for parameters that are not known; default: they stay
   * @throws SyntaxIssue if the type is too large
   */
  apply(whole: CelType, rest?: CelType): CelType {
    let parts = 0;
    const applied = (type: CelType): CelType => {
      const known = this.#known.get(type.kind);
      if (known !== undefined) return applied(known);
      if (++parts > PARTS_MAX) throw new SyntaxIssue(0, `a type in the expression has more than ${PARTS_MAX} parts`);
      if (isParam(type)) return rest ?? type;
      return type.params.length === 0 ? type : { ...type, params: type.params.map(applied) };
    };
    return applied(whole);
  }

  #fits(a: CelType, b: CelType): boolean {
    if (isParam(b)) {
      const bound = this.#bind(b, a);
      if (bound !== undefined) return bound;
    }
    if (isParam(a)) return this.#bind(a, b) ?? false;
    if (isAny(a) || isAny(b)) return true;
    if (a.kind === 'null_type' || b.kind === 'null_type') {
      return a.kind === b.kind || !SCALARS.has(a.kind === 'null_type' ? b.kind : a.kind);
    }
    if (a.kind !== b.kind) return false;
    if (a.kind === 'type') return true;
    return a.params.length === b.params.length && a.params.every((param, i) => this.#fits(param, b.params[i]!));
  }

  /** Undefined if the parameter stands for nothing yet and may not stand for this. */
  #bind(param: CelType, type: CelType): boolean | undefined {
    if (param.kind === type.kind) return true;
    const known = this.#known.get(param.kind);
    if (known !== undefined) {
      if (!this.#fits(type, known)) return false;
      const general = mostGeneral(type, known);
      if (!this.#contains(general, param)) this.#learn(param, general);
      return true;
    }
    if (this.#contains(type, param)) return undefined;
    this.#learn(param, type);
    return true;
  }

  #contains(type: CelType, param: CelType): boolean {
    if (type.kind === param.kind) return true;
    const known = this.#known.get(type.kind);
    if (known !== undefined) return this.#contains(known, param);
    return type.params.some((inner) => this.#contains(inner, param));
  }
}

export function mostGeneral(a: CelType, b: CelType): CelType {
  return isLessSpecific(a, b) ? a : b;
}

function isLessSpecific(a: CelType, b: CelType): boolean {
  if (a.kind === 'dyn' || isParam(a)) return true;
  if (b.kind === 'dyn' || isParam(b) || a.kind !== b.kind) return false;
  return a.params.every((param, i) => isLessSpecific(param, b.params[i]!));
}
