/** Part of a Kind that discovery and OpenAPI use. */
import type { GroupVersion } from '../object.js';
import { apiVersionOf } from '../object.js';
import type { Schema } from '../schema/schema.js';

export interface ServedSubresource {
  /** `status`, `scale`, `log` ... */
  readonly name: string;
  /**
   * Type in requests and responses, for discovery: `{group: 'autoscaling', version: 'v1', kind: 'Scale'}`. Default the
   * kind itself.
   */
  readonly exchanges?: { readonly group: string; readonly version: string; readonly kind: string };
  readonly verbs: readonly string[];
}

export interface ServedKind extends GroupVersion {
  readonly kind: string;
  /** Default kind + 'List'. */
  readonly listKind?: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  readonly namespaced: boolean;
  /** Default: all eight verbs. */
  readonly verbs?: readonly string[];
  readonly schema: Schema;
  readonly subresources?: readonly ServedSubresource[];
  readonly noStrategicPatch?: boolean;
  /** Default: the kind's own. */
  readonly storedApiVersion?: string;
}

export type Verb = 'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch';
export const ALL_VERBS: readonly Verb[] = [
  'create',
  'delete',
  'deletecollection',
  'get',
  'list',
  'patch',
  'update',
  'watch',
];

export function verbsOf(kind: ServedKind): readonly string[] {
  return kind.verbs ?? ALL_VERBS;
}

/** Path of a group version without surrounding slashes: `api/v1`, `apis/apps/v1`. */
export function pathOf(version: GroupVersion): string {
  return `${version.group === '' ? 'api' : 'apis'}/${apiVersionOf(version)}`;
}

/** Decides which group an ambiguous resource name refers to, and the order of `kubectl get all`. */
const GROUPS: readonly string[] = [
  '',
  'apiregistration.k8s.io',
  'apps',
  'events.k8s.io',
  'authentication.k8s.io',
  'authorization.k8s.io',
  'autoscaling',
  'batch',
  'certificates.k8s.io',
  'networking.k8s.io',
  'policy',
  'rbac.authorization.k8s.io',
  'storage.k8s.io',
  'admissionregistration.k8s.io',
  'apiextensions.k8s.io',
  'scheduling.k8s.io',
  'coordination.k8s.io',
  'node.k8s.io',
  'discovery.k8s.io',
  'resource.k8s.io',
  'flowcontrol.apiserver.k8s.io',
  'storagemigration.k8s.io',
  'metrics.k8s.io',
];

/** Sorts built-in groups in the order above, then others by name. */
export function compareGroups(a: string, b: string): number {
  const [i, j] = [GROUPS.indexOf(a), GROUPS.indexOf(b)];
  if (i >= 0 && j >= 0) return i - j;
  if (i >= 0 || j >= 0) return i >= 0 ? -1 : 1;
  return a < b ? -1 : a > b ? 1 : 0;
}

const VERSION = /^v(\d+)(?:(alpha|beta)(\d+))?$/;
const STAGES = ['alpha', 'beta', undefined];

/** Sorts the preferred version first: v2, v1, v1beta2, v1beta1, v1alpha1, then others by name. */
export function compareVersions(a: string, b: string): number {
  const [x, y] = [VERSION.exec(a), VERSION.exec(b)];
  if (x === null || y === null) return x === y ? (a < b ? -1 : a > b ? 1 : 0) : x === null ? 1 : -1;
  const stage = STAGES.indexOf(y[2]) - STAGES.indexOf(x[2]);
  return stage || Number(y[1]) - Number(x[1]) || Number(y[3] ?? 0) - Number(x[3] ?? 0);
}
