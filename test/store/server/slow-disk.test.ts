import { describe, expect, test } from 'vitest';
import { encodePutRequest, makePutRequest, makeRangeRequest } from '../../../src/base/wire/index.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import { NO_DEADLINE, Serving } from './requests/members-support.js';

class Cluster extends Serving {
  put(at: SimNode, bytes = 10): string {
    const request = { ...makePutRequest(), key: 'k', value: Buffer.alloc(bytes) };
    return this.call(at, (member, done) => member.put(request, encodePutRequest(request), NO_DEADLINE, done));
  }

  get(at: SimNode): string {
    return this.call(at, (member, done) => member.range({ ...makeRangeRequest(), key: 'k' }, NO_DEADLINE, done));
  }
}

describe.each(['lead', 'follower'] as const)('while a sync of the %s has not ended', (role) => {
  function setUp(config = {}) {
    const cluster = new Cluster({ config, size: 3 });
    cluster.run(500);
    const slow = cluster[role];
    slow.hangDisk();
    return { cluster, slow };
  }

  test('its clients write and read', () => {
    const { cluster, slow } = setUp();
    expect([cluster.put(slow), cluster.get(slow)]).toEqual(['ok', 'ok']);
  });

  test('no write is acknowledged if a second disk is slow too', () => {
    const { cluster, slow } = setUp();
    cluster.nodes.find((node) => node !== slow)!.hangDisk();
    expect(cluster.put(slow)).toMatch(/TIMEOUT/);
  });

  test('it stops answering writes when they outgrow their part of the memory budget', () => {
    const { cluster, slow } = setUp({ memoryBudget: 96 << 20 });
    expect(cluster.put(slow, 500_000)).toBe('ok');
    expect(cluster.put(slow)).toMatch(/TIMEOUT/);
  });

  test('it has the writes that it answered when it serves again after a power cut', () => {
    const { cluster, slow } = setUp();
    expect(cluster.put(slow)).toBe('ok');
    const { revision } = slow.member!;
    slow.crash('none');
    slow.releaseDisk();
    const served: number[] = [];
    slow.onReady = () => served.push(slow.member!.revision);
    slow.start();
    cluster.run(10_000, () => slow.ready);
    expect(served).toEqual([revision]);
  });

  test('after a second its reads fail and another member leads, until the disk works again', () => {
    const { cluster, slow } = setUp();
    expect(cluster.put(slow)).toBe('ok');
    cluster.run(1000);
    expect(cluster.get(slow)).toMatch(/TIMEOUT/);
    expect(cluster.lead).not.toBe(slow);
    slow.releaseDisk();
    expect(cluster.get(slow)).toBe('ok');
  });
});

describe('a leader whose disk hangs', () => {
  // The leader surveys its successors meanwhile. It would transfer leadership 400 ms after the response to the put.
  const moments = Array.from({ length: 8 }, (_, i) => 50 * i);

  function hangThenCrash(size: number, afterMs: number) {
    const cluster = new Cluster({ config: {}, size });
    cluster.run(500);
    const { lead, follower } = cluster;
    lead.hangDisk();
    expect(cluster.put(lead)).toBe('ok');
    cluster.run(afterMs);
    follower.crash('process');
    cluster.run(3000);
    return { cluster, lead };
  }

  test.each(moments)('keeps leadership if a follower crashes after %i ms, since no successor can win', (afterMs) => {
    const { cluster, lead } = hangThenCrash(3, afterMs);
    expect(cluster.warnings(lead, 'the disk of the log hangs')).toEqual([]);
    expect(lead.member!.inside.raft.isLeader).toBe(true);
  });

  test.each(moments)('still transfers leadership if one of four followers crashes after %i ms', (afterMs) => {
    const { cluster, lead } = hangThenCrash(5, afterMs);
    expect(cluster.lead).not.toBe(lead);
  });
});
