/** Puts the writes of Kubernetes objects into an order in which running controllers leave them as they are. */
import type { PlannedObject } from './planned-objects.js';
import { ROLES } from './stored-object.js';

/** One transaction. It has one object, or objects that need each other in a cycle. */
export interface Turn {
  readonly objects: readonly PlannedObject[];
  /** The turns that must be written first. */
  readonly after: Set<Turn>;
}

/**
 * The puts come first, each after what it depends on. The deletes follow, each before what it depends on.
 *
 * A controller creates anew what its workload lacks, so the order also leaves it no gap. Whatever can be written comes before the next
 * workload: a StatefulSet follows the claims that it does not own, and the claims that it owns follow it at once.
 *
 * Unreadable objects may have any owner, so they come last. They are in the order of their creation, since an owner is usually older.
 */
export function turnsOf(objects: readonly PlannedObject[]): Turn[] {
  const puts = inOrder(objects.filter((each) => !isDelete(each)));
  const deletes = inOrder(objects.filter(isDelete)).reverse();
  const turned = new Map(deletes.map((turn): [Turn, Turn] => [turn, { objects: turn.objects, after: new Set() }]));
  for (const [turn, reversed] of turned) for (const other of turn.after) turned.get(other)!.after.add(reversed);
  return [...puts, ...turned.values()];
}

export function isDelete({ step }: PlannedObject): boolean {
  return step.action === 'delete';
}

function inOrder(objects: readonly PlannedObject[]): Turn[] {
  const turns = withCyclesJoined(objects).sort((a, b) => compare(a.objects[0]!, b.objects[0]!));
  const waiting = new Map(turns.map((turn) => [turn, { count: turn.after.size, dependents: [] as Turn[] }]));
  for (const turn of turns) for (const other of turn.after) waiting.get(other)!.dependents.push(turn);
  // Stacks, so that dependents come right after what they have waited for.
  const [plain, workloads]: [Turn[], Turn[]] = [[], []];
  const offer = (ready: Turn[]): void => {
    for (const turn of ready.reverse()) (turn.objects[0]!.object.role === 'workload' ? workloads : plain).push(turn);
  };
  const isReadable = (turn: Turn): boolean => turn.objects[0]!.object.role !== 'unreadable';
  const ordered: Turn[] = [];
  const writeReady = (): void => {
    for (let turn: Turn | undefined; (turn = plain.pop() ?? workloads.pop()); ) {
      ordered.push(turn);
      offer(waiting.get(turn)!.dependents.filter((each) => --waiting.get(each)!.count === 0));
    }
  };
  // An unreadable object also waits until its time has come.
  const unreadable = turns.filter((turn) => !isReadable(turn));
  for (const turn of unreadable) waiting.get(turn)!.count++;
  offer(turns.filter((turn) => waiting.get(turn)!.count === 0));
  writeReady();
  for (const turn of unreadable) {
    if (--waiting.get(turn)!.count === 0) offer([turn]);
    writeReady();
  }
  for (const [i, turn] of ordered.entries()) if (i > 0 && !isReadable(turn)) turn.after.add(ordered[i - 1]!);
  return ordered;
}

function compare(a: PlannedObject, b: PlannedObject): number {
  const byRole = ROLES.indexOf(a.object.role) - ROLES.indexOf(b.object.role);
  return byRole || a.step.createRevision! - b.step.createRevision!;
}

/** Finds the strongly connected components, by Tarjan's algorithm. It has no recursion, since a chain of owners may be long. */
function withCyclesJoined(objects: readonly PlannedObject[]): Turn[] {
  const byKey = new Map(objects.map((each) => [each.step.key, each]));
  const dependenciesOf = ({ owners, object }: PlannedObject): PlannedObject[] =>
    [...owners, ...object.needs, ...object.follows].flatMap((link) => (link && byKey.get(link.key)) ?? []);
  const turnOf = new Map<PlannedObject, Turn>();
  /** The visited objects that have no turn yet. */
  const open: PlannedObject[] = [];
  const indexInOpen = new Map<PlannedObject, number>();
  const visit = (object: PlannedObject) => {
    const index = open.push(object) - 1;
    indexInOpen.set(object, index);
    return { index, lowest: index, left: dependenciesOf(object) };
  };
  for (const first of objects) {
    const path = turnOf.has(first) ? [] : [visit(first)];
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      const next = top.left.pop();
      if (next !== undefined) {
        if (!indexInOpen.has(next)) path.push(visit(next));
        else if (!turnOf.has(next)) top.lowest = Math.min(top.lowest, indexInOpen.get(next)!);
        continue;
      }
      path.pop();
      const parent = path.at(-1);
      if (parent !== undefined) parent.lowest = Math.min(parent.lowest, top.lowest);
      if (top.lowest < top.index) continue;
      const members = open.splice(top.index);
      const turn = {
        objects: members,
        after: new Set(members.flatMap(dependenciesOf).flatMap((o) => turnOf.get(o) ?? [])),
      };
      for (const member of members) turnOf.set(member, turn);
    }
  }
  return [...new Set(turnOf.values())];
}
