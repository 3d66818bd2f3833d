import { nearest } from '../text/did-you-mean.js';

/** Every option of `T`: `true`, or the names inside it if it is an object of options itself. */
export type OptionNames<T> = { readonly [K in keyof T]-?: true | OptionNames<NonNullable<T[K]>> };

interface Names {
  readonly [name: string]: true | Names;
}

export interface OptionRules {
  /**
   * Other spellings, each with the way to write it here: `{ hosts: 'endpoints', 'auth.username': 'auth.name' }`. Case,
   * `-` and `_` do not count, and a name without a dot is recognized at every depth. A remark may follow after a comma.
   */
  readonly aliases?: Readonly<Record<string, string>>;
  /** Class of the refusal. Default TypeError. */
  readonly error?: new (
    message: string,
  ) => Error;
}

/**
 * Makes the check for the options of `subject`, a function's name. The check throws for an option that is plainly meant
 * as another: in the wrong place, nearly the right name, or an alias. Any other unknown option causes one warning per
 * process, as does one whose right spelling is given too. Values are not checked; `undefined` counts as absent.
 */
export function optionCheck<T>(
  subject: string,
  names: OptionNames<T>,
  { aliases = {}, error: Refusal = TypeError }: OptionRules = {},
): (options: T | undefined) => void {
  const warned = new Set<string>();
  const unknown = (options: unknown, path: string): void => {
    const meant = similarPaths(path, pathsOf(names as Names), aliases);
    const text = `${subject}: unknown option "${path}"`;
    if (meant.length > 0 && !meant.some((one) => valueAt(options, one.replace(/, .*/, '')) !== undefined)) {
      throw new Refusal(`${text}. Did you mean ${meant.join(' or ')}?`);
    }
    if (!warned.has(path)) process.emitWarning(`${text} has no effect`, { code: 'WARN_UNKNOWN_OPTION' });
    warned.add(path);
  };
  const visit = (options: unknown, part: unknown, known: Names, prefix: string): void => {
    if (typeof part !== 'object' || part === null || Symbol.iterator in part) return;
    for (const [name, value] of Object.entries(part)) {
      const inner = Object.hasOwn(known, name) ? known[name] : undefined;
      if (inner === true || value === undefined) continue;
      if (inner === undefined) unknown(options, prefix + name);
      else visit(options, value, inner, `${prefix}${name}.`);
    }
  };
  return (options) => visit(options, options, names as Names, '');
}

/** Returns the likeliest meanings of an unknown path; those in its own object go first. */
function similarPaths(path: string, paths: readonly string[], aliases: Readonly<Record<string, string>>): string[] {
  // Many flags of etcd once began with --experimental-.
  const word = plain(lastOf(path)).replace(/^experimental(?=.)/, '');
  const same = paths.find((one) => plain(one) === plain(path));
  if (same !== undefined) return [same];
  const spellings = Object.keys(aliases);
  const alias = [path, word].map((one) => spellings.find((name) => plain(name) === plain(one))).find(Boolean);
  if (alias !== undefined) return [aliases[alias]!];
  const named = (name: string): string[] => paths.filter((one) => plain(lastOf(one)) === name || plain(one) === name);
  // The mere start of a name (`max`, `key`) is no plain meaning, unless it is most of it.
  const words = paths.map((one) => plain(lastOf(one))).filter((name) => name.length <= 1.7 * word.length);
  const found = [[word], [`${word}ms`], nearest(word, words)].map((some) => [...new Set(some.flatMap(named))]);
  const meant = found.find((some) => some.length > 0) ?? [];
  const beside = meant.filter((one) => parentOf(one) === parentOf(path));
  return beside.length > 0 ? beside : meant;
}

function pathsOf(names: Names): string[] {
  return Object.entries(names).flatMap(([name, inner]) => [
    name,
    ...(inner === true ? [] : pathsOf(inner).map((path) => `${name}.${path}`)),
  ]);
}

function valueAt(options: unknown, path: string): unknown {
  return path.split('.').reduce((part, name) => (part as Record<string, unknown> | undefined)?.[name], options);
}

const plain = (name: string): string => name.toLowerCase().replace(/[-_.]/g, '');
const lastOf = (path: string): string => path.slice(path.lastIndexOf('.') + 1);
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('.') + 1);
