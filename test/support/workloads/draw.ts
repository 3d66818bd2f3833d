/** Draws workloads with fast-check. */
import fc from 'fast-check';
import type { Json } from '../clients/etcd-proto.js';
import type { Vocabulary } from '../differential/requests.js';
import { message, once, requestsOf, watchCreationsOf, yes } from '../differential/requests.js';
import { affordable } from './effort.js';
import { revisionsOf } from './fill.js';
import type { Action, Step, Store, Workload } from './workload.js';
import { COMPACT, operationsOf, races, WATCH, widthOf, writes } from './workload.js';

type Call = Pick<Action, 'rpc' | 'request'>;

/** Draws one of some values, each with its weight. */
function weighted<T>(...choices: [weight: number, arbitrary: fc.Arbitrary<T>][]): fc.Arbitrary<T> {
  return fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
}

const onceIn = (n: number): fc.Arbitrary<boolean> => fc.nat(n - 1).map((drawn) => drawn === 0);

/** Large stores take most of the time, so they are rare. Three members need three times the CPU, and get no large store. */
const anySize = weighted<{ keys: number; megabytes: number; members: number }>(
  [8, fc.record({ keys: fc.constantFrom(300, 3000, 20_000), megabytes: fc.constant(10), members: fc.constant(1) })],
  [2, fc.record({ keys: fc.constantFrom(300, 3000, 20_000), megabytes: fc.constant(10), members: fc.constant(3) })],
  [6, fc.record({ keys: fc.constantFrom(2000, 20_000, 50_000), megabytes: fc.constant(50), members: fc.constant(1) })],
  [2, fc.record({ keys: fc.constantFrom(220_000, 300_000), megabytes: fc.constant(0), members: fc.constant(1) })],
  [
    1,
    fc.record({ keys: fc.constantFrom(3000, 100_000), megabytes: fc.constantFrom(150, 300), members: fc.constant(1) }),
  ],
);

const anyStart = fc
  .record({
    size: anySize,
    keyBytes: fc.constantFrom(10, 10, 10, 40, 80),
    hasSmallValues: onceIn(4),
    hasHugeValues: onceIn(12),
    leases: fc.constantFrom(1, 3, 100, 1000),
    leasedShare: fc.constantFrom(0, 0.01, 0.01, 0.3, 1),
    revisions: fc.constantFrom(0, 30, 300),
    changes: fc.constantFrom(1, 20),
    budgetMiB: fc.constantFrom(0, 0, 128, 128, 128, 256, 512),
  })
  .map(({ size, keyBytes, hasSmallValues, hasHugeValues, leasedShare, budgetMiB, ...drawn }) => {
    const bytes = size.megabytes * 1e6;
    const keys = hasHugeValues && bytes > 0 ? size.megabytes : size.keys;
    const valueBytes = hasSmallValues && size.megabytes < 100 ? 10 : Math.max(10, Math.floor(bytes / keys));
    const changes = Math.min(drawn.changes, Math.ceil(50_000 / valueBytes));
    const revisions = Math.min(drawn.revisions, Math.ceil(10e6 / (changes * valueBytes)));
    const leasedKeys = Math.floor(keys * leasedShare);
    const store: Store = { keys, keyBytes, valueBytes, leases: drawn.leases, leasedKeys, revisions, changes };
    return { members: size.members, budgetMiB: budgetFor(store, budgetMiB), store };
  });

/** Doubles a budget until the keys and leases fit into their room, by the figures of docs/store/operations.md. */
function budgetFor(store: Store, budgetMiB: number): number {
  const { keys, keyBytes, leases, leasedKeys } = store;
  const bytes = keys * (100 + keyBytes) + leases * 1000 + leasedKeys * (150 + keyBytes);
  const fits = bytes < ((budgetMiB - 56) / 2) * 2 ** 20;
  return budgetMiB === 0 || fits ? budgetMiB : budgetFor(store, 2 * budgetMiB);
}

