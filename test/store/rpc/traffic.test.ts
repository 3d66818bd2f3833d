import { expect, test } from 'vitest';
import { KV } from '../../../src/base/wire/index.js';
import { prefixOf } from '../../../src/store/rpc/interceptors/top/prefix.js';
import { addReports } from '../../../src/store/rpc/interceptors/top/report.js';
import { ROWS_MAX } from '../../../src/store/rpc/interceptors/top/tally.js';
import { Traffic } from '../../../src/store/rpc/interceptors/top/traffic.js';

const ALL = { sort: '', limit: 1_000_000 };
const identity = { user: '' };

function setUp() {
  const clock = { at: 0, now: () => clock.at };
  const traffic = new Traffic(clock, () => 1);
  const call = (key: string, remote = '10.0.0.1:1'): void =>
    traffic.count(traffic.sourceOf(KV.Put, { identity, remote }), key, { calls: 1 });
  return { traffic, clock, call, report: () => traffic.report(ALL, []) };
}

test.each([
  ['/registry/pods/shop/web-1', '/registry/pods/'],
  ['/jobs/17', '/jobs/'],
  ['jobs/17/state', 'jobs/17/'],
  ['job-17', 'job-'],
  ['/counter', '/counter'],
  [`${'k'.repeat(500)}/a`, 'k'.repeat(128)],
])('the key %s is counted under its prefix', (key, prefix) => {
  expect(prefixOf(key)).toBe(prefix);
});

test('calls are counted for a minute, and by the second for the chart', () => {
  const { clock, call, report } = setUp();
  call('/old/a');
  clock.at = 30_500;
  for (const port of [1, 2]) call('/new/a', `[::1]:${port}`);
  clock.at = 60_000;
  expect(report()).toMatchObject({
    seconds: 60,
    total: { calls: 3 },
    callsPerSecond: { 0: 1, 29: 0, 30: 2, length: 60 },
  });
  clock.at = 70_000;
  expect(report()).toMatchObject({
    seconds: 60,
    prefixes: { rows: [{ name: '/new/', calls: 2, estimated: false }], partial: false },
    clients: { rows: [{ name: '[::1]', calls: 2 }] },
    connections: { rows: [{ name: '[::1]:1' }, { name: '[::1]:2' }] },
  });
});

test('the responses of a stream count for their own key and minute, although the stream adds them up first', () => {
  const { traffic, clock } = setUp();
  const source = traffic.sourceOf(KV.Put, { identity, remote: '10.0.0.1:1' });
  const run = { period: 0, source, key: undefined, bytes: 0, keysRead: 0, nanos: 0 };
  const send = (key: string, bytes: number): void => {
    traffic.continueRun(run, source, key);
    run.bytes += bytes;
    run.nanos += bytes;
  };
  const sent = () => traffic.report(ALL, [{ source, run, watches: () => [] }]).prefixes?.rows;
  send('/a/', 1000);
  clock.at = 80_000;
  for (const bytes of [10, 20]) send('/a/', bytes);
  send('/b/', 5);
  const rows = [
    { name: '/a/', bytesOut: 30 },
    { name: '/b/', bytesOut: 5 },
  ];
  expect([sent(), sent()]).toMatchObject([rows, rows]);
});

test('memory is fixed, a heavy name is found among many, and only figures that are marked are too low', () => {
  const { clock, call, report } = setUp();
  const truth = new Map<string, number>();
  const count = (name: string): void => {
    clock.at += 0.1;
    truth.set(`/${name}/`, (truth.get(`/${name}/`) ?? 0) + 1);
    call(`/${name}/key`, `${name}:1`);
  };
  for (let i = 0; i < 60_000; i++) {
    if (i % 200 === 0) count('early');
    count(`p${i % 20_000}`);
    if (i > 30_000 && i % 50 === 0) count('late');
  }
  const { prefixes, clients, connections } = report();
  for (const table of [prefixes, clients, connections]) expect(table?.rows.length).toBeLessThanOrEqual(ROWS_MAX);
  expect(prefixes?.rows.slice(0, 2)).toMatchObject([
    { name: '/late/', estimated: true },
    { name: '/early/', estimated: false, calls: 300 },
  ]);
  for (const { name, calls, estimated } of prefixes?.rows ?? []) {
    if (estimated) expect(calls).toBeLessThanOrEqual(truth.get(name) as number);
    else expect(calls).toBe(truth.get(name));
  }
});

test('a row is an estimate if a member that left rows out does not have it', () => {
  const [one, other] = [setUp(), setUp()];
  for (const key of ['/both/a', '/both/b', '/rare/a']) one.call(key);
  for (const key of ['/both/a', '/rare/a', '/rare/b']) other.call(key);
  const cut = addReports([one.report()], { sort: 'calls', limit: 1 });
  expect(addReports([cut, other.report()], ALL).prefixes?.rows).toMatchObject([
    { name: '/both/', calls: 3, estimated: false },
    { name: '/rare/', calls: 2, estimated: true },
  ]);
});

test('calls that come in a batch are less load than as many that come one by one', () => {
  const { clock, call, report } = setUp();
  for (let i = 0; i < 100; i++) call('/batch/a');
  for (clock.at = 1; clock.at <= 100; clock.at++) call('/alone/a');
  expect(report().prefixes?.rows).toMatchObject([
    { name: '/alone/', load: 100 },
    { name: '/batch/', load: 16 },
  ]);
});

test('a flood of small calls is sampled and marked, and errors and large calls in it are all counted', () => {
  const { traffic, report } = setUp();
  const put = (remote: string, bytes: number, isError = false): void =>
    traffic.unary(
      KV.Put,
      { identity, remote, request: Buffer.alloc(bytes), decoded: null, meter: undefined, isRecoded: false },
      isError,
      0,
      0,
    );
  for (let i = 0; i < 1000; i++) put('even:1', 10);
  expect(report().clients?.rows).toMatchObject([{ calls: 1000, estimated: false }]);
  for (let i = 0; i < 40_000; i++) put(i % 2 === 0 ? 'even:1' : 'odd:1', 10);
  for (let i = 0; i < 3; i++) put('large:1', 100_000);
  put('failing:1', 10, true);
  const { total, clients } = report();
  const [even, odd, large, failing] = clients?.rows ?? [];
  expect([even?.calls, odd?.calls].map((calls = 0) => Math.abs(calls - 20_500) < 2000)).toEqual([true, true]);
  expect(even).toMatchObject({ estimated: true, bytesIn: 10 * (even?.calls ?? 0) });
  expect([total?.estimated, large?.calls, failing?.errors]).toEqual([true, 3, 1]);
});
