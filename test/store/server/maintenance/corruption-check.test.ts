import { describe, expect, test } from 'vitest';
import { CompactionRequest } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { MemberConfig } from '../../../../src/store/server/index.js';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';

const NO_DEADLINE = { deadline: 0 };

/** Changes a row behind the member's back: its own checksum is right, and so is what the member logs. */
function tamper(harness: DiskHarness, node: SimNode): void {
  const backend = node.member?.inside.backend as StoredBackend;
  let done = false;
  backend.getMany(Bucket.key, [rowAt(3)], (_err, [row]) => {
    const changed = Buffer.from(row as Buffer);
    changed[changed.length - 1] = (changed.at(-1) as number) ^ 1;
    backend.put(Bucket.key, rowAt(3), changed);
    backend.endLocal();
    backend.flush(() => {
      done = true;
    });
  });
  harness.until(5000, 'the row is changed', () => done);
}

/** Key of the row at a main revision. */
function rowAt(revision: number): Buffer {
  const key = Buffer.alloc(17);
  key.writeBigUInt64BE(BigInt(revision), 0);
  key[8] = 0x5f;
  return key;
}

function writes(harness: DiskHarness, count: number): void {
  for (let i = 0; i < count; i++) {
    harness.put(harness.leader as SimNode);
    harness.cluster.run(20);
  }
  harness.cluster.run(300);
}

function compact(harness: DiskHarness, revision: number): void {
  const req = { revision, physical: false };
  harness.leader?.enter((member) =>
    member.compact(req, CompactionRequest.encode(req), NO_DEADLINE, { ok: () => {}, fail: () => {} }),
  );
  harness.cluster.run(300);
}

const corrupt = (harness: DiskHarness) =>
  (harness.nodes.find((node) => node.ready)?.member?.alarms() ?? [])
    .filter(({ alarm }) => alarm === 2)
    .map(({ memberId }) => memberId);
const idOf = (node: SimNode) => node.member?.memberId as bigint;

function started(config: Partial<MemberConfig>, size = 3): DiskHarness {
  const harness = new DiskHarness({ seed: 11, size, config });
  harness.start();
  writes(harness, 10);
  return harness;
}

describe('--corrupt-check-time', () => {
  test('finds a follower whose keys differ from those of the leader', () => {
    const harness = started({ corruptCheckMs: 500 });
    harness.cluster.run(3000);
    expect(corrupt(harness)).toEqual([]);
    const node = harness.follower();
    tamper(harness, node);
    harness.until(5000, 'the alarm', () => corrupt(harness).length > 0);
    expect(corrupt(harness)).toEqual([idOf(node)]);
    const refusals: string[] = [];
    const value = Buffer.from('x');
    harness.nodes[0]?.enter((member) =>
      member.put({ key: 'k', value } as never, Buffer.from('0a016b120178', 'hex'), NO_DEADLINE, {
        ok: () => refusals.push('ok'),
        fail: (err) => refusals.push(err.code),
      }),
    );
    harness.until(5000, 'an answer', () => refusals.length > 0);
    expect(refusals).toEqual(['ERR_CORRUPT']);
  });

  test('raises no alarm while members write, compact and lag', () => {
    const harness = started({ corruptCheckMs: 100 });
    for (let i = 0; i < 5; i++) {
      const node = harness.follower();
      node.pause();
      writes(harness, 10);
      compact(harness, 5 + i * 8);
      node.resume();
      harness.load(300);
    }
    harness.cluster.run(3000);
    expect(corrupt(harness)).toEqual([]);
    expect(harness.lines.some((line) => line.msg === 'finished peer corruption check')).toBe(true);
  });
});

describe('the feature gate CompactHashCheck', () => {
  const config = { compactHashCheck: true, compactHashCheckMs: 500 };

  test.each([
    ['a follower', false],
    ['the leader', true],
  ])('finds the member that differs from the majority: %s', (_, leads) => {
    const harness = started(config);
    const node = leads ? (harness.leader as SimNode) : harness.follower();
    tamper(harness, node);
    harness.cluster.run(2000);
    expect(corrupt(harness)).toEqual([]);
    compact(harness, 9);
    harness.until(5000, 'the alarm', () => corrupt(harness).length > 0);
    expect(corrupt(harness)).toEqual([idOf(node)]);
  });

  test('raises the alarm for member 0 if two members differ', () => {
    const harness = started(config, 2);
    tamper(harness, harness.follower());
    compact(harness, 9);
    harness.until(5000, 'the alarm', () => corrupt(harness).length > 0);
    expect(corrupt(harness)).toEqual([0n]);
  });

  test('checks a compaction until all members were equal once', () => {
    const harness = started(config);
    compact(harness, 9);
    harness.cluster.run(4000);
    const checks = harness.lines.filter((line) => line.msg === 'finished compaction hash check');
    expect(checks.length).toBeGreaterThan(0);
    expect(checks.length).toBeLessThan(3);
    expect(corrupt(harness)).toEqual([]);
  });
});

describe('the feature gate InitialCorruptCheck', () => {
  test('refuses to serve with keys that differ from the peers, and serves with equal ones', () => {
    const harness = started({ initialCorruptCheck: true });
    const [sound, node] = [harness.follower(), harness.follower()];
    sound.crash('process');
    sound.start();
    harness.until(20_000, 'it serves', () => sound.ready);
    expect(harness.linesOf(sound).some((line) => line.msg.startsWith('initial corruption checking passed'))).toBe(true);
    tamper(harness, node);
    node.crash('process');
    node.start();
    harness.until(20_000, 'it ends', () => harness.failures.length > 0);
    expect(harness.failures[0]?.node).toBe(node.name);
    expect(harness.failures[0]?.err.message).toMatch(/^[0-9a-f]+ found data inconsistency with peers$/);
    expect(node.ready).toBe(false);
  });
});
