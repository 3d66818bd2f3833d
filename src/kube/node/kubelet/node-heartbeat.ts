/**
 * Keeps a Node registered: creates it, renews its Lease every few seconds, and updates its status on a change and every
 * few minutes.
 */

import type { Lease, Node, NodeStatus } from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import { SIMULATE_LABEL } from '../../api/own-nodes.js';
import { NODE_SERVER } from '../../apiserver/http/index.js';
import type { ApiClient, KubeClock, Logger } from '../../kit/index.js';
import { isAlreadyExists, LEASES, microTime, NODES, orNull } from '../../kit/index.js';
import { HOLDER, NodeClaim } from './node-claim.js';
import type { NodeFacts } from './node-object.js';
import { addedResources, newNode, nodeLabelsAndAnnotations, nodeStatus } from './node-object.js';

const LEASE_NAMESPACE = 'kube-node-lease';
const SOON_MS = 10;
const BEAT_MS = 10_000;
const STATUS_MS = 300_000;

export interface HeartbeatOptions {
  readonly client: ApiClient;
  readonly clock: KubeClock;
  readonly log: Logger;
  readonly facts: NodeFacts;
  /** Default 10 s. */
  readonly leaseMs?: number;
  /** Name of this process, if others might run a node of the same name; see NodeClaim. */
  readonly process?: string;
  /** Called with the range of the pods' addresses, once the node has one. */
  readonly onRange: (cidr: string) => void;
  /** Called when this process holds the node, and again if it was lost in between. */
  readonly onHeld: () => void;
  /** Called when another process has taken the node over, because this one was silent for too long. */
  readonly onLost: () => void;
}

export class NodeHeartbeat {
  readonly #options: HeartbeatOptions;
  #lease: Lease | null = null;
  #uid = '';
  #range = '';
  #statusAt = 0;
  /** The status that was sent last, or is in flight, is outdated. */
  #stale = false;
  #timer: unknown = null;
  #stopped = false;
  #held = false;
  #isReported = false;
  readonly #claim: NodeClaim;
  #turn: Promise<void> = Promise.resolve();

  constructor(options: HeartbeatOptions) {
    this.#options = options;
    this.#claim = new NodeClaim(options.process ?? '');
  }

  get held(): boolean {
    return this.#held;
  }

  /** Resolves when the heartbeat in flight has ended, well or not. The first one registers the Node. */
  settled(): Promise<void> {
    return this.#turn;
  }

  start(): void {
    this.#beat();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#options.clock.clearTimeout(this.#timer);
    await this.#turn;
    await this.#release();
  }

