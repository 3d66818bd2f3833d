import type { Rng } from '../../../../base/util/rng.js';
import type { Completion, Member } from '../../../../store/server/index.js';
import type { SimNode } from '../../../env/node.js';
import type { Response } from '../../../history/index.js';
import { send } from '../../workload/requests.js';
import { DataDirHarness, HarnessFailure } from '../harness.js';
import type { Mode } from './machines.js';
import { describe, entryOf, giveList, MODES, urlOf } from './machines.js';

/** Time within which the cluster must be as its operator wants it, ms. */
const SETTLE_MS = 30_000;
const POLL_MS = 100;

/** The cluster that must come to no harm. It is judged by what its operator has done, and by what its clients were told. */
export class FirstWorld extends DataDirHarness {
  readonly mode: Mode = this.rng.pick([...MODES, '--members-file']);
  /** The machines that the operator has made members. */
  members: SimNode[] = [...this.nodes];
  /** A member that stays down while the cluster changes. */
  absent: SimNode | null = null;
  /** Peer URLs whose members have died or moved away, each with that member's name. */
  readonly vacated = new Map<string, string>();
  scheme = this.rng.pick(['http', 'http', 'https']);
  /** With a members file, the flags are those of the Helm chart, in which the operator may have asked for --allow-peer-tls-change. */
  readonly allowsTlsChange = this.mode === '--members-file' && this.rng.chance(1, 3);
  /** What has happened in both worlds, for the report of a failure. */
  readonly story: string[] = [];
  readonly #ids = new Map<SimNode, bigint>();
  #harm: string | null = null;
  #addresses = 0;

  constructor(rng: Rng) {
    super({ members: rng.chance(1, 4) ? 'one' : 'three', hasWalDir: rng.chance(1, 4) }, rng);
    for (const node of this.members)
      node.configure({ advertisePeerUrls: [`${this.scheme}://${new URL(urlOf(node)).host}`] });
    for (const node of this.members) this.#adopt(node);
    this.note(`a cluster of ${this.members.length} starts with ${this.mode}`);
  }

  get present(): SimNode[] {
    return this.members.filter((node) => node !== this.absent);
  }

  note(text: string): void {
    this.story.push(`at ${(this.cluster.engine.now / 1e6).toFixed(1)} s ${text}`);
  }

  /** Makes the current wait fail. An exception from inside a process would only end that process. */
  report(harm: string): void {
    this.#harm ??= harm;
  }

  override until(what: string, isDone: () => boolean): void {
    super.until(what, () => this.#harm !== null || isDone());
    if (this.#harm !== null) throw new HarnessFailure(this.#harm);
  }

  wait(ms: number): void {
    let isOver = false;
    this.cluster.engine.schedule(ms * 1000, () => (isOver = true));
    this.until('time passes', () => isOver);
  }

  /** Draws a peer URL that nobody has had: on a new host, or on another port of the host of `near`. */
  freshUrl(near: SimNode): string {
    const number = ++this.#addresses;
    const address = this.rng.chance(1, 2) ? `h${number}:2380` : `${new URL(urlOf(near)).hostname}:${3000 + number}`;
    return `${this.scheme}://${address}`;
  }

  /** Adds an empty machine to the operator's members. The cluster is not told. */
  addMachine(name: string, url: string): SimNode {
    const node = this.cluster.addNode(`m${this.nodes.length + 1}`, []);
    node.configure({ name, advertisePeerUrls: [url] });
    if (this.mode === '--members-file') node.configure({ initialClusterState: 'new' });
    this.members.push(node);
    this.#adopt(node);
    return node;
  }

  #adopt(node: SimNode): void {
    giveList(node, this.mode, this.members.map(entryOf));
    node.configure({
      statefulSet: this.mode === '--members-file',
      ...(this.allowsTlsChange && { allowPeerTlsChange: true }),
    });
    node.onRemoved = () => this.report(`${describe(node)} takes itself for removed`);
    node.onFailure = (err) => {
      // A new member may have asked before its peers knew of it. It is started again.
      if (!node.joins) this.report(`${describe(node)} has stopped: ${err.message}`);
    };
  }

  idOf(node: SimNode): bigint {
    return this.#ids.get(node)!;
  }

  /** Tells the cluster of a change of `members`: by the files if it has them, and otherwise by `call`. */
  announce(call?: (leader: Member, done: Completion<unknown>) => void): void {
    if (this.mode === '--members-file') {
      for (const node of this.members) giveList(node, this.mode, this.members.map(entryOf));
    } else if (call !== undefined) this.ask(this.leader(), call);
  }

  /** Starts the present members, and waits until they follow one leader and list exactly the operator's members. */
  settle(): void {
    for (let ms = 0; this.#difference() !== null; ms += POLL_MS) {
      if (ms > SETTLE_MS) throw new HarnessFailure(`after ${SETTLE_MS} ms, ${this.#difference()}`);
      for (const node of this.present) node.start();
      this.wait(POLL_MS);
    }
    this.write(this.rng.pick([1, 1, 12]));
    this.mustHaveAll(this.present);
    for (const node of this.present) {
      const foreign = this.keysOf(node).filter((key) => !this.acked.includes(key));
      if (foreign.length > 0)
        throw new HarnessFailure(`${describe(node)} has keys of the second world: ${foreign.join()}`);
    }
  }

  #difference(): string | null {
    for (const node of this.present) {
      if (!node.ready) return `${describe(node)} does not serve`;
      if (!this.#ids.has(node)) this.#ids.set(node, node.member!.memberId);
    }
    const wanted = this.members.map((node) => `${describe(node)} (${this.idOf(node)})`).sort();
    const leader = this.cluster.leader()?.member?.memberId;
    for (const node of this.present) {
      const member = node.member!;
      if (member.inside.raft.leader !== leader) return `${describe(node)} follows no leader of its cluster`;
      const listed = member
        .members()
        .map(({ id, name, peerUrls, isLearner }) => `${name}=${peerUrls.join()} (${isLearner ? 'learner' : id})`);
      if (listed.sort().join() !== wanted.join())
        return `${describe(node)} lists ${listed.join()}, not ${wanted.join()}`;
    }
    return null;
  }

  /** Reads the keys that a machine of either world has applied, even if it serves no clients. None if it cannot answer. */
  keysOf(node: SimNode): string[] {
    const all = { kind: 'range', key: 'a', rangeEnd: 'z', revision: 0, serializable: true } as const;
    const { member } = node;
    const got: (Response | null)[] = [];
    if (member === null) return [];
    node.enter(() => send(member, all, { ok: (response) => got.push(response), fail: () => got.push(null) }));
    this.until(`${describe(node)} answers`, () => got.length > 0 || node.member !== member);
    return got[0]?.kind === 'range' ? got[0].kvs.map(({ key }) => key) : [];
  }
}
