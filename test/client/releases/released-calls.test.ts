/**
 * A call that worked with an earlier release gives the same result today. Where releases disagree, the newest one on which
 * the call worked counts.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { inspect } from 'node:util';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findProgram, RELEASES, REPO_ROOT } from '../../support/programs/binaries.js';
import { Cluster } from '../../support/servers/cluster.js';
import { TESTS_ALL } from '../../support/vitest/slow.js';
import { needs } from '../../support/vitest/tiers.js';

const NEWEST_FIRST = RELEASES.toReversed();

interface Probe {
  readonly call: string;
  readonly options: Record<string, unknown>;
}

type Outcome = { readonly result: string; readonly error?: undefined } | { readonly error: string };

/** The values that each option gets, by the option's name. */
type Options = Record<string, readonly unknown[]>;

const ODD = ['', 0, -1, Number.NaN, null, undefined];
const TIME = [...ODD, '60000', '60s'];
const SIZE = [...ODD, '4194304'];
const COUNT = [...ODD, '2'];
const TTL = [...ODD, '60'];
/** Releases before 0.4.0 took the text 'false' for true, which was a wrong result. */
const SWITCH = [...ODD, 'true', '1', 1];
/** A switch that can destroy data must be a clear yes or no. */
const CLEAR_SWITCH = SWITCH.filter((value) => value !== -1);

const CALL: Options = { timeoutMs: TIME, signal: ODD, requireLeader: SWITCH };
const READ: Options = { prefix: SWITCH, limit: COUNT, serializable: SWITCH, keysOnly: SWITCH, countOnly: SWITCH };

const CLIENT_CALLS: Record<string, Options> = {
  KeelClient: {
    otherEndpoint: ODD.filter((value) => value !== -1),
    dialTimeoutMs: TIME,
    requestTimeoutMs: TIME,
    keepaliveTimeMs: TIME,
    keepaliveTimeoutMs: TIME,
    watchProgressIntervalMs: TIME,
    maxRequestBytes: SIZE,
    maxReceiveBytes: SIZE,
    balance: [...ODD, 'random'],
    token: [null, undefined],
    auth: ODD,
  },
  tls: { insecureSkipVerify: SWITCH, servername: ODD, serverName: ['a'] },
  get: { ...CALL, ...READ, revision: ODD, sortOrder: ODD, minModRevision: COUNT },
  put: { ...CALL, lease: ODD, prevKv: SWITCH, ignoreLease: SWITCH },
  delete: { ...CALL, prefix: CLEAR_SWITCH, prevKv: SWITCH },
  txn: { ...CALL, idempotent: SWITCH },
  'Op.get': READ,
  Compare: { prefix: SWITCH },
  watch: { prefix: SWITCH, prevKv: SWITCH, startRevision: [0, null, undefined], requireLeader: SWITCH, signal: ODD },
  'lease.grant': { ...CALL, id: ODD },
  'lease.keepAlive': { ttl: TTL, signal: ODD },
  memberList: { ...CALL, linearizable: SWITCH },
  status: { endpoint: [null, undefined] },
  snapshot: { endpoint: [null, undefined] },
  'Session.open': { ttl: TTL, lease: [null, undefined] },
  withLock: { ttl: TTL, signal: ODD },
  register: { ttl: TTL },
  scan: { ...CALL, pageSize: COUNT, keysOnly: SWITCH, revision: ODD },
  'text.get': { ...CALL, serializable: SWITCH },
  update: CALL,
  stm: { ...CALL, isolation: ODD },
};

/** Returns an object for each value of each option. */
const eachAlone = (options: Options) =>
  Object.entries(options).flatMap(([name, values]) => values.map((value) => ({ [name]: value })));

