import type { Flags } from './keeper-api.js';

/**
 * Checks the shape of flags; the program itself refuses unknown names and wrong values.
 * @param own flags that the caller sets itself or cannot allow
 */
export function checkFlags(caller: string, flags: Flags = {}, own: RegExp): Flags {
  if (typeof flags !== 'object' || flags === null || Array.isArray(flags)) {
    throw new TypeError(`${caller}: flags must be an object, such as { 'log-level': 'debug' }`);
  }
  const checked: Record<string, Flags[string]> = {};
  for (const [given, value] of Object.entries(flags)) {
    const name = given.replace(/^--?/, '');
    if (own.test(name)) throw new TypeError(`${caller}: the flag "${name}" cannot be set here; remove it`);
    if (!['string', 'number', 'boolean'].includes(typeof value)) {
      throw new TypeError(`${caller}: the flag "${name}" must be a string, a number or a boolean`);
    }
    checked[name] = value;
  }
  return checked;
}
