import { parseDurationMs } from '../../../../base/go/duration.js';

/**
 * Terms of a failpoint, in the syntax of gofail (and of FreeBSD's fail(9)):
 *
 *   terms := term ("->" term)*
 *   term  := (float "%" | int "*")* act [ "(" value ")" ]
 *   act   := "off" | "return" | "sleep" | "panic" | "break" | "print"
 *   value := int | quoted string | "true" | "false" | nothing
 *
 * The first term whose modifiers all allow it is executed: `float%` allows with a probability, `int*` so many times.
 */
export class Terms {
  /** Source text. */
  readonly text: string;
  readonly #chain: readonly Term[];
  /** Number of executed terms. */
  count = 0;

  constructor(text: string, chain: readonly Term[]) {
    this.text = text;
    this.#chain = chain;
  }

  /** @param random uniform in [0, 1). @returns the term to execute now, or null */
  next(random: () => number): Term | null {
    for (const term of this.#chain) {
      if (!allowed(term, random)) continue;
      this.count++;
      return term;
    }
    return null;
  }
}

export type Act = 'off' | 'return' | 'sleep' | 'panic' | 'break' | 'print';

export interface Term {
  readonly act: Act;
  /** Null for none. */
  readonly value: number | string | boolean | null;
  readonly modifiers: Modifier[];
}

/** A probability, or the remaining number of times. */
type Modifier = { readonly percent: number } | { left: number };

/** @returns null for an invalid or empty text */
export function parseTerms(text: string): Terms | null {
  const chain: Term[] = [];
  const terms =
    /((?:\d+\.\d*%|\d+\*)*)(off|return|sleep|panic|break|print)(\("[^"\\]*"\)|\(`[^`]*`\)|\([^)]*\))?(->|$)/gy;
  let at = 0;
  while (at < text.length) {
    const match = terms.exec(text);
    if (match === null) return null;
    const value = parseValue(match[3]);
    if (value === undefined) return null;
    chain.push({ act: match[2] as Act, value, modifiers: parseModifiers(match[1] as string) });
    at = terms.lastIndex;
    // Invalid: an arrow without a term after it.
    if (at === text.length && match[4] === '->') return null;
  }
  return chain.length === 0 ? null : new Terms(text, chain);
}

function parseModifiers(text: string): Modifier[] {
  const found: Modifier[] = [];
  for (const [, number, kind] of text.matchAll(/([\d.]+)([%*])/g)) {
    found.push(kind === '%' ? { percent: Number(number) } : { left: Number(number) });
  }
  return found;
}

function parseValue(text: string | undefined): Term['value'] | undefined {
  if (text === undefined || text === '()') return null;
  const inner = text.slice(1, -1);
  if (/^-?\d+$/.test(inner)) return Number(inner);
  if (inner === 'true' || inner === 'false') return inner === 'true';
  if (/^(".*"|`.*`)$/s.test(inner)) return inner.slice(1, -1);
  return undefined;
}

function allowed(term: Term, random: () => number): boolean {
  for (const modifier of term.modifiers) {
    if ('percent' in modifier) {
      if (random() * 100 > modifier.percent) return false;
    } else {
      if (modifier.left <= 0) return false;
      modifier.left--;
    }
  }
  return true;
}

/** @param value milliseconds, or a Go duration as text. @returns milliseconds; null for an invalid value */
export function sleepMs(value: Term['value']): number | null {
  if (typeof value === 'number') return Math.max(0, value);
  if (typeof value !== 'string') return null;
  const ms = parseDurationMs(value);
  return typeof ms === 'string' || ms < 0 ? null : ms;
}

/** Parses `name=terms;name=terms`. @returns null for an invalid text */
export function parseSettings(text: string): Map<string, string> | null {
  const settings = new Map<string, string>();
  for (const part of text.split(';')) {
    if (part === '') continue;
    const [name, terms, ...more] = part.split('=');
    if (terms === undefined || more.length > 0) return null;
    settings.set(name as string, terms);
  }
  return settings;
}
