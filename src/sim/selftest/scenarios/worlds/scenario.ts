/** A cluster goes through drawn changes, beside copies of its members and strangers on the same network. */
import { Rng } from '../../../../base/util/rng.js';
import { HarnessFailure } from '../harness.js';
import { bringBack, possibleChanges } from './changes.js';
import { FirstWorld } from './first-world.js';
import { SecondWorld } from './second-world.js';

const CHANGES = 6;

/** @returns what went wrong and the steps that led to it, for a report */
export function worldsScenario(seed: number): string | null {
  const root = new Rng(seed);
  const first = new FirstWorld(root.split('first world'));
  const second = new SecondWorld(first, root.split('second world'));
  try {
    first.settle();
    for (let i = 0; i < CHANGES; i++) {
      first.rng.pick(possibleChanges(first))(first, second);
      first.settle();
      second.check();
    }
    bringBack(first);
    first.settle();
    // Neither the quorum nor a write may have depended on a machine of the second world.
    second.deleteAll();
    if (first.members.length >= 3) first.absent = first.leader();
    for (const node of first.members) node.crash('none');
    first.settle();
    return null;
  } catch (err) {
    return [err instanceof HarnessFailure ? err.message : (err as Error).stack, ...first.story].join('\n  ');
  }
}
