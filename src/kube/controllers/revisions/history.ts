/** ControllerRevisions: numbered earlier templates of a set, for rollbacks. Source: Kubernetes controller history. */

import type { ControllerRevision, PodTemplateSpec } from '../../api/api-types.js';
import { narrowed } from '../../api/encoding/whole-json.js';
import type { KubeObject } from '../../api/object.js';
import type { ControllerContext, Informer, ResourceClient } from '../../kit/index.js';
import { CONTROLLER_REVISIONS, controllerOf, controllerRef, isAlreadyExists } from '../../kit/index.js';
import { Children } from '../children.js';
import type { Failures } from '../failures.js';
import { tryAll } from '../failures.js';
import { contentHash } from '../pod-template-hash.js';
import { byAge } from '../pods.js';
import { deleteSeen } from '../seen-objects.js';
import { semanticallyEqual, sorted } from '../semantic-equality.js';

/** Label of a pod with the hash of its revision. */
export const REVISION_HASH = 'controller-revision-hash';

/** Revisions of a set. `update` has the current template; `collisions` counts names that others had taken. */
export interface Revisions {
  readonly update: ControllerRevision;
  /** In ascending order, `update` last. */
  readonly all: readonly ControllerRevision[];
  readonly collisions: number | undefined;
}

export class RevisionHistory {
  /** Revisions as the children of their sets. */
  readonly revisions: Children<KubeObject, ControllerRevision>;
  readonly #client: ResourceClient<ControllerRevision>;
  readonly #hashLabel: string;

  /**
   * @param kind of the owners
   * @param hashLabel label of a revision with its hash: `controller.kubernetes.io/hash`, or REVISION_HASH for DaemonSets
   */
  constructor(context: ControllerContext, owners: Informer, kind: string, hashLabel: string) {
    this.revisions = new Children(context, { children: context.informers.of(CONTROLLER_REVISIONS), owners, kind });
    this.#client = context.client.resource(CONTROLLER_REVISIONS);
    this.#hashLabel = hashLabel;
  }

  /**
   * Finds or creates the revision of the current template. An older one with the same content gets the newest number.
   */
  async sync(owner: KubeObject, failures: Failures): Promise<Revisions> {
    const { namespace = '' } = owner.metadata;
    const known = (await this.revisions.claim(owner, failures)).sort(byNumber);
    let collisions: number | undefined = owner.status?.collisionCount;
    const last = known.at(-1);
    const data = templateData(owner);
    if (owner.metadata.deletionTimestamp !== undefined && last !== undefined) {
      return { update: last, all: known, collisions };
    }
    const equal = known.filter((revision) => semanticallyEqual(revision.data, data)).at(-1);
    if (equal !== undefined && equal === last) return { update: equal, all: known, collisions };
    const number = narrowed(BigInt(last?.revision ?? 0) + 1n) as number;
    if (equal !== undefined) {
      const update = (await failures.keep(this.#client.update(namespace, { ...equal, revision: number }))) ?? equal;
      return { update, all: [...known.filter((revision) => revision !== equal), update], collisions };
    }
    for (;;) {
      const draft = this.#draft(owner, data, number, collisions);
      try {
        const update = await this.#client.create(namespace, draft);
        return { update, all: [...known, update], collisions };
      } catch (err) {
        if (!isAlreadyExists(err)) throw err;
        const other = await this.#client.get(namespace, draft.metadata.name ?? '');
        // An orphan is of this set while it is being deleted, or of an earlier one of its name.
        const isFree = (controllerOf(other)?.uid ?? owner.metadata.uid) === owner.metadata.uid;
        if (isFree && semanticallyEqual(other.data, data)) return { update: other, all: [...known, other], collisions };
        collisions = (collisions ?? 0) + 1;
      }
    }
  }

  #draft(owner: KubeObject, data: object, revision: number, collisions: number | undefined): ControllerRevision {
    const hash = contentHash(data, collisions);
    return {
      apiVersion: 'apps/v1',
      kind: 'ControllerRevision',
      metadata: {
        name: `${owner.metadata.name}-${hash}`,
        namespace: owner.metadata.namespace ?? '',
        labels: { ...owner.spec.template.metadata?.labels, [this.#hashLabel]: hash },
        ...(owner.metadata.annotations === undefined ? {} : { annotations: notes(owner.metadata.annotations) }),
        ownerReferences: [controllerRef(owner)],
      },
      data,
      revision,
    };
  }

  /**
   * Deletes the oldest unused revisions beyond revisionHistoryLimit. @param used names or hashes of revisions in use
   */
  async truncate(owner: KubeObject, all: readonly ControllerRevision[], used: ReadonlySet<string>): Promise<void> {
    const limit = owner.spec?.revisionHistoryLimit ?? 10;
    const idle = all.filter(
      (revision) => !used.has(revision.metadata.name ?? '') && !used.has(hashOf(revision, this.#hashLabel)),
    );
    await tryAll(idle.slice(0, Math.max(0, idle.length - limit)), (revision) => deleteSeen(this.#client, revision));
  }
}

export function hashOf(revision: ControllerRevision, label: string): string {
  return revision.metadata.labels?.[label] ?? '';
}

function byNumber(a: ControllerRevision, b: ControllerRevision): number {
  return Number(BigInt(a.revision ?? 0) - BigInt(b.revision ?? 0)) || byAge(a, b);
}

/**
 * Returns the template as a strategic merge patch that replaces any other template. kubectl and others compare the text
 * with their own, so it is written as Go does.
 */
export function templateData(owner: KubeObject): object {
  const isUnsetTime = (value: unknown, name: string): boolean => name === 'creationTimestamp' && value === null;
  return { spec: { template: sorted({ ...owner.spec.template, $patch: 'replace' }, isUnsetTime) } };
}

/** Returns the template that a revision contains. */
export function templateOf(revision: ControllerRevision): PodTemplateSpec {
  const { $patch: _, ...template } = revision.data?.spec?.template ?? {};
  return template;
}

/**
 * Returns the annotations for a revision, such as `kubernetes.io/change-cause`, without the last applied configuration.
 */
function notes(annotations: Readonly<Record<string, string>>): Record<string, string> {
  const { 'kubectl.kubernetes.io/last-applied-configuration': _, ...rest } = annotations;
  return rest;
}
