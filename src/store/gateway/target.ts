/** Target of a request line. */
export interface Target {
  /** Path, percent-decoded. */
  readonly path: string;
  readonly query: string;
}

/** @param target path and query, or a whole URL as sent to proxies @returns null: invalid */
export function parseTarget(target: string): Target | null {
  const rest = target.replace(/^https?:\/\/[^/?#]*/i, '');
  const mark = rest.indexOf('?');
  const raw = mark < 0 ? rest : rest.slice(0, mark);
  try {
    return { path: decodeURIComponent(raw), query: mark < 0 ? '' : rest.slice(mark + 1) };
  } catch {
    return null;
  }
}

/**
 * Removes empty, `.` and `..` elements from a path. A request for an unclean path is redirected to the clean path, as in Go's
 * multiplexer.
 */
export function cleanPath(path: string): string {
  const kept: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') kept.pop();
    else if (part !== '' && part !== '.') kept.push(part);
  }
  const clean = `/${kept.join('/')}`;
  return path.endsWith('/') && clean !== '/' ? `${clean}/` : clean;
}

/** Encodes a path for a Location header, so that no browser mistakes a part of the path for a host. */
export function encodePath(path: string): string {
  return encodeURI(path).replace(/[?#\\]/g, encodeURIComponent);
}
