/**
 * Writes the Kubernetes objects of a plan, each in a revision of its own. A watch resumes after the revision of the last object that it
 * has got, so it would miss the other objects of that revision.
 *
 * The transactions go out in bursts, without waiting for each other. Otherwise a controller would see a restored owner, and create its
 * dependents anew before their turn. A server may reorder a burst, so a transaction's guard also asks for those that it must follow.
 */
import { KeelError } from '../../../client/index.js';
import { isTooLarge } from '../../../client/recipe-parts/txn-limits.js';
import { writeIfUnchanged } from '../../keys/guard.js';
import { backOff } from '../../keys/retry.js';
import type { Plan } from '../plan.js';
import { guarded } from '../plan.js';
import type { Live } from '../sources/live.js';
import type { Turn } from './order.js';
import { isDelete, turnsOf } from './order.js';
import { plannedObjects } from './planned-objects.js';
import { Sieve } from './sieve.js';
import type { KubeTypes } from './stored-object.js';

const BURST_TURNS = 1000;
const BURST_BYTES = 4 << 20;
/** A turn that follows more turns of a burst than this waits for the next burst. */
const GUARDS_MAX = 32;
/** Unreadable objects form one chain, and the rest of a chain is sent again whenever a server reorders it. */
const CHAIN_MAX = 32;

export class ObjectWriter {
  readonly #live: Live;
  readonly #plan: Plan;
  readonly #sieve: Sieve;
  /** The turns that may still have something to write, in their order. */
  #turns: Turn[];
  /** The part of a full burst that is sent at a time. It shrinks on a slow link. */
  #share = 1;

  private constructor(live: Live, plan: Plan, sieve: Sieve, turns: Turn[]) {
    this.#live = live;
    this.#plan = plan;
    this.#sieve = sieve;
    this.#turns = turns;
  }

  static async open(live: Live, plan: Plan, types: KubeTypes): Promise<ObjectWriter> {
    const objects = await plannedObjects(live, plan, types);
    return new ObjectWriter(live, plan, new Sieve(live, plan, types, objects), turnsOf(objects));
  }

  /** Number of the objects still to be written, and of those among them whose owners cannot be read. */
  get counts(): { readonly all: number; readonly unreadable: number } {
    const objects = this.#turns.flatMap((turn) => this.#sieve.pending(turn));
    return { all: objects.length, unreadable: objects.filter(({ object }) => object.uid === null).length };
  }

  /** Takes the objects out of the plan that have changed since, or that Kubernetes would delete again. */
  async sift(): Promise<void> {
    for (let i = 0; i < this.#turns.length; i += BURST_TURNS)
      await this.#sieve.sift(this.#turns.slice(i, i + BURST_TURNS));
    await this.#plan.save();
  }

  async write(onProgress: () => void): Promise<void> {
    for (let attempt = 0; this.#turns.length > 0; onProgress()) {
      const burst = this.#nextBurst();
      await this.#sieve.sift(burst);
      const errors = await this.#send(burst);
      this.#turns = [
        ...burst.filter((turn) => this.#sieve.pending(turn).length > 0),
        ...this.#turns.slice(burst.length),
      ];
      if (errors.length === 0) attempt = 0;
      else {
        this.#share /= 4;
        await backOff(errors[0], attempt++);
      }
    }
  }

  /** A burst that cannot take everything ends before a workload, so that no workload is parted from its dependents needlessly. */
  #nextBurst(): Turn[] {
    const burst = new Set<Turn>();
    const isDeleting = isDelete(this.#turns[0]!.objects[0]!);
    let [bytes, unreadable, beforeWorkload] = [0, 0, 0];
    for (const turn of this.#turns) {
      const first = turn.objects[0]!;
      const after = [...turn.after].filter((other) => burst.has(other));
      if (isDelete(first) !== isDeleting || after.length > GUARDS_MAX) break;
      if (first.object.uid === null && ++unreadable > CHAIN_MAX) break;
      if (first.object.role === 'workload' && first.owners.length === 0) beforeWorkload = burst.size;
      for (const each of turn.objects) bytes += each.bytes;
      if (burst.size > 0 && (burst.size >= this.#share * BURST_TURNS || bytes > this.#share * BURST_BYTES))
        return [...burst].slice(0, beforeWorkload || burst.size);
      burst.add(turn);
    }
    return [...burst];
  }

  /** A transaction whose guard fails stays in the plan, and the next sifting finds the reason. @returns the errors */
  async #send(burst: readonly Turn[]): Promise<unknown[]> {
    const plan = this.#plan;
    const { journal } = plan;
    const stepsOf = new Map(burst.map((turn) => [turn, this.#sieve.pending(turn).map(({ step }) => step)]));
    let hasUnknownOutcomes = journal.hasUnknownOutcomes;
    await plan.keep();
    journal.hasUnknownOutcomes = true;
    await plan.save();
    const errors: unknown[] = [];
    const send = async (turn: Turn): Promise<void> => {
      const steps = stepsOf.get(turn)!;
      if (steps.length === 0) return;
      const writes = steps.map((step) => guarded({ ...step, value: plan.value(step) }));
      const earlier = [...turn.after].flatMap((other) => stepsOf.get(other)?.[0] ?? []);
      const after = earlier.map(({ key, modRevision }) => ({ key: Buffer.from(key, 'latin1'), modRevision }));
      try {
        const revision = await writeIfUnchanged(this.#live.client, writes, {}, after);
        if (revision !== null) plan.noteWritten(steps, revision);
      } catch (err) {
        hasUnknownOutcomes ||= !(err instanceof KeelError) || err.mayHaveHappened;
        if (!isTooLarge(err)) errors.push(err);
        else if (after.length === 0) for (const step of steps) plan.leaveAlone(step, 'oversized');
      }
    };
    await Promise.all(burst.map(send));
    journal.hasUnknownOutcomes = hasUnknownOutcomes;
    await plan.save();
    return errors;
  }
}
