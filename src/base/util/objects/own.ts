/** Reads an own field, never an inherited one. For all names from outside: `constructor` is a valid label. */
export function getOwn<T>(object: Readonly<Record<string, T>> | null | undefined, name: string): T | undefined {
  return object != null && Object.hasOwn(object, name) ? object[name] : undefined;
}
