/** The house rule that no test fails because the machine is busy. test/README.md describes it. */
import { PATIENCE_MS } from '../support/time/until.js';
import type { Node, SourceFile } from './house.js';
import { walk } from './house.js';

/** The shortest timeout that a test or a hook may set. */
const TEST_TIMEOUT_MS = 120_000;
/** A comment with these words exempts the lines below it, up to the next empty one. */
const EXEMPTION = /(\/\/|\*).*time limit is the subject/i;

const TEST_OR_HOOK =
  /^(test|it|describe|(before|after)(All|Each)|onTestFinished)(?=$|\(|\.(each|for|concurrent|sequential)\b)/;
const REAL_CLOCK = /(?<![.\w])(Date|performance)\.now\(\)/;
/** What the helpers of the tests measure with a real clock. */
const MEASURED = /\bawakeMs\(|\.(worst|median|p99|slowest\w*)Ms\b/;
const DEADLINE = /^(deadline|late|until)$/;

/** Finds short time limits and upper bounds on wall time. It follows names within the file only. */
export function clockOffences(file: SourceFile): string[] {
  const textOf = (node: Node): string => file.text.slice(node.start, node.end);
  const values = new Map<string, Node>();
  const nodes: [Node, () => number][] = [];
  walk(file, (node, line) => {
    const [name, value] = [node.id ?? node.left, node.init ?? node.right] as (Node | undefined)[];
    const assigns = /^(VariableDeclarator|AssignmentPattern)$/.test(node.type) || node.operator === '=';
    if (assigns && name && value) values.set(textOf(name), value);
    if (/^(CallExpression|Property|VariableDeclarator)$/.test(node.type)) nodes.push([node, line]);
  });

  const resolved = (node: Node): Node => (node.type === 'Identifier' && values.get(textOf(node))) || node;
  const isBelow = (limitMs: number, node: Node | undefined): boolean => {
    const value = node && resolved(node).value;
    return typeof value === 'number' && value < limitMs;
  };
  const timeoutIn = (options: Node): Node | undefined =>
    (resolved(options).properties as Node[] | undefined)?.map(timeoutOf).find(Boolean);

  function offenceOfCall(call: Node): string | undefined {
    const callee = call.callee as Node;
    const name = textOf(callee);
    const later = (call.arguments as Node[]).slice(1);
    if (/^vi\.wait(For|Until)$/.test(name)) return `${name}; use until or untilPasses`;
    if (TEST_OR_HOOK.test(name) && later.some((one) => isBelow(TEST_TIMEOUT_MS, timeoutIn(one) ?? one)))
      return 'a timeout below the default';
    if (name === 'until' && isBelow(PATIENCE_MS, later[1])) return 'a short time limit';
    if (!/^expect\(.*\.toBeLessThan(OrEqual)?$/s.test(name)) return undefined;
    const [actual] = ((callee.object as Node).arguments ?? []) as Node[];
    const measured = actual ? textOf(resolved(actual)) : '';
    return REAL_CLOCK.test(measured) || MEASURED.test(measured) ? 'an upper bound on wall time' : undefined;
  }

  function offenceOf(node: Node): string | undefined {
    if (node.type === 'CallExpression') return offenceOfCall(node);
    if (node.type === 'Property') return isBelow(PATIENCE_MS, timeoutOf(node)) ? 'a short time limit' : undefined;
    const sum = node.init as Node | null;
    if (!DEADLINE.test(textOf(node.id as Node)) || sum?.operator !== '+') return undefined;
    const isShort = REAL_CLOCK.test(textOf(sum.left as Node)) && isBelow(PATIENCE_MS, sum.right as Node);
    return isShort ? 'a short deadline' : undefined;
  }

  return nodes.flatMap(([node, line]) => {
    const what = offenceOf(node);
    if (what === undefined) return [];
    const paragraph = file.text.slice(file.text.lastIndexOf('\n\n', node.start) + 1, node.start);
    return EXEMPTION.test(paragraph) ? [] : [`${file.path}:${line()}: ${what}`];
  });
}

function timeoutOf(property: Node): Node | undefined {
  return (property.key as Node | undefined)?.name === 'timeout' ? (property.value as Node) : undefined;
}
