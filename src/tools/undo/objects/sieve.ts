/** Takes the objects out of a plan that have changed since, or that Kubernetes would delete again. */
import type { KeyValue } from '../../../base/wire/index.js';
import { hasCode } from '../../keys/retry.js';
import type { Action, Plan } from '../plan.js';
import { isFulfilled } from '../plan.js';
import type { Live } from '../sources/live.js';
import type { Turn } from './order.js';
import { isDelete } from './order.js';
import type { PlannedObject } from './planned-objects.js';
import type { KubeTypes, Link, StoredObject } from './stored-object.js';
import { keyOf, NAMESPACES, readObject } from './stored-object.js';

/** Objects by key. Null is an absent key, and a key that the user may not read has no entry. */
type Stored = ReadonlyMap<string, StoredObject | null>;

export class Sieve {
  readonly #live: Live;
  readonly #plan: Plan;
  readonly #types: KubeTypes;
  readonly #planned: ReadonlyMap<string, PlannedObject>;

  constructor(live: Live, plan: Plan, types: KubeTypes, planned: readonly PlannedObject[]) {
    this.#live = live;
    this.#plan = plan;
    this.#types = types;
    this.#planned = new Map(planned.map((each) => [each.step.key, each]));
  }

  /** The objects of a turn that are still to be written. */
  pending({ objects }: Turn): PlannedObject[] {
    return objects.filter(({ step }) => this.#plan.isUnwritten(step.key));
  }

  /** The turns are in their order, so an object that is left alone takes its dependents with it. */
  async sift(turns: readonly Turn[]): Promise<void> {
    const objects = turns.flatMap((turn) => this.pending(turn));
    const keys = objects.map(({ step }) => step.key);
    const currents = await this.#live.keys.getMany(keys, 0);
    for (const [i, each] of objects.entries()) this.#compare(each, currents[i]);
    const links = objects.flatMap(({ owners, object }) => [...owners, ...object.needs]).filter((link) => link !== null);
    const stored = await this.#read([...new Set(links.flatMap(({ root, key }) => [key, landmarkOf(root)]))]);
    for (const turn of turns) while (this.pending(turn).some((each) => this.#maybeLeaveAlone(each, stored)));
  }

  #compare({ step, object }: PlannedObject, current: KeyValue | undefined): void {
    if ((current?.modRevision ?? 0) === step.modRevision) return;
    const plan = this.#plan;
    // Controllers change a restored object at once. Only an undo can have given it its uid.
    const hasUid = (kv: KeyValue): boolean =>
      object.uid !== null && readObject(kv.key, kv.value, this.#types).uid === object.uid;
    const isBack = step.action === 'create' && current !== undefined && hasUid(current);
    if (!isBack && !isFulfilled({ ...step, value: plan.value(step) }, current)) plan.leaveAlone(step, 'conflict');
    else if (plan.journal.hasUnknownOutcomes) plan.noteWritten([step], 0);
    else plan.leaveAlone(step, 'unchanged');
  }

  #maybeLeaveAlone(planned: PlannedObject, stored: Stored): boolean {
    const action = isDelete(planned) ? null : this.#objection(planned, stored);
    if (action !== null) this.#plan.leaveAlone(planned.step, action);
    return action !== null;
  }

  #objection({ object, owners }: PlannedObject, stored: Stored): Action | null {
    if (object.isTerminating) return 'terminating';
    const isGone = (link: Link | null): boolean => link !== null && this.#isGone(link, stored);
    return object.needs.some(isGone) || (owners.length > 0 && owners.every(isGone)) ? 'orphaned' : null;
  }

  #isGone({ root, key, uid }: Link, stored: Stored): boolean {
    const other = this.#afterPlan(key, stored);
    if (other === undefined) return false;
    if (other === null) return this.#planned.has(key) || Boolean(this.#afterPlan(landmarkOf(root), stored));
    return other.isTerminating || (uid !== undefined && other.uid !== null && other.uid !== uid);
  }

  #afterPlan(key: string, stored: Stored): StoredObject | null | undefined {
    const planned = this.#planned.get(key);
    if (planned === undefined || !this.#plan.isUnwritten(key)) return stored.get(key);
    return isDelete(planned) ? null : planned.object;
  }

  async #read(keys: readonly string[]): Promise<Stored> {
    try {
      const kvs = await this.#live.keys.getMany(keys, 0);
      return new Map(keys.map((key, i) => [key, kvs[i] ? readObject(key, kvs[i].value, this.#types) : null]));
    } catch (err) {
      if (!hasCode(err, 'ERR_PERMISSION_DENIED')) throw err;
      const readable = [];
      if (keys.length > 1) for (const key of keys) readable.push(...(await this.#read([key])));
      return new Map(readable);
    }
  }
}

/**
 * Every cluster has the namespace `default`. A root without it is not the store of a whole cluster, as with `--etcd-servers-overrides`
 * or an aggregated server. What is absent there may exist elsewhere.
 */
function landmarkOf(root: string): string {
  return keyOf(root, NAMESPACES, '', 'default');
}
