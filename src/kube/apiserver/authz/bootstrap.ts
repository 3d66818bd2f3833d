/**
 * Creates the default roles and bindings, and restores what was removed from them, at every start. Additions by others
 * stay, except WITHDRAWN subjects and WITHDRAWN_RULES. Objects annotated with `autoupdate: "false"` are left alone.
 */
import { isDeepStrictEqual } from 'node:util';
import { ApiError } from '../../api/api-error.js';
import type { ClusterRole, PolicyRule, RoleBinding, Subject } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import { problemOf, storageReadError } from '../../api/unreadable.js';
import { attemptAll } from '../../util/attempt-all.js';
import type { Kinds } from '../kinds/kind.js';
import type { Resource, Resources } from '../rest/resource.js';
import { serverContext } from '../rest/server-user.js';
import {
  bootstrapClusterRoleBindings,
  bootstrapRoleBindings,
  bootstrapRoles,
  WITHDRAWN,
} from './bootstrap-bindings.js';
import { AUTOUPDATE, bootstrapClusterRoles, rulesOf } from './bootstrap-roles.js';
import { notCovered } from './not-covered.js';
import { RBAC_GROUP } from './rbac-source.js';
import { WITHDRAWN_RULES } from './withdrawn-rules.js';

const AT_A_TIME = 16;

/** Needs the namespaces kube-system and kube-public. @returns number of objects written */
export async function bootstrapRbac(kinds: Kinds, resources: Resources): Promise<number> {
  const steps: readonly (readonly [string, KubeObject[], Repair])[] = [
    ['clusterroles', bootstrapClusterRoles(), repairRole],
    ['roles', bootstrapRoles(), repairRole],
    ['clusterrolebindings', bootstrapClusterRoleBindings(), repairBinding],
    ['rolebindings', bootstrapRoleBindings(), repairBinding],
  ];
  let written = 0;
  const step = async ([plural, wanted, repair]: (typeof steps)[number]) => {
    const kind = kinds.findResource(RBAC_GROUP, plural);
    if (kind === undefined) throw new TypeError(`no kind ${plural}.${RBAC_GROUP}`);
    written += await reconcile(resources.of(kind), wanted, repair);
  };
  await attemptAll(steps, step, 1);
  return written;
}

/**
 * Returns the repaired object, or null if `actual` needs no change. `recreate`: a field that cannot be updated differs.
 */
type Repair = (actual: KubeObject, wanted: KubeObject) => { object: KubeObject; recreate?: boolean } | null;

async function reconcile(resource: Resource, wanted: readonly KubeObject[], repair: Repair): Promise<number> {
  const key = ({ metadata }: KubeObject) => `${metadata.namespace ?? ''}/${metadata.name}`;
  const { items } = await resource.list({ namespace: '', placeholders: true });
  const actual = new Map(items.map((object) => [key(object), object]));
  let written = 0;
  const one = async (object: KubeObject) => {
    if (await reconcileOne(resource, actual.get(key(object)), object, repair)) written++;
  };
  await attemptAll(wanted, one, AT_A_TIME);
  return written;
}

async function reconcileOne(
  resource: Resource,
  actual: KubeObject | undefined,
  wanted: KubeObject,
  repair: Repair,
): Promise<boolean> {
  const context = serverContext('kube-apiserver');
  const { name = '', namespace = '' } = wanted.metadata;
  try {
    if (actual === undefined) {
      await resource.create(context, namespace, wanted);
      return true;
    }
    if (problemOf(actual) !== undefined) throw storageReadError(problemOf(actual)!);
    if (actual.metadata.annotations?.[AUTOUPDATE] === 'false') return false;
    const repaired = repair(actual, wanted);
    if (repaired === null) return false;
    if (repaired.recreate === true) {
      await resource.delete(context, namespace, name, {
        preconditions: { resourceVersion: actual.metadata.resourceVersion! },
      });
      await resource.create(context, namespace, repaired.object);
    } else {
      await resource.update(context, namespace, name, repaired.object, '');
    }
    return true;
  } catch (error) {
    // Another server that starts at the same time wrote the same object first.
    if (error instanceof ApiError && error.code === 409) return false;
    throw error;
  }
}

const repairRole: Repair = (actual, wanted) => {
  const object = withMetadata(actual, wanted);
  const { aggregationRule, rules: needed = [] } = wanted as ClusterRole;
  if (aggregationRule === undefined) {
    const withdrawn = rulesOf(WITHDRAWN_RULES.get(wanted.metadata.name) ?? []);
    const isKept = (rule: PolicyRule) => !withdrawn.some((other) => isDeepStrictEqual(other, rule));
    const rules = (actual.rules ?? []).filter(isKept);
    object.rules = [...rules, ...needed.filter((rule) => notCovered(rules, [rule]).length > 0)];
  } else {
    const has = actual.aggregationRule?.clusterRoleSelectors ?? [];
    const lacking = (aggregationRule.clusterRoleSelectors ?? []).filter(
      (selector) => !has.some((other: unknown) => isDeepStrictEqual(other, selector)),
    );
    object.aggregationRule = { clusterRoleSelectors: [...has, ...lacking] };
  }
  return isDeepStrictEqual(object, actual) ? null : { object };
};

const repairBinding: Repair = (actual, wanted) => {
  const object = withMetadata(actual, wanted) as RoleBinding;
  const { roleRef, subjects } = wanted as RoleBinding;
  const sameRole = actual.roleRef?.kind === roleRef.kind && actual.roleRef?.name === roleRef.name;
  const withdrawn = WITHDRAWN.get(wanted.metadata.name);
  const bound: Subject[] = actual.subjects ?? [];
  const has = withdrawn === undefined ? bound : bound.filter((subject) => !sameSubject(subject, withdrawn));
  const lacking = (subjects ?? []).filter((subject) => !has.some((other) => sameSubject(other, subject)));
  object.subjects = [...has, ...lacking];
  if (!sameRole) {
    const { labels, annotations } = object.metadata;
    const metadata = { ...wanted.metadata, ...(labels && { labels }), ...(annotations && { annotations }) };
    return { object: { ...object, metadata, roleRef }, recreate: true };
  }
  return isDeepStrictEqual(object, actual) ? null : { object };
};

function withMetadata(actual: KubeObject, { metadata }: KubeObject): KubeObject {
  const object = structuredClone(actual);
  object.metadata.labels = { ...metadata.labels, ...object.metadata.labels };
  object.metadata.annotations = { ...metadata.annotations, ...object.metadata.annotations };
  return object;
}

function sameSubject(a: Subject, b: Subject): boolean {
  return a.kind === b.kind && a.name === b.name && (a.namespace ?? '') === (b.namespace ?? '');
}
