import type { Rpc } from '../../../../base/wire/index.js';
import { KV, Lease } from '../../../../base/wire/index.js';
import type { Connection } from '../../../../client/core/transport.js';
import type { SimCluster } from '../../../env/cluster.js';
import { Incarnation } from '../../../env/engine.js';
import type { SimNode } from '../../../env/node.js';
import { SimDialer } from '../../../rpc/dialer.js';
import { serveClients } from '../../../rpc/service.js';
import { addressOf } from '../../workload/core/core-host.js';

/** Only a diverged state has this key or this lease. */
export const MARKED_KEY = 'marked';
export const MARKED_LEASE = 666n;
/** A state with the marked lease lacks this lease, which lives during the whole run. */
export const LIVING_LEASE = 77n;

const EVERY_US = 40_000;
const OPTIONS = { timeoutMs: 2000, metadata: null };

/** Clients that keep writing and asking for the marks, at the client ports of all members. */
export class Clients {
  readonly acknowledged: string[] = [];
  /** Called when a response shows a diverged state. */
  onMark: (node: SimNode, what: string) => void = () => {};
  readonly #cluster: SimCluster;
  readonly #life: Incarnation;
  readonly #dialer: SimDialer;
  readonly #connections = new Map<SimNode, Connection>();
  #keys = 0;

  constructor(cluster: SimCluster) {
    const { engine, net, nodes } = cluster;
    const life = new Incarnation(engine, (err) => {
      throw err;
    });
    this.#cluster = cluster;
    this.#life = life;
    this.#dialer = new SimDialer(net.attach('clients', life), {
      set: (delayMs, fn) => life.schedule(delayMs * 1000, fn),
      clear: (handle) => engine.cancel(handle as ReturnType<Incarnation['schedule']>),
      defer: (fn) => life.schedule(0, fn),
    });
    for (const node of nodes) node.serveClients((member, env) => serveClients(member, env, addressOf(node)));
  }

  start(): void {
    const { rng, nodes } = this.#cluster;
    this.#life.schedule(rng.below(2 * EVERY_US), () => this.start());
    const serving = nodes.filter(({ ready }) => ready);
    if (serving.length === 0) return;
    const key = `k${this.#keys++}`;
    this.#call(rng.pick(serving), KV.Put, { key }, () => this.acknowledged.push(key));
    rng.pick([this.#read, this.#askForMarkedLease, this.#renew])(rng.pick(serving));
  }

  readonly #read = (node: SimNode): void => {
    this.#call(node, KV.Range, { key: MARKED_KEY, serializable: this.#cluster.rng.chance(1, 2) }, ({ count }) => {
      if (count > 0) this.onMark(node, 'a read returns the marked key');
    });
  };

  readonly #askForMarkedLease = (node: SimNode): void => {
    this.#call(node, Lease.LeaseTimeToLive, { id: MARKED_LEASE }, ({ ttl }) => {
      if (ttl >= 0) this.onMark(node, 'the marked lease has a TTL');
    });
  };

  readonly #renew = (node: SimNode): void => {
    const { path, request, response } = Lease.LeaseKeepAlive;
    const stream = this.#connectionTo(node).stream(path, OPTIONS, {
      message: (reply) => {
        stream.cancel();
        if (response.decode(reply).ttl <= 0) this.onMark(node, 'a renewal says that a living lease has expired');
      },
      end: () => {},
    });
    stream.send(request.encode(request.make({ id: LIVING_LEASE }) as never));
  };

  #call<Req extends object, Res>(
    node: SimNode,
    rpc: Rpc<Req, Res>,
    request: Partial<Req>,
    ok: (response: Res) => void,
  ): void {
    this.#connectionTo(node).unary(
      rpc.path,
      rpc.request.encode(rpc.request.make(request) as never),
      OPTIONS,
      (_, reply) => {
        if (reply !== null) ok(rpc.response.decode(reply));
      },
    );
  }

  #connectionTo(node: SimNode): Connection {
    const connection = this.#connections.get(node) ?? this.#dialer.dial(addressOf(node));
    this.#connections.set(node, connection);
    return connection;
  }
}
