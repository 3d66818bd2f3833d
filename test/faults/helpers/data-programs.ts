/** Programs with values, live maps and registrations. The numbers are those of the promises in docs/reference/client-promises.md. */
import type { KeelError, LiveMap, StandardSchema } from '../../../src/client/index.js';
import type { Program, Run } from './run.js';
import type { Actor } from './stage.js';

/** The keepalive times of the client, and a little more. */
const NOTICE_MS = 11_000;
/** What a read at a revision may meet: a compaction, or a restore. */
const REVISION_ERRORS = ['ERR_COMPACTED', 'ERR_FUTURE_REV'];

const sumOf = (values: Iterable<number>) => [...values].reduce((a, b) => a + b, 0);
const sorted = (entries: Iterable<[string, unknown]>) => JSON.stringify([...entries].sort());

/** Opens a live map in each process. @returns the maps, and the check that they have caught up */
async function liveMaps(run: Run, prefix: string): Promise<[LiveMap<number>[], () => Promise<void>]> {
  const maps = new Map<Actor, LiveMap<number>>();
  for (const actor of run.actors) {
    const map = await run.insist(() => actor.client.namespace(prefix).json<number>().live());
    maps.set(actor, map);
    map.on('error', (err) => run.check('M2', false, () => `the map of ${actor.name} stopped with ${err}`));
    let told = true;
    for (const name of ['connected', 'disconnected'] as const) {
      map.on(name, () => {
        run.check('M4', told !== map.connected && map.connected === (name === 'connected'), () => `a stray ${name}`);
        told = map.connected;
      });
    }
  }
  run.repeat('look at connected', [], async (actor) => {
    const since = actor.cutOffSince();
    const mustKnow = run.stage.now() - since > NOTICE_MS && !actor.stalledSince(since);
    run.check('M4', !(mustKnow && maps.get(actor)?.connected), () => `the map of ${actor.name} claims to be connected`);
  });
  const haveCaughtUp = () =>
    run.eventually(run.stage.restores > 0 ? 'M3' : 'M2', async () => {
      const { kvs } = await run.admin.namespace(prefix).get('', { prefix: true });
      const stored = sorted(kvs.map(({ key, value }) => [`${key}`, Number(value)]));
      const wrong = [...maps.values()].find((map) => sorted(map) !== stored || !map.connected);
      return (
        wrong === undefined || `the store has ${stored}, and a map (connected: ${wrong.connected}) ${sorted(wrong)}`
      );
    });
  return [[...maps.values()], haveCaughtUp];
}

/** Transfers under STM, which live maps and scans must only ever see whole. */
export const bank: Program = async (run) => {
  const names = ['a', 'b', 'c'];
  const accounts = ({ client }: Actor) => client.namespace('app/bank/').json<number>();
  for (const name of names) await run.insist(() => run.admin.put(`app/bank/${name}`, '100'));
  const [maps, haveCaughtUp] = await liveMaps(run, 'app/bank/');
  for (const map of maps) {
    let revision = 0;
    map.on('change', () => {
      const isRight = sumOf(map.values()) === 300 && (map.revision >= revision || run.stage.restores > 0);
      run.check('M1', isRight, () => `a map shows ${sorted(map)} at ${map.revision}, after ${revision}`);
      revision = map.revision;
    });
  }
  run.repeat('stm', REVISION_ERRORS, (actor, rng) => {
    const [from, to] = rng.shuffle([...names]) as [string, string];
    const isolation = rng.pick(['serializable-snapshot', 'serializable', 'repeatable-reads'] as const);
    return accounts(actor).stm(
      async (tx) => {
        const [has = 0, gets = 0] = await Promise.all([tx.get(from), tx.get(to)]);
        // An empty account is deleted.
        const amount = rng.chance(1, 5) ? has : Math.min(has, 7);
        if (amount === has) tx.delete(from);
        else tx.put(from, has - amount);
        tx.put(to, gets + amount);
      },
      { isolation },
    );
  });
  run.repeat('scan', REVISION_ERRORS, async (actor) => {
    const { restores } = run.stage;
    const balances: number[] = [];
    for await (const [, balance] of accounts(actor).entries('', { pageSize: 1 })) {
      balances.push(balance);
      await actor.sleep(100);
    }
    run.check('S1', sumOf(balances) === 300 || restores !== run.stage.restores, () => `a scan saw ${balances}`);
  });
  return async () => {
    await haveCaughtUp();
    run.check('T1', sumOf(maps[0]!.values()) === 300, () => `the accounts are ${sorted(maps[0]!)}`);
  };
};

/** Settings that are seldom written twice, so that a change which a live map misses stays missing. */
export const settings: Program = async (run) => {
  const [, haveCaughtUp] = await liveMaps(run, 'app/settings/');
  let written = 0;
  run.repeat('setting', [], async ({ client }, rng) => {
    const key = `app/settings/${rng.below(60)}`;
    await (rng.chance(1, 4) ? client.delete(key) : client.put(key, String(written++)));
  });
  return haveCaughtUp;
};

