/** Programs with locks and elections. The numbers are those of the promises in docs/reference/client-promises.md. */
import type { Rng } from '../../../src/base/util/rng.js';
import type { Compare, HeldLock, KeelError, Session } from '../../../src/client/index.js';
import type { Program, Run } from './run.js';
import type { Actor } from './stage.js';

const LOCK_ERRORS = ['ERR_SESSION_EXPIRED', 'ERR_LOCKED'];
/** How much later than `waitMs` a call may fail: it waits up to a second for its key to leave the queue. */
const LEAVE_MS = 1100;

interface Holder {
  readonly actor: Actor;
  readonly lock: HeldLock;
  readonly calledAt: number;
  readonly restores: number;
  isRunning: boolean;
  wasOvertaken: boolean;
}

/** Reads and writes in two steps, so that only the lock keeps increments from being lost. */
async function increment(
  run: Run,
  actor: Actor,
  guard: Compare,
  between: () => Promise<unknown>,
  key = 'app/counter',
): Promise<void> {
  const { restores, api } = run.stage;
  const old = Number((await actor.client.text().get(key)) ?? 0);
  await between();
  const put = api.Op.put(key, String(old + 1), { prevKv: true });
  const [result] = (await actor.client.txn({ compare: [guard], success: [put] })).responses;
  if (result?.type !== 'put' || restores !== run.stage.restores) return;
  const replaced = Number(result.prevKv?.value ?? 0);
  run.check('L7', replaced === old, () => `a holder read ${old}, and replaced ${replaced}`);
}

function queueEmpties(run: Run, name: string): Promise<void> {
  return run.eventually('L1', async () => {
    const { count } = await run.admin.get(`${name}/`, { prefix: true, countOnly: true });
    return count === 0 || `${count} keys are left in the queue of ${name}`;
  });
}

/** A counter under withLock, with short, long and blocking work, and with each kind of limit for the wait. */
export const lock: Program = async (run) => {
  const { stage } = run;
  let last: Holder | null = null;

  const begin = (holder: Holder) => {
    // A call from before a restore may have got its lock from either store.
    if (holder.restores !== stage.restores) return;
    const before = last?.restores === holder.restores ? last : null;
    last = holder;
    if (before === null) return;
    const [old, token] = [before.lock.token, holder.lock.token];
    run.check('L8', token > old, () => `token ${token} began after token ${old}`);
    if (!before.isRunning) return;
    before.wasOvertaken = true;
    const cannotKnow = !stage.isSimulated || before.actor.stalledSince(before.calledAt);
    run.check('L5', before.lock.signal.aborted || cannotKnow, () => `token ${token} began, and ${old} was not told`);
  };

  const work = async (actor: Actor, held: HeldLock, rng: Rng) => {
    const { signal } = held;
    await increment(run, actor, held.guard(), async () => {
      for (let i = rng.pick([0, 0, 1, 6]); i > 0; i--) {
        await actor.sleep(200);
        await actor.client.get('app/jobs', { signal });
      }
    });
    await actor.maybeBlock();
  };

  run.repeat('withLock', LOCK_ERRORS, async (actor, rng) => {
    const waitMs = rng.pick([0, 700, 5000, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY]);
    const [calledAt, restores] = [stage.now(), stage.restores];
    let holder = null as Holder | null;
    let wasTold = false;
    const underLock = async (held: HeldLock) => {
      const mine = { actor, lock: held, calledAt, restores, isRunning: true, wasOvertaken: false };
      holder = mine;
      begin(mine);
      await work(actor, held, rng).finally(() => {
        mine.isRunning = false;
        wasTold = held.signal.aborted;
      });
    };
    const err: KeelError | null = await actor.client
      .withLock('app/lock', underLock, { ttl: run.stage.ttl, waitMs })
      .then(
        () => null,
        (err) => err,
      );
    const outcome = err === null ? 'resolved' : `rejected with ${err.code}`;
    const isLost = err?.code === 'ERR_SESSION_EXPIRED';
    if (holder === null) {
      const tookMs = stage.now() - calledAt;
      const isOnTime =
        tookMs <= waitMs + LEAVE_MS || waitMs === 0 || !stage.isSimulated || actor.stalledSince(calledAt);
      run.check('L3', isOnTime, () => `a wait of at most ${waitMs} ms ${outcome} after ${tookMs} ms`);
    } else {
      const { aborted, reason } = holder.lock.signal;
      run.check(
        'L3',
        !aborted || reason?.code === 'ERR_SESSION_EXPIRED',
        () => `the work was ended by ${String(reason)}`,
      );
      run.check('L6', isLost || !(holder.wasOvertaken || wasTold), () => `a lock was lost, and withLock ${outcome}`);
      run.check('L5', aborted === isLost, () => `withLock ${outcome}, and lock.signal.aborted is ${aborted}`);
    }
    if (isLost) run.check('E1', /lock-programs/.test(`${err.stack}`), () => `the stack lacks the caller: ${err.stack}`);
    if (err !== null) throw err;
  });
  return () => queueEmpties(run, 'app/lock');
};

