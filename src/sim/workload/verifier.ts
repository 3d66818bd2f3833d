import type { Rng } from '../../base/util/rng.js';
import type { Response } from '../checkers/index.js';
import type { SimNode } from '../node.js';
import { send } from './requests.js';
import type { ClientKind, SimClient } from './sim-client.js';
import type { Workload } from './workload.js';

/** Share of writes that are read again: one in ONE_IN. */
const ONE_IN = 8;
/** Maximum number of reads in flight at one member. To the checkers each is a client of its own. */
const AT_A_TIME = 3;

/**
 * Reads an acknowledged write at once from every member. So there is a read that the next leader must answer correctly,
 * however soon the acknowledging member crashes.
 */
class Verifier implements SimClient {
  readonly #work: Workload;
  readonly #id: number;
  readonly #rng: Rng;
  readonly #inFlight = new Set<number>();

  constructor(work: Workload, id: number, rng: Rng) {
    this.#work = work;
    this.#id = id;
    this.#rng = rng;
  }

  start(): void {
    this.#work.writeListeners.push((key) => {
      if (this.#work.stopping || !this.#rng.chance(1, ONE_IN)) return;
      for (const node of this.#work.cluster.nodes) this.#read(node, key);
    });
  }

  #read(node: SimNode, key: string): void {
    const { history, port, cluster } = this.#work;
    const first = 1000 * this.#id + AT_A_TIME * cluster.nodes.indexOf(node);
    let client = first;
    while (this.#inFlight.has(client)) client++;
    if (client >= first + AT_A_TIME || !port.reachable(node)) return;
    this.#inFlight.add(client);
    const op = { kind: 'range' as const, key, rangeEnd: '', revision: 0, serializable: false };
    const record = history.begin(client, node.name, op);
    const over = (): void => void this.#inFlight.delete(client);
    port.call<Response>(node, 8000, (member, done) => send(member, op, done), history.reply(record, over));
  }
}

export const verifiers: ClientKind = {
  name: 'verifiers',
  draw: (rng) => rng.pick([0, 0, 1, 1]),
  make: (work, id, rng) => new Verifier(work, id, rng),
};
