/**
 * Faults from the life of a real process. Each brings a process of its own, which no other fault of processes reaches, and
 * judges that process only while the members are calm.
 */
import { NAT_MS } from './balancer.js';
import type { Run } from './run.js';
import type { SimStage } from './sim-stage.js';

/** Time within which a client has left a member that is cut off, even if that member was the leader. */
const LEAVE_MS = 8000;
/** The bound of `close()` in the manual. */
const CLOSE_MS = 3000;
/** How long the function under a lock runs on after its signal. */
const LINGER_MS = [0, 500, 2 * CLOSE_MS];
/** Longer than a shutdown and its checks, so that no key goes by expiry. */
const TTL = 30;

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'succeeded',
    (err) => `failed with ${err.code}`,
  );

/** Cuts off the member that a load balancer has chosen for a process, whose live map keeps the connection in use. */
export async function cutOffBehindBalancer(run: Run, stage: SimStage, forMs: number): Promise<void> {
  const began = stage.now();
  const name = stage.newName('balanced');
  const { client } = run.actor(name);
  const values = client.namespace(`app/${name}/`).text();
  const map = await values.live().catch(() => null);
  await stage.isolateMemberOf(name, async () => {
    await stage.sleep(Math.min(forMs, LEAVE_MS));
    if (map === null || forMs < LEAVE_MS) return;
    const outcome = await outcomeOf(values.get('key').then(() => values.put('key', 'new')));
    await stage.sleep(forMs - LEAVE_MS);
    const isRight = outcome === 'succeeded' && map.get('key') === 'new';
    const problem = () => `behind a load balancer, a read and a write ${outcome}, and the map has ${map.get('key')}`;
    run.check('C10', isRight || !stage.isCalmSince(began), problem);
  });
  await client.close();
}

/** Lets a process write to each member, and again when its NAT has forgotten the connections. */
export async function writeThroughNat(run: Run, stage: SimStage): Promise<void> {
  const began = stage.now();
  const { client, name } = run.actor(stage.newName('nat'));
  const writeToAll = () => outcomeOf(Promise.all([1, 2, 3].map(() => client.put(`app/${name}`, ''))));
  await writeToAll();
  await stage.sleep(NAT_MS + 500);
  const outcome = await writeToAll();
  const isExcused = !stage.isCalmSince(began) || stage.hasIsolatedSince(began);
  run.check('C11', outcome === 'succeeded' || isExcused, () => `after a time without calls, a write ${outcome}`);
  await client.close();
}

/**
 * Starts a process that registers, follows a prefix, leads and waits for locks, and shuts it down wherever it has got to.
 * @param variant chooses how long its function lingers
 */
export async function shutDown(run: Run, stage: SimStage, afterMs: number, variant: number): Promise<void> {
  const began = stage.now();
  const { Mutex, Session } = stage.api;
  const actor = run.actor(stage.newName('brief'));
  const prefix = `app/${actor.name}/`;
  const client = actor.client.namespace(prefix);
  const stop = new AbortController();
  const { signal } = stop;
  await client.put('taken/by-another', '').catch(() => {});

  let isLeading = false;
  const lead = async (lock: { signal: AbortSignal }) => {
    isLeading = true;
    if (!lock.signal.aborted) await new Promise((resolve) => lock.signal.addEventListener('abort', resolve));
    await actor.sleep(LINGER_MS[variant] as number);
    isLeading = false;
  };
  let mapSays = 'never opened';
  const tasks = [
    client.register('up', '', { ttl: TTL }),
    client.withLeadership('leader', '', lead, { ttl: TTL, signal }),
    client.withLock('taken', () => {}, { ttl: TTL }),
    Session.open(client, { ttl: TTL }).then((session) => new Mutex(session, 'taken').lock()),
    client
      .text()
      .live('taken/', { signal })
      .then((map) => {
        mapSays = 'nothing';
        map.on('disconnected', () => (mapSays = 'disconnected')).on('connected', () => (mapSays = 'nothing'));
      }),
  ].map(outcomeOf);

  await stage.sleep(afterMs);
  stop.abort();
  const closingAt = stage.now();
  await actor.client.close();
  const tookMs = stage.now() - closingAt;
  run.check('C12', tookMs <= CLOSE_MS + 1, () => `close() took ${tookMs} ms`);
  const expected = isLeading ? 'leader,taken' : 'taken';
  const found = await run.admin
    .namespace(prefix)
    .get('', { prefix: true })
    .catch(() => null);
  const left = `${found?.kvs.map(({ key }) => `${key}`.split('/')[0])}`;
  const isExcused = !stage.isCalmSince(began) || stage.hasIsolatedSince(began);
  run.check('C12', left === expected || isExcused, () => `close() has left keys of ${left}, and not of ${expected}`);
  await Promise.all([...tasks, actor.sleep(1)]);
  run.check('M4', mapSays !== 'nothing', () => 'a live map has stopped at its signal without an event');
}
