/**
 * Request headers for authentication. Each value is separate (Node's `headersDistinct`), because a value may contain a
 * comma.
 */
export type Headers = Readonly<Record<string, string | string[] | undefined>>;

/** Returns all values of a repeated header. */
export function valuesOf(headers: Headers, name: string): readonly string[] {
  const value = headers[name];
  return value === undefined ? [] : typeof value === 'string' ? [value] : value;
}

export function firstOf(headers: Headers, name: string): string {
  return valuesOf(headers, name)[0] ?? '';
}

/** Collects headers by prefix. The rest of the name is a percent-encoded key: `x-remote-extra-acme%2fproject`. */
export function prefixed(headers: Headers, prefix: string): Record<string, string[]> {
  const found = new Map<string, string[]>();
  for (const name of Object.keys(headers)) {
    if (!name.startsWith(prefix) || name.length === prefix.length) continue;
    const key = unescaped(name.slice(prefix.length)).toLowerCase();
    found.set(key, [...(found.get(key) ?? []), ...valuesOf(headers, name)]);
  }
  return Object.fromEntries(found);
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // not percent-encoded
  }
}
