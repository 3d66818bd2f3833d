import type { QuotaRule } from '../../../base/store/quota-rules.js';
import { RESERVED_PREFIX } from '../../../base/store/quota-rules.js';

/** A prefix of a key, and the rule that holds for it. */
export interface Match {
  readonly prefix: string;
  readonly rule: QuotaRule;
}

/** The patterns that share their segments up to a slash. */
class Node {
  readonly named = new Map<string, Node>();
  any: Node | null = null;
  /** The rules whose patterns have no further slash, by the rest of the pattern. */
  readonly ends = new Map<string, QuotaRule>();
  readonly endLengths: number[] = [];
}

/** Finds the rules of a key segment by segment, so that the time does not grow with the number of rules. */
export class RuleTree {
  readonly #root = new Node();

  constructor(rules: readonly QuotaRule[]) {
    for (const rule of rules) {
      const segments = rule.pattern.toString('latin1').split('/');
      const end = segments.pop() as string;
      let node = this.#root;
      for (const segment of segments) {
        const next: Node = (segment === '*' ? node.any : node.named.get(segment)) ?? new Node();
        if (segment === '*') node.any = next;
        else node.named.set(segment, next);
        node = next;
      }
      node.ends.set(end, rule);
      if (!node.endLengths.includes(end.length)) node.endLengths.push(end.length);
    }
  }

  matches(key: string): Match[] {
    const found: Match[] = [];
    if (!key.startsWith(RESERVED_PREFIX)) collect(this.#root, key, 0, found);
    return found;
  }

  /** Returns the rule that holds for exactly this prefix. */
  ruleOf(prefix: string): QuotaRule | undefined {
    return this.matches(prefix).find((match) => match.prefix.length === prefix.length)?.rule;
  }
}

/** Follows a name before a `*`, so the first rule that it finds for a prefix is the one that holds. */
function collect(node: Node, key: string, at: number, found: Match[]): void {
  for (const length of node.endLengths) {
    const end = at + length;
    const rule = end <= key.length ? node.ends.get(key.slice(at, end)) : undefined;
    if (rule !== undefined && !found.some(({ prefix }) => prefix.length === end))
      found.push({ prefix: key.slice(0, end), rule });
  }
  const slash = key.indexOf('/', at);
  if (slash < 0) return;
  const named = node.named.size === 0 ? undefined : node.named.get(key.slice(at, slash));
  if (named !== undefined) collect(named, key, slash + 1, found);
  if (node.any !== null) collect(node.any, key, slash + 1, found);
}
