/** Reads the Kubernetes objects that a plan still has to write, and finds the keys of their owners. */

import { sizeOf } from '../../../client/recipe-parts/txn-limits.js';
import { rangeOfPrefix } from '../../keys/ranges.js';
import { hasCode } from '../../keys/retry.js';
import type { Plan, Step } from '../plan.js';
import { inBatches } from '../planner.js';
import type { Live } from '../sources/live.js';
import type { KubeTypes, Link, OwnerReference, Place, StoredObject } from './stored-object.js';
import { DEFINITIONS, groupOf, keyOf, readObject } from './stored-object.js';

export interface PlannedObject {
  readonly step: Step;
  /** What the write takes in a request. */
  readonly bytes: number;
  /** The object that is put, or that is deleted. */
  readonly object: StoredObject;
  /** Null stands for an owner whose kind is unknown. The garbage collector cannot find it either, and so keeps the object. */
  readonly owners: readonly (Link | null)[];
}

export async function plannedObjects(live: Live, plan: Plan, types: KubeTypes): Promise<PlannedObject[]> {
  const found: Omit<PlannedObject, 'owners'>[] = [];
  for await (const batch of inBatches(plan.unwritten())) {
    const steps = batch.filter(({ createRevision }) => createRevision !== undefined);
    const deleted = steps.filter(({ action }) => action === 'delete').map(({ key }) => key);
    const currents = await live.keys.getMany(deleted, 0);
    for (const step of steps) {
      const { key } = step;
      const value = plan.value(step);
      const object = readObject(key, currents[deleted.indexOf(key)]?.value ?? value, types);
      found.push({ step, bytes: sizeOf({ key, value }), object });
    }
  }
  const finder = new OwnerFinder(live, types, found);
  const planned: PlannedObject[] = [];
  for (const each of found) {
    const owners: (Link | null)[] = [];
    for (const reference of each.object.owners) owners.push(await finder.find(each.object, reference));
    planned.push({ ...each, owners });
  }
  return planned;
}

class OwnerFinder {
  readonly #live: Live;
  readonly #types: KubeTypes;
  /** Keys of the plan, by root and uid. */
  readonly #keys = new Map<string, string>();
  /** Places of custom kinds, by root, group and kind. */
  readonly #places = new Map<string, Place>();
  readonly #scannedRoots = new Set<string>();

  constructor(live: Live, types: KubeTypes, planned: readonly Pick<PlannedObject, 'step' | 'object'>[]) {
    this.#live = live;
    this.#types = types;
    for (const { step, object } of planned) {
      this.#keys.set(`${object.root} ${object.uid}`, step.key);
      this.#learn(object);
    }
  }

  async find({ root, namespace }: StoredObject, { apiVersion, kind, name, uid }: OwnerReference): Promise<Link | null> {
    const key = this.#keys.get(`${root} ${uid}`);
    if (key !== undefined) return { root, key, uid };
    const group = groupOf(String(apiVersion));
    const place = this.#types.builtIn(group, kind) ?? (await this.#customPlace(root, group, kind));
    if (place === undefined || (place.namespaced && namespace === '')) return null;
    return { root, key: keyOf(root, place.dir, place.namespaced ? namespace : '', name), uid };
  }

  async #customPlace(root: string, group: string, kind: string): Promise<Place | undefined> {
    if (!this.#scannedRoots.has(root)) {
      this.#scannedRoots.add(root);
      try {
        for await (const { key, value } of this.#live.keys.scan(rangeOfPrefix(`${root}/${DEFINITIONS}/`), 0))
          this.#learn(readObject(key, value, this.#types));
      } catch (err) {
        if (!hasCode(err, 'ERR_PERMISSION_DENIED')) throw err;
      }
    }
    return this.#places.get(`${root} ${group} ${kind}`);
  }

  #learn({ root, defines }: StoredObject): void {
    if (defines !== undefined) this.#places.set(`${root} ${defines.group} ${defines.kind}`, defines);
  }
}
