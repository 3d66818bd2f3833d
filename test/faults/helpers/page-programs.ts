/** Pages and histories against a model. The numbers are those of the promises in docs/reference/client-promises.md. */
import type { KeelClient } from '../../../src/client/index.js';
import type { Program, Run } from './run.js';

const KEYS = ['a', 'b', 'c', 'd', 'e'];
/** What a read at a revision may meet: a compaction, or a restore. */
const REVISION_ERRORS = ['ERR_COMPACTED', 'ERR_FUTURE_REV'];

/** The steps up to `count`. Each puts its own number into one key, or deletes that key. */
function stepsUpTo(count: number): { step: number; key: string; value: number | undefined }[] {
  const present = new Set<string>();
  return Array.from({ length: count }, (_, i) => {
    const key = KEYS[(i + Math.floor(i / 3)) % KEYS.length] as string;
    const isDeletion = i % 3 === 0 && present.delete(key);
    if (!isDeletion) present.add(key);
    return { step: i + 1, key, value: isDeletion ? undefined : i + 1 };
  });
}

/**
 * Lets the processes take the steps, each in one transaction with a counter. So the counter tells the state at any revision, whatever
 * became of a write with an unknown outcome.
 */
function takeSteps(run: Run, prefix: string) {
  const { Compare, Op } = run.stage.api;
  // It lies right behind the keys, where a page that overruns its prefix would find it.
  const counter = `${prefix}0`;
  run.repeat(`step in ${prefix}`, [], async ({ client }) => {
    const { value: count = 0, modRevision } = await client.json<number>().getWithRevision(counter);
    const { step, key, value } = stepsUpTo(count + 1)[count]!;
    const write = value === undefined ? Op.delete(`${prefix}/${key}`) : Op.put(`${prefix}/${key}`, `${value}`);
    const compare = [Compare.modRevision(counter, '=', modRevision)];
    await client.txn({ compare, success: [write, Op.put(counter, `${step}`)] });
  });
  return async (client: KeelClient, revision: number) =>
    stepsUpTo((await client.json<number>().get(counter, { revision })) ?? 0);
}

/** Walks through the keys in pages. A cursor goes from process to process, and is used again after any failure. */
export const paging: Program = async (run) => {
  const stepsAt = takeSteps(run, 'app/paging');
  const walks = [false, true].map((reverse) => ({
    reverse,
    at: { cursor: undefined as string | undefined, last: '' },
  }));
  run.repeat('page', REVISION_ERRORS, async ({ client }, rng) => {
    const { restores } = run.stage;
    const walk = rng.pick(walks);
    const { reverse, at } = walk;
    const limit = rng.between(1, 3);
    const { header, entries, cursor } = await client
      .json<number>()
      .page('app/paging/', { limit, reverse, cursor: at.cursor })
      .catch((err) => {
        run.check('S3', !REVISION_ERRORS.includes(err.code), () => `a cursor has expired: ${err}`);
        throw err;
      });
    walk.at = { cursor, last: entries.at(-1)?.key ?? '' };
    const state = new Map((await stepsAt(client, header.revision)).map(({ key, value }) => [key, value]));
    const left = (reverse ? [...KEYS].reverse() : KEYS)
      .map((key) => ({ key: `app/paging/${key}`, value: state.get(key) }))
      .filter(({ key, value }) => value && (!at.cursor || (reverse ? key < at.last : key > at.last)));
    const wanted = JSON.stringify([left.slice(0, limit), left.length > limit]);
    const got = JSON.stringify([entries.map(({ key, value }) => ({ key, value })), cursor !== undefined]);
    run.check('S3', got === wanted || restores !== run.stage.restores, () => `a page is ${got}, not ${wanted}`);
  });
  return async () => {};
};

/** A history has no gap, and ends only at its limit or at the compaction that it names. */
export const history: Program = async (run) => {
  const stepsAt = takeSteps(run, 'app/history');
  run.repeat('history', REVISION_ERRORS, async ({ client }, rng) => {
    const { restores } = run.stage;
    const [key, limit] = [rng.pick(KEYS), rng.pick([1, 2, 100])];
    const view = client.namespace('app/history/').json<number>();
    const { header, changes, more, compactRevision } = await view.history(key, { limit });
    const all = (await stepsAt(client, header.revision)).filter((step) => step.key === key).reverse();
    const forgotten = compactRevision === 0 ? 0 : (await stepsAt(client, compactRevision)).length;
    const kept = all.filter(
      ({ step, value }, i) => step > forgotten || (value && (all[i - 1]?.step ?? 1e9) > forgotten),
    );
    const wanted = JSON.stringify([kept.slice(0, limit).map(({ value }) => value), kept.length > limit]);
    const got = JSON.stringify([changes.map(({ value }) => value), more]);
    run.check('S5', got === wanted || restores !== run.stage.restores, () => `a history is ${got}, not ${wanted}`);
  });
  return async () => {};
};
