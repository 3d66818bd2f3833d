import type { SimCluster } from '../../../env/cluster.js';
import type { SimNode } from '../../../env/node.js';

/** The peer URL of each listed machine, by its name. */
export type List = ReadonlyMap<string, string>;

export const NAMES = ['m1', 'm2', 'm3', 'm4', 'm5'];
export const MEMBERS_FILE = '/etc/members';

export function listOf(names: readonly string[], urlOf = (name: string): string => `http://${name}:2380`): List {
  return new Map(names.map((name) => [name, urlOf(name)]));
}

export function textOf(list: List): string {
  return [...list]
    .map(([name, url]) => `${name}=${url}`)
    .sort()
    .join();
}

export function giveFile(node: SimNode, content: List | string): void {
  node.disk.mounted.set(MEMBERS_FILE, Buffer.from(typeof content === 'string' ? content : textOf(content)));
}

/** Five machines with --members-file, and what a StatefulSet or an operator does with their processes. */
export class Fleet {
  /** The machines that are to run, with the peer URLs of their flags. */
  wanted: List;
  readonly #cluster: SimCluster;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.wanted = listOf(cluster.nodes.map(({ name }) => name));
    for (const name of NAMES) {
      const node = this.wanted.has(name) ? cluster.node(name) : cluster.addNode(name, []);
      node.configure({ membersFile: MEMBERS_FILE, initialClusterState: 'new' });
      node.gone = node.leaving = !this.wanted.has(name);
      giveFile(node, this.wanted);
    }
  }

  get nodes(): SimNode[] {
    return this.#cluster.nodes.filter(({ name }) => this.wanted.has(name));
  }

  /** Stops the machines that are not wanted, and starts those that are wanted again. A crashed member is left to its fault. */
  run(wanted = this.wanted): void {
    this.wanted = wanted;
    for (const node of this.#cluster.nodes) {
      const url = wanted.get(node.name);
      if (url === undefined) this.stop(node);
      else if (node.gone && !node.up) this.start(node, url);
    }
  }

  start(node: SimNode, url: string): void {
    node.gone = node.leaving = false;
    node.configure({ advertisePeerUrls: [url] });
    node.start();
  }

  /** Sends SIGTERM. If the machine is wanted, `run` starts it again with its new flags. */
  stop(node: SimNode): void {
    if (node.gone) return;
    node.gone = node.leaving = true;
    node.terminate();
  }

  /** Returns the machines whose flags have an old peer URL. */
  outdated(): SimNode[] {
    return this.nodes.filter(({ name, config }) => config.advertisePeerUrls[0] !== this.wanted.get(name));
  }

  /** Says how the members differ from the wanted machines, as each of those lists them. */
  difference(): string | null {
    for (const { name, ready, member } of this.nodes) {
      if (!ready || member === null) return `${name} does not serve`;
      const entries = member
        .members()
        .map((one) => `${one.name}=${one.peerUrls.join()}${one.isLearner ? ' (learner)' : ''}`);
      if (entries.sort().join() !== textOf(this.wanted)) return `${name} has the members ${entries.join()}`;
      const ids = this.nodes.map((node) => node.member?.memberId);
      if (member.configuration.voters.some((id) => !ids.includes(id)))
        return `${name} counts a voter that does not run`;
    }
    const stopping = this.#cluster.nodes.find(({ up, gone }) => up && gone);
    return stopping === undefined ? null : `${stopping.name} has not stopped`;
  }
}
