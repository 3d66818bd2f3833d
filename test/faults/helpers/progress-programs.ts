/** Programs whose calls must not stop in silence. The numbers are those of the promises in docs/reference/client-promises.md. */
import type { KeelClient, TickRun } from '../../../src/client/index.js';
import type { Program } from './run.js';
import type { Api } from './stage.js';

/** Time after the last fault within which a call must have ended or warned. */
const SILENCE_MS_MAX = 60_000;
/** Endings of names, most of which are prefixes of each other. `/1` looks like a key of a queue. */
const ENDINGS = ['', '', '/1', '/1/b', '/', 'b'];
const CLAIM_ERRORS = ['ERR_COMPACTED', 'ERR_FUTURE_REV'];

interface Call {
  readonly api: Api;
  readonly client: KeelClient;
  readonly name: string;
  readonly options: { readonly ttl: number; readonly signal: AbortSignal };
  work(): unknown;
}

/** Each use of a name, after the kind of queue that it joins. */
const USES: [kind: string, use: (call: Call) => Promise<unknown>][] = [
  ['lock', ({ client, name, work, options }) => client.withLock(name, work, options)],
  ['lock', ({ client, name, work, options }) => client.withLock([name, `${name}-too`], work, options)],
  ['lock', ({ client, name, work, options }) => client.withLeadership(name, 'me', work, options)],
  ['lock', underMutex],
  ['semaphore', ({ client, name, work, options }) => client.withSemaphore(name, 1, work, options)],
  ['job', ({ client, name, work, options }) => client.once(name, 2, work, { ...options, rerunAfterCrash: true })],
  ['claim', ({ client, name, work, options }) => client.once(name, 1, work, options)],
  ['registration', ({ client, name, work, options }) => client.register(name, '', options).then(work)],
  ['key', ({ client, name, work }) => client.put(name, '').then(work)],
];

async function underMutex({ api, client, name, work, options: { ttl, signal } }: Call): Promise<void> {
  const session = await api.Session.open(client, { ttl });
  await new api.Mutex(session, name)
    .lock({ signal })
    .then(work)
    .finally(() => session.close());
}

/** One helper keeps its name until a second one, in any process, has ended or has warned of the key in its way. */
export const collide: Program = async (run) => {
  const { stage } = run;
  let rounds = 0;
  const refusals = ['ERR_COUNT_MISMATCH', 'ERR_INVALID_VALUE'];
  const expected = [...refusals, ...CLAIM_ERRORS, 'ERR_SESSION_EXPIRED', 'ERR_LEASE_NOT_FOUND'];

  run.repeat('colliding names', expected, async (actor, rng) => {
    const stem = `app/collide/${++rounds}-a`;
    const [firstName, name] = [stem + rng.pick(ENDINGS), stem + rng.pick(ENDINGS)];
    const [[firstKind, first], [kind, second]] = [rng.pick(USES), rng.pick(USES)];
    // This would be an ordinary wait for a holder.
    if (firstName === name && firstKind === kind) return;
    const stop = new AbortController();
    const common = { api: stage.api, options: { ttl: stage.ttl, signal: stop.signal } };
    const subject = `the ${kind} ${name}, beside the ${firstKind} ${firstName},`;
    const hasWarned = () => run.collisions.some((text) => text.includes(`"${name}" waits for the key "${firstName}`));

    const trySecond = async () => {
      let hasEnded = false;
      const call = second({ ...common, client: rng.pick(run.actors).client, name, work() {} });
      void run.attempt('the second name', actor, [...expected, 'ERR_CANCELED'], call).then(() => (hasEnded = true));
      for (let calmSince = stage.now(); !hasEnded && !hasWarned() && run.violation === null; await stage.sleep(500)) {
        if (run.isLoaded) calmSince = stage.now();
        run.check('L15', stage.now() - calmSince < SILENCE_MS_MAX, () => `${subject} has neither ended nor warned`);
      }
      run.check('J8', kind !== 'job' || name === firstName || !hasWarned(), () => `${subject} does not run`);
    };
    let tried: Promise<void> | undefined;
    const work = () => (tried ??= trySecond());
    await first({ ...common, client: actor.client, name: firstName, work }).finally(() => stop.abort());
  });
  return async () => {
    const needless = run.collisions.filter((text) => !text.includes('app/collide/'));
    run.check('L15', needless.length === 0, () => `a program without colliding names was warned: ${needless}`);
  };
};

/** Each process has a job of its own, so no other replica runs a tick that an outage has aborted. */
export const nightly: Program = async (run) => {
  let ticks = 0;
  run.repeat('once on one replica', [...CLAIM_ERRORS, 'ERR_SESSION_EXPIRED'], async ({ client, name, sleep }) => {
    let runs = 0;
    let isComplete = false;
    const work = async ({ signal }: TickRun) => {
      run.check('J7', !isComplete, () => `${name} repeated a run that had succeeded`);
      runs++;
      await sleep(5000);
      isComplete = !signal.aborted;
    };
    const call = client.once(`app/nightly/${name}`, ++ticks, work, { rerunAfterCrash: true, ttl: run.stage.ttl });
    await call.finally(() => {
      // A real etcd may end the call with an error of any code.
      const mayGiveUp = runs === 0 || runs === 5 || !run.stage.isSimulated;
      run.check('J7', isComplete || mayGiveUp, () => `${name} did not repeat an aborted run`);
    });
  });
  return async () => {};
};
