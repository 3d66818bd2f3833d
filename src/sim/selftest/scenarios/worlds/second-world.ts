import type { Rng } from '../../../../base/util/rng.js';
import type { MemberConfig } from '../../../../store/server/index.js';
import { AS_ROOT } from '../../../caller.js';
import { SimNode } from '../../../env/node.js';
import { send } from '../../workload/requests.js';
import { HarnessFailure } from '../harness.js';
import type { FirstWorld } from './first-world.js';
import type { Mode } from './machines.js';
import { copyDisk, describe, entryOf, giveList, MODES, urlOf } from './machines.js';

/** Copies of the disks and flags of all members, from one moment. They never run themselves. */
interface Images {
  readonly disks: readonly SimNode[];
  /** The keys that the first cluster had at that moment. */
  readonly keys: readonly string[];
}

/** Machines that one operator has started together. */
interface Group {
  readonly nodes: SimNode[];
  readonly mode: Mode;
  /** The keys of the first cluster that came with the disks. */
  readonly keys: readonly string[];
}

/** Number of groups that run at a time. It bounds the cost of a seed. */
const GROUPS_MAX = 2;
/** Interval at which stopped machines are started again and the others get a write, µs. */
const TICK_US = 1_000_000;
const IGNORED = { ok: (): void => {}, fail: (): void => {} };

/** Copies and strangers on the network of the first cluster. They may serve, wait or refuse to start. */
export class SecondWorld {
  readonly #first: FirstWorld;
  readonly #rng: Rng;
  readonly #images: Images[] = [];
  readonly #groups: Group[] = [];
  /** The machines that have acknowledged a write. */
  readonly #writers = new Set<SimNode>();
  #machines = 0;

  constructor(first: FirstWorld, rng: Rng) {
    this.#first = first;
    this.#rng = rng;
    this.#tick();
  }

