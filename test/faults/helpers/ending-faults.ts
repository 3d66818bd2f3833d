/** Faults that try whether a client stops when it is told to, and only then. Each brings a process of its own. */
import type { KeelError } from '../../../src/client/index.js';
import type { Run } from './run.js';
import type { SimStage } from './sim-stage.js';

/** The interval of the client's background progress, and time for a login. */
const QUIET_MS = 7000;
/** Time that a consumer needs for each item. */
const ITEM_MS = 40;
const KEYS = 6;

/** Changes users and roles without a pause, while a process writes, starts a watch and takes a lock. */
export async function changeUsers(run: Run, stage: SimStage, forMs: number): Promise<void> {
  const actor = run.actor(stage.newName('tenant'));
  const client = actor.client.namespace(`app/${actor.name}/`);
  const tasks = () => [client.put('key', ''), client.watch('key').created(), client.withLock('lock', () => {})];
  const work = stage.sleep(forMs / 10).then(() =>
    Promise.all(
      tasks().map((task) =>
        task.catch((err: KeelError) => {
          run.check('C16', !/AUTH|USER/.test(err.code), () => `a change of users failed a call with ${err}`);
        }),
      ),
    ),
  );
  await Promise.all([stage.changeUsers(forMs), work]);
  await actor.client.close();
}

/**
 * Lets a slow process consume a watch, a scan and an election, and ends them wherever they have got to.
 * @param isBySignal false to call `return()`
 */
export async function abortIterators(run: Run, stage: SimStage, afterMs: number, isBySignal: boolean): Promise<void> {
  const actor = run.actor(stage.newName('reader'));
  const client = actor.client.namespace(`app/${actor.name}/`);
  const stop = new AbortController();
  const options = isBySignal ? { signal: stop.signal } : {};
  const watch = client.watch('a/', { prefix: true, ...options });
  const unseen = new Set<number>();
  const write = async () => {
    await watch.created();
    for (let i = 0; i < KEYS; i++) unseen.add((await client.put(`a/${i}`, '')).header.revision);
  };
  await write().catch(() => {});

  const batches = watch[Symbol.asyncIterator]();
  const keys = client.scan('a/', { pageSize: KEYS / 2, ...options });
  const leaders = client.observeLeader('a', options);
  const running = new Set<string>();
  const consume = async <T>(name: string, items: AsyncIterable<T>, take?: (item: T) => void) => {
    running.add(name);
    try {
      for await (const item of items) {
        run.check('C17', !stop.signal.aborted, () => `${name} has yielded after its end`);
        take?.(item);
        await actor.sleep(ITEM_MS);
      }
      const mustThrow = items === keys && options.signal?.aborted;
      run.check('C17', !mustThrow, () => `${name} has ended at its signal without an error`);
    } catch (err) {
      run.check('E1', err instanceof stage.api.KeelError, () => `${name} threw ${err}`);
    }
    running.delete(name);
  };
  void consume('a watch', batches, ({ events }) => {
    for (const { kv } of events) unseen.delete(kv.modRevision);
  });
  void consume('a scan', keys);
  void consume('an observer', leaders);

  await stage.sleep(afterMs);
  stop.abort();
  if (!isBySignal) for (const iterator of [batches, keys, leaders]) void iterator.return(undefined);
  await actor.sleep(2 * ITEM_MS);
  run.check('C17', running.size === 0, () => `${[...running].join(' and ')} ran on after the end`);
  const hasNoGap = watch.nextRevision <= Math.min(...unseen) || stage.restores > 0;
  run.check(
    'C17',
    hasNoGap,
    () => `a watch would resume at ${watch.nextRevision}, and has not delivered ${[...unseen]}`,
  );
  await actor.client.close();
}

/** Compacts the history while a process watches a key that does not change, and then resets its connections. */
export async function interruptQuietWatch(run: Run, stage: SimStage): Promise<void> {
  const began = stage.now();
  const { client, name, reconnect } = run.actor(stage.newName('quiet'));
  const write = async () => (await client.put(`app/${name}/busy`, '')).header.revision;
  const watch = client.watch(`app/${name}/quiet`);
  let compactRevision = Number.POSITIVE_INFINITY;
  watch.on('error', (err) => (compactRevision = err.compactRevision));
  watch.on('batch', () => run.check('W5', false, () => 'a quiet watch got a batch that nobody had asked for'));
  const revision = await watch
    .created()
    .then(write)
    .then(write)
    .catch(() => null);
  if (revision !== null) {
    await stage.sleep(QUIET_MS);
    await run.admin.compact(revision).catch(() => {});
    reconnect();
    await stage.sleep(1000);
    // Another fault may have compacted later revisions.
    const isRight = compactRevision > revision || !stage.isCalmSince(began) || stage.hasIsolatedSince(began);
    run.check('W5', isRight, () => 'a quiet watch has ended at a compaction, although it had missed nothing');
  }
  await client.close();
}
