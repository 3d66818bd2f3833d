/** Runs the conformance files of CEL: tests/simple/testdata of the Go module cel.dev/expr. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { unquote } from '../../../../src/base/go/quote.js';
import type { Value } from '../../../../src/kube/api/cel/index.js';
import { CompileError, compile, DYN, evaluate, Failure } from '../../../../src/kube/api/cel/index.js';
import { ComputedMap, equal, kindOf, TypeValue, Uint } from '../../../../src/kube/api/cel/values.js';

/** A message of protobuf's text format: all values of each field. */
interface Message {
  [field: string]: (Message & Buffer)[] | undefined;
}

const TOKEN = /#.*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\[[a-z][\w./]*[./][\w./]*\]|[-+\w.]+|[{}<>]/g;
/** Files on protobuf messages, and on extensions that Kubernetes does not have. */
const FOREIGN = /^(bindings|block|encoders|math)_ext|^(dynamic|enums|proto\d|unknowns|wrappers|type_deduction)/;
const MESSAGES = /TestAllTypes|google\.protobuf\.\w+ ?\{|google\.protobuf\.(Null|Any)/;

function bytesOf(token: string): Buffer {
  if (!/^["']/.test(token)) return Buffer.from(token);
  const plain = (part: string) => (part === '"' ? '\\"' : /['?]/.test(part) ? part[1]! : part);
  return unquote(`"${token.slice(1, -1).replace(/\\.|"/g, plain)}"`) ?? Buffer.from(token);
}

/** @param tokens in reverse order */
function messageOf(tokens: string[]): Message {
  const message: Message = {};
  for (let name = tokens.pop(); name !== undefined && !/^[}>]/.test(name); name = tokens.pop()) {
    const parts = [tokens.pop()!];
    while (/^["']/.test(parts[0]!) && /^["']/.test(tokens.at(-1) ?? '')) parts.push(tokens.pop()!);
    const value = /^[{<]/.test(parts[0]!) ? messageOf(tokens) : Buffer.concat(parts.map(bytesOf));
    (message[name] ??= []).push(value as Message & Buffer);
  }
  return message;
}

/** Undefined for a protobuf message. */
function valueIn(message: Message): Value | undefined {
  const [kind, [inner] = []] = Object.entries(message)[0] ?? [];
  if (kind === 'list_value') return ((inner as Message).values ?? []).map((item) => valueIn(item) ?? null);
  if (kind === 'map_value') {
    const map = new ComputedMap();
    for (const { key, value } of (inner as Message).entries ?? [])
      map.set(valueIn(key![0]!)!, valueIn(value![0]!) ?? null);
    return map;
  }
  const text = String(inner);
  const readers: Record<string, () => Value> = {
    null_value: () => null,
    bool_value: () => text === 'true',
    int64_value: () => BigInt(text),
    uint64_value: () => new Uint(BigInt(text)),
    double_value: () => Number(text.replace(/inf(inity)?/i, 'Infinity')),
    string_value: () => text,
    bytes_value: () => inner!,
    type_value: () => new TypeValue(text),
  };
  return readers[kind!]?.();
}

export interface Outcome {
  readonly name: string;
  readonly expression: string;
  /** `refused`: the expression does not compile, though the specification has a value for it. */
  readonly verdict: 'passed' | 'refused' | 'differs' | 'left out';
  readonly hasVariables: boolean;
}

async function verdictOf(test: Message, expression: string): Promise<Outcome['verdict']> {
  const values = new Map(
    (test.bindings ?? []).map(({ key, value }) => [String(key![0]), valueIn(value![0]!.value?.[0] ?? {})]),
  );
  const given = test.value?.[0] ?? test.typed_result?.[0]?.result?.[0];
  const wanted = given === undefined ? true : valueIn(given);
  const isForeign = MESSAGES.test(expression) || test.container || [...values.keys()].join().includes('.');
  if (isForeign || wanted === undefined || [...values.values()].includes(undefined)) return 'left out';
  const mustFail = (test.eval_error ?? test.any_eval_errors) !== undefined;
  try {
    const program = compile(expression, new Map([...values.keys()].map((name) => [name, DYN])), { isStored: true });
    const { value } = await evaluate(program, (name) => values.get(name));
    if (mustFail || value instanceof Failure) return mustFail && value instanceof Failure ? 'passed' : 'differs';
    const isSame = Object.is(value, wanted) || equal(value, wanted, { spend() {} });
    return isSame && kindOf(value) === kindOf(wanted) ? 'passed' : 'differs';
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    return mustFail ? 'passed' : 'refused';
  }
}

export async function runSpecification(folder: string): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const file of readdirSync(folder).filter((name) => name.endsWith('.textproto') && !FOREIGN.test(name))) {
    const tokens = readFileSync(join(folder, file), 'utf8').match(TOKEN)!;
    const { section = [] } = messageOf(tokens.filter((token) => !token.startsWith('#')).reverse());
    for (const test of section.flatMap((one) => one.test ?? [])) {
      const expression = String(test.expr);
      const verdict = await verdictOf(test, expression);
      outcomes.push({ name: `${file} ${test.name}`, expression, verdict, hasVariables: test.bindings !== undefined });
    }
  }
  return outcomes;
}
