/** Relative paths, inside a volume or a folder of the node. */

/** Refuses absolute paths and `..`. */
export function checkLocalPath(path: string): string[] {
  return [...(path.startsWith('/') ? ['must be a relative path'] : []), ...checkNoBacksteps(path)];
}

export function checkNoBacksteps(path: string): string[] {
  return path.split('/').includes('..') ? ["must not contain '..'"] : [];
}