function vocabularyOf(store: Store): Vocabulary {
  const { keys, valueBytes, leases } = store;
  const index = fc.nat(keys - 1);
  const key = index.map((at) => `#${at}`);
  const part = (width: number) =>
    fc.nat(Math.max(0, keys - width)).map((at): Json => ({ key: `#${at}`, range_end: `#${at + width}` }));
  const past = revisionsOf(store);
  const revision = weighted(
    [12, fc.constantFrom(0, 1, 3, past >> 3, past >> 1, past - 1).map((back) => `now-${back}`)],
    [1, fc.constantFrom('compact', 'compact+1')],
  );
  const lease = fc.integer({ min: 1, max: leases }).map(String);
  return {
    key,
    span: weighted<Json>(
      [2, message({ key })],
      [2, part(10)],
      [2, part(Math.ceil(keys / 150))],
      [2, part(Math.ceil(keys / 4))],
      [6, fc.constant({ key: 'k', range_end: 'l' })],
      [1, message({ key, range_end: fc.constant('\0') })],
      [1, fc.constant({ key: '\0', range_end: '\0' })],
    ),
    value: fc.constantFrom(0, 10, 300, 5000, 100_000, Math.min(valueBytes, 300_000)).map((bytes) => `*${bytes}`),
    lease,
    revision,
    filter: revision,
    limit: fc.constantFrom('1', '1', '10', '500', '10000'),
    operand: fc.oneof(fc.constantFrom('0', '1', '2'), revision, lease),
    hasMistakes: false,
  };
}

function callsOf(store: Store) {
  const vocabulary = vocabularyOf(store);
  const { span, lease, revision } = vocabulary;
  const { range, plainRange, put, deleteRange, txn } = requestsOf(vocabulary);
  const call = (rpc: string, request: fc.Arbitrary<Json>) => request.map((drawn): Call => ({ rpc, request: drawn }));

  /** A transaction that does the same to many keys. */
  const wideTxn = fc.nat(store.keys - 1).chain((first) => {
    const key = fc.constant(`#${first}`);
    const { op } = requestsOf({ ...vocabulary, key, span: message({ key }), value: fc.constantFrom('*10', '*5000') });
    const moved = (drawn: Json, by: number) =>
      JSON.parse(JSON.stringify(drawn).replaceAll(`"#${first}"`, `"#${first + by}"`)) as Json;
    return op.map((drawn) => ({ success: Array.from({ length: 60 }, (_, by) => moved(drawn, by)) }));
  });
  /** A put between two operations that cover its key. A delete may do that only if its range has no end. */
  const overlappingTxn = fc.nat(store.keys >> 1).chain((first) => {
    const open = fc.constant({ key: `#${first}`, range_end: '\0' });
    const covering = requestsOf({ ...vocabulary, key: fc.constant(`#${first + 1}`), span: open });
    const around = weighted(
      [2, message({ request_delete_range: covering.deleteRange })],
      [1, message({ request_range: covering.range })],
    );
    return message({ success: fc.tuple(around, message({ request_put: covering.put }), around) });
  });
  /** The first or last keys of some order. */
  const top = fc
    .tuple(range, message({ limit: vocabulary.limit, sort_order: fc.constantFrom(1, 2, 2) }))
    .map(([drawn, order]) => ({ ...drawn, ...order }));

  const watchId = fc.constantFrom('1', '2', '5');
  const start = fc.oneof(fc.constantFrom(undefined, undefined, 'now+1'), revision);
  const creation = watchCreationsOf({ span, start, filter: fc.nat(1), watchId });
  const newLease = fc.integer({ min: 2000, max: 1e9 }).map(String);
  return {
    watch: call(WATCH, message({ create_request: creation })),
    onWatchStreams: call(
      WATCH,
      fc.oneof(message({ cancel_request: message({ watch_id: watchId }) }), fc.constant({ progress_request: {} })),
    ),
    other: weighted(
      [6, call('KV/Range', range)],
      [6, call('KV/Range', top)],
      [8, call('KV/Range', plainRange)],
      [3, call('KV/RangeStream', plainRange)],
      [5, call('KV/Put', put)],
      [6, call('KV/DeleteRange', deleteRange)],
      [5, call('KV/Txn', txn)],
      [2, call('KV/Txn', wideTxn)],
      [2, call('KV/Txn', overlappingTxn)],
      [1, call(COMPACT, message({ revision, physical: once(2, yes) }))],
      [1, call('Lease/LeaseGrant', message({ ID: newLease, TTL: fc.constantFrom('10000', '100000') }))],
      [2, call('Lease/LeaseRevoke', message({ ID: lease }))],
      [1, call('Lease/LeaseKeepAlive', message({ ID: lease }))],
      [2, call('Lease/LeaseTimeToLive', message({ ID: lease, keys: once(2, yes) }))],
      [1, call('Lease/LeaseLeases', fc.constant({}))],
    ),
    compaction: call(COMPACT, message({ revision: fc.constant('now'), physical: once(2, yes) })),
  };
}