/** The same counter under a Mutex, for two tasks of each session. */
export const mutex: Program = async (run) => {
  const { Mutex, Session } = run.stage.api;
  const sessions = new Map<Actor, Session>();
  const task = async (actor: Actor, rng: Rng) => {
    if (!sessions.get(actor)?.alive) {
      const opened = await Session.open(actor.client, { ttl: 3 * run.stage.ttl });
      // The process's other task may have opened one meanwhile.
      if (sessions.get(actor)?.alive) opened.orphan();
      else sessions.set(actor, opened);
    }
    const mutex = new Mutex(sessions.get(actor) as Session, 'app/lock');
    await mutex.lock();
    await increment(run, actor, mutex.guard(), () => actor.sleep(rng.pick([0, 300]))).finally(() => mutex.unlock());
  };
  const working: Actor[] = [];
  for (const _ of [1, 2]) {
    run.repeat('Mutex', LOCK_ERRORS, (actor, rng) => {
      working.push(actor);
      return task(actor, rng).finally(() => working.splice(working.indexOf(actor), 1));
    });
  }
  // A restore may bring back a lock that a session had released, so a process that has finished closes its session.
  const closeFinished = async () => {
    for (let left = [...run.actors]; left.length > 0; await run.stage.sleep(1000)) {
      if (run.isLoaded) continue;
      const finished = left.filter((actor) => !working.includes(actor));
      if (run.stage.restores > 0) for (const actor of finished) void sessions.get(actor)?.close();
      left = left.filter((actor) => !finished.includes(actor));
    }
  };
  void closeFinished();
  return () => queueEmpties(run, 'app/lock');
};

/** Each Mutex has a name of its own, so no later task of the session adopts and releases a key that was left behind. */
export const single: Program = async (run) => {
  const { Mutex, Session } = run.stage.api;
  const sessions = new Map<Actor, Session>();
  let names = 0;
  run.repeat('Mutex that is used once', LOCK_ERRORS, async (actor) => {
    if (!sessions.get(actor)?.alive) sessions.set(actor, await Session.open(actor.client, { ttl: 3 * run.stage.ttl }));
    const mutex = new Mutex(sessions.get(actor) as Session, `app/single/${++names}`);
    await mutex.lock();
    await mutex.unlock();
  });
  return async () => {
    // A restore may bring back a lock that a session had released.
    if (run.stage.restores > 0) await Promise.all([...sessions.values()].map((session) => session.close()));
    await queueEmpties(run, 'app/single');
  };
};

