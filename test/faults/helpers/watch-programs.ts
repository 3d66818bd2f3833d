/** A program with typed watches. The numbers are those of the promises in docs/reference/client-promises.md. */
import type { KeelError, WatchedChange } from '../../../src/client/index.js';
import type { Program } from './run.js';

const PREFIX = 'app/audit/';
const KEYS = ['a', 'b', 'c'];
const INVALID = '{';

/** What one transaction has done to a key, and what the key had before; null for a missing key. */
interface Write {
  readonly key: string;
  readonly text: string | null;
  readonly oldText: string | null;
}

/**
 * Transactions that write, spoil and delete keys, and in each process a typed watch that is ended and resumed at random.
 * The model is a journal that no compaction touches: each transaction also leaves a key with its number, which says what it did.
 */
export const audit: Program = async (run) => {
  const { Compare, KeelError, Op } = run.stage.api;
  const first = (await run.insist(() => run.admin.get('any'))).header.revision + 1;
  let transactions = 0;
  run.repeat('audited write', [], async ({ client }, rng) => {
    const id = `app/journal/${++transactions}`;
    const drawText = () => (rng.chance(1, 4) ? null : rng.chance(1, 6) ? INVALID : `${rng.below(1000)}`);
    const writes = KEYS.filter(() => rng.chance(2, 3)).map((key) => [key, drawText()] as const);
    const ops = writes.map(([key, text]) => (text === null ? Op.delete(PREFIX + key) : Op.put(PREFIX + key, text)));
    await client.txn({ compare: [Compare.missing(id)], success: [...ops, Op.put(id, JSON.stringify(writes))] });
  });

  /** For each process, the changes that it saw, by revision and key, and the spans that a compaction took from it. */
  const readers = run.actors.map((actor) => {
    const reader = { actor, seen: new Map<string, string>(), gaps: [] as [number, number][], position: () => first };
    let newest = 0;
    const see = (key: string, revision: number, what: string) => {
      run.check('W6', revision >= newest, () => `a typed watch got revision ${revision} after ${newest}`);
      newest = revision;
      reader.seen.set(`${revision} ${key}`, what);
    };
    const describe = ({ value, oldValue }: WatchedChange<number>) =>
      `${oldValue instanceof KeelError ? oldValue.code : oldValue} to ${value}`;
    const follow = async () => {
      for (let round = 0; run.violation === null && run.stage.restores === 0; round++) {
        const startRevision = reader.position();
        const inRound = new Set<string>();
        const onInvalid = ({ key, modRevision }: KeelError) => see(key as string, modRevision as number, 'invalid');
        const watch = actor.client.namespace(PREFIX).json<number>().watch('', { startRevision, onInvalid });
        reader.position = () => watch.nextRevision;
        try {
          for await (const change of watch) {
            if (run.stage.restores > 0) return;
            const name = `${change.revision} ${change.key}`;
            run.check('W6', !inRound.has(name), () => `a typed watch got the change ${name} twice`);
            see(change.key, change.revision, describe(change));
            // A round has more changes than a revision, so that each one gets further.
            if (inRound.add(name).size > KEYS.length + (round % 5)) break;
          }
          // The watch is away for a while, so that compactions overtake it.
          await actor.sleep(round % 2 === 0 ? 2000 : 0);
        } catch (err) {
          const { code, compactRevision } = err as KeelError;
          if (code === 'ERR_CANCELED' || run.stage.restores > 0) return;
          run.check('W6', code === 'ERR_COMPACTED', () => `a typed watch failed with ${err}`);
          reader.gaps.push([watch.nextRevision, compactRevision]);
          reader.position = () => compactRevision;
        }
      }
    };
    void follow();
    return reader;
  });

  return async () => {
    if (run.stage.restores > 0) return;
    const last = (await run.insist(() => run.admin.put(`${PREFIX}end`, '0'))).header.revision;
    const { kvs } = await run.insist(() => run.admin.get('app/journal/', { prefix: true, revision: last }));
    const model = replay(kvs.map(({ modRevision, value }) => [modRevision, JSON.parse(`${value}`)]));
    const isCompacted = (revision: number) =>
      run.insist(() =>
        run.admin.get('any', { revision }).then(
          () => false,
          (err) => err.code === 'ERR_COMPACTED' || Promise.reject(err),
        ),
      );
    for (const { actor, seen, gaps } of readers) {
      await run.eventually('W6', () => seen.has(`${last} end`) || `the watch of ${actor.name} lags`);
      const unexplained = new Set([...seen.keys()].filter((name) => Number.parseInt(name, 10) < last));
      for (const [revision, write] of model) {
        const name = `${revision} ${write.key}`;
        const got = seen.get(name);
        unexplained.delete(name);
        if (got === undefined && gaps.some(([from, to]) => from <= revision && revision < to)) continue;
        // Old releases of etcd lose a deletion at the very revision of a compaction.
        if (got === undefined && write.text === null && !run.stage.isSimulated && (await isCompacted(revision - 1)))
          continue;
        const olds = [write.oldText === INVALID ? 'ERR_INVALID_VALUE' : (write.oldText ?? undefined)];
        if (got?.startsWith('ERR_COMPACTED') && write.oldText !== null && (await isCompacted(revision - 1))) {
          olds.push('ERR_COMPACTED');
        }
        const right = write.text === INVALID ? ['invalid'] : olds.map((old) => `${old} to ${write.text ?? undefined}`);
        const problem = () => `${actor.name} saw ${got ?? 'nothing'} for the change ${name}, which was ${right[0]}`;
        run.check(got === undefined ? 'W6' : 'W7', right.includes(got as string), problem);
      }
      run.check('W6', unexplained.size === 0, () => `${actor.name} saw ${[...unexplained]}, which nobody wrote`);
    }
  };
};

/** Turns the journal into the changes that a watch must see. Deleting a missing key is none. */
function replay(journal: [revision: number, writes: [string, string | null][]][]): [revision: number, write: Write][] {
  const texts = new Map<string, string | null>();
  const changes: [number, Write][] = [];
  for (const [revision, writes] of journal.sort(([a], [b]) => a - b)) {
    for (const [key, text] of writes) {
      const oldText = texts.get(key) ?? null;
      texts.set(key, text);
      if (text !== null || oldText !== null) changes.push([revision, { key, text, oldText }]);
    }
  }
  return changes;
}
