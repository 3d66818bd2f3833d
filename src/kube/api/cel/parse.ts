/** Parses expressions. Source: the grammar of cel-spec; error texts are those of cel-go. */
import { isInt64 } from '../encoding/whole-json.js';
import type { Issue } from './syntax-error.js';
import { SyntaxIssue } from './syntax-error.js';
import type { Token } from './tokens.js';
import { tokensOf } from './tokens.js';
import type { Value } from './values.js';

interface Position {
  /** Offset in the text that errors point to. */
  readonly at: number;
}
export interface Literal extends Position {
  readonly op: 'literal';
  readonly value: Value;
}
export interface Name extends Position {
  readonly op: 'name';
  readonly name: string;
}
export interface Select extends Position {
  readonly op: 'select';
  readonly of: Expr;
  readonly field: string;
  /** `a.?b` gives an optional value, has(a.b) tells whether there is one. */
  readonly how: 'get' | 'optional' | 'test';
}
export interface Call extends Position {
  readonly op: 'call';
  /** Operators have cel-go's names: `_+_`. */
  readonly name: string;
  readonly target?: Expr;
  readonly args: readonly Expr[];
}
export interface Item extends Position {
  readonly key?: Expr;
  readonly value: Expr;
  /** Left out if its value is an optional without one. */
  readonly optional: boolean;
}
/** List or map. */
export interface Collection extends Position {
  readonly op: 'list' | 'map';
  readonly items: readonly Item[];
  /** Type of an object, whose keys are the names of its fields: `Object{a: 1}`. */
  readonly typeName?: string;
}
/** Macro that names variables for its last arguments: `range.all(x, x > 0)`. */
export interface Fold extends Position {
  readonly op: 'fold';
  readonly macro: string;
  readonly range: Expr;
  readonly names: readonly string[];
  readonly steps: readonly Expr[];
}
export type Expr = Literal | Name | Select | Call | Collection | Fold;

/** Macros by the number of their arguments, and how many of these are names. */
const MACROS: Readonly<Record<string, Readonly<Record<number, number>>>> = {
  all: { 2: 1, 3: 2 },
  exists: { 2: 1, 3: 2 },
  exists_one: { 2: 1, 3: 2 },
  existsOne: { 3: 2 },
  filter: { 2: 1 },
  map: { 2: 1, 3: 1 },
  optMap: { 2: 1 },
  optFlatMap: { 2: 1 },
  sortBy: { 2: 1 },
  transformList: { 3: 2, 4: 2 },
  transformMap: { 3: 2, 4: 2 },
  transformMapEntry: { 3: 2, 4: 2 },
};
const RESERVED = new Set(
  'as break const continue else for function if import let loop package namespace return var void while'.split(' '),
);
const CONSTANTS: Readonly<Record<string, Value>> = { true: true, false: false, null: null };
const LEVELS: readonly (readonly string[])[] = [
  ['<', '<=', '>=', '>', '==', '!=', 'in'],
  ['+', '-'],
  ['*', '/', '%'],
];
const OPERAND =
  "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}";
/** Deepest nesting, so that recursion cannot exhaust the stack. */
const DEPTH_MAX = 250;
const LENGTH_MAX = 100_000;

/**
 * @param issues gets faults that do not end the parsing
 * @throws SyntaxIssue
 */
export function parse(text: string, issues: Issue[]): Expr {
  if (text.length > LENGTH_MAX) {
    throw new SyntaxIssue(0, `expression code point size exceeds limit: size: ${text.length}, limit ${LENGTH_MAX}`);
  }
  return new Parser(tokensOf(text, issues)).whole();
}

function dottedName(expr: Expr): string | undefined {
  if (expr.op !== 'select') return expr.op === 'name' ? expr.name : undefined;
  const prefix = expr.how === 'get' ? dottedName(expr.of) : undefined;
  return prefix && `${prefix}.${expr.field}`;
}

class Parser {
  readonly #tokens: readonly Token[];
  readonly #depths = new WeakMap<Expr, number>();
  #next = 0;
  #nesting = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  whole(): Expr {
    const expr = this.#expr();
    if (this.#token.kind !== 'end') this.#refuse('<EOF>', this.#tokens[this.#next + 1]?.kind === 'end');
    return expr;
  }

