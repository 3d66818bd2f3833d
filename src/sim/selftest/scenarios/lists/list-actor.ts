import type { Rng } from '../../../../base/util/rng.js';
import type { Member } from '../../../../store/server/index.js';
import type { SimCluster } from '../../../env/cluster.js';
import type { SimNode } from '../../../env/node.js';
import type { Oracle } from '../../invariants/oracle.js';
import type { List } from './fleet.js';
import { Fleet, giveFile, listOf, NAMES, textOf } from './fleet.js';
import { ListChecks, RULE } from './list-checks.js';

const POLL_MS = 100;
/** Time for which a rolling restart waits for one member, µs. */
const ROLLOUT_US = 20_000_000;
/** Time for which the manual lets a member vote after SIGTERM, ms. */
const VOTING_MS = 180_000;
/** Time within which the members must match a list that all have, ms. Each of two voters may take VOTING_MS for its restart. */
const MATCH_MS = 3 * VOTING_MS + 120_000;

/**
 * Draws lists of 0 to 5 members and their addresses, and delivers them late. Each list names a machine with data, since it would
 * otherwise found a second cluster. `scenario.ts` draws that limit.
 */
export class ListActor {
  readonly #cluster: SimCluster;
  readonly #oracle: Oracle;
  readonly #rng: Rng;
  readonly #note: (text: string) => void;
  readonly #fleet: Fleet;
  readonly #checks: ListChecks;
  readonly #delayMsMax: number;
  /** For each machine, the list in its file, followed by those that are on their way. */
  readonly #files = new Map<SimNode, { list: List; dueAt: number }[]>();
  /** The last ID of each machine's member. */
  readonly #ids = new Map<SimNode, bigint>();
  readonly #ports = new Map<string, number>();
  #scheme = 'http';
  #restartedAt = 0;
  #isDrawing = true;

