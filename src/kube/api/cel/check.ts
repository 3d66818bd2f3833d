/**
 * Checks the types of an expression and makes its steps of evaluation, in one walk. Error texts are those of cel-go, and
 * so are the costs: one for each variable, field and call, ten for a list, thirty for a map.
 */
import { callStep } from './calls.js';
import { acceptsArgs, functions, opaqueTypes } from './functions/index.js';
import { member } from './functions/operators.js';
import type { Overload } from './functions/overload.js';
import { patternFailure } from './functions/strings.js';
import { looping, macroOf } from './macros.js';
import type { Call, Collection, Expr, Fold, Name, Select } from './parse.js';
import { isObjectType, JSON_PATCH, PatchValue, patchType } from './patches.js';
import type { Step } from './run.js';
import type { Issue } from './syntax-error.js';
import type { CelType } from './types.js';
import {
  BOOL,
  BYTES,
  DOUBLE,
  DYN,
  FAULTY,
  fieldOf,
  formatType,
  INT,
  isOptional,
  listOf,
  mapOf,
  mostGeneral,
  NULL,
  optionalOf,
  STRING,
  Substitutions,
  typeOf,
  UINT,
} from './types.js';
import type { Value } from './values.js';
import { ComputedMap, Failure, kindOf, NO_OVERLOAD, Optional, TypeValue } from './values.js';

interface Checked {
  readonly type: CelType;
  readonly step: Step;
  /** Known before any evaluation. */
  readonly constant?: Value;
  readonly overloads?: readonly Overload[];
}

/** Findings about a part of an expression. */
export interface Fact {
  readonly type: CelType;
  /** Overloads that a call may choose. */
  readonly overloads: readonly Overload[] | undefined;
  /** Lies within a call of `format`, where lists and maps may mix types. */
  readonly isFormatted: boolean;
}

const LIST_COST = 10;
const MAP_COST = 30;
const TYPE_NAMES = new Set([
  ...['bool', 'bytes', 'double', 'dyn', 'int', 'list', 'map', 'null_type', 'string', 'type', 'uint'],
  ...['optional_type', 'google.protobuf.Timestamp', 'google.protobuf.Duration', ...opaqueTypes],
]);
/** Functions whose constant argument must be valid. */
const STRICT = new Set(['matches', 'duration', 'timestamp']);
const PATTERNS = new Set(['matches', 'find', 'findAll']);
const CONVERSIONS = new Set(['bool', 'bytes', 'double', 'duration', 'dyn', 'int', 'string', 'timestamp', 'uint']);
/** Functions that are called only once for a constant argument, as are the conversions. */
const READERS = new Set(['cidr', 'ip', 'quantity', 'semver', 'url']);
const LITERALS: Readonly<Record<string, CelType>> = {
  bool: BOOL,
  int: INT,
  uint: UINT,
  double: DOUBLE,
  string: STRING,
  bytes: BYTES,
};
/** Macros whose first step decides. */
const TESTS = new Set(['all', 'exists', 'exists_one', 'existsOne', 'filter']);

export class Checker {
  readonly issues: Issue[] = [];
  /** Declared variables that the expression reads. */
  readonly used = new Set<string>();
  /** First error of a call with constants. A cluster finds it while it prepares the program. */
  failure: Failure | undefined;
  readonly #facts = new Map<Expr, Fact>();
  readonly #declared: ReadonlyMap<string, CelType>;
  readonly #types = new Substitutions();
  #isFormatted = false;
  /** Macros and calls so far. */
  #count = 0;
  /** Parts of the expression so far. */
  #parts = 0;
  #locals: readonly { readonly name: string; readonly type: CelType }[] = [];

  constructor(declared: ReadonlyMap<string, CelType>) {
    this.#declared = declared;
  }

  whole(expr: Expr): Checked {
    const { type, step } = this.#check(expr);
    return { type: this.#types.apply(type, DYN), step };
  }

  /** Findings about all parts. Call it after `whole`, which settles the types. */
  facts(): ReadonlyMap<Expr, Fact> {
    return new Map(
      [...this.#facts].map(([expr, fact]) => [expr, { ...fact, type: this.#types.apply(fact.type, DYN) }]),
    );
  }

  get #mayPatch(): boolean {
    return this.#declared.has(JSON_PATCH.kind);
  }

  #report(at: number, message: string): CelType {
    this.issues.push({ at, message });
    return FAULTY;
  }