/** Each process asks for a lock several times without waiting between the calls. Sometimes it only tries the lock. */
export const order: Program = async (run) => {
  const tryThrice = ({ client, name }: Actor) => {
    const lock = `app/inbox/${name}-tried`;
    const look = async () => {
      const { count } = await client.get(`${lock}/`, { prefix: true, countOnly: true });
      run.check(
        'L3',
        count <= 1,
        () => 'a caller that does not wait has joined the queue, where its key refuses others',
      );
    };
    return Promise.allSettled([0, 1, 2].map(() => client.withLock(lock, look, { ttl: run.stage.ttl, waitMs: 0 })));
  };
  run.repeat('calls in order', [], async (actor, rng) => {
    if (rng.chance(1, 4)) return void (await tryThrice(actor));
    const { client, name } = actor;
    const { restores } = run.stage;
    const ran: number[] = [];
    const call = (i: number) => client.withLock(`app/inbox/${name}`, () => ran.push(i), { ttl: run.stage.ttl });
    await Promise.allSettled([0, 1, 2].map(call));
    const isInOrder = `${ran}` === `${[...ran].sort()}` || restores !== run.stage.restores;
    run.check('L2', isInOrder, () => `the calls of ${name} ran in the order ${ran}`);
  });
  return () => queueEmpties(run, 'app/inbox');
};

/** The processes lead in turn, and each follows who leads. */
export const leader: Program = async (run) => {
  const seen = new Map<Actor, string | undefined>();
  for (const actor of run.actors) {
    const observe = async () => {
      const leaders = actor.client.observeLeader('app/leader');
      await leaders.next();
      return leaders;
    };
    const leaders = await run.insist(observe);
    const follow = async () => {
      for await (const leader of leaders) {
        seen.set(actor, leader?.value.toString());
        const isGos = leader === undefined || `${leader.key}` === `app/leader/${leader.lease.toString(16)}`;
        run.check('L10', isGos, () => `the leader has the key ${leader?.key}, which Go's client would not make`);
      }
    };
    follow().catch((err) => run.check('L9', false, () => `the observer in ${actor.name} ended with ${err}`));
  }
  run.repeat('withLeadership', LOCK_ERRORS, (actor, rng) =>
    actor.client.withLeadership('app/leader', actor.name, () => actor.sleep(rng.between(0, 2000)), {
      ttl: run.stage.ttl,
    }),
  );
  const allSee = (name: string | undefined) =>
    run.eventually('L9', () => {
      const views = run.actors.map((actor) => seen.get(actor));
      return views.every((view) => view === name) || `the leader is ${name}, and the observers see ${views}`;
    });
  return async () => {
    await queueEmpties(run, 'app/leader');
    await allSee(undefined);
    await run.insist(() => run.admin.withLeadership('app/leader', 'last', () => allSee('last'), { ttl: 60 }));
  };
};

/** Each process leads twice with one session, and changes its value while it leads. */
export const proclaim: Program = async (run) => {
  const { Election, Session } = run.stage.api;
  let values = 0;
  run.repeat('Election', [...LOCK_ERRORS, 'ERR_ELECTION_NOT_LEADER'], async (actor, rng) => {
    const { restores } = run.stage;
    const session = await Session.open(actor.client, { ttl: 3 * run.stage.ttl });
    const election = new Election(session, 'app/election');
    const publish = async (how: 'campaign' | 'proclaim') => {
      const value = `${++values}`;
      await election[how](value);
      const before = await election.leader();
      await actor.sleep(rng.pick([0, 400]));
      const after = await election.leader();
      const isSameTerm = after?.lease === session.lease && after.createRevision === before?.createRevision;
      const isRight = !isSameTerm || `${after.value}` === value || restores !== run.stage.restores;
      run.check('E5', isRight, () => `${actor.name} has published ${value}, and leads with ${after?.value}`);
    };
    try {
      for (const _ of [1, 2]) {
        await publish('campaign');
        await publish('proclaim');
        await election.resign();
      }
    } finally {
      await session.close();
    }
  });
  return () => queueEmpties(run, 'app/election');
};

