/** Reads from a stored Kubernetes object what an undo must know of it. An object is told by its value, so any prefix works. */

/** What the Kubernetes layer knows. `tools/` does not import it, and most plans never load it. */
export interface KubeTypes {
  /** @throws Error if the kind is unknown */
  fromProtobuf(value: Buffer): unknown;
  builtIn(group: string, kind: string): Place | undefined;
}

/** Where the objects of a kind are: `<root>/<dir>[/<namespace>]/<name>`. */
export interface Place {
  readonly dir: string;
  readonly namespaced: boolean;
}

/** Names another object. Without a uid, any object at the key will do. */
export interface Link {
  /** The API server's `--etcd-prefix`. */
  readonly root: string;
  readonly key: string;
  readonly uid?: string | undefined;
}

export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

/**
 * What an object means for the order of the writes, the earliest first.
 * - `prerequisite`: others wait for it, or a controller creates it at once if it is missing.
 * - `workload`: a controller acts on it, and creates what it lacks.
 */
export const ROLES = ['prerequisite', 'data', 'pod', 'workload', 'unreadable'] as const;
export type Role = (typeof ROLES)[number];

export interface StoredObject {
  readonly role: Role;
  /** Null if the object is unreadable. */
  readonly uid: string | null;
  readonly root: string;
  readonly namespace: string;
  readonly isTerminating: boolean;
  /** The garbage collector deletes the object if all of these are gone. */
  readonly owners: readonly OwnerReference[];
  /** The object is deleted or not served if one of these is gone. */
  readonly needs: readonly Link[];
  /** The object comes after these if the plan has them. */
  readonly follows: readonly Link[];
  /** For a CRD, the kind that it defines. */
  readonly defines?: Place & { readonly group: string; readonly kind: string };
}

/** The fields that are read, of whichever kind has them. */
interface Fields {
  readonly apiVersion: string;
  readonly kind: string;
  readonly type?: string;
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly namespace?: string;
    readonly deletionTimestamp?: string;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly OwnerReference[];
  };
  readonly spec?: {
    readonly template?: unknown;
    readonly nodeName?: string;
    readonly claimRef?: { readonly namespace: string; readonly name: string; readonly uid?: string };
    readonly persistentVolumeReclaimPolicy?: string;
    readonly parentRef?: { readonly resource: string; readonly namespace: string; readonly name: string };
    readonly group?: string;
    readonly scope?: string;
    readonly names?: { readonly kind: string; readonly plural: string };
  };
}

export const NAMESPACES = 'namespaces';
export const DEFINITIONS = 'apiextensions.k8s.io/customresourcedefinitions';
const PREREQUISITES = ['Namespace', 'CustomResourceDefinition', 'Node', 'ServiceAccount', 'ControllerRevision'];
const ROOT_CA = 'kube-root-ca.crt';

export function isObject(key: string, value: Buffer): boolean {
  return isProtobuf(value) || isEncrypted(value) || fromJson(key, value) !== null;
}

/** Of a value that cannot be read, this returns what its key tells. */
export function readObject(key: string, value: Buffer, types: KubeTypes): StoredObject {
  try {
    const fields = isProtobuf(value) ? (types.fromProtobuf(value) as Fields) : fromJson(key, value);
    if (fields !== null) return readable(key, fields, types);
  } catch {
    // A newer Kubernetes has stored the kind, or the value is damaged.
  }
  return unreadable(key);
}

export function keyOf(root: string, dir: string, namespace: string, name: string): string {
  return `${root}/${dir}${pathOf(namespace, name)}`;
}

export function groupOf(apiVersion: string): string {
  return apiVersion.includes('/') ? apiVersion.split('/')[0]! : '';
}

/** Keys are strings of bytes, and the names of some kinds need not be ASCII. */
function pathOf(namespace: string, name: string): string {
  return Buffer.from(namespace === '' ? `/${name}` : `/${namespace}/${name}`).toString('latin1');
}

function isProtobuf(value: Buffer): boolean {
  return value.toString('latin1', 0, 4) === 'k8s\0';
}

function isEncrypted(value: Buffer): boolean {
  return value.toString('latin1', 0, 8) === 'k8s:enc:';
}

/** A manifest that an application keeps under a key of its own is no stored object. */
function fromJson(key: string, value: Buffer): Fields | null {
  if (value.toString('latin1', 0, 1) !== '{' || !value.includes('"apiVersion"')) return null;
  try {
    const fields: Fields = JSON.parse(value.toString());
    const { name, uid, namespace = '' } = fields.metadata;
    const isNamed = [fields.apiVersion, fields.kind, name, uid].every((text) => typeof text === 'string');
    return isNamed && key.endsWith(pathOf(namespace, name)) ? fields : null;
  } catch {
    return null;
  }
}

