import type { Rng } from '../../../../base/util/rng.js';
import type { SimNode } from '../../../env/node.js';
import { DataDirHarness, HarnessFailure } from '../harness.js';
import type { List } from './fleet.js';
import { Fleet, giveFile, listOf, NAMES, textOf } from './fleet.js';

/** Returns the list of the first `count` machines. */
export function first(count: number): List {
  return listOf(NAMES.slice(0, count));
}

/** Five machines with --members-file, without other faults. Nothing runs at first. */
export class ListHarness extends DataDirHarness {
  readonly fleet = new Fleet(this.cluster);

  constructor(rng: Rng) {
    super({ members: 'one', hasWalDir: rng.chance(1, 3) }, rng);
    this.fleet.run(first(0));
  }

  /** Gives all machines a list, and starts and stops them accordingly. */
  apply(list: List): void {
    for (const node of this.nodes) giveFile(node, list);
    this.fleet.run(list);
  }

  /** Applies a list, waits until the members match it, checks their data, and writes more. */
  reach(list: List): void {
    this.apply(list);
    for (let ms = 0; this.fleet.difference() !== null; ms += 100) {
      if (ms > 60_000) throw new HarnessFailure(`the list is ${textOf(list)}, and ${this.fleet.difference()}`);
      this.wait(100);
    }
    this.mustHaveAll(this.fleet.nodes);
    this.write(3);
  }

  wait(ms: number): void {
    for (let left = ms; left > 0; left -= 100) {
      this.cluster.run(Math.min(left, 100));
      this.fleet.run();
      const failure = this.nodes.find((node) => node.failure !== null)?.failure;
      if (failure) throw failure;
    }
  }

  stopAll(): void {
    this.apply(first(0));
    this.until('all stop', () => this.nodes.every(({ up }) => !up));
  }

  /** Runs `act`, and checks that the cluster then keeps its members and its quorum. */
  mustKeepMembers(act: () => void): void {
    const members = (): string => {
      const { membership } = this.leader().member!.inside;
      const records = membership.all().map(({ id, name, peerUrls }) => `${name} (${id}) at ${peerUrls.join()}`);
      return `${records.join()} after ${membership.removed.length} removals`;
    };
    const before = members();
    act();
    this.wait(6000);
    if (members() !== before) throw new HarnessFailure(`the members were ${before}, and are ${members()}`);
    this.write(1);
  }

  mustNotServe(nodes: readonly SimNode[]): void {
    this.wait(6000);
    const serving = nodes.find(({ ready }) => ready);
    if (serving !== undefined) throw new HarnessFailure(`${serving.name} serves`);
  }
}
