/** Looks a name from outside up in a table, without finding `constructor` and the other properties of every object. */
export function own<T>(table: Readonly<Record<string, T>>, name: string): T | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}