function readable(key: string, fields: Fields, types: KubeTypes): StoredObject {
  const { apiVersion, kind, metadata, spec } = fields;
  const { name, uid, namespace = '' } = metadata;
  const group = groupOf(apiVersion);
  const path = key.slice(0, -pathOf(namespace, name).length).split('/');
  const place = types.builtIn(group, kind);
  const isCustom = place === undefined && path.at(-2) === group;
  const root = path.slice(0, isCustom || place?.dir.includes('/') ? -2 : -1).join('/');
  const related = place === undefined ? {} : relatedTo(fields, root, types);
  const defines = place?.dir === DEFINITIONS && {
    group: spec!.group!,
    kind: spec!.names!.kind,
    dir: `${spec!.group}/${spec!.names!.plural}`,
    namespaced: spec!.scope === 'Namespaced',
  };
  return {
    role: place === undefined ? 'workload' : roleOf(fields),
    uid,
    root,
    namespace,
    isTerminating: Boolean(metadata.deletionTimestamp),
    owners: [...(metadata.ownerReferences ?? [])],
    needs: [...containers(root, namespace, isCustom ? `${path.at(-1)}.${group}` : ''), ...(related.needs ?? [])],
    follows: related.follows ?? [],
    ...(defines && { defines }),
  };
}

/** The key does not tell where its root ends, so this has the needs for each reading. Those below a wrong root lead nowhere. */
function unreadable(key: string): StoredObject {
  const path = key.split('/');
  const [fourth = '', third = '', second = ''] = [-4, -3, -2].map((index) => path.at(index));
  const below = (count: number, namespace: string, definition: string): Link[] =>
    path.length > count ? containers(path.slice(0, -count).join('/'), namespace, definition) : [];
  // group/plural/namespace/name, or plural/namespace/name
  const needs = [
    ...below(4, second, fourth.includes('.') ? `${third}.${fourth}` : ''),
    ...below(3, third.includes('.') ? '' : second, ''),
  ];
  // group/plural/name, which is also the form of some built-in kinds
  const follows = below(3, '', `${second}.${third}`);
  return { role: 'unreadable', uid: null, root: '', namespace: '', isTerminating: false, owners: [], needs, follows };
}

/** The namespace and the CRD of an object. Each name is empty if it has none. */
function containers(root: string, namespace: string, definition: string): Link[] {
  return [
    ...(namespace === '' ? [] : [{ root, key: keyOf(root, NAMESPACES, '', namespace) }]),
    ...(definition === '' ? [] : [{ root, key: keyOf(root, DEFINITIONS, '', definition) }]),
  ];
}

function roleOf({ kind, metadata, spec }: Fields): Role {
  if (PREREQUISITES.includes(kind) || metadata.name === ROOT_CA) return 'prerequisite';
  if (kind === 'Pod') return 'pod';
  return spec?.template !== undefined || kind === 'CronJob' || kind === 'Service' ? 'workload' : 'data';
}

/** The objects without which one of Kubernetes' controllers deletes a built-in object, although they are not its owners. */
function relatedTo(
  { kind, type, metadata, spec = {} }: Fields,
  root: string,
  types: KubeTypes,
): { needs?: Link[]; follows?: Link[] } {
  const { name, namespace = '', annotations = {} } = metadata;
  const link = (to: string, namespace: string, name: string, uid?: string): Link[] => [
    { root, key: keyOf(root, types.builtIn('', to)!.dir, namespace, name), uid: uid || undefined },
  ];
  const { nodeName, claimRef, parentRef } = spec;
  if (kind === 'Pod' && nodeName) return { needs: link('Node', '', nodeName) };
  if (kind === 'PersistentVolume' && claimRef) {
    const claim = link('PersistentVolumeClaim', claimRef.namespace, claimRef.name, claimRef.uid);
    return claimRef.uid && spec.persistentVolumeReclaimPolicy !== 'Retain' ? { needs: claim } : { follows: claim };
  }
  if (kind === 'Secret' && type === 'kubernetes.io/service-account-token') {
    const [account = '', uid] = ['name', 'uid'].map((part) => annotations[`kubernetes.io/service-account.${part}`]);
    return { needs: link('ServiceAccount', namespace, account, uid) };
  }
  if (kind === 'IPAddress' && parentRef?.resource === 'services')
    return { follows: link('Service', parentRef.namespace, parentRef.name) };
  return kind === 'Endpoints' ? { follows: link('Service', namespace, name) } : {};
}
