/**
 * Estimates the most that an expression may cost, from the bounds of a schema. A cluster refuses a definition by this
 * number, so it is cel-go's to the unit, with its oddities. Sources: checker/cost.go of cel-go, and library/cost.go of
 * k8s.io/apiserver.
 */
import type { Fact } from './check.js';
import type { Operand, Size } from './estimate-calls.js';
import { callEstimate, exactly, product, sortEstimate, UNKNOWN, union } from './estimate-calls.js';
import type { Call, Collection, Expr, Fold, Select } from './parse.js';
import type { CelType } from './types.js';
import { BOOL, DYN, isOptional } from './types.js';
import { isBytes, lengthOf } from './values.js';

/**
 * Steps from a variable to a value. Paths share their memory as slices do in Go: `x.name` may overwrite the last step of
 * `x.ports`, whose size is then taken for that of the name.
 */
interface Path {
  readonly steps: string[];
  readonly length: number;
}

/** Sizes of what a list or map that the expression makes holds. */
interface Contents {
  readonly kind: string;
  readonly key: Size;
  readonly value: Size;
}

interface Estimate {
  readonly cost: number;
  readonly type: CelType;
  readonly path?: Path | undefined;
  size?: Size | undefined;
  /** Size of a macro's variable, if neither its path nor its type tells one. */
  readonly given?: Size | undefined;
  readonly contents?: Contents | undefined;
}

const SCALARS = new Set(['bool', 'double', 'int', 'uint', 'google.protobuf.Duration', 'google.protobuf.Timestamp']);
const [LIST_COST, MAP_COST] = [10, 30];
/** Cost of the steps by which cel-go gives the list of `sortBy` a name and reads it again. */
const SORT_BY_COST = 12;
/** Costs of a macro's own steps: once, and in each round. Those that make a list are left out. */
const MACRO_COSTS: Readonly<Record<string, readonly [number, number]>> = {
  all: [1, 3],
  exists: [1, 4],
  exists_one: [2, 2],
  existsOne: [2, 2],
  transformMap: [MAP_COST + 1, 3],
  transformMapEntry: [MAP_COST + 1, 2],
};

/**
 * @param root type of every variable
 * @param only name of the one variable that has bounds, in selectors of devices
 */
export function estimateCost(expr: Expr, facts: ReadonlyMap<Expr, Fact>, root: CelType, only?: string): number {
  return new Estimator(facts, root, only).of(expr).cost;
}

function extended({ steps, length }: Path = { steps: [], length: 0 }, step: string): Path {
  const isFull = (length & (length - 1)) === 0;
  const own = isFull ? steps.slice(0, length) : steps;
  own[length] = step;
  return { steps: own, length: length + 1 };
}

function isScalar(type: CelType): boolean {
  return isOptional(type) ? isScalar(type.params[0]!) : SCALARS.has(type.kind);
}

function joined(a: Contents | undefined, b: Contents | undefined): Contents | undefined {
  return a && b && { kind: a.kind, key: union(a.key, b.key), value: union(a.value, b.value) };
}

const total = (parts: readonly Estimate[]): number => parts.reduce((sum, { cost }) => sum + cost, 0);

class Estimator {
  readonly #facts: ReadonlyMap<Expr, Fact>;
  readonly #root: CelType;
  readonly #only: string | undefined;
  #locals: readonly (readonly [name: string, value: Partial<Estimate>])[] = [];

  constructor(facts: ReadonlyMap<Expr, Fact>, root: CelType, only: string | undefined) {
    this.#only = only;
    this.#facts = facts;
    this.#root = root;
  }

  of(expr: Expr): Estimate {
    const { type } = this.#facts.get(expr)!;
    switch (expr.op) {
      case 'literal': {
        const { value } = expr;
        const size = typeof value === 'string' ? lengthOf(value) : isBytes(value) ? value.length : 1;
        return { cost: 0, type, size: exactly(size) };
      }
      case 'name':
        return this.#name(expr.name, type);
      case 'select':
        return this.#select(expr, type);
      case 'call':
        return this.#call(expr, type);
      case 'fold':
        if (expr.macro === 'bind') return this.#bind(expr, type);
        return expr.macro.startsWith('opt') ? this.#optMap(expr, type) : this.#fold(expr, type);
      default:
        return this.#collection(expr, type);
    }
  }

  /** Bound that the schema has at a path. The first step stands for the root, whatever it is. */
  #bound(path: Path | undefined, ...more: string[]): Size | undefined {
    if (path === undefined || (this.#only ?? path.steps[0]) !== path.steps[0]) return undefined;
    let type: CelType | undefined = this.#root;
    for (const step of [...path.steps.slice(1, path.length), ...more]) {
      if (step === '@items' || step === '@values') type = type?.params.at(-1);
      else if (step === '@keys') type = type?.kind === 'map' ? type.params[0] : undefined;
      else if (this.#only !== undefined && type?.params[1]?.kind === 'dyn') type = type.params[1];
      else type = type?.fields?.().get(step)?.type;
    }
    return type && { least: 0, most: type.sizeMax ?? 0 };
  }

  #knownSize(part: Estimate): Size | undefined {
    part.size ??= this.#bound(part.path);
    return part.size ?? (isScalar(part.type) ? exactly(1) : part.given);
  }

  #size(part: Estimate): Size {
    return this.#knownSize(part) ?? UNKNOWN;
  }

