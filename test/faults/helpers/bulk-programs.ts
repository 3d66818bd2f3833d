/** Bulk writes against a model. The numbers are those of the promises in docs/reference/client-promises.md. */
import type { KeelError } from '../../../src/client/index.js';
import type { Program } from './run.js';
import type { Actor } from './stage.js';

const KEYS = 200;
/** Entry n of a process has the value n. Every third entry has one of a few keys, which so come again in one batch and in the next. */
const keyOf = (n: number) => `${n % 3 === 0 ? KEYS + (n % 5) : n % KEYS}`;

/** What the calls of one process have reported. */
interface Model {
  /** Number of entries that are written. The next call resumes there. */
  written: number;
  /** No entry from this one on was written. */
  reached: number;
  /** The last written entry of each key. */
  readonly last: Map<string, number>;
}

/** Each process writes an endless list of entries, in calls that fail in every way, and resumes as their errors say. */
export const bulk: Program = async (run) => {
  const models = new Map<Actor, Model>(run.actors.map((actor) => [actor, { written: 0, reached: 0, last: new Map() }]));

  const compare = async (actor: Actor) => {
    const { reached, last } = models.get(actor) as Model;
    const { kvs } = await run.admin.namespace(`app/bulk/${actor.name}/`).get('', { prefix: true });
    const stored = new Map(kvs.map(({ key, value }) => [`${key}`, Number(value)]));
    for (const [key, n] of stored) {
      const problem = () => `${actor.name} has entry ${n} in key ${key}, and reports only ${reached} entries`;
      run.check('B1', n < reached && keyOf(n) === key, problem);
    }
    for (const [key, n] of run.stage.restores > 0 ? [] : last) {
      const problem = () => `${actor.name} has written entry ${n}, and its key has ${stored.get(key)}`;
      run.check('B2', (stored.get(key) ?? -1) >= n, problem);
    }
  };

  run.repeat('putAll', ['ERR_INVALID_VALUE', 'ERR_ITERABLE_FAILED', 'ERR_CANCELED'], async (actor, rng) => {
    const model = models.get(actor) as Model;
    const start = model.written;
    const isSlow = rng.chance(3, 4);
    const count = rng.between(1, isSlow ? 30 : 300);
    const ending = rng.pick(['none', 'none', 'none', 'invalid', 'throw', 'signal']);
    const stop = new AbortController();
    const pauses = Array.from({ length: count }, () => (isSlow && rng.chance(1, 5) ? rng.between(1, 200) : 0));
    async function* entries(): AsyncGenerator<[string, number]> {
      for (const [i, ms] of pauses.entries()) {
        if (ms > 0) await actor.sleep(ms);
        yield [keyOf(start + i), start + i];
      }
      if (ending === 'invalid') yield ['invalid', Number.NaN];
      if (ending === 'throw') throw new Error('the source has failed');
    }
    if (ending === 'signal') void actor.sleep(rng.between(0, 60)).then(() => stop.abort());
    const view = actor.client.namespace(`app/bulk/${actor.name}/`).json<number>();
    let error: KeelError | undefined;
    const outcome: Pick<KeelError, 'written' | 'inDoubt'> = await view
      .putAll(entries(), { signal: stop.signal })
      .catch((err) => (error = err));
    const { written = Number.NaN, inDoubt = 0 } = outcome;
    const mayBeCutShort = error !== undefined && !/INVALID_VALUE|ITERABLE_FAILED/.test(error.code);
    const report = () => `${written} of ${count} entries were written, and ${inDoubt} are in doubt (${error})`;
    run.check('B1', written + inDoubt <= count && (written === count || mayBeCutShort), report);
    for (let n = start; n < start + written; n++) model.last.set(keyOf(n), n);
    model.written += written;
    model.reached = Math.max(model.reached, model.written + inDoubt);
    await compare(actor);
    if (error !== undefined) throw error;
  });
  return async () => {
    for (const actor of run.actors) await run.insist(() => compare(actor));
  };
};
