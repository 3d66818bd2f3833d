/**
 * Faults of an expression whose types fit: mixed lists, formats that do not fit their values. They stop only new
 * expressions, so that stored ones keep working.
 */
import type { Fact } from './check.js';
import { formatProblem } from './functions/format.js';
import type { Call, Collection, Expr } from './parse.js';
import type { Issue } from './syntax-error.js';
import type { CelType } from './types.js';
import { formatType, INT, isOptional } from './types.js';

type Facts = ReadonlyMap<Expr, Fact>;

/** @param mayBind allows `cel.bind` */
export function objections(facts: Facts, mayBind: boolean): Issue[] {
  return [...facts].flatMap(([expr, { type, isFormatted, overloads }]): Issue[] => {
    if (expr.op === 'list' || expr.op === 'map') return isFormatted || expr.typeName ? [] : mixedItems(expr, facts);
    if (expr.op === 'call' && expr.name === 'format') return wrongFormat(expr, facts);
    if (expr.op === 'call' && expr.name === 'duration' && overloads?.every(({ params }) => params[0] === INT)) {
      return [{ at: expr.at, message: "found no matching overload for 'duration' applied to '(int)'" }];
    }
    if (expr.op === 'fold' && expr.macro === 'bind' && !mayBind)
      return [undeclared(expr.at - 'cel.bind'.length, 'cel')];
    if (expr.op === 'fold' && expr.names[0] === expr.names[1]) {
      return [{ at: expr.at, message: `duplicate variable name: ${expr.names[0]}` }];
    }
    const isTypeName = expr.op === 'name' ? expr.name === 'dyn' : expr.op === 'select' && !facts.has(expr.of);
    const [, hidden] = (isTypeName && /^type\((dyn|kubernetes)\b/.exec(formatType(type))) || [];
    return hidden === undefined ? [] : [undeclared(expr.at, hidden)];
  });
}

const undeclared = (at: number, name: string): Issue => ({
  at,
  message: `undeclared reference to '${name}' (in container '')`,
});

function mixedItems({ op, items }: Collection, facts: Facts): Issue[] {
  const issues: Issue[] = [];
  const first = new Map<string, string>();
  const compare = (part: string, expr: Expr, optional: boolean): void => {
    const { type } = facts.get(expr)!;
    const found = formatType(optional && isOptional(type) ? type.params[0]! : type);
    if (!first.has(part)) first.set(part, found);
    if (first.get(part) === found) return;
    issues.push({ at: expr.at, message: `expected type '${first.get(part)}' but found '${found}'` });
  };
  for (const { key, value, optional } of items) {
    if (key !== undefined) compare('key', key, false);
    compare('value', value, optional);
  }
  return op === 'list' ? issues.slice(0, 1) : issues;
}

function wrongFormat({ at, target, args: [list] }: Call, facts: Facts): Issue[] {
  if (target?.op !== 'literal' || list?.op !== 'list') return [];
  const typesIn = (expr: Expr): CelType[] => [
    facts.get(expr)!.type,
    ...('items' in expr ? expr.items.flatMap(({ value }) => typesIn(value)) : []),
  ];
  const { message, index = -1 } =
    formatProblem(
      String(target.value),
      list.items.map(({ value }) => typesIn(value)),
    ) ?? {};
  return message === undefined ? [] : [{ at: list.items[index]?.at ?? at, message }];
}