  constructor(cluster: SimCluster, oracle: Oracle, rng: Rng, hasFaults: boolean, note: (text: string) => void) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#rng = rng;
    this.#note = note;
    this.#fleet = new Fleet(cluster);
    this.#checks = new ListChecks(cluster, oracle, hasFaults);
    this.#delayMsMax = rng.pick([0, 0, 1000, 5000, 5000, 20_000, 120_000]);
    for (const node of cluster.nodes) this.#files.set(node, [{ list: this.#fleet.wanted, dueAt: 0 }]);
    cluster.changing = true;
    cluster.isSettled = () =>
      this.#areFilesCurrent() && this.#fleet.wanted.size > 0 && this.#fleet.difference() === null;
  }

  attach(node: SimNode, member: Member): void {
    this.#ids.set(node, member.memberId);
    this.#checks.attach(node, member);
  }

  start(): void {
    this.#poll();
    this.#drawLater();
  }

  /** After the healing, the voters must become those of the list. If the quorum is lost, the old list must bring it back first. */
  finish(failed: () => boolean): void {
    this.#isDrawing = false;
    const { wanted } = this.#fleet;
    if (wanted.size > 0 && this.#awaitMatch(failed, () => this.#checks.mayLoseQuorum && this.#lacksQuorum())) return;
    // A voter may not know that a removal is committed, so the old list is one with all machines that have been members.
    for (const list of [this.#listOf([...this.#ids.keys()].map(({ name }) => name).concat(...wanted.keys())), wanted]) {
      if (failed() || list.size === 0) return;
      this.#change(list);
      this.#awaitMatch(failed, () => false);
    }
  }

  #lacksQuorum(): boolean {
    const isWanted = ({ name }: SimNode): boolean => this.#fleet.wanted.has(name);
    return (
      this.#cluster.leader() === null && this.#cluster.nodes.some((node) => this.#ids.has(node) && !isWanted(node))
    );
  }

  /** @param isStuck ends the wait without a violation, once it has held for 20 s */
  #awaitMatch(failed: () => boolean, isStuck: () => boolean): boolean {
    for (let ms = 0, stuckMs = 0; ms < this.#delayMsMax + MATCH_MS; ms += 500) {
      if (this.#cluster.isSettled()) return true;
      stuckMs = isStuck() ? stuckMs + 500 : 0;
      if (failed() || stuckMs > 20_000) return false;
      // A member may have stopped over a disk that failed before the healing.
      this.#cluster.startAll();
      this.#cluster.run(500, failed);
    }
    this.#oracle.report(RULE, `the list is ${textOf(this.#fleet.wanted)}, and ${this.#fleet.difference()}`);
    return false;
  }

  #drawLater(): void {
    const ms = this.#rng.between(1, this.#rng.pick([1000, 10_000, 25_000]));
    this.#cluster.engine.schedule(ms * 1000, () => {
      if (!this.#isDrawing) return;
      this.#draw();
      this.#drawLater();
    });
  }

  #draw(): void {
    const rng = this.#rng;
    this.#maybeDeleteVolume(rng.pick(this.#cluster.nodes));
    const moves = rng.chance(1, 4);
    if (moves && rng.chance(1, 3)) this.#scheme = this.#scheme === 'http' ? 'https' : 'http';
    else if (moves)
      for (const name of rng.chance(1, 2) ? NAMES : [rng.pick(NAMES)]) this.#ports.set(name, rng.between(2380, 2383));
    const drawn = (rng.chance(3, 4) ? NAMES : rng.shuffle([...NAMES])).slice(
      0,
      rng.pick([0, 1, 1, 2, 3, 3, 3, 4, 5, 5]),
    );
    const list = this.#listOf(moves && rng.chance(3, 4) ? [...this.#fleet.wanted.keys()] : drawn);
    if (!this.#namesData(list)) return;
    this.#change(list);
    if (moves && rng.chance(1, 2)) for (const node of this.#fleet.outdated()) this.#fleet.stop(node);
  }

  #listOf(names: readonly string[]): List {
    return listOf(names, (name) => `${this.#scheme}://${name}:${this.#ports.get(name) ?? 2380}`);
  }

  #namesData(list: List, except?: SimNode): boolean {
    return (
      list.size === 0 ||
      [...this.#ids].some(([node, id]) => node !== except && list.has(node.name) && !node.lostIds.has(id))
    );
  }

  /** Deletes the volume of a machine that is no member any more, as an operator deletes a claim that is left over. */
  #maybeDeleteVolume(node: SimNode): void {
    if (!node.gone || !this.#ids.has(node) || !this.#cluster.isSettled()) return;
    if (!this.#fleet.nodes.every((one) => one.hasFlushedVoters(this.#fleet.nodes))) return;
    this.#note(`${node.name} loses its volume`);
    node.loseVolume();
  }

  #change(list: List): void {
    this.#note(`the list is now: ${textOf(list)}`);
    const { now } = this.#cluster.engine;
    for (const queue of this.#files.values())
      queue.push({ list, dueAt: now + 1000 * this.#rng.below(this.#delayMsMax + 1) });
    this.#checks.beforeChange(list);
    this.#fleet.run(list);
    this.#check();
  }

  #poll(): void {
    const { engine } = this.#cluster;
    engine.schedule(POLL_MS * 1000, () => this.#poll());
    for (const [node, queue] of this.#files) {
      // A kubelet does not refresh the files of a pod that is stopping.
      const due = node.up && node.gone ? 0 : queue.findLastIndex(({ dueAt }) => dueAt <= engine.now);
      if (queue.splice(0, due).length > 0) giveFile(node, queue[0]!.list);
    }
    const { nodes } = this.#fleet;
    const next = this.#fleet.outdated().at(-1);
    if (nodes.some(({ gone }) => gone)) this.#restartedAt = engine.now;
    else if (next !== undefined && (nodes.every(({ ready }) => ready) || engine.now > this.#restartedAt + ROLLOUT_US)) {
      this.#note(`${next.name} is restarted with its new URL`);
      this.#fleet.stop(next);
      this.#restartedAt = engine.now;
    }
    this.#check();
    this.#fleet.run();
  }

  #check(): void {
    const files = [...this.#files.values()].map((queue) => queue[0]!.list);
    this.#checks.poll(files, this.#cluster.isSettled());
  }

  #areFilesCurrent(): boolean {
    return [...this.#files.values()].every((queue) => queue.length === 1);
  }
}
