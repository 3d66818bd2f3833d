// @module-tag extended
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { Rpc } from '../../../src/base/wire/index.js';
import {
  Election,
  Keel,
  KV,
  Lease,
  Lock,
  RPCS,
  shortNameOf,
  Watch,
  WatchCreateRequest,
  WatchKind,
} from '../../../src/base/wire/index.js';
import { KeelClient } from '../../../src/client/index.js';
import type { JsonGateway } from '../../../src/store/gateway/index.js';
import { Site } from '../../../src/store/gateway/index.js';
import { MvccStore } from '../../../src/store/mvcc/store.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { compared, del, deleteOp, put, range, rangeOp, txn, txnOp } from '../auth/support/story.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

type Line = Record<string, any>;

const dir = mkdtempSync(join(tmpdir(), 'keel-audit-'));
const path = join(dir, 'audit.log');
let member: TestMember;
let caller: RawClient;
beforeAll(async () => {
  member = await startTestMember({ bcryptCost: 4 }, { auditLogPath: path });
  caller = new RawClient(member.endpoint);
  // An Observe has no response before its election has a leader.
  await caller.ask(Lease.LeaseGrant, { id: 99n, ttl: 6000 });
  await caller.ask(Election.Campaign, { name: 'post', lease: 99n });
});
afterAll(async () => {
  caller?.close();
  await member?.stop();
  rmSync(dir, { recursive: true });
});

