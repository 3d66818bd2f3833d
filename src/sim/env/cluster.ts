import type { Logger } from '../../base/util/interfaces/log.js';
import { nullLogger } from '../../base/util/interfaces/log.js';
import { Rng } from '../../base/util/rng.js';
import type { InitialMember, Member, MemberConfig, MemberTuning } from '../../store/server/index.js';
import { defaultTuning, memberDefaults } from '../../store/server/index.js';
import type { SimDiskOptions } from './disk/disk-faults.js';
import { Engine } from './engine.js';
import type { NetOptions } from './net/net.js';
import { SimNet } from './net/net.js';
import { SimNode } from './node.js';
import { SimObjects } from './objects.js';
import type { SimLevelOptions } from './store.js';

export interface ClusterOptions {
  readonly seed: number;
  /** Number of members. Default 3. */
  readonly size?: number;
  readonly config?: Partial<MemberConfig>;
  readonly tuning?: Partial<MemberTuning>;
  readonly logger?: Logger;
  readonly net?: Partial<NetOptions>;
  readonly disk?: Partial<SimDiskOptions>;
  readonly store?: Partial<SimLevelOptions>;
  /** Limit of clock drift, in parts per million. Default 500. */
  readonly driftPpm?: number;
  /** Settings that differ between members. @param rng the member's own */
  readonly configOf?: (rng: Rng) => Partial<MemberConfig>;
  /** Gives the initial members a first peer URL whose dials are refused, or get no answer. Default: none. */
  readonly deadUrl?: 'none' | 'refused' | 'silent';
  /** Whether events due at the same time run in random order. Default: drawn. */
  readonly surpriseOrder?: boolean;
}

/** Members with production code on one virtual network, all from one seed. */
export class SimCluster {
  /** Gets each new cluster and returns its default logger. It is set only during the synchronous replay of a seed. */
  static observer: ((cluster: SimCluster) => Logger) | null = null;
  readonly engine: Engine;
  readonly net: SimNet;
  readonly nodes: SimNode[];
  /** Destination of the members' backups. */
  readonly objects: SimObjects;
  /** Limit of clock drift, in parts per million. */
  readonly driftPpm: number;
  /** Random numbers for the workload. Faults and members have their own streams. */
  readonly rng: Rng;
  /** Whether members are added and removed during the run. */
  changing = false;
  /** Whether no change of the list of members is under way. */
  isSettled = (): boolean => true;
  /**
   * Adds `count` voters at once through the given leader and returns the names of their machines. Null if no client
   * changes members.
   */
  grow: ((leader: SimNode, count: number) => string[]) | null = null;
  /** Makes a client write many large values now. Null if no client does that. */
  burst: (() => void) | null = null;
  /** The process whose state was made to diverge, if any. */
  skewedMember: Member | null = null;
  /** Called for each machine that is added later. */
  onNode: ((node: SimNode) => void) | null = null;
  /** Called when a fault strikes, with the names of its victims. */
  onFault: ((kind: string, victims: string[], forMs: number) => void) | null = null;
  readonly #make: (name: string, joins: readonly InitialMember[] | null) => SimNode;

  constructor(options: ClusterOptions) {
    const root = new Rng(options.seed);
    this.rng = root.split('workload');
    const surprise = options.surpriseOrder ?? root.chance(1, 2);
    this.engine = new Engine(surprise ? root.split('ties') : null);
    this.net = new SimNet(this.engine, root.split('net'), options.net);
    const objects = new SimObjects(this.engine, root.split('objects'));
    this.objects = objects;
    const names = Array.from({ length: options.size ?? 3 }, (_, i) => `m${i + 1}`);
    const { deadUrl = 'none' } = options;
    // URLs are sorted, and the last one is listened on.
    const urlsOf = (name: string): string[] =>
      (deadUrl !== 'none' && names.includes(name) ? [`dead-${name}`, name] : [name]).map(
        (host) => `http://${host}:2380`,
      );
    if (deadUrl === 'silent') for (const name of names) this.net.vanish(`dead-${name}`);
    const initialCluster = names.map((name) => ({ name, peerUrls: urlsOf(name) }));
    this.driftPpm = options.driftPpm ?? 500;
    const defaultLogger = SimCluster.observer?.(this) ?? nullLogger;
    this.#make = (name, joins) => {
      const config: MemberConfig = {
        ...memberDefaults(name),
        dataDir: `/${name}`,
        initialCluster: joins ?? initialCluster,
        initialClusterState: joins === null ? 'new' : 'existing',
        advertisePeerUrls: urlsOf(name),
        advertiseClientUrls: [`http://${name}:2379`],
        ...options.config,
        ...options.configOf?.(root.split(`config ${name}`)),
        tuning: { ...defaultTuning, walSegmentBytes: 64 * 1024, ...options.tuning },
      };
      const drift = this.driftPpm;
      const driftPpm = root.split(`drift ${name}`).between(-drift, drift);
      const logger = options.logger ?? defaultLogger;
      const { disk = {}, store = {} } = options;
      return new SimNode(this.engine, this.net, root.split(name), { config, driftPpm, logger, disk, store, objects });
    };
    this.nodes = names.map((name) => this.#make(name, null));
  }

  get skewed(): boolean {
    return this.skewedMember !== null;
  }

  /**
   * Adds a machine for a new member.
   * @param others current members
   */
  addNode(name: string, others: readonly InitialMember[]): SimNode {
    const node = this.#make(name, others);
    this.nodes.push(node);
    this.onNode?.(node);
    return node;
  }

  startAll(): void {
    for (const node of this.nodes) node.start();
  }

  node(name: string): SimNode {
    const node = this.nodes.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  /** Returns the members whose process is running. */
  members(): Member[] {
    return this.nodes.flatMap((node) => (node.member === null ? [] : [node.member]));
  }

  /** Returns the node that considers itself the leader. */
  leader(): SimNode | null {
    return this.nodes.find(({ member }) => member !== null && member.inside.raft.leader === member.memberId) ?? null;
  }

  /**
   * Advances virtual time.
   * @param ms virtual milliseconds
   */
  run(ms: number, stop?: () => boolean): void {
    this.engine.run(this.engine.now + ms * 1000, stop);
  }
}
