import { randomFrom } from '../../../support/chaos/random.js';
import type { MemberProcess } from '../../../support/servers/member-process.js';
import { sleep } from '../../../support/servers/member-process.js';
import type { ChaosCluster } from './chaos-cluster.js';

export interface Fault {
  readonly what: 'killed' | 'paused';
  readonly name: string;
  /** ms since the epoch */
  readonly from: number;
  /** Time at which the process was restarted or resumed. */
  until: number;
}

/** Approximate ms between kills. */
const BETWEEN_MS = 2500;
/** Longer than a lost node, or a leader, is waited for. */
const DOWN_MS_MAX = 9000;

/** Ends, stops and starts processes by chance. The seed decides whom and for how long. */
export class Faults {
  readonly done: Fault[] = [];
  readonly #cluster: ChaosCluster;
  readonly #random: (n: number) => number;
  readonly #pace: number;
  readonly #tell: (line: string) => void;
  readonly #busy = new Set<MemberProcess>();
  readonly #open = new Set<Promise<void>>();

  /** @param pace by which all times are multiplied */
  constructor(cluster: ChaosCluster, seed: number, pace: number, tell: (line: string) => void) {
    this.#cluster = cluster;
    this.#random = randomFrom(seed);
    this.#pace = pace;
    this.#tell = tell;
  }

  /** Draws as many faults as fit into `ms` on average, however long they take here. It resolves when all processes run again. */
  async run(ms: number): Promise<void> {
    const members = this.#cluster.store.members.map((member) => member.process);
    const { kubes } = this.#cluster;
    for (let left = Math.ceil(ms / (this.#pace * BETWEEN_MS)); left > 0; left--) {
      this.#revive();
      const dice = this.#random(100);
      if (dice < 25) this.#one(members);
      else if (dice < 30) this.#all(members);
      else if (dice < 90) this.#one(kubes);
      else if (dice < 95) this.#all(kubes);
      else this.#all([...members, ...kubes]);
      await sleep(this.#pace * (BETWEEN_MS / 2 + this.#random(BETWEEN_MS)));
    }
    await Promise.all(this.#open);
    await this.#cluster.heal();
  }

  /** Restarts a `keel kube` that exited because the store was unavailable at its start, as a supervisor would. */
  #revive(): void {
    for (const one of this.#cluster.processes) {
      if (one.running || this.#busy.has(one)) continue;
      this.#tell(`${one.spec.name} had ended by itself: ${one.log().trimEnd().split('\n').at(-1)}`);
      one.start();
    }
  }

  #one(of: readonly MemberProcess[]): void {
    this.#hit(
      of[this.#random(of.length)]!,
      this.#random(3) === 0 ? 'paused' : 'killed',
      200 + this.#random(DOWN_MS_MAX),
    );
  }

  /** A power cut. */
  #all(of: readonly MemberProcess[]): void {
    const down = 200 + this.#random(DOWN_MS_MAX / 3);
    for (const one of of) this.#hit(one, 'killed', down);
  }

  #hit(target: MemberProcess, what: Fault['what'], ms: number): void {
    if (this.#busy.has(target)) return;
    this.#busy.add(target);
    const work = this.#suffer(target, what, Math.ceil(ms * this.#pace)).finally(() => {
      this.#busy.delete(target);
      this.#open.delete(work);
    });
    this.#open.add(work);
  }

  async #suffer(target: MemberProcess, what: Fault['what'], downMs: number): Promise<void> {
    const { name } = target.spec;
    this.#tell(`${name} ${what} for ${downMs} ms`);
    const fault: Fault = { what, name, from: Date.now(), until: Number.POSITIVE_INFINITY };
    this.done.push(fault);
    if (what === 'killed') await target.kill9();
    else target.pause();
    await sleep(downMs);
    fault.until = Date.now();
    if (what === 'paused') target.resume();
    else target.start();
  }
}
