import type { Rng } from '../../../../base/util/rng.js';
import type { Connection } from '../../../../client/core/transport.js';
import type { SimNode } from '../../../env/node.js';
import type { OpRecord, SimpleOp } from '../../../history/index.js';
import { decodeReply, encodeOp } from '../requests.js';
import type { ClientKind, SimClient } from '../sim-client.js';
import type { Workload } from '../workload.js';
import { pickNode } from '../workload.js';
import { addressOf, CoreHost } from './core-host.js';

const METADATA = { 'client-api-version': '3.7', 'user-agent': 'grpc-go/1.80.0' };
const SENT_AWAY = 'there is no connection available';
const RETRY_US = 25_000;
/** The calls have no deadline, so that members hold them. The client cancels an attempt after this time. */
const PATIENCE_US = 15_000_000;

/**
 * Writes as etcd's Go client does: it repeats a put that was sent away. Each attempt is a record of the history, and one that was
 * sent away counts as having had no effect. So if it is applied after all, the checkers find a revision that nobody claims.
 */
class FailoverClient implements SimClient {
  readonly #work: Workload;
  readonly #rng: Rng;
  readonly #host: CoreHost;
  readonly #connections = new Map<SimNode, Connection>();
  readonly #inFlight = new Set<OpRecord>();

  constructor(work: Workload, id: number, rng: Rng) {
    this.#work = work;
    this.#rng = rng;
    this.#host = new CoreHost(work, `go${id}`, rng.split('host'));
  }

  start(): void {
    const work = this.#work;
    work.port.later(this.#rng.below(600_000), () => {
      if (work.stopping) return;
      const client = work.history.newClient();
      const op: SimpleOp = { kind: 'put', key: `go${client % 16}`, value: `${client}.1.`, lease: '0', prev: false };
      const endpoint = this.#rng.chance(1, 2) ? pickNode(work, this.#rng) : null;
      this.#attempt(client, op, endpoint);
      this.start();
    });
  }

  /** @param endpoint the only member that the call may use; null for all */
  #attempt(client: number, op: SimpleOp, endpoint: SimNode | null): void {
    const { history, port, stopping } = this.#work;
    if (stopping) return;
    const node = endpoint ?? pickNode(this.#work, this.#rng);
    const record = history.begin(client, node.name, op);
    const { path, request } = encodeOp(op);
    const options = { timeoutMs: 0, metadata: METADATA };
    this.#inFlight.add(record);
    const call = this.#connectionTo(node).unary(path, request, options, ({ message }, reply) => {
      this.#inFlight.delete(record);
      if (reply !== null) return history.ok(record, decodeReply(op, reply).response);
      if (message !== SENT_AWAY) return history.lost(record, message);
      history.fail(record, message);
      port.later(RETRY_US, () => this.#attempt(client, op, endpoint));
    });
    port.later(PATIENCE_US, () => {
      if (this.#inFlight.delete(record)) call.cancel();
    });
  }

  waitsFor(): string | null {
    return this.#inFlight.size > 0 ? 'a put of the failover client has not ended' : null;
  }

  #connectionTo(node: SimNode): Connection {
    const connection = this.#connections.get(node) ?? this.#host.dialer.dial(addressOf(node));
    this.#connections.set(node, connection);
    return connection;
  }
}

export const failoverClients: ClientKind = {
  name: 'failover',
  counts: [0, 0, 1],
  make: (work, id, rng) => new FailoverClient(work, id, rng),
};