  #undeclared({ at }: Expr, name: string): Checked {
    return { type: this.#report(at, `undeclared reference to '${name}' (in container '')`), step: () => NO_OVERLOAD };
  }

  #expect(wanted: CelType, type: CelType, { at }: Expr): void {
    if (this.#types.fit([type], [wanted])) return;
    this.#report(at, `expected type '${formatType(wanted)}' but found '${formatType(this.#types.apply(type, DYN))}'`);
  }

  #check(expr: Expr): Checked {
    this.#parts++;
    const checked = this.#checkPart(expr);
    this.#facts.set(expr, { type: checked.type, overloads: checked.overloads, isFormatted: this.#isFormatted });
    return checked;
  }

  #checkPart(expr: Expr): Checked {
    switch (expr.op) {
      case 'literal':
        return { type: LITERALS[kindOf(expr.value)] ?? NULL, step: () => expr.value, constant: expr.value };
      case 'name':
        return this.#name(expr);
      case 'select':
        return this.#select(expr);
      case 'call':
        return this.#call(expr);
      case 'fold':
        if (expr.macro === 'bind') return this.#bind(expr);
        return expr.macro.startsWith('opt') ? this.#optMap(expr) : this.#fold(expr);
      default:
        return expr.op === 'list' ? this.#list(expr) : this.#map(expr);
    }
  }

  #name(expr: Name): Checked {
    const name = expr.name.replace(/^\./, '');
    const slot = this.#locals.findLastIndex((local) => local.name === expr.name);
    if (slot >= 0) {
      const step: Step = ({ meter, locals }) => {
        meter.spend(1);
        return locals[slot]!;
      };
      return { type: this.#locals[slot]!.type, step };
    }
    const type = this.#declared.get(name);
    if (type === undefined) return this.#typeName(name) ?? this.#undeclared(expr, expr.name);
    this.used.add(name);
    const missing = new Failure(`no such attribute(s): ${name}`);
    const step: Step = ({ meter, global }) => {
      meter.spend(1);
      const value = global(name);
      return value === undefined ? missing : value;
    };
    return { type, step };
  }

  #typeName(name: string): Checked | undefined {
    if (!TYPE_NAMES.has(name)) return undefined;
    const constant = new TypeValue(name);
    return { type: typeOf('type', typeOf(name)), step: () => constant, constant };
  }

  /** `a.b.c` of names alone; undefined if its first one is a variable. */
  #qualified(expr: Expr): string | undefined {
    if (expr.op === 'name') {
      const isVariable = this.#locals.some(({ name }) => name === expr.name) || this.#declared.has(expr.name);
      return isVariable ? undefined : expr.name;
    }
    const prefix = expr.op === 'select' && expr.how === 'get' ? this.#qualified(expr.of) : undefined;
    return prefix === undefined ? undefined : `${prefix}.${(expr as Select).field}`;
  }

  #select(expr: Select): Checked {
    const { at, field, how } = expr;
    const named = this.#typeName(this.#qualified(expr) ?? '');
    if (named !== undefined) return named;
    const of = this.#check(expr.of);
    const outer = this.#types.apply(of.type);
    const [inner = DYN] = isOptional(outer) ? outer.params : [outer];
    const type = this.#fieldType(inner, field, at);
    const optional = how === 'optional' || isOptional(outer);
    const step: Step = (run) => {
      const value = of.step(run);
      if (how !== 'test') run.meter.spend(1);
      const found = member(value, field, how !== 'get');
      return how === 'test' && found instanceof Optional ? found.value !== undefined : found;
    };
    return { type: how === 'test' ? BOOL : optional ? optionalOf(type) : type, step };
  }

  #fieldType(type: CelType, field: string, at: number): CelType {
    if (type.kind === 'map') return type.params[1]!;
    if (type.fields !== undefined) {
      return fieldOf(type, field)?.type ?? this.#report(at, `undefined field '${field}'`);
    }
    if (isOpen(type) || isObjectType(type)) return DYN;
    return this.#report(at, `type '${formatType(type)}' does not support field selection`);
  }

  #call(expr: Call): Checked {
    const { name, target, args } = expr;
    const named = target === undefined ? undefined : this.#qualified(target);
    const prefix = named === 'jsonpatch' && !this.#mayPatch ? undefined : named;
    const whole = functions.get(prefix === undefined ? name.replace(/^\./, '') : `${prefix}.${name}`);
    const isMethod = target !== undefined && (prefix === undefined || whole === undefined);
    const isFormatted = this.#isFormatted;
    this.#isFormatted ||= name === 'format';
    const checked = args.map((arg) => this.#check(arg));
    const all = isMethod ? [this.#check(target), ...checked] : checked;
    this.#isFormatted = isFormatted;
    if (name === '_&&_' || name === '_||_') return this.#logical(name === '_||_', args, checked);
    const overloads = isMethod ? functions.get(name) : whole;
    if (name === '_?_:_') return this.#conditional(expr, checked);
    if (overloads === undefined) return this.#undeclared(expr, name);
    return this.#overloaded(
      expr,
      overloads.filter((one) => one.isMethod === isMethod),
      all,
      isMethod,
    );
  }

  #overloaded(expr: Call, overloads: readonly Overload[], args: readonly Checked[], isMethod: boolean): Checked {
    const types = args.map(({ type }) => type);
    let result: CelType | undefined;
    const fitting = overloads.filter((overload) => {
      const fresh = new Map<string, CelType>();
      const params = overload.params.map((param) => this.#instance(param, fresh));
      if (!this.#types.fit(types, params)) return false;
      const type = this.#types.apply(this.#instance(overload.result, fresh));
      if (result === undefined) result = type;
      else if (formatType(result) !== formatType(type)) result = DYN;
      return true;
    });
    if (result === undefined) return { type: this.#noMatch(expr, types, isMethod), step: () => NO_OVERLOAD };
    const constant = this.#tried(expr, fitting, args);
    if (constant !== undefined) return { type: result, overloads: fitting, step: () => constant, constant };
    return { type: result, overloads: fitting, step: callStep(expr.name, fitting, args, this.#count++) };
  }

  #noMatch({ at, name }: Call, types: readonly CelType[], isMethod: boolean): CelType {
    const texts = types.map((type) => formatType(this.#types.apply(type, DYN)));
    const receiver = isMethod ? `${texts.shift()}.` : '';
    return this.#report(at, `found no matching overload for '${name}' applied to '${receiver}(${texts.join(', ')})'`);
  }

  /** Replaces the parameters of an overload by new ones, so that each call has its own. */
  #instance(type: CelType, fresh: Map<string, CelType>): CelType {
    if (type.kind.length === 1) {
      if (!fresh.has(type.kind)) fresh.set(type.kind, this.#types.fresh());
      return fresh.get(type.kind)!;
    }
    return type.params.length === 0
      ? type
      : { ...type, params: type.params.map((param) => this.#instance(param, fresh)) };
  }

  /** Result for a constant argument, such as a time or an address. */
  #tried({ name, args }: Call, overloads: readonly Overload[], checked: readonly Checked[]): Value | undefined {
    const isPattern = PATTERNS.has(name);
    const { constant } = checked[isPattern ? 1 : 0] ?? {};
    const isRead = checked.length === 1 && (CONVERSIONS.has(name) || READERS.has(name));
    if (constant === undefined || !(isPattern || isRead)) return undefined;
    const value = isPattern
      ? patternFailure(String(constant))
      : (overloads.find((one) => acceptsArgs(one, [constant]))?.call(constant) ??
        (constant === null ? undefined : NO_OVERLOAD));
    if (!(value instanceof Failure)) return value;
    const last = args.at(-1)!;
    if (STRICT.has(name) && last.op === 'literal') this.#report(last.at, `invalid ${name} argument`);
    else if (!READERS.has(name)) this.failure ??= value;
    return undefined;
  }

  /** Lets one operand decide, even if another one failed. */
  #logical(deciding: boolean, args: readonly Expr[], checked: readonly Checked[]): Checked {
    checked.forEach(({ type }, i) => {
      this.#expect(BOOL, type, args[i]!);
    });
    const steps = checked.map(({ step }) => step);
    const step: Step = (run) => {
      let failure: Failure | undefined;
      for (const operand of steps) {
        const value = operand(run);
        if (value === deciding) return value;
        if (typeof value !== 'boolean') failure ??= value instanceof Failure ? value : NO_OVERLOAD;
      }
      return failure ?? !deciding;
    };
    return { type: BOOL, step };
  }

  #conditional(expr: Call, checked: readonly Checked[]): Checked {
    const [condition, yes, no] = checked as [Checked, Checked, Checked];
    const result = this.#types.fresh();
    const types = checked.map(({ type }) => type);
    const type = this.#types.fit(types, [BOOL, result, result])
      ? this.#types.apply(result)
      : this.#noMatch(expr, types, false);
    const step: Step = (run) => {
      const value = condition.step(run);
      if (typeof value === 'boolean') return value ? yes.step(run) : no.step(run);
      return value instanceof Failure ? value : NO_OVERLOAD;
    };
    return { type, step };
  }

  #join(known: CelType | undefined, { type }: Checked, optional: boolean, at: Expr): CelType {
    const applied = this.#types.apply(type);
    if (optional && !isOptional(applied) && applied.kind !== 'dyn') this.#expect(optionalOf(type), type, at);
    const own = optional && isOptional(applied) ? applied.params[0]! : type;
    if (known === undefined) return own;
    return this.#types.fit([known], [own]) ? mostGeneral(known, own) : DYN;
  }

  #list({ items }: Collection): Checked {
    let type: CelType | undefined;
    const checked = items.map(({ value, optional }) => {
      const one = this.#check(value);
      type = this.#join(type, one, optional, value);
      return one;
    });
    const plain = items.every(({ optional }) => !optional);
    const result = listOf(type ?? this.#types.fresh());
    if (plain && checked.every(({ constant }) => constant !== undefined)) {
      const constant = checked.map((one) => one.constant!);
      return { type: result, step: () => constant, constant };
    }
    const step: Step = (run) => {
      run.meter.spend(LIST_COST);
      const values: Value[] = [];
      for (const [i, item] of checked.entries()) {
        const value = present(item.step(run), items[i]!.optional);
        if (value instanceof Failure) return value;
        if (value !== undefined) values.push(value);
      }
      return values;
    };
    return { type: result, step };
  }

  #map(expr: Collection): Checked {
    const { items, typeName } = expr;
    const object = typeName !== undefined && this.#mayPatch ? patchType(typeName) : undefined;
    if (typeName !== undefined && object === undefined) return this.#undeclared(expr, typeName);
    let [keyType, valueType]: (CelType | undefined)[] = [];
    const entries = items.map(({ key, value, optional }) => {
      const entry = { key: this.#check(key!), value: this.#check(value), optional };
      keyType = this.#join(keyType, entry.key, false, key!);
      valueType = this.#join(object ? undefined : valueType, entry.value, optional, value);
      if (object) this.#expect(this.#fieldType(object, String(entry.key.constant), key!.at), valueType, value);
      return entry;
    });
    const step: Step = (run) => {
      run.meter.spend(MAP_COST);
      const map = typeName === undefined ? new ComputedMap() : new PatchValue(typeName);
      for (const entry of entries) {
        const key = entry.key.step(run);
        const value = present(entry.value.step(run), entry.optional);
        if (key instanceof Failure) return key;
        const failure = value instanceof Failure ? value : value === undefined ? undefined : map.set(key, value);
        if (failure !== undefined) return failure;
      }
      return map;
    };
    return { type: object ?? mapOf(keyType ?? this.#types.fresh(), valueType ?? this.#types.fresh()), step };
  }

  /** Checks expressions in which these variables have a value. */
  #within<T>(names: readonly string[], types: readonly CelType[], check: () => T): T {
    const outer = this.#locals;
    this.#locals = [...outer, ...names.map((name, i) => ({ name, type: types[i] ?? DYN }))];
    const result = check();
    this.#locals = outer;
    return result;
  }

  #bind({ range, names, steps }: Fold): Checked {
    const of = this.#check(range);
    const slot = this.#locals.length;
    const inner = this.#within(names, [of.type], () => this.#check(steps[0]!));
    const step: Step = (run) => {
      run.locals[slot] = of.step(run);
      return inner.step(run);
    };
    return { type: inner.type, step };
  }

  #optMap({ macro, range, names, steps }: Fold): Checked {
    const of = this.#check(range);
    const type = this.#types.apply(of.type);
    const slot = this.#locals.length;
    const inner = this.#within(names, isOptional(type) ? type.params : [DYN], () => this.#check(steps[0]!));
    if (!isOptional(type) && type.kind !== 'dyn') this.#expect(optionalOf(DYN), type, range);
    const isFlat = macro === 'optFlatMap';
    if (isFlat) this.#expect(optionalOf(DYN), inner.type, steps[0]!);
    const step: Step = (run) => {
      const optional = of.step(run);
      run.meter.spend(1);
      if (!(optional instanceof Optional)) return optional instanceof Failure ? optional : NO_OVERLOAD;
      if (optional.value === undefined) return optional;
      run.locals[slot] = optional.value;
      const value = inner.step(run);
      return isFlat || value instanceof Failure ? value : new Optional(value);
    };
    return { type: isFlat ? inner.type : optionalOf(inner.type), step };
  }

  #fold(expr: Fold): Checked {
    const { macro, names, steps, range } = expr;
    const of = this.#check(range);
    const id = this.#count++;
    const slot = this.#locals.length;
    const types = this.#itemTypes(this.#types.apply(of.type), names.length === 2, range);
    const partsBefore = this.#parts;
    const checked = this.#within(names, types, () => steps.map((step) => this.#check(step)));
    const hasTest = TESTS.has(macro) || steps.length === 2;
    if (hasTest) this.#expect(BOOL, checked[0]!.type, steps[0]!);
    const made = TESTS.has(macro) ? undefined : checked.at(-1);
    if (macro === 'transformMapEntry') this.#expect(mapOf(DYN, DYN), made!.type, steps.at(-1)!);
    if (macro === 'sortBy') this.#expect(listOf(DYN), of.type, range);
    const rounds = macroOf(macro, hasTest ? checked[0]!.step : undefined, made?.step, slot);
    const step = looping(of.step, rounds, names.length === 2, slot, id, this.#count, this.#parts - partsBefore);
    return { type: foldType(macro, types, made && this.#types.apply(made.type)), step };
  }

  #itemTypes(type: CelType, two: boolean, { at }: Expr): CelType[] {
    if (type.kind === 'list') return two ? [INT, type.params[0]!] : [type.params[0]!];
    if (type.kind === 'map') return [...type.params];
    if (isOpen(type)) return [DYN, DYN];
    const why = `expression of type '${formatType(type)}' cannot be range of a comprehension (must be list, map, or dynamic)`;
    return [this.#report(at, why), FAULTY];
  }
}

/** Whether nothing is known that could be wrong. */
function isOpen({ kind }: CelType): boolean {
  return kind === FAULTY.kind || kind === 'dyn' || kind.startsWith('_var');
}

function foldType(macro: string, [key = DYN]: readonly CelType[], made: CelType | undefined): CelType {
  if (macro === 'filter' || macro === 'sortBy') return listOf(key);
  if (made === undefined) return BOOL;
  if (macro === 'transformMap') return mapOf(key, made);
  return macro === 'transformMapEntry' ? (made.kind === 'map' ? made : mapOf(DYN, DYN)) : listOf(made);
}

/** Value of an item that may be left out. */
function present(value: Value, optional: boolean): Value | undefined {
  if (!optional || value instanceof Failure) return value;
  return value instanceof Optional ? value.value : NO_OVERLOAD;
}
