import { expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import { encodeTxnRequest, OpKind, PutRequest } from '../../../../src/base/wire/index.js';
import type { Completion, Member } from '../../../../src/store/server/index.js';
import { GRANT_COST, putCost } from '../../../../src/store/server/index.js';
import { txn } from '../../mvcc/support/requests.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const QUOTA = 100_000;
const KINDS = ['put', 'txn', 'grant'] as const;

interface Write {
  readonly kind: (typeof KINDS)[number];
  readonly id: number;
  outcome?: string;
}

function send(member: Member, { kind, id }: Write, done: Completion<unknown>): void {
  const request = PutRequest.make({ key: `k${id}`, value: Buffer.alloc(2000) });
  const wrapped = txn({ success: [{ kind: OpKind.PUT, request }] });
  if (!member.admits(kind === 'grant' ? GRANT_COST : putCost(request), done)) return;
  if (kind === 'put') member.put(request, PutRequest.encode(request), NO_DEADLINE, done);
  else if (kind === 'txn') member.txn(wrapped, encodeTxnRequest(wrapped), NO_DEADLINE, done);
  else member.leaseGrant({ id: BigInt(id), ttl: 600 }, NO_DEADLINE, done);
}

test.each([
  ['by default', {}],
  ['with --auto-defrag', { autoDefrag: true }],
  ['with --adaptive-compaction', { compactNearQuota: true, autoCompactionRetention: 3_600_000 }],
])('exactly the writes that take effect get success while a store fills up, %s', (_, config) => {
  for (const seed of [1, 2, 3]) {
    const cluster = new Serving({ seed, config: { ...config, quotaBackendBytes: QUOTA } });
    const rng = new Rng(seed);
    const writes: Write[] = [];
    while (writes.length < 300) {
      for (let burst = rng.between(20, 60); burst > 0; burst--) {
        const write: Write = { kind: rng.pick(KINDS), id: writes.length + 1 };
        writes.push(write);
        const end = (outcome: string): void => void (write.outcome = outcome);
        const done: Completion<unknown> = { ok: () => end('ok'), fail: ({ code }) => end(code) };
        rng.pick(cluster.nodes).enter((member) => send(member, write, done));
      }
      cluster.run(rng.between(1, 30));
    }
    cluster.run(3000);
    const { mvcc, lessor, alarms } = cluster.lead.member!.inside;
    const isApplied = ({ kind, id }: Write) =>
      kind === 'grant' ? lessor.exists(BigInt(id)) : mvcc.rowBytes(`k${id}`) > 0;
    expect(writes.filter((write) => write.outcome !== (isApplied(write) ? 'ok' : 'ERR_NO_SPACE'))).toEqual([]);
    expect(writes.at(-1)!.outcome).toBe('ERR_NO_SPACE');
    expect(alarms.noSpace).toBe(true);
  }
});

test('writes that fill the store raise the alarm, although none of them is refused', () => {
  const cluster = new Serving({ config: { quotaBackendBytes: QUOTA } });
  const outcomes = new Set<string>();
  const done: Completion<unknown> = { ok: () => outcomes.add('ok'), fail: ({ code }) => outcomes.add(code) };
  cluster.lead.enter((member) => {
    for (let id = 1; id <= 60; id++) send(member, { kind: 'put', id }, done);
  });
  cluster.run(3000);
  expect([...outcomes]).toEqual(['ok']);
  for (const member of cluster.members()) expect(member.inside.alarms.noSpace).toBe(true);
});