const anyClients = fc.record({
  clients: fc.constantFrom(1, 4, 20, 30, 300),
  calls: fc.constantFrom(1, 1, 10, 150),
  atOnce: fc.constantFrom(1, 1, 1, 150),
  moves: fc.boolean(),
  gzip: onceIn(3),
  isSlow: onceIn(7),
  windowBytes: fc.constantFrom(64 << 10, 1 << 20, 16 << 20, 16 << 20),
  breaksAfter: weighted([5, fc.constant(0)], [1, fc.constantFrom(100, 10_000, 1_000_000)]),
});

function stepsOf(store: Store): fc.Arbitrary<Step[]> {
  const calls = callsOf(store);
  const action = (call: fc.Arbitrary<Call>) => fc.tuple(call, anyClients).map(([what, who]) => ({ ...what, ...who }));
  const alone = (call: fc.Arbitrary<Call>) => action(call).map((drawn): Step => [drawn]);
  const others = fc
    .tuple(action(calls.other), once(4, action(calls.other)), once(4, action(calls.compaction)))
    .map((actions): Step => actions.filter((drawn) => drawn !== undefined));
  const step = weighted([14, others], [4, alone(calls.watch)], [1, alone(calls.onWatchStreams)]);
  // Most stores have watchers before anything else happens.
  const first = weighted([2, alone(calls.watch)], [1, others]);
  const rest = fc.array(step, { minLength: 4, maxLength: 8, size: 'max' });
  return fc.tuple(first, rest, onceIn(4)).map(([one, more, mayEmptyEarly]) => {
    const steps = [one, ...more];
    if (mayEmptyEarly) return steps;
    // Little is learned from an empty store, so the steps that may empty it usually come last.
    const empties = (drawn: Step): boolean => drawn.some((each) => deletesMost(each, store));
    return [...steps.filter((drawn) => !empties(drawn)), ...steps.filter(empties)];
  });
}

function deletesMost(action: Action, store: Store): boolean {
  const isWide = (deletion: Json): boolean => widthOf(deletion, store) > store.keys / 2;
  return operationsOf(action).some((op) => op.request_delete_range && isWide(op.request_delete_range as Json));
}

/** Only the last action may race, since no later answer could be compared. A write cannot be repeated after a lost connection. */
function comparable(steps: readonly Step[]): Step[] {
  const last = steps.at(-1)?.at(-1);
  const tame = (action: Action): Action => {
    if (!writes(action)) return action;
    if (action.rpc === COMPACT) return { ...action, breaksAfter: 0, clients: Math.min(action.clients, 4), calls: 1 };
    return { ...action, breaksAfter: 0, moves: action.moves && (action === last || !races(action)) };
  };
  return steps.map((step) => step.map(tame));
}

const anyWorkload: fc.Arbitrary<Workload> = fc.noBias(
  anyStart.chain((start) => stepsOf(start.store).map((steps) => affordable({ ...start, steps: comparable(steps) }))),
);

export function workloadOf(seed: number): Workload {
  // fast-check's first numbers are alike for neighbouring seeds.
  const [workload] = fc.sample(anyWorkload, { seed: Math.imul(seed, 0x9e3779b1), numRuns: 1 });
  return workload as Workload;
}