const linesNow = (file = path): Line[] =>
  readFileSync(file, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
const POLL = { interval: 2 };
let marks = 0;

/** Lines of calls that are written during `work`. They lie between those of two reads. */
async function linesOf(work: () => Promise<unknown>): Promise<Line[]> {
  const [first, last] = [`mark ${marks++}`, `mark ${marks++}`];
  await caller.ask(KV.Range, range(first));
  await work();
  await caller.ask(KV.Range, range(last));
  await expect.poll(() => readFileSync(path, 'utf8').includes(`"${last}"`), POLL).toBe(true);
  const lines = linesNow();
  const at = (mark: string): number => lines.findIndex(({ key }) => key === mark);
  return lines.slice(at(first) + 1, at(last)).filter(({ rpc }) => rpc !== 'Lease.Ended');
}

const post = (route: string, request: object) =>
  fetch(`http://${member.endpoint}${route}`, { method: 'POST', body: JSON.stringify(request) });
const WATCH = { kind: WatchKind.CREATE, request: WatchCreateRequest.make({ key: 'a' }) };

// Each call inside a batch has its own line: see batch.test.ts.
test.each(RPCS.filter((rpc) => rpc !== Keel.Batch).map((rpc) => [shortNameOf(rpc), rpc] as const))(
  'a call of %s gets exactly one line',
  async (name, rpc) => {
    const isStream = rpc.clientStreaming || rpc.serverStreaming;
    const request = rpc === Watch.Watch ? WATCH : { name: rpc === Election.Observe ? 'post' : name };
    const lines = await linesOf(() =>
      isStream ? caller.first(rpc, request, null) : caller.ask(rpc as Rpc<object>, request),
    );
    expect(lines).toMatchObject([{ rpc: name, remote: expect.stringMatching(/^127\.0\.0\.1:\d+$/) }]);
  },
);

test.each(RPCS.flatMap((rpc) => rpc.gateway.map((route) => [route, rpc] as const)))(
  'a request to %s gets exactly one line',
  async (route, rpc) => {
    const request =
      rpc === Watch.Watch
        ? { create_request: { key: btoa('a') } }
        : { name: rpc.service.startsWith('v3') ? btoa(rpc === Election.Observe ? 'post' : route) : 'x' };
    const lines = await linesOf(async () => (await post(route, request)).body?.cancel());
    expect(lines).toMatchObject([{ rpc: shortNameOf(rpc) }]);
  },
);

test('all other HTTP routes are known to read and change no data', () => {
  const site = new Site(member.keel.member, nullLogger, { gateway: {} as JsonGateway, page: true, profiles: true });
  const withoutData =
    /^\/(health|version|metrics|(livez|readyz)(\/\w+)?|debug\/vars|debug\/pprof\/(cmdline|profile|heap)?|ui\/(page\.(css|js))?)$/;
  expect([...site.paths]).toContain('/metrics');
  expect([...site.paths].filter((route) => !withoutData.test(route))).toEqual([]);
});

test('the line of a transaction says which branch ran, and what each operation did', async () => {
  for (const key of ['t/1', 't/2', 'u']) await caller.ask(KV.Put, put(key));
  const revision = member.keel.member.revision;
  const guarded = (guard: string) =>
    caller.ask(
      KV.Txn,
      txn([deleteOp(del('t/', 't0')), txnOp(txn([deleteOp(del('u'))]))], [compared(guard)], [rangeOp(range('u'))]),
    );
  const [failed, done] = await linesOf(async () => [await guarded('u'), await guarded('missing')]);
  expect(failed?.result).toEqual({ revision, succeeded: false, deleted: 0 });
  expect(failed?.ops.map((op: Line) => op.result)).toEqual([undefined, undefined, undefined, { revision, count: 1 }]);
  expect(done?.result).toEqual({ revision: revision + 1, succeeded: true, deleted: 3 });
  expect(done?.ops).toMatchObject([
    { op: 'compare', key: 'missing' },
    { op: 'delete', branch: 'success', key: 't/', range_end: 't0', result: { deleted: 2 } },
    { op: 'txn', branch: 'success', ops: [{ op: 'delete', key: 'u', result: { deleted: 1 } }] },
    { op: 'range', branch: 'failure', key: 'u' },
  ]);
  expect(done?.ops[3].result).toBeUndefined();
});

test('the revision that a read asks for stays apart from the revision of its response', async () => {
  await caller.ask(KV.Put, put('old'));
  const { revision } = member.keel.member;
  const lines = await linesOf(async () => {
    await caller.ask(KV.Range, { key: 'old', revision: 1 });
    await caller.ask(KV.RangeStream, { key: 'old', revision: 1 });
  });
  expect(lines).toMatchObject([0, 1].map(() => ({ key: 'old', revision: 1, result: { revision } })));
});

test('the log leads from a key to the revocation of its lease', async () => {
  const lines = await linesOf(async () => {
    await caller.ask(Lease.LeaseGrant, { id: 0xabcn, ttl: 600 });
    await caller.ask(KV.Put, put('leased', { lease: 0xabcn }));
    await post('/v3/lease/keepalive', { ID: 0xabc }).then((answer) => answer.text());
    await caller.ask(Lease.LeaseRevoke, { id: 0xabcn });
  });
  expect(lines).toMatchObject([
    { rpc: 'Lease.LeaseGrant', ttl: 600, result: { id: 'abc' } },
    { rpc: 'KV.Put', key: 'leased', lease: 'abc' },
    { rpc: 'Lease.LeaseKeepAlive', id: 'abc', result: { ttl: 600 } },
    { rpc: 'Lease.LeaseRevoke', id: 'abc', result: { revision: member.keel.member.revision, deleted: 1 } },
  ]);
});

test('a lease that expires gets a line with the number of its keys', async () => {
  // A busy machine may let a lease expire before it has its key.
  let id = 0x100n;
  do await caller.ask(Lease.LeaseGrant, { id: ++id, ttl: 1 });
  while (!(await caller.ask(KV.Put, put('brief', { lease: id }))).ok);
  await expect
    .poll(() => linesNow().find((line) => line.rpc === 'Lease.Ended' && line.id === id.toString(16)))
    .toMatchObject({ code: 0, result: { deleted: 1 } });
});

test('a stream of renewals gets one line for each lease', async () => {
  for (const id of [1n, 2n]) await caller.ask(Lease.LeaseGrant, { id, ttl: 600 });
  const body = [1, 2, 1, 2, 1].map((ID) => JSON.stringify({ ID })).join('');
  const lines = await linesOf(async () =>
    (await fetch(`http://${member.endpoint}/v3/lease/keepalive`, { method: 'POST', body })).text(),
  );
  expect(lines.map(({ id }) => id)).toEqual(['1', '2']);
});

test('the lines of a lock name its key, and say whether the unlock has deleted it', async () => {
  await caller.ask(Lease.LeaseGrant, { id: 7n, ttl: 600 });
  const lines = await linesOf(async () => {
    await caller.ask(Lock.Lock, { name: 'job', lease: 7n });
    for (let i = 0; i < 2; i++) await caller.ask(Lock.Unlock, { key: 'job/7' });
  });
  expect(lines).toMatchObject([
    { name: 'job', lease: '7', result: { key: 'job/7' } },
    { key: 'job/7', result: { deleted: 1 } },
    { key: 'job/7', result: { deleted: 0 } },
  ]);
});

test('a write whose response does not fit the memory has its result beside the error', async () => {
  const other = join(dir, 'no-memory.log');
  const small = await startTestMember({}, { auditLogPath: other });
  const client = new KeelClient({ endpoints: 'local', dialer: small.keel.dialer });
  await client.put('a', '');
  vi.spyOn(MvccStore.prototype, 'readResponseRows').mockImplementationOnce((_, cb) => cb(null, 'no-memory'));
  await expect(client.delete('a', { prefix: true, prevKv: true })).rejects.toThrow('the write was applied');
  await client.close();
  await small.stop();
  expect(linesNow(other).at(-1)).toMatchObject({ key: 'a', code: 8, result: { revision: 3, deleted: 1 } });
});

test('a member whose audit log cannot be opened does not start', async () => {
  await expect(startTestMember({}, { auditLogPath: join(path, 'below a file') })).rejects.toThrow(
    /^--audit-log-path=.*cannot be opened/,
  );
});
