/**
 * Deletes the content of namespaces that are being deleted, then their finalizer. Source: Kubernetes namespaces,
 * deletion.
 */

import type { Namespace } from '../api/api-types.js';
import { FOREGROUND_FINALIZER, ORPHAN_FINALIZER } from '../api/metadata-validation.js';
import type { Remaining } from '../api/namespace-conditions.js';
import { namespaceConditions } from '../api/namespace-conditions.js';
import type { KubeObject } from '../api/object.js';
import type { ServedResource } from '../kit/discovery.js';
import { discoverResources } from '../kit/discovery.js';
import type { ControllerContext, StartController } from '../kit/index.js';
import { isNotFound, keyOf, NAMESPACES, on, orNull, PODS } from '../kit/index.js';
import { runDuties, tryAll } from './failures.js';
import { isTerminating } from './pods.js';
import { deleteSeen } from './seen-objects.js';
import { hiddenResources } from './unreadable.js';
import { writeStatus } from './write-status.js';

const FINALIZER = 'kubernetes';
/** Interval in ms between checks while pods end gracefully or objects wait for their finalizers. */
const LOOK_AGAIN_MS = 500;
const LOOK_AGAIN_MAX_MS = 15_000;
const NAME = 'namespace-controller';
const WORKERS = 5;

export const startNamespaces: StartController = (context) => {
  const namespaces = context.informers.of(NAMESPACES);
  const pods = context.informers.of(PODS);
  return runDuties(context, {
    name: NAME,
    sources: [
      on(namespaces, (namespace) => (isTerminating(namespace) ? [keyOf(namespace)] : [])),
      on(pods, ({ metadata: { namespace = '' } }, { isDeleted }) => {
        const isEnding = isDeleted && namespaces.get('', namespace)?.metadata.deletionTimestamp !== undefined;
        return isEnding && pods.list(namespace).length === 0 ? [namespace] : [];
      }),
    ],
    workers: WORKERS,
    sync: (name) => finalize(context, name),
  });
};

/** @returns ms until the next check, or undefined if nothing is left to do */
async function finalize(context: ControllerContext, name: string): Promise<number | undefined> {
  const client = context.client.resource(NAMESPACES);
  const namespace = await orNull(client.get('', name));
  if (namespace?.metadata.deletionTimestamp === undefined) return undefined;
  const finalizers = namespace.spec?.finalizers ?? [];
  if (finalizers.includes(FINALIZER)) {
    const remaining = await empty(context, namespace);
    const failures = [...remaining.errors, ...remaining.undiscovered];
    if (failures.length > 0 || remaining.counts.size > 0) {
      const conditions = namespaceConditions(remaining, namespace.status?.conditions ?? [], context.clock.now());
      await orNull(writeStatus(client, namespace, { ...namespace.status, phase: 'Terminating', conditions }));
      if (failures.length > 0) throw new Error(failures.join('; '));
      return Math.min(LOOK_AGAIN_MAX_MS, Math.max(LOOK_AGAIN_MS, remaining.grace * 500));
    }
    const left = finalizers.filter((finalizer) => finalizer !== FINALIZER);
    await orNull(client.update('', { ...namespace, spec: { ...namespace.spec, finalizers: left } }, 'finalize'));
    if (left.length > 0) return undefined;
  }
  // The update above usually deletes the namespace, as its last finalizer is gone. Otherwise delete it here.
  const still = await orNull(client.get('', name));
  if (still === null || still.metadata.uid !== namespace.metadata.uid) return undefined;
  const isHeld = (still.spec?.finalizers ?? []).length > 0 || (still.metadata.finalizers ?? []).length > 0;
  if (!isHeld) await deleteSeen(client, still);
  return undefined;
}

async function empty(context: ControllerContext, namespace: Namespace): Promise<Remaining> {
  const { resources, failures } = await discoverResources(context.client);
  const remaining: Remaining = {
    counts: new Map(),
    finalizers: new Map(),
    errors: [],
    undiscovered: [...failures, ...(await hiddenResources(context))],
    grace: 0,
  };
  const deletable = resources.filter(
    ({ namespaced, verbs }) => namespaced && verbs.includes('list') && verbs.includes('delete'),
  );
  // Pods go first, so that none outlives its NetworkPolicy or its Secrets.
  const pods = deletable.find(({ gvr }) => gvr.group === '' && gvr.plural === 'pods');
  if (pods !== undefined && (await emptyResource(context, pods, namespace, remaining))) return remaining;
  const others = deletable.filter((resource) => resource !== pods);
  await Promise.all(others.map((resource) => emptyResource(context, resource, namespace, remaining)));
  return remaining;
}

/**
 * Deletes the objects one by one. A deletion of the collection could name no uid, and would empty a new namespace of the
 * same name.
 * @returns whether objects are left whose deletion has not failed
 */
async function emptyResource(
  context: ControllerContext,
  { gvr }: ServedResource,
  namespace: Namespace,
  remaining: Remaining,
): Promise<boolean> {
  const client = context.client.resource(gvr);
  const { name = '', uid } = namespace.metadata;
  try {
    const before = await client.list(name, { placeholders: true });
    if (before.items.length === 0) return false;
    // If the namespace is still the same after the list, the listed objects are its own.
    if ((await context.client.resource(NAMESPACES).get('', name)).metadata.uid !== uid) return false;
    const failed = new Map<string | undefined, string>();
    await tryAll(before.items.filter(needsDeletion), (object) =>
      deleteSeen(client, object, { propagationPolicy: 'Background' }).catch((err: Error) =>
        failed.set(object.metadata.uid, err.message),
      ),
    );
    // Always the same one of the errors, or the conditions would change with each attempt.
    remaining.errors.push(...[...failed.values()].sort().slice(0, 1));
    const { items } = await client.list(name);
    if (items.length === 0) return false;
    // Core resources end in a dot, as in Kubernetes' conditions: `pods.`.
    remaining.counts.set(`${gvr.plural}.${gvr.group}`, items.length);
    for (const { metadata } of items) {
      remaining.grace = Math.max(remaining.grace, Number(metadata.deletionGracePeriodSeconds ?? 0));
      for (const finalizer of metadata.finalizers ?? []) {
        remaining.finalizers.set(finalizer, (remaining.finalizers.get(finalizer) ?? 0) + 1);
      }
    }
    return items.some(({ metadata }) => !failed.has(metadata.uid));
  } catch (err) {
    // Not found: the resource or the namespace was removed just now, with its objects.
    if (!isNotFound(err)) remaining.errors.push((err as Error).message);
    return false;
  }
}

/** A second deletion helps only an object that waits for nothing, or for its dependents. */
function needsDeletion(object: KubeObject): boolean {
  const { finalizers = [], deletionGracePeriodSeconds } = object.metadata;
  if (!isTerminating(object)) return true;
  if (deletionGracePeriodSeconds) return false;
  return finalizers.length === 0 || finalizers.includes(FOREGROUND_FINALIZER) || finalizers.includes(ORPHAN_FINALIZER);
}