/** A counter in a value of which the program knows only one field, and a value that it must not touch. */
export const update: Program = async (run) => {
  const rest = '"town":"Oslo","rate":0.12345678901234567891';
  const large = '{"count":0,"id":170141183460469231731687303715884105727}';
  let readings = 0;
  // The schema also computes a value, as one does that notes the time.
  const onlyCount: StandardSchema<{ count: number }, { count: number; reading: number }> = {
    '~standard': {
      validate: (value) => ({ value: { count: (value as { count: number }).count, reading: readings++ } }),
    },
  };
  await run.insist(() => run.admin.put('app/visits', `{"count":0,${rest}}`));
  await run.insist(() => run.admin.put('app/large', large));
  let [certain, uncertain] = [0, 0];
  run.repeat('update', [], async ({ client }) => {
    try {
      await client.json(onlyCount).update('app/visits', (old) => ({ count: old!.count + 1 }));
      certain++;
    } catch (err) {
      if ((err as KeelError).mayHaveHappened) uncertain++;
      throw err;
    }
  });
  run.repeat('read of a large integer', ['ERR_INVALID_VALUE'], async ({ client }) => {
    const value = await client.json().get('app/large');
    run.check('V3', false, () => `${large} was read as ${JSON.stringify(value)}`);
  });
  return async () => {
    const text = `${await run.insist(() => run.admin.text().get('app/visits'))}`;
    const { count } = JSON.parse(text);
    const tally = () => `the count is ${count} after ${certain} updates and ${uncertain} that may have happened`;
    run.check('T3', text.endsWith(`,${rest}}`), () => `the updates have left ${text}`);
    run.check('T1', count >= certain || run.stage.restores > 0, tally);
    run.check('T2', count <= certain + uncertain, tally);
  };
};

/** Each process registers a key, which the others delete from time to time. */
export const register: Program = async (run) => {
  const registrations = await Promise.all(
    run.actors.map(({ client, name }) =>
      run.insist(() => client.register(`app/up/${name}`, '0', { ttl: run.stage.ttl })),
    ),
  );
  const lost = new Set<unknown>();
  /** The value that each process has given its registration last. */
  const values = new Map(run.actors.map(({ name }) => [name, 0]));
  for (const registration of registrations) {
    registration.on('error', (err) => run.check('R2', false, () => `a registration ended with ${err}`));
    registration.on('restored', () => run.check('R2', lost.delete(registration), () => 'restored came without lost'));
    registration.on('lost', () => {
      run.check('R2', !lost.has(registration), () => 'lost came twice');
      lost.add(registration);
    });
  }
  run.repeat('deletion or update', [], async (actor, rng) => {
    const choice = rng.below(10);
    if (choice === 0) await actor.client.delete(`app/up/${rng.pick(run.actors).name}`);
    else if (choice === 1) {
      const value = (values.get(actor.name) as number) + 1;
      values.set(actor.name, value);
      await registrations[run.actors.indexOf(actor)]?.update(`${value}`);
    }
  });
  const keysAre = (promise: string, registered: readonly string[]) =>
    run.eventually(promise, async () => {
      const { kvs } = await run.admin.namespace('app/up/').get('', { prefix: true });
      const keys = `${kvs.map(({ key, value }) => `${key}=${value}`)}`;
      const names = `${registered.map((name) => `${name}=${values.get(name)}`)}`;
      return (
        (keys === names && lost.size === 0) || `the keys are ${keys}, not ${names}, and ${lost.size} count as lost`
      );
    });
  return async () => {
    await keysAre('R2', ['c1', 'c2', 'c3']);
    const { client } = run.actor('dying');
    await run.insist(() => client.register('app/up/dying', '', { ttl: run.stage.ttl }));
    // Without its core a client can revoke nothing, like a process that dies.
    client.caller.core.close();
    await Promise.all([client.close(), registrations[0]?.close()]);
    await keysAre('R1', ['c2', 'c3']);
  };
};

/** Reads without a timeout, which no outage may fail. */
export const patient: Program = async (run) => {
  run.repeat('read without a timeout', [], ({ client }) =>
    client.get('app/jobs', { timeoutMs: 0 }).catch((err) => {
      run.check('C4', !run.stage.isSimulated, () => `a read without a timeout gave up: ${err}`);
    }),
  );
  return async () => {};
};

/** A live map of a user whose permission is revoked after the faults. */
export const revoked: Program = async (run) => {
  if (!run.hasUser || !run.stage.isSimulated) return async () => {};
  const { auth } = run.admin;
  const actor = run.actors[0] as Actor;
  await run.insist(() => auth.roleGrantPermission('app', 'read', 'lent/', { prefix: true }));
  const map = await run.insist(() => actor.client.text().live('lent/'));
  let error: KeelError | undefined;
  map.on('error', (err) => (error = err));
  return async () => {
    await run.eventually('M2', () => map.connected || `the map is not connected (${error})`);
    await auth.roleRevokePermission('app', 'lent/', { prefix: true });
    await run.stage.sleep(1000);
    actor.reconnect();
    await run.eventually('M6', () => error?.code === 'ERR_PERMISSION_DENIED' || `the map has emitted ${error}`);
  };
};
