import type { Rng } from '../../../base/util/rng.js';
import type { SimNode } from '../../env/node.js';
import type { Response } from '../../history/index.js';
import { send } from './requests.js';
import type { ClientKind, SimClient } from './sim-client.js';
import type { Workload } from './workload.js';

/** Share of writes that are read again: one in ONE_IN, or three with the option `aimed`. */
const ONE_IN = 8;
/** Maximum number of reads in flight at one member. To the checkers each is a client of its own. */
const AT_A_TIME = 3;

/**
 * Reads an acknowledged write at once from every member. So there is a read that the next leader must answer correctly,
 * however soon the acknowledging member crashes.
 */
class Verifier implements SimClient {
  readonly #work: Workload;
  readonly #rng: Rng;
  /** The client numbers of each member that have no read in flight. */
  readonly #free = new Map<SimNode, number[]>();

  constructor(work: Workload, rng: Rng) {
    this.#work = work;
    this.#rng = rng;
  }

  start(): void {
    this.#work.writeListeners.push((key) => {
      if (this.#work.stopping || !this.#rng.chance(this.#work.options.aimed ? 3 : 1, ONE_IN)) return;
      for (const node of this.#work.cluster.nodes) this.#read(node, key);
    });
  }

  #read(node: SimNode, key: string): void {
    const { history, port } = this.#work;
    const free = this.#free.get(node) ?? Array.from({ length: AT_A_TIME }, () => history.newClient());
    this.#free.set(node, free);
    const client = port.reachable(node) ? free.pop() : undefined;
    if (client === undefined) return;
    const op = { kind: 'range' as const, key, rangeEnd: '', revision: 0, serializable: false };
    const record = history.begin(client, node.name, op);
    const over = (): void => void free.push(client);
    port.call<Response>(node, 8000, (member, done) => send(member, op, done), history.reply(record, over));
  }
}

export const verifiers: ClientKind = {
  name: 'verifiers',
  counts: [0, 0, 0, 1, 1, 2],
  make: (work, _id, rng) => new Verifier(work, rng),
};