  /** Takes the Node as the API has it now: it may have a new range, or be deleted. */
  onNode(node: Node | null): void {
    if (this.#stopped) return;
    const range = node?.spec.podCIDR ?? '';
    const { facts } = this.#options;
    const { server } = facts;
    const strange = server !== undefined && node?.metadata.annotations?.[NODE_SERVER] !== server;
    const isOutdated =
      node === null || strange || !hasCondition(node, 'Ready') || Object.keys(addedResources(facts, node)).length > 0;
    if (range !== '' && this.#range === '') {
      this.#range = range;
      this.#options.onRange(range);
      this.#soon();
    } else if (isOutdated && this.#uid !== '') this.#soon();
  }

  #soon(): void {
    this.#stale = true;
    this.#options.clock.clearTimeout(this.#timer);
    this.#timer = this.#options.clock.setTimeout(() => this.#beat(), SOON_MS);
  }

  #beat(): void {
    const { clock, leaseMs = BEAT_MS } = this.#options;
    this.#turn = this.#turn
      .then(() => this.#once())
      .catch((err: Error) => this.#warn(err))
      .then(() => {
        if (this.#stopped) return;
        clock.clearTimeout(this.#timer);
        this.#timer = clock.setTimeout(() => this.#beat(), this.#stale ? SOON_MS : leaseMs);
      });
  }

  #warn(err: Error): void {
    const { log, facts } = this.#options;
    if (!this.#stopped) log.warn('a heartbeat of the node failed', { node: facts.name, error: err.message });
  }

  async #once(): Promise<void> {
    if (this.#stopped) return;
    const { clock } = this.#options;
    // Claim an existing Lease first: pods of an earlier process wait for their kubelet.
    if (!this.#held && this.#options.process !== undefined) {
      const taken = await this.#renew({ create: false });
      if (taken === false) return;
      if (taken) this.#onLease();
    }
    if (this.#uid === '' || this.#stale || clock.now() - this.#statusAt >= STATUS_MS) {
      this.#stale = false;
      // If this fails, the next heartbeat retries.
      this.#statusAt = 0;
      const node = await this.#register();
      if (node === null) return;
      this.#uid = node.metadata.uid ?? '';
      // The node is alive even if its status is rejected. Without its Lease, its pods would be evicted.
      await this.#sendStatus(node).catch((err: Error) => this.#warn(err));
    }
    if (await this.#renew({ create: true })) this.#onLease();
  }

  #onLease(): void {
    if (this.#held) return;
    this.#held = true;
    this.#isReported = false;
    if (!this.#stopped) this.#options.onHeld();
  }

  /** Whether this process may run the node. Logs once if it may not. */
  #isOurs(lease: Lease): boolean {
    const { clock, log, facts, onLost } = this.#options;
    if (this.#claim.isOurs(lease, clock.elapsed())) return true;
    if (!this.#isReported) {
      const holder = this.#claim.holderOf(lease);
      log.warn('another process runs this node; waiting until it is silent', { node: facts.name, holder });
    }
    this.#isReported = true;
    if (this.#held) {
      this.#held = false;
      this.#stale = false;
      this.#uid = '';
      this.#range = '';
      onLost();
    }
    return false;
  }

  /** Frees the Lease, so that the next process need not wait. */
  async #release(): Promise<void> {
    const lease = this.#lease;
    if (!this.#held || lease === null || this.#options.process === undefined) return;
    const { [HOLDER]: _, ...annotations } = lease.metadata.annotations ?? {};
    const free = { ...lease, metadata: { ...lease.metadata, annotations } };
    // If this fails, the claim expires.
    await this.#options.client
      .resource(LEASES)
      .update(LEASE_NAMESPACE, free)
      .catch(() => {});
  }

  #statusOf(known: Node | null): NodeStatus {
    const { clock, facts } = this.#options;
    return nodeStatus(facts, known, facts.isLabelled || (known?.spec.podCIDR ?? this.#range) !== '', clock.now());
  }

  /** Reads the Node, or creates it. @returns null if a labelled Node is gone, or is no longer to be simulated */
  async #register(): Promise<Node | null> {
    const { client, facts } = this.#options;
    const nodes = client.resource(NODES);
    const node = await orNull(nodes.get('', facts.name));
    if (facts.isLabelled) return node?.metadata.labels?.[SIMULATE_LABEL] === 'true' ? node : null;
    if (node !== null) return node;
    return nodes.create('', newNode(facts, this.#statusOf(null))).catch((err) => {
      if (!isAlreadyExists(err)) throw err;
      return nodes.get('', facts.name);
    });
  }

  async #sendStatus(known: Node): Promise<void> {
    const { client, clock, facts, onRange } = this.#options;
    const nodes = client.resource(NODES);
    const { uid } = known.metadata;
    let node = known;
    const { labels, annotations } = nodeLabelsAndAnnotations(facts, node);
    const lacks = (has: Readonly<Record<string, string>> = {}, all: Readonly<Record<string, string>>): boolean =>
      Object.entries(all).some(([key, value]) => has[key] !== value);
    if (lacks(node.metadata.labels, labels) || lacks(node.metadata.annotations, annotations)) {
      node = await nodes.patch('', facts.name, 'merge', { metadata: { uid, labels, annotations } });
    }
    const body = { metadata: { uid }, status: this.#statusOf(node) };
    node = await nodes.patch('', facts.name, 'strategic', body, { subresource: 'status' });
    this.#statusAt = clock.now();
    const range = node.spec.podCIDR ?? '';
    if (range !== '' && this.#range === '') {
      this.#range = range;
      // The range arrived while a status without it was in flight.
      this.#stale = true;
      onRange(range);
    }
  }

  /** @returns whether this process holds the Lease; null if there is none and `create` is false */
  async #renew({ create }: { create: boolean }): Promise<boolean | null> {
    const { client, clock, facts, leaseMs = BEAT_MS } = this.#options;
    const leases = client.resource(LEASES);
    const { name } = facts;
    const renewTime = microTime(clock.now());
    const spec = { holderIdentity: name, leaseDurationSeconds: Math.ceil((leaseMs * 4) / 1000), renewTime };
    if (this.#lease !== null) {
      try {
        this.#lease = await leases.update(LEASE_NAMESPACE, { ...this.#lease, spec });
        return true;
      } catch {
        // Changed or deleted: read it again.
        this.#lease = null;
      }
    }
    const { annotations } = this.#claim;
    const found = await orNull(leases.get(LEASE_NAMESPACE, name));
    if (found !== null) {
      if (!this.#isOurs(found)) return false;
      const metadata = { ...found.metadata, annotations: { ...found.metadata.annotations, ...annotations } };
      this.#lease = await leases.update(LEASE_NAMESPACE, { ...found, metadata, spec });
      return true;
    }
    if (!create) return null;
    const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name, uid: this.#uid }];
    this.#lease = await leases.create(LEASE_NAMESPACE, {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { name, namespace: LEASE_NAMESPACE, annotations, ownerReferences },
      spec,
    });
    return true;
  }
}