  #name(name: string, type: CelType): Estimate {
    const local = this.#locals.findLast(([own]) => own === name);
    return { cost: 1, type, ...(local?.[1] ?? { path: extended(undefined, name) }) };
  }

  #select({ of, field, how }: Select, type: CelType): Estimate {
    // The name of a type, such as `net.IP`.
    if (!this.#facts.has(of)) return this.#name('', type);
    const holder = this.of(of);
    if (how !== 'get') return { cost: holder.cost + (how === 'test' ? 0 : 1), type };
    const isRead = holder.type.kind === 'map' || holder.type.fields !== undefined;
    return { cost: holder.cost + Number(isRead), type, path: extended(holder.path, field) };
  }

  #operand(expr: Expr): Estimate & Operand {
    const part = this.of(expr);
    const known = this.#knownSize(part);
    return {
      ...part,
      size: known ?? UNKNOWN,
      literal: expr.op === 'literal' ? expr.value : undefined,
      itemSize: () => this.#bound(part.path, '@items') ?? UNKNOWN,
    };
  }

  #call(expr: Call, type: CelType): Estimate {
    const { name, target } = expr;
    const args = expr.args.map((arg) => this.#operand(arg));
    if (target !== undefined && this.#facts.has(target)) args.unshift(this.#operand(target));
    const [first, second, third] = args;
    if (name === '_&&_' || name === '_||_') return { cost: total(args), type: BOOL };
    if (name === 'dyn') return { cost: first!.cost + 1, type, size: first!.size, contents: first!.contents };
    if (name === '_?_:_') {
      const cost = first!.cost + Math.max(second!.cost, third!.cost);
      return {
        cost,
        type,
        size: union(second!.size, third!.size),
        contents: joined(second!.contents, third!.contents),
      };
    }
    const { overloads = [] } = this.#facts.get(expr)!;
    const indexed = name === '_[_]' ? overloads.find(({ params }) => !isOptional(params[0]!)) : undefined;
    if (indexed !== undefined) {
      const path = extended(first!.path, indexed.params[0]!.kind === 'list' ? '@items' : '@values');
      const result = { cost: total(args) + 1, type, path, size: first!.contents?.value };
      return { ...result, size: this.#knownSize(result) };
    }
    const calls = overloads.map((overload) => callEstimate(overload, args));
    const sizes = calls.flatMap(({ size }) => size ?? []);
    return {
      cost: total(args) + Math.max(...calls.map(({ cost }) => cost)),
      type,
      size: sizes.length === 0 ? undefined : sizes.reduce(union),
      contents: name === '_+_' ? joined(first!.contents, second!.contents) : undefined,
    };
  }

  #collection({ op, items }: Collection, type: CelType): Estimate {
    const entries = items.map(({ key, value }) => {
      const parts = (key === undefined ? [value] : [key, value]).map((part) => this.of(part));
      const sizes = parts.map((part) => this.#size(part));
      return { cost: total(parts), key: key === undefined ? exactly(1) : sizes[0]!, value: sizes.at(-1)! };
    });
    const all = (part: 'key' | 'value') =>
      entries.map((one) => one[part]).reduce(union, entries[0]?.[part] ?? exactly(0));
    const cost = entries.reduce((sum, entry) => sum + entry.cost, op === 'list' ? LIST_COST : MAP_COST);
    return { cost, type, size: exactly(items.length), contents: { kind: op, key: all('key'), value: all('value') } };
  }

  #within<T>(names: readonly string[], values: readonly Partial<Estimate>[], estimate: () => T): T {
    const outer = this.#locals;
    this.#locals = [...outer, ...names.map((name, i) => [name, values[i]!] as const)];
    const result = estimate();
    this.#locals = outer;
    return result;
  }

  #bind({ range, names, steps }: Fold, type: CelType): Estimate {
    const value = this.of(range);
    const variable = { path: value.path, given: this.#knownSize(value), contents: value.contents };
    const made = this.#within(names, [variable], () => this.of(steps[0]!));
    return { cost: LIST_COST + value.cost + made.cost, type, size: this.#knownSize(made), contents: made.contents };
  }

  /** The optional value is read twice: to test it, and to bind it. */
  #optMap({ macro, range, names, steps }: Fold, type: CelType): Estimate {
    const { cost } = this.of(range);
    const made = this.#within(names, [{}], () => this.of(steps[0]!));
    return { cost: 2 * (cost + 1) + LIST_COST + made.cost + Number(macro === 'optMap'), type };
  }

  #fold({ macro, range, names, steps }: Fold, type: CelType): Estimate {
    const over = this.of(range);
    const { path, contents } = over;
    const isList = (contents ?? over.type).kind === 'list';
    const key = () => ({ path: extended(path, isList ? '@indices' : '@keys'), given: contents?.key });
    const value = () => ({ path: extended(path, isList ? '@items' : '@values'), given: contents?.value });
    const variables = names.length === 2 ? [key(), value()] : [isList ? value() : key()];
    const parts = this.#within(names, variables, () => [
      ...steps.map((step) => this.of(step)),
      ...(macro === 'filter' ? [this.#name(names[0]!, type.params[0] ?? DYN)] : []),
    ]);
    const item = type.kind === 'list' ? union(exactly(0), this.#size(parts.at(-1)!)) : undefined;
    const [once, each] = MACRO_COSTS[macro] ?? [LIST_COST + 1, LIST_COST + 2];
    const count = this.#size(over);
    const cost = over.cost + once + product(count.most, each + total(parts));
    if (macro === 'sortBy') {
      const sorted = sortEstimate(count, parts[0]!.type);
      return { cost: cost + sorted.cost + SORT_BY_COST, type, size: sorted.size };
    }
    return {
      cost,
      type,
      size: type.kind === 'bool' ? exactly(1) : count,
      contents: item && { kind: 'list', key: exactly(1), value: item },
    };
  }
}
