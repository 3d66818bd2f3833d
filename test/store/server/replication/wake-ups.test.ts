import { expect, test } from 'vitest';
import { encodePutRequest, makePutRequest, makeRangeRequest } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Raft } from '../../../../src/store/raft/index.js';
import { MessageKind } from '../../../../src/store/raft/index.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const raftOf = (node: SimNode): Raft => node.member!.inside.raft;

/** Three members that count the appends and acknowledgements that they receive. All times are virtual. */
class Counting extends Serving {
  readonly received = new Map<SimNode, number>();

  constructor() {
    super({ net: { slowOneIn: 0 }, disk: { syncUs: [300, 600] } });
    for (const node of this.nodes) {
      const raft = raftOf(node);
      const step = raft.step.bind(raft);
      raft.step = (message) => {
        if (message.kind === MessageKind.App || message.kind === MessageKind.AppResp)
          this.received.set(node, (this.received.get(node) ?? 0) + 1);
        step(message);
      };
    }
  }

  get followers(): SimNode[] {
    return this.nodes.filter((node) => node.ready && node !== this.lead);
  }

  /** @returns how long the put took, in ms */
  put(at = this.lead): number {
    const request = { ...makePutRequest(), key: 'k', value: Buffer.from('v') };
    const began = this.engine.now;
    expect(this.call(at, (member, done) => member.put(request, encodePutRequest(request), NO_DEADLINE, done))).toBe(
      'ok',
    );
    return (this.engine.now - began) / 1000;
  }

  /** Puts one key after the other. @returns the messages for one put */
  messagesPerPut(count: number, pauseMs = 0): number {
    this.received.clear();
    for (let i = 0; i < count; i++) {
      this.put();
      if (pauseMs > 0) this.run(pauseMs);
    }
    return [...this.received.values()].reduce((sum, each) => sum + each) / count;
  }

  /** Committed entries that a member has not applied. */
  lag(node: SimNode): number {
    return raftOf(this.lead).commitIndex - raftOf(node).appliedIndex;
  }

  /** The follower that got the most appends, and the other one. */
  get byAppends(): SimNode[] {
    return this.followers.sort((a, b) => this.received.get(b)! - this.received.get(a)!);
  }
}

function busy(): Counting {
  const cluster = new Counting();
  cluster.messagesPerPut(50);
  return cluster;
}

test('a put of its own costs six messages, since nobody acknowledges the commit', () => {
  expect(new Counting().messagesPerPut(20, 30)).toBeCloseTo(6, 0);
});

test('a put in a series costs fewer than three messages, and the followers have all puts soon after the last', () => {
  const cluster = busy();
  expect(cluster.messagesPerPut(200)).toBeLessThan(3);
  cluster.run(10);
  expect(cluster.followers.map((node) => cluster.lag(node))).toEqual([0, 0]);
});

test.each<[string, (node: SimNode, cluster: Counting) => unknown]>([
  ['a watch', (node) => node.enter((member) => member.watch.openStream({ send: () => true } as never))],
  ['a forwarded put', (node, cluster) => cluster.put(node)],
  ...[true, false].map((serializable): [string, (node: SimNode, cluster: Counting) => unknown] => [
    serializable ? 'a serializable read' : 'a linearizable read',
    (node, cluster) =>
      cluster.call(node, (member, done) =>
        member.range({ ...makeRangeRequest(), key: 'k', serializable }, NO_DEADLINE, done),
      ),
  ]),
])('after %s, a follower gets every put at once', (_name, addClient) => {
  const cluster = busy();
  const follower = cluster.byAppends[1]!;
  addClient(follower, cluster);
  cluster.messagesPerPut(3);
  cluster.messagesPerPut(50);
  expect(cluster.received.get(follower)).toBeGreaterThanOrEqual(48);
});

test('if the follower of the quorum is cut off, the other one takes its place within 10 ms', () => {
  const cluster = busy();
  const usual = cluster.put();
  const cut = { bytesPerSecond: 1e9, delayUs: 500_000, queueUs: 1e6 };
  cluster.net.shape(cluster.byAppends[0]!.name, cluster.lead.name, cut);
  const times = Array.from({ length: 30 }, () => cluster.put());
  expect(Math.max(...times)).toBeLessThan(10 + usual);
  expect(times.filter((ms) => ms > usual + 3).length).toBeLessThanOrEqual(1);
});
