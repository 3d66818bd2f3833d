import { prefixEnd } from '../../../client/index.js';

/** Range of keys. `end` is exclusive. */
export interface Scope {
  readonly start: string;
  readonly end: string;
}

function scopeOf(prefix: string): Scope {
  return { start: prefix, end: prefixEnd(prefix) };
}

/**
 * Keys of one resource: `<prefix>/<dir>[/<namespace>]/<name>`. The prefix ends in a slash, or `pods` would
 * include `podtemplates`.
 */
export class KeyPrefix {
  /** `/registry/pods/` */
  readonly prefix: string;
  /** All keys of the prefix. */
  readonly all: Scope;
  readonly namespaced: boolean;

  constructor(root: string, dir: string, namespaced: boolean) {
    this.prefix = `${root}/${dir}/`;
    this.all = scopeOf(this.prefix);
    this.namespaced = namespaced;
  }

  key(namespace: string, name: string): string {
    return this.namespaced ? `${this.prefix}${namespace}/${name}` : this.prefix + name;
  }

  /**
   * Keys of the objects of a namespace, or of all namespaces if it is empty.
   * @param name narrows the range to one key, unless the object may be in several namespaces
   */
  scope(namespace: string, name?: string): Scope {
    if (this.namespaced && namespace === '') return this.all;
    const key = this.key(namespace, name ?? '');
    return name === undefined ? scopeOf(key) : { start: key, end: `${key}\0` };
  }

  /** Namespace and name in a key of this prefix. Null if the key is not an object's. */
  parse(key: string): { namespace: string; name: string } | null {
    const rest = key.slice(this.prefix.length);
    if (!this.namespaced) return rest === '' ? null : { namespace: '', name: rest };
    const slash = rest.indexOf('/');
    if (slash <= 0 || slash === rest.length - 1) return null;
    return { namespace: rest.slice(0, slash), name: rest.slice(slash + 1) };
  }
}