/** The processes lock one to three names in any order, and each name protects a counter. */
export const names: Program = async (run) => {
  const { stage } = run;
  const lists = ['ab', 'ba', 'bc', 'ca', 'cba', 'b'].map((list) => [...list].map((name) => `app/names/${name}`));

  /** Deletes the holder's key of one name, as an operator might. */
  const writeAfterLoss = async ({ client }: Actor, held: HeldLock, name: string) => {
    const { restores } = stage;
    const { kvs } = await client.get(`${name}/`, { prefix: true, maxCreateRevision: held.token });
    for (const { key } of kvs) await client.delete(key);
    const { succeeded } = await client.txn({ compare: [held.guard()], success: [stage.api.Op.put('app/late', '')] });
    run.check('L14', !succeeded || restores !== stage.restores, () => `a guard held after the lock ${name} was lost`);
  };

  run.repeat('withLock of a list', LOCK_ERRORS, async (actor, rng) => {
    const list = rng.pick(lists);
    const name = rng.pick(list);
    const work = (held: HeldLock) =>
      rng.chance(1, 8)
        ? writeAfterLoss(actor, held, name)
        : increment(run, actor, held.guard(), () => actor.sleep(rng.pick([0, 800])), `app/counters/${name}`);
    const waitMs = rng.pick([0, 700, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY]);
    await actor.client.withLock(list, work, { ttl: stage.ttl, waitMs });
  });
  return () => queueEmpties(run, 'app/names');
};

/** Two tasks of each process share two slots. */
export const semaphore: Program = async (run) => {
  const { stage } = run;
  const count = 2;
  const running = new Set<Pick<Holder, 'actor' | 'lock' | 'calledAt' | 'restores'>>();
  const oldest = stage.api.Op.get('app/slots/', {
    prefix: true,
    sortTarget: 'create',
    sortOrder: 'ascend',
    limit: count,
  });

  const checkCount = () => {
    const untold = [...running].filter(
      ({ actor, lock, calledAt, restores }) =>
        !lock.signal.aborted && restores === stage.restores && !actor.stalledSince(calledAt),
    );
    run.check(
      'N1',
      untold.length <= count || !stage.isSimulated,
      () =>
        `${untold.length} functions hold ${count} slots: ${untold.map(({ actor, lock }) => `${actor.name} since revision ${lock.token}`).join(', ')}`,
    );
  };
  const checkGuard = async ({ client }: Actor, lock: HeldLock) => {
    const [found] = (await client.txn({ compare: [lock.guard()], success: [oldest] })).responses;
    if (found?.type !== 'range') return;
    const tokens = found.kvs.map(({ createRevision }) => createRevision);
    run.check('N2', tokens.includes(lock.token), () => `the guard of ${lock.token} held behind ${tokens}`);
  };
  const task = async (actor: Actor, rng: Rng) => {
    const call = { actor, calledAt: stage.now(), restores: stage.restores };
    const work = async (lock: HeldLock) => {
      const holder = { ...call, lock };
      running.add(holder);
      checkCount();
      await actor.sleep(rng.pick([100, 1500]));
      await checkGuard(actor, lock).finally(() => running.delete(holder));
    };
    const waitMs = rng.pick([0, 700, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY]);
    await actor.client.withSemaphore('app/slots', count, work, { ttl: stage.ttl, waitMs });
  };
  for (const _ of [1, 2]) run.repeat('withSemaphore', LOCK_ERRORS, task);
  return () => queueEmpties(run, 'app/slots');
};

/** The processes lock two names in opposite orders. After a deadlock their tasks would not end. */
export const crossed: Program = async (run) => {
  const list = ['app/crossed/a', 'app/crossed/b'];
  run.repeat('withLock in any order', LOCK_ERRORS, (actor, rng) =>
    actor.client.withLock(rng.pick([list, list.toReversed()]), () => actor.sleep(1000), { ttl: run.stage.ttl }),
  );
  return () => queueEmpties(run, 'app/crossed');
};
