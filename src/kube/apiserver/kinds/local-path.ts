/** Relative paths, inside a volume or a folder of the node. */

/** Refuses absolute paths and `..`. */
export function checkLocalPath(path: string): string[] {
  return [...(path.startsWith('/') ? ['must be a relative path'] : []), ...checkNoBacksteps(path)];
}

export function checkNoBacksteps(path: string): string[] {
  return path.split('/').includes('..') ? ["must not contain '..'"] : [];
}

/** Names that begin with `..` are the kubelet's own. */
export function checkFilePath(path: string): string[] {
  const isReserved = path.startsWith('..') && !path.startsWith('../');
  return [...checkLocalPath(path), ...(isReserved ? ["must not start with '..'"] : [])];
}
