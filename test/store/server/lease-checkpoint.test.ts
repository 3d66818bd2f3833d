import { expect, test } from 'vitest';
import type { SimNode } from '../../../src/sim/env/node.js';
import { DiskHarness } from '../../sim/support/disk-harness.js';

const NO_DEADLINE = { deadline: 0 };
const ID = 77n;
const TTL = 100;

function ask<T>(harness: DiskHarness, node: SimNode, send: (member: never, done: never) => void): T {
  const got: T[] = [];
  node.enter((member) =>
    send(
      member as never,
      {
        ok: (value: T) => got.push(value),
        fail: (err: Error) => {
          throw err;
        },
      } as never,
    ),
  );
  harness.until(20_000, 'an answer', () => got.length > 0);
  return got[0] as T;
}

type Api = import('../../../src/store/server/index.js').MemberApi;
const leader = (harness: DiskHarness) => harness.leader as SimNode;
const grant = (harness: DiskHarness) =>
  ask(harness, leader(harness), (member: Api, done) => member.leaseGrant({ id: ID, ttl: TTL }, NO_DEADLINE, done));
const renew = (harness: DiskHarness) =>
  ask<{ ttl: number }>(harness, leader(harness), (m: Api, done) => m.leaseRenew(ID, NO_DEADLINE, done));
const left = (harness: DiskHarness) =>
  ask<{ ttl: number }>(harness, leader(harness), (m: Api, done) => m.leaseTimeToLive(ID, false, NO_DEADLINE, done)).ttl;

function changeLeader(harness: DiskHarness): void {
  const old = leader(harness);
  old.crash('process');
  harness.until(20_000, 'another leader', () => harness.leader !== null && harness.leader !== old);
  old.start();
  harness.until(20_000, 'all serve', () => harness.nodes.every((node) => node.ready));
}

function started(leaseCheckpoint: boolean): DiskHarness {
  const harness = new DiskHarness({ seed: 5, config: { leaseCheckpoint }, tuning: { leaseCheckpointMs: 10_000 } });
  harness.start();
  grant(harness);
  return harness;
}

test('without lease checkpoints a new leader restarts leases with their full TTL', () => {
  const harness = started(false);
  harness.cluster.run(45_000);
  expect(left(harness)).toBeLessThan(60);
  changeLeader(harness);
  expect(left(harness)).toBeGreaterThan(90);
});

test('with lease checkpoints the remaining TTL survives a new leader and a restart of all members', () => {
  const harness = started(true);
  harness.cluster.run(45_000);
  changeLeader(harness);
  expect(left(harness)).toBeLessThan(62);
  expect(left(harness)).toBeGreaterThan(45);
  for (const node of harness.nodes) node.crash('none');
  for (const node of harness.nodes) node.start();
  harness.until(20_000, 'all serve', () => harness.nodes.every((node) => node.ready) && harness.leader !== null);
  expect(left(harness)).toBeLessThan(62);
});

test('a renewal resets the lease checkpoint: the next leader grants the full TTL, then expires the lease', () => {
  const harness = started(true);
  harness.cluster.run(45_000);
  expect(renew(harness)).toEqual({ ttl: TTL });
  changeLeader(harness);
  expect(left(harness)).toBeGreaterThan(90);
  harness.until(130_000, 'the lease ends', () => leader(harness)?.member?.leases().length === 0);
});