  /** Does one drawn thing, and gives it time to do harm. @param focus the member whose disk is copied, if only one is */
  act(focus: SimNode): void {
    const rng = this.#rng;
    const free = [...this.#first.vacated.keys()].filter((url) => this.#machineAt(url) === undefined);
    this.#images.push(this.#takeImages());
    if (free.length > 0 && rng.chance(1, 5)) this.foundStrangers(rng.pick(free));
    else if (this.#groups.length > 0 && rng.chance(1, 5)) this.#restart(rng.pick(this.#groups));
    else this.#startCopies(rng.chance(1, 3) ? rng.pick(this.#images) : this.#images.at(-1)!, focus);
    this.#first.wait(rng.pick([300, 2500, 5000]));
    this.check();
    if (rng.chance(1, 2)) this.#grow(rng.pick(this.#groups));
  }

  /** Founds a cluster in which one member has a vacated URL and its name. The others have other addresses. */
  foundStrangers(url: string): void {
    const [first, rng] = [this.#first, this.#rng];
    const name = first.vacated.get(url)!;
    const others = ['m1', 'm2', 'm3'].filter((other) => other !== name).slice(0, rng.between(1, 2));
    const nodes = [
      this.#machine(name, url),
      ...others.map((other) => this.#machine(other, first.freshUrl(rng.pick(first.members)))),
    ];
    const mode = rng.chance(1, 2) ? first.mode : rng.pick(MODES);
    const token = rng.pick(['staging', first.nodes[0]!.config.initialClusterToken]);
    for (const node of nodes) {
      node.configure({ initialClusterToken: token });
      giveList(node, mode, nodes.map(entryOf));
    }
    this.#start({ nodes, mode, keys: [] }, `strangers with the token ${token}`);
  }

  /** Runs a renamed clone for a while, with the first cluster's list. Its clients believe that they write to that cluster. */
  tryClone(original: SimNode, name: string, url: string): void {
    const { members, mode, acked } = this.#first;
    const clone = this.#machine(name, url);
    copyDisk(original, clone, 'disks');
    giveList(clone, mode, members.map(entryOf));
    this.#start({ nodes: [clone], mode, keys: [...acked] }, 'a clone whose list names the original');
    this.#first.wait(4000);
    if (this.#writers.has(clone)) throw new HarnessFailure(`the clone ${describe(clone)} has acknowledged a write`);
    this.evict(url);
  }

  /**
   * Runs a forced copy without certificates at the address of a member that is down.
   * @param invited a member to which the copy's list offers a seat
   * @returns the copy's URL
   */
  answerWithoutTls(original: SimNode, invited: SimNode): string {
    const url = urlOf(original).replace('https:', 'http:');
    const copy = this.#machine(original.config.name, url, original.config);
    copyDisk(original, copy, 'disks');
    copy.configure({ forceNewCluster: true });
    giveList(copy, '--members-file', [copy, invited].map(entryOf));
    this.#start({ nodes: [copy], mode: '--members-file', keys: [...this.#first.acked] }, 'a forced copy without TLS');
    return url;
  }

  /** Deletes the machine at a URL that the first cluster needs. The rest of its group runs on. */
  evict(url: string): void {
    const node = this.#machineAt(url);
    if (node !== undefined) this.#delete([node]);
  }

  deleteAll(): void {
    this.#delete(this.#nodes);
  }

  /** Checks that no machine has got a key from the first cluster, other than with its disk. */
  check(): void {
    for (const { nodes, keys } of this.#groups) {
      for (const node of nodes) {
        const crossed = this.#first
          .keysOf(node)
          .filter((key) => this.#first.acked.includes(key) && !keys.includes(key));
        if (crossed.length > 0)
          throw new HarnessFailure(`${describe(node)} has keys of the first world: ${crossed.join()}`);
      }
    }
  }

  get #nodes(): SimNode[] {
    return this.#groups.flatMap(({ nodes }) => nodes).filter(({ gone }) => !gone);
  }

  #machineAt(url: string): SimNode | undefined {
    return this.#nodes.find((node) => node.listenUrl === url);
  }

  /** Makes an empty machine that listens at `url`, whichever URL it advertises later. */
  #machine(name: string, url: string, flags: MemberConfig = this.#first.nodes[0]!.config): SimNode {
    const { engine, net } = this.#first.cluster;
    const host = `${new URL(url).hostname}/${++this.#machines}`;
    // On a slow machine, a forced copy reaches its former peers before it has applied their removal.
    const options = { config: { ...flags, name: host }, listenUrl: url, turnUs: this.#rng.pick([0, 5000, 5000]) };
    const node = new SimNode(engine, net, this.#rng.split(host), options);
    node.configure({ name, advertisePeerUrls: [url] });
    return node;
  }

  #takeImages(): Images {
    const disks = this.#first.members.map((node) => {
      const image = this.#machine(node.config.name, urlOf(node), node.config);
      copyDisk(node, image, 'disks');
      return image;
    });
    return { disks, keys: [...this.#first.acked] };
  }

  #startCopies({ disks, keys }: Images, focus: SimNode): void {
    const [first, rng] = [this.#first, this.#rng];
    const one = disks.find(({ config }) => config.name === focus.config.name) ?? rng.pick(disks);
    const hasOwnList = rng.chance(2, 5);
    const isRenamed = rng.chance(1, 5);
    const isForced = rng.chance(2, 5);
    // A cloned machine listens on its own address, even if nobody has changed the URL in its flags. During a change to https, a
    // member without certificates cannot dial the original to tell the two apart, so such a clone is not drawn then.
    const canAllDial = first.members.every((node) => urlOf(node).startsWith(`${first.scheme}:`));
    const keepsUrl = !hasOwnList && canAllDial && rng.chance(1, 4);
    const mode = hasOwnList && rng.chance(2, 3) ? '--members-file' : first.mode;
    const others = rng.shuffle(disks.filter((image) => image !== one));
    const nodes = [one, ...rng.pick([[], [], others.slice(1), others])].map((image) => {
      const { config } = image;
      const node = this.#machine(isRenamed ? `${config.name}-copy` : config.name, first.freshUrl(image), config);
      copyDisk(image, node, rng.pick(['files', 'disks']));
      node.configure({ forceNewCluster: isForced && image === one });
      if (keepsUrl) node.configure({ advertisePeerUrls: config.advertisePeerUrls });
      return node;
    });
    for (const node of nodes) giveList(node, mode, hasOwnList ? nodes.map(entryOf) : node.config.initialCluster);
    const traits = [
      `copies that have ${keys.length} of ${first.acked.length} keys`,
      ...(isForced ? [`${one.config.name} forced`] : []),
      ...(hasOwnList ? ['a list of their own'] : []),
      ...(keepsUrl ? ['listening elsewhere'] : []),
    ];
    this.#start({ nodes, mode, keys }, traits.join(', '));
  }

  #start(group: Group, what: string): void {
    // The disk of a machine works only while a process runs, so no time may pass between a copy and its start.
    for (const node of group.nodes) node.start();
    this.#first.note(`the second world starts ${group.nodes.map(describe).join()} with ${group.mode}: ${what}`);
    this.#groups.push(group);
    if (this.#groups.length <= GROUPS_MAX) return;
    this.#delete(this.#groups[0]!.nodes);
    this.#groups.shift();
  }

  #restart({ nodes }: Group): void {
    this.#first.note(`the second world restarts ${nodes.map(describe).join()}`);
    for (const node of nodes) node.crash('process');
  }

  /** Adds an empty member to a group that serves. That member replays a log which names the first cluster's addresses. */
  #grow({ nodes, mode }: Group): void {
    const first = this.#first;
    const serving = nodes.filter(({ ready }) => ready);
    const [sponsor] = serving;
    // With the original's URL in its list, the new member would have been told to join the first cluster.
    if (sponsor === undefined || sponsor.listenUrl !== urlOf(sponsor)) return;
    const name = ['m1', 'm2', 'm3', 'm4'].find((free) => serving.every(({ config }) => config.name !== free));
    if (name === undefined) return;
    const node = this.#machine(name, first.freshUrl(sponsor), sponsor.config);
    node.configure({ forceNewCluster: false, initialClusterState: 'existing' });
    first.note(`the second world adds ${describe(node)} to ${describe(sponsor)}`);
    for (const one of [...serving, node]) giveList(one, mode, [...serving, node].map(entryOf));
    if (mode !== '--members-file') this.#addByHand(sponsor, node);
    nodes.push(node);
    first.wait(3000);
  }

  #addByHand(sponsor: SimNode, node: SimNode): void {
    if (this.#rng.chance(3, 4)) {
      sponsor.enter((member) => member.memberUpdate(member.memberId, [urlOf(sponsor)], AS_ROOT, IGNORED));
      this.#first.wait(200);
    } else this.#first.note('its operator forgets `member update`');
    sponsor.enter((member) => member.memberAdd({ peerUrls: [urlOf(node)], isLearner: false }, AS_ROOT, IGNORED));
  }

  #delete(nodes: readonly SimNode[]): void {
    this.check();
    this.#first.note(`the second world deletes ${nodes.map(describe).join()}`);
    for (const node of nodes) {
      node.gone = true;
      node.crash('process');
    }
  }

  #tick(): void {
    const { engine } = this.#first.cluster;
    engine.schedule(TICK_US, () => this.#tick());
    for (const node of this.#nodes) {
      const put = { kind: 'put', key: `of-${node.name}`, value: '', lease: '0', prev: false } as const;
      if (node.ready) node.enter((member) => send(member, put, { ...IGNORED, ok: () => this.#writers.add(node) }));
      else node.start();
    }
  }
}