  get #token(): Token {
    return this.#tokens[this.#next]!;
  }

  #is(...signs: string[]): boolean {
    return this.#token.kind === 'sign' && signs.includes(this.#token.text);
  }

  /** Takes the next token if it is this sign. */
  #take(sign: string): Token | undefined {
    return this.#is(sign) ? this.#tokens[this.#next++] : undefined;
  }

  #expect(sign: string): Token {
    const token = this.#take(sign);
    if (token !== undefined) return token;
    throw new SyntaxIssue(this.#token.at, `Syntax error: missing '${sign}' at '${this.#token.text}'`);
  }

  #refuse(expected: string, extraneous = false): never {
    const { at, text } = this.#token;
    throw new SyntaxIssue(
      at,
      `Syntax error: ${extraneous ? 'extraneous' : 'mismatched'} input '${text}' expecting ${expected}`,
    );
  }

  /** Notes how deep an expression is: chains of operators nest without brackets. */
  #made<T extends Expr>(expr: T, parts: readonly Expr[] = []): T {
    const depth = 1 + parts.reduce((most, part) => Math.max(most, this.#depths.get(part) ?? 0), 0);
    if (depth > DEPTH_MAX) this.#tooDeep();
    this.#depths.set(expr, depth);
    return expr;
  }

  #tooDeep(): never {
    throw new SyntaxIssue(this.#token.at, `expression recursion limit exceeded: ${DEPTH_MAX}`);
  }

  #call(at: number, name: string, args: readonly Expr[]): Call {
    return this.#made({ op: 'call', at, name, args }, args);
  }

  #expr(): Expr {
    if (++this.#nesting > DEPTH_MAX) this.#tooDeep();
    const condition = this.#logical('||', () => this.#logical('&&', () => this.#binary(0)));
    const mark = this.#take('?');
    if (mark !== undefined) {
      const yes = this.#logical('||', () => this.#logical('&&', () => this.#binary(0)));
      if (!this.#is(':')) this.#refuse("':'");
      this.#next++;
      const all = this.#call(mark.at, '_?_:_', [condition, yes, this.#expr()]);
      this.#nesting--;
      return all;
    }
    this.#nesting--;
    return condition;
  }

  /** A chain of one logical operator is one call with many arguments. */
  #logical(sign: string, part: () => Expr): Expr {
    const first = part();
    const at = this.#token.at;
    const parts = [first];
    while (this.#take(sign) !== undefined) parts.push(part());
    return parts.length === 1 ? first : this.#call(at, `_${sign}_`, parts);
  }

  #binary(level: number): Expr {
    const signs = LEVELS[level];
    if (signs === undefined) return this.#unary();
    let left = this.#binary(level + 1);
    while (this.#is(...signs)) {
      const { at, text } = this.#tokens[this.#next++]!;
      left = this.#call(at, text === 'in' ? '@in' : `_${text}_`, [left, this.#binary(level + 1)]);
    }
    return left;
  }

  #unary(): Expr {
    const { at, text } = this.#token;
    if (!this.#is('!', '-')) return this.#field();
    const following = this.#tokens[this.#next + 1];
    const { value } = following ?? {};
    if (text === '-' && (typeof value === 'bigint' || typeof value === 'number')) {
      this.#next += 2;
      return this.#fields(this.#literal(at, -value));
    }
    let times = 0;
    for (; this.#take(text) !== undefined; times++);
    const field = this.#field();
    return times % 2 === 0 ? field : this.#call(at, `${text}_`, [field]);
  }

  #literal(at: number, value: Value): Literal {
    if (typeof value === 'bigint' && !isInt64(value)) throw new SyntaxIssue(at, 'invalid int literal');
    return this.#made({ op: 'literal', at, value });
  }

  #field(): Expr {
    return this.#fields(this.#primary());
  }

  #fields(first: Expr): Expr {
    let of = first;
    for (;;) {
      const { at } = this.#token;
      if (this.#take('.') !== undefined) of = this.#select(of, at);
      else if (this.#is('{') && dottedName(of) !== undefined) {
        this.#next++;
        of = this.#collection('map', at, '}', dottedName(of));
      } else if (this.#take('[') !== undefined) {
        const name = this.#take('?') === undefined ? '_[_]' : '_[?_]';
        of = this.#call(at, name, [of, this.#expr()]);
        if (!this.#is(']')) this.#refuse("']'");
        this.#next++;
      } else return of;
    }
  }

  #select(of: Expr, at: number): Expr {
    const optional = this.#take('?') !== undefined;
    const { kind, text } = this.#token;
    if (kind === 'quoted-name') this.#refuse('IDENTIFIER');
    if (kind !== 'name') {
      const seen = `.${kind === 'end' ? '' : text}`;
      throw new SyntaxIssue(this.#token.at, `Syntax error: no viable alternative at input '${seen}'`);
    }
    if (Object.hasOwn(CONSTANTS, text)) this.#refuse('IDENTIFIER');
    this.#next++;
    const open = optional ? undefined : this.#take('(');
    if (open === undefined) {
      return this.#made({ op: 'select', at, of, field: text, how: optional ? 'optional' : 'get' }, [of]);
    }
    const args = this.#args();
    if (text === 'bind' && args.length === 3 && of.op === 'name' && of.name === 'cel') {
      return this.#fold(open.at, text, args[1]!, [args[0]!, args[2]!], 1);
    }
    const named = Object.hasOwn(MACROS, text) ? MACROS[text]![args.length] : undefined;
    if (named !== undefined) return this.#fold(open.at, text, of, args, named);
    return this.#made({ op: 'call', at: open.at, name: text, target: of, args }, [of, ...args]);
  }

  #fold(at: number, macro: string, range: Expr, args: readonly Expr[], named: number): Fold {
    const names = args.slice(0, named).map((arg) => {
      if (arg.op === 'name' && !arg.name.startsWith('.')) return arg.name;
      throw new SyntaxIssue(
        arg.at,
        macro === 'map' || macro === 'filter' ? 'argument is not an identifier' : 'argument must be a simple name',
      );
    });
    const steps = args.slice(named);
    return this.#made({ op: 'fold', at, macro, range, names, steps }, [range, ...steps]);
  }

  #args(): Expr[] {
    const args: Expr[] = [];
    if (this.#take(')') !== undefined) return args;
    do args.push(this.#expr());
    while (this.#take(',') !== undefined);
    if (this.#take(')') === undefined) this.#refuse("{')', ','}");
    return args;
  }

  #primary(): Expr {
    const token = this.#token;
    const { at, kind, value } = token;
    if (kind === 'literal') {
      this.#next++;
      return this.#literal(at, value!);
    }
    if (this.#take('(') !== undefined) {
      const inner = this.#expr();
      this.#expect(')');
      return inner;
    }
    if (this.#take('[') !== undefined) return this.#collection('list', at, ']');
    if (this.#take('{') !== undefined) return this.#collection('map', at, '}');
    const dot = this.#take('.') === undefined ? '' : '.';
    if (this.#token.kind !== 'name') {
      const following = this.#tokens[this.#next + 1];
      const starts = following !== undefined && (following.kind === 'name' || following.kind === 'literal');
      const first = this.#tokens[this.#next - 1]?.text === '[' ? OPERAND.replace("'!'", "'!', '?'") : OPERAND;
      this.#refuse(dot === '' ? first : 'IDENTIFIER', starts && kind === 'sign');
    }
    return this.#named(at, dot, this.#tokens[this.#next++]!.text);
  }

  #named(at: number, dot: string, text: string): Expr {
    if (dot === '' && Object.hasOwn(CONSTANTS, text)) return this.#literal(at, CONSTANTS[text]!);
    if (RESERVED.has(text)) throw new SyntaxIssue(at, `reserved identifier: ${text}`);
    const open = this.#take('(');
    if (open === undefined) return this.#made({ op: 'name', at, name: dot + text });
    const args = this.#args();
    if (text !== 'has' || args.length !== 1) return this.#call(open.at, dot + text, args);
    const [tested] = args;
    if (tested?.op !== 'select' || tested.how !== 'get') {
      throw new SyntaxIssue(tested!.at, 'invalid argument to has() macro');
    }
    return this.#made({ ...tested, at: open.at, how: 'test' }, [tested]);
  }

  #fieldName(): Literal {
    const { at, kind, text } = this.#token;
    if (kind !== 'name') this.#refuse('IDENTIFIER');
    this.#next++;
    return this.#literal(at, text);
  }

  #collection(op: 'list' | 'map', at: number, end: string, typeName?: string): Collection {
    const items: Item[] = [];
    while (!this.#is(end)) {
      const optional = this.#take('?') !== undefined;
      const first = typeName === undefined ? this.#expr() : this.#fieldName();
      if (op === 'list') items.push({ at: first.at, value: first, optional });
      else items.push({ at: this.#expect(':').at, key: first, value: this.#expr(), optional });
      if (this.#take(',') === undefined && !this.#is(end)) this.#refuse(`{'${end}', ','}`);
    }
    this.#next++;
    return this.#made(
      { op, at, items, ...(typeName && { typeName }) },
      items.flatMap(({ key, value }) => (key === undefined ? [value] : [key, value])),
    );
  }
}