const STARTS: Record<string, Options> = {
  startMember: {
    config: eachAlone({
      quotaBackendBytes: SIZE,
      snapshotCount: COUNT,
      maxTxnOps: COUNT,
      autoCompactionRetention: ODD,
      autoCompactionMode: ['', null, undefined],
      preVote: CLEAR_SWITCH,
    }),
    maxConcurrentStreams: COUNT,
    grpcKeepaliveIntervalMs: TIME.filter((value) => value !== '60s'),
    gateway: CLEAR_SWITCH,
  },
};

/** Draws calls with one or two options. `npm run test:all` also makes each call with each single value. */
function draw(calls: Record<string, Options>, count: number): Probe[] {
  const singles = Object.entries(calls).flatMap(([call, options]) =>
    eachAlone(options).map((one): Probe => ({ call, options: one })),
  );
  const probe = fc
    .constantFrom(...singles)
    .chain(({ call, options }) =>
      fc
        .option(fc.constantFrom(...eachAlone(calls[call]!)), { freq: 2 })
        .map((more): Probe => ({ call, options: { ...more, ...options } })),
    );
  return [...(TESTS_ALL ? singles : []), ...fc.sample(probe, { numRuns: count, unbiased: true })];
}

describe('programs of earlier releases', { ...needs(...NEWEST_FIRST), timeout: 900_000 }, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    // With this election timeout, the lease of a `ttl` of 0 outlasts a stall of the machine.
    cluster = await Cluster.start({ kind: 'keel', size: 1, electionMs: 10_000 });
  });
  afterAll(() => cluster?.dispose());

  async function run(root: string, probes: readonly Probe[]): Promise<Outcome[]> {
    if (probes.length === 0) return [];
    const child = fork(join(import.meta.dirname, 'probe.mjs'), {
      serialization: 'advanced',
      execArgv: [],
      stdio: 'ignore',
    });
    // A call that hangs with an earlier release only drops out of the comparison.
    const limitMs = root === REPO_ROOT ? 60_000 : 3000;
    child.send({ root, endpoint: cluster.endpoints[0], probes, limitMs });
    const [outcomes] = await Promise.race([once(child, 'message'), once(child, 'disconnect')]);
    if (outcomes === undefined) throw new Error(`the process with the library in ${root} has ended without an answer`);
    return outcomes;
  }

  /** Returns the result of each call with the newest release on which it works, if there is one. */
  async function releasedResults(drawn: readonly Probe[]): Promise<Map<Probe, { release: string; result: string }>> {
    const results = new Map<Probe, { release: string; result: string }>();
    for (const release of NEWEST_FIRST) {
      const open = drawn.filter((probe) => !results.has(probe));
      const outcomes = await run(dirname(dirname(findProgram(release)!)), open);
      for (const [i, outcome] of outcomes.entries()) {
        if (outcome.error === undefined) results.set(open[i]!, { release, result: outcome.result });
      }
    }
    return results;
  }

  async function expectSameResults(drawn: readonly Probe[]): Promise<void> {
    const released = [...(await releasedResults(drawn))];
    const today = await run(
      REPO_ROOT,
      released.map(([probe]) => probe),
    );
    const breaks = released.flatMap(([{ call, options }, { release, result }], i) => {
      const outcome = today[i]!;
      const seen = outcome.error ?? outcome.result;
      const called = `${call}(${inspect(options, { breakLength: Infinity })})`;
      return seen === result ? [] : [`${called} gave ${result} with ${release}, and now ${seen}`];
    });
    expect(breaks, `with the seed ${fc.readConfigureGlobal().seed}`).toEqual([]);
    expect(released.length).toBeGreaterThan(drawn.length / 2);
  }

  test('calls of keel/client with odd options give the results that they gave then (C6)', async () => {
    await expectSameResults(draw(CLIENT_CALLS, 200));
  });

  test('keel and keel/testing start members with the odd options that they took then', async () => {
    const ofTests = { call: 'startTestCluster', options: { size: 1, flags: undefined } };
    await expectSameResults([ofTests, ...draw(STARTS, 5)]);
  });
});
