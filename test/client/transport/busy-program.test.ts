// @module-tag extended
/** A program whose event loop turns slowly, over real gRPC. In virtual time a turn costs nothing. */
import { once } from 'node:events';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { HeldLock } from '../../../src/client/index.js';
import type { StoreKind } from '../../support/programs/binaries.js';
import { TESTS_ALL } from '../../support/vitest/slow.js';
import { needs } from '../../support/vitest/tiers.js';
import { codeOf, oneMember } from '../one-member.js';

const TTL = 15;
const WAITERS = 1000;
const KINDS: StoreKind[] = TESTS_ALL ? ['keel', 'etcd'] : ['keel'];
/** Turns of almost a tenth of the TTL leave too little room for the stalls of a machine in CI. */
const TURNS_MS = TESTS_ALL ? [50, 1450] : [50];

async function busyTurn(ms: number): Promise<void> {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  await nextTurn();
}

describe.each(KINDS)('a busy program on %s', { ...(TESTS_ALL && needs('etcd')), timeout: 300_000 }, (kind) => {
  const { connect } = oneMember(kind);

  test.each(TURNS_MS)('keeps its leadership and 1,000 waiters with turns of %i ms (K7)', async (turnMs) => {
    const client = connect({ requestTimeoutMs: 0 }).namespace(`${turnMs}/`);
    const hold = ({ signal }: HeldLock) => once(signal, 'abort');
    // Ten queues fill sooner than one, since a client joins a queue one call at a time.
    const calls = Array.from({ length: WAITERS }, (_, i) =>
      client.withSemaphore(`slots${i % 10}`, 1, hold, { ttl: TTL }),
    );
    calls.push(client.withLeadership('leader', 'me', hold, { ttl: TTL }));
    const failures = new Set<string>();
    for (const call of calls) void codeOf(call).then((code) => failures.add(code));
    const queued = async () => (await client.get('', { prefix: true, countOnly: true })).count;
    while (failures.size === 0 && (await queued()) < calls.length) await sleep(200);

    for (const until = performance.now() + TTL * 1200; performance.now() < until; ) await busyTurn(turnMs);
    expect({ queued: await queued(), failures: [...failures] }).toEqual({ queued: calls.length, failures: [] });
  });

  test('creates many watches in each turn', async () => {
    const client = connect();
    let created = 0;
    let turns = 0;
    for (let i = 0; i < WAITERS; i++) client.watch(`key${i}`).once('created', () => created++);
    for (; created < WAITERS; turns++) await busyTurn(100);
    expect(turns).toBeLessThan(WAITERS / 2);
  });
});
