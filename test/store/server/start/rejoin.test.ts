import { describe, expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import { PutRequest } from '../../../../src/base/wire/index.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { readerOf, restoreMembers, snapshotOf } from '../../../../src/sim/selftest/scenarios/restored.js';
import { REVISION_JUMP } from '../../../../src/store/mvcc/index.js';
import { ANONYMOUS, ask } from '../../../../src/store/peer/index.js';
import type { MemberInfo } from '../../../../src/store/server/index.js';
import { memberIdOf } from '../../../../src/store/server/index.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import { extended } from '../../../support/vitest/tiers.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const config = { autoRejoin: true };

class Rejoining extends Serving {
  constructor(size = 3, seed = 1) {
    super({ size, seed, config });
    // The members have connected later than without the flag, and a change of members needs connections of some age.
    this.run(3000);
    const put = PutRequest.make({ key: 'k', value: Buffer.from('v') });
    expect(this.call(this.lead, (member, done) => member.put(put, PutRequest.encode(put), NO_DEADLINE, done))).toBe(
      'ok',
    );
  }

  get listed(): MemberInfo[] {
    return this.leader()?.member?.members() ?? [];
  }

  get isWhole(): boolean {
    const { listed, nodes } = this;
    const isVoter = ({ ready, member }: SimNode): boolean =>
      ready && listed.some(({ id, isLearner }) => id === member?.memberId && !isLearner);
    const hasPut = ({ member }: SimNode): boolean => (member?.revision ?? 0) % REVISION_JUMP === 2;
    return listed.length === nodes.length && nodes.every(isVoter) && nodes.every(hasPut);
  }

  expectWhole(): void {
    this.run(60_000, () => this.isWhole);
    expect(this.nodes.map(({ failure }) => failure)).toEqual(this.nodes.map(() => null));
    expect(this.isWhole).toBe(true);
  }

  /** Runs for a while, and returns why the node says that it waits. */
  waitOf(node: SimNode): unknown {
    this.run(40_000);
    expect([node.up, node.member, node.disk.list(`/${node.name}/member/wal`)]).toEqual([true, null, []]);
    return this.lines.findLast(({ fields }) => fields.member === node.name && 'reason' in fields)?.fields.reason;
  }
}

function wipe(node: SimNode): void {
  node.crash('none');
  node.disk.removeTree(`/${node.name}`);
  node.start();
}

function restart(node: SimNode, autoRejoin: boolean): void {
  node.crash('process');
  node.configure({ autoRejoin });
  node.start();
}

describe('the first start with --auto-rejoin', () => {
  test.each([1, 3, 5])(
    '%i members found a cluster with the member ids that etcd would give them, and a cluster id of its own',
    (size) => {
      const [cluster, later] = [new Rejoining(size), new Rejoining(size, 2)];
      const ids = cluster.nodes.map((node) => memberIdOf(node.config.advertisePeerUrls, 'etcd-cluster'));
      expect(cluster.members().map(({ memberId }) => memberId)).toEqual(ids);
      expect(cluster.lead.member?.clusterId).not.toBe(later.lead.member?.clusterId);
    },
  );

  test('the others follow the first founder even if all crash in between', () => {
    const cluster = new SimCluster({ seed: 1, config });
    cluster.startAll();
    cluster.run(10_000, () => cluster.members().length > 0);
    expect(cluster.members()).toHaveLength(1);
    for (const node of cluster.nodes) node.crash('none');
    cluster.startAll();
    cluster.run(10_000);
    expect(cluster.nodes.map(({ ready }) => ready)).toEqual([true, true, true]);
  });

  test('a late founder gives no vote in the term of the others', () => {
    const cluster = new SimCluster({ seed: 1, config });
    cluster.startAll();
    cluster.run(10_000, () => cluster.members().length > 0);
    const late = cluster.nodes.find(({ member }) => member === null) as SimNode;
    late.crash('process');
    cluster.run(10_000, () => cluster.leader()?.ready === true);
    late.start();
    cluster.run(10_000, () => late.member !== null);
    const promise = Wal.promise(late.disk, `/${late.name}/member/wal`);
    expect(promise).toMatchObject({ term: cluster.leader()?.member?.raftTerm, vote: late.member?.memberId });
  });

  test('a member that an etcd has dialed founds no cluster', () => {
    const cluster = new SimCluster({ seed: 1, size: 1, config });
    cluster.startAll();
    cluster.run(500);
    const conn = cluster.addNode('etcd', []).startTool().net.dial('m1:2380');
    conn.onOpen = () =>
      conn.write([Buffer.from('GET /raft/stream/message/1 HTTP/1.1\r\nX-Etcd-Cluster-Id: abc\r\n\r\n')]);
    cluster.run(20_000);
    expect([cluster.node('m1').up, cluster.members()]).toEqual([true, []]);
  });

  test('two of three members wait for the third, and name it', () => {
    const lines: LogLine[] = [];
    const cluster = new SimCluster({ seed: 1, config, logger: memoryLogger(lines) });
    cluster.node('m1').start();
    cluster.node('m2').start();
    cluster.run(60_000);
    expect(cluster.members()).toEqual([]);
    expect(lines.at(-1)?.fields.unreachable).toEqual([expect.stringContaining('http://m3:2380')]);
    cluster.node('m3').start();
    cluster.run(10_000);
    expect(cluster.nodes.map(({ ready }) => ready)).toEqual([true, true, true]);
  });

  test.each([0, 1])('two empty members found no cluster beside one that was restored with %i keys', (keys) => {
    const cluster = new SimCluster({ seed: 1, config });
    const [restored, ...empty] = cluster.nodes as [SimNode, SimNode, SimNode];
    const ops = [{ kind: 'put', key: 'k', value: 'v', lease: '0', prev: false } as const].slice(0, keys);
    restored.restore(readerOf(snapshotOf(cluster.rng, ops, () => {})), () => {});
    cluster.run(1000, () => !restored.up);
    cluster.startAll();
    cluster.run(10_000);
    expect([restored.member !== null, ...empty.map(({ member }) => member)]).toEqual([true, null, null]);
  });

  test('members with and without the flag found a cluster together', () => {
    const cluster = new SimCluster({ seed: 1, config });
    cluster.node('m1').configure({ autoRejoin: false });
    cluster.startAll();
    cluster.run(10_000);
    expect(cluster.nodes.map(({ ready }) => ready)).toEqual([true, true, true]);
  });

  test('a member that an operator has added keeps its id, and stays a learner', () => {
    const cluster = new Rejoining();
    expect(cluster.addLearner('m4')).toBe('ok');
    const added = cluster.listed.find(({ isLearner }) => isLearner)?.id;
    const node = cluster.join('m4');
    cluster.run(20_000);
    expect([node.member?.memberId, node.member?.isLearner]).toEqual([added, true]);
    wipe(node);
    cluster.run(20_000);
    expect([node.ready, node.member?.memberId === added, node.member?.isLearner]).toEqual([true, false, true]);
  });

  test('a cluster of one grows by a voter, which it needs for its quorum', () => {
    const cluster = new Rejoining(1);
    const request = { peerUrls: ['http://m2:2380'], isLearner: false };
    expect(cluster.call(cluster.lead, (member, done) => member.memberAdd(request, NO_DEADLINE, done))).toBe('ok');
    cluster.run(5000);
    cluster.join('m2');
    cluster.expectWhole();
  });
});

describe('a member with --auto-rejoin that has lost its data directory', () => {
  test.each(['lead', 'follower'] as const)('comes back as a voter with a new id (%s)', (role) => {
    const cluster = new Rejoining();
    const node = cluster[role];
    const old = node.member?.memberId as bigint;
    wipe(node);
    cluster.expectWhole();
    expect(cluster.lead.member?.inside.membership.removed).toEqual([old]);
  });

  test('takes turns with another, in a cluster of five', () => {
    const cluster = new Rejoining(5);
    wipe(cluster.node('m1'));
    wipe(cluster.node('m2'));
    let fewest = 5;
    cluster.run(60_000, () => {
      fewest = Math.min(fewest, cluster.leader()?.member?.configuration.voters.length ?? 5);
      return cluster.isWhole;
    });
    expect([cluster.isWhole, fewest]).toEqual([true, 4]);
  });

  test('waits while it reaches nobody', () => {
    const cluster = new Rejoining();
    const [m1, m2, m3] = cluster.nodes as [SimNode, SimNode, SimNode];
    m1.crash('process');
    m2.crash('process');
    wipe(m3);
    expect(cluster.waitOf(m3)).toContain('all members of --initial-cluster answer');
    cluster.startAll();
    cluster.expectWhole();
  });

  test('waits with another for the last member, and both rejoin it after --force-new-cluster', () => {
    const cluster = new Rejoining();
    const [m1, m2, m3] = cluster.nodes as [SimNode, SimNode, SimNode];
    wipe(m2);
    wipe(m3);
    expect(cluster.waitOf(m2)).toContain('has a leader');
    m1.crash('process');
    expect(cluster.waitOf(m3)).toContain('has a leader');
    m1.configure({ forceNewCluster: true });
    m1.start();
    cluster.expectWhole();
  });

  test('founds no second cluster if it was the first of a cluster that has grown', () => {
    const cluster = new Rejoining(1);
    for (const name of ['m2', 'm3']) {
      const request = { peerUrls: [`http://${name}:2380`], isLearner: false };
      expect(cluster.call(cluster.lead, (member, done) => member.memberAdd(request, NO_DEADLINE, done))).toBe('ok');
      cluster.join(name);
      cluster.run(10_000);
    }
    wipe(cluster.node('m1'));
    cluster.expectWhole();
  });

  test('does not join the cluster of a dead member at its address, if it lists none of the other members', () => {
    const cluster = new Rejoining();
    const ids = cluster.listed.map(({ id }) => id);
    const node = cluster.node('m3');
    node.configure({ initialCluster: ['x1', 'x2', 'm3'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] })) });
    wipe(node);
    cluster.waitOf(node);
    expect(cluster.listed.map(({ id }) => id)).toEqual(ids);
  });

  test('joins a member that was restored as a cluster of one, as in the runbook for a StatefulSet', () => {
    const cluster = new SimCluster({ seed: 1, config });
    const first = cluster.node('m1');
    const { initialCluster } = first.config;
    first.configure({ initialCluster: initialCluster.slice(0, 1) });
    const put = { kind: 'put', key: 'k', value: 'v', lease: '0', prev: false } as const;
    first.restore(readerOf(snapshotOf(cluster.rng, [put], () => {})), () => {});
    cluster.run(1000, () => !first.up);
    first.configure({ initialCluster });
    cluster.startAll();
    cluster.run(60_000, () => cluster.nodes.every(({ member }) => member?.configuration.voters.length === 3));
    expect(cluster.members().map(({ revision, isLearner }) => `${revision} ${isLearner}`)).toEqual(
      Array(3).fill(`${REVISION_JUMP + 2} false`),
    );
  });

  test('replaces the learner that it left behind when it lost the directory again', () => {
    const cluster = new Rejoining();
    const node = cluster.follower;
    wipe(node);
    cluster.run(20_000, () => node.member !== null);
    const first = node.member?.memberId;
    wipe(node);
    cluster.expectWhole();
    expect(cluster.lead.member?.inside.membership.removed).toContain(first);
  });

  test.each(['itself', 'the leader'])('comes back whenever %s crashes', extended, (who) => {
    const cluster = new Rejoining();
    for (let events = 1; events < 400; events = Math.ceil(events * 1.25)) {
      const node = cluster.follower;
      const victim = who === 'itself' ? node : cluster.lead;
      wipe(node);
      victim.crashAfterEvents(events, 'none');
      cluster.run(60_000, () => !victim.up);
      victim.start();
      cluster.expectWhole();
      cluster.run(6000);
    }
  });

  test.each(['lead', 'follower'] as const)('is not replaced while a member lacks the flag (%s)', (role) => {
    const cluster = new Rejoining();
    const other = cluster[role];
    restart(other, false);
    cluster.run(10_000);
    if (role === 'lead' && cluster.lead !== other) {
      const id = other.member?.memberId as bigint;
      expect(cluster.call(cluster.lead, (member, done) => member.moveLeader(id, NO_DEADLINE, done))).toBe('ok');
    }
    const node = cluster.nodes.find((one) => one !== other && one !== cluster.lead) as SimNode;
    wipe(node);
    expect(cluster.waitOf(node)).toContain('--auto-rejoin');
    expect(cluster.lead.member?.inside.membership.removed).toEqual([]);
    restart(other, true);
    cluster.expectWhole();
  });

  test('keeps its old id while there is no room for a learner', () => {
    const cluster = new Rejoining();
    expect(cluster.addLearner('m4')).toBe('ok');
    const node = cluster.follower;
    wipe(node);
    expect(cluster.waitOf(node)).toContain('--max-learners');
    expect(cluster.lead.member?.inside.membership.removed).toEqual([]);
  });
});

describe('--force-new-cluster on all members', () => {
  test('is ignored by a cluster that has a leader, also when all restart together later', () => {
    const cluster = new Rejoining();
    for (const node of cluster.nodes) {
      node.crash('process');
      cluster.run(3000);
      node.configure({ forceNewCluster: true });
      node.start();
      cluster.expectWhole();
      expect(cluster.warnings(node, '--force-new-cluster is ignored')).toHaveLength(1);
    }
    for (const node of cluster.nodes) node.crash('process');
    cluster.startAll();
    cluster.expectWhole();
  });

  test.each([[0], [1], [2], [0, 1, 2]].map((flagged) => [flagged]))(
    'founds nothing if the members %j have it, and all are empty',
    (flagged) => {
      const cluster = new Rejoining();
      for (const node of cluster.nodes) node.loseVolume();
      for (const i of flagged) cluster.nodes[i]!.configure({ forceNewCluster: true });
      cluster.startAll();
      for (const i of flagged) expect(cluster.waitOf(cluster.nodes[i]!)).toContain('has nothing to force');
      expect(cluster.nodes.filter(({ member }) => member !== null)).toEqual([]);
    },
  );

  test('acts again after a start without it', () => {
    const cluster = new Rejoining();
    const [survivor, ...others] = cluster.nodes as [SimNode, SimNode, SimNode];
    for (const forceNewCluster of [true, false, true]) {
      if (forceNewCluster) for (const node of others) wipe(node);
      survivor.configure({ forceNewCluster });
      restart(survivor, true);
      cluster.expectWhole();
      cluster.run(6000);
    }
  });

  test('is refused by members that were just restored, which would each go on alone', () => {
    const cluster = new SimCluster({ seed: 1, config: { forceNewCluster: true } });
    restoreMembers(cluster, cluster.rng, [], () => {});
    cluster.startAll();
    cluster.run(10_000);
    for (const { failure } of cluster.nodes)
      expect(failure?.message).toMatch(/new, restored or being repaired; remove the flag/);
  });
});

describe('--restore-from beside data', () => {
  test('warns on the members that have data, and on an empty member that joins them', () => {
    const cluster = new Rejoining();
    cluster.nodes[0]!.loseVolume();
    for (const node of cluster.nodes) {
      node.crash('process');
      node.configure({ restoreFrom: 'file:///backup' });
    }
    cluster.startAll();
    cluster.expectWhole();
    for (const node of cluster.nodes) expect(cluster.warnings(node, '--restore-from has no effect')).toHaveLength(1);
  });
});

describe('a request to rejoin from anybody else', () => {
  function request(cluster: Rejoining, peerUrls: unknown): string {
    const stranger = cluster.addNode('stranger', []);
    const question = { kind: 'rejoin', body: { peerUrls }, timeoutMs: 30_000 } as never;
    const before = cluster.listed.map(({ id }) => hex(id));
    let answer = '';
    ask(stranger.startTool(), ANONYMOUS, cluster.lead.config.advertisePeerUrls, question, (err) => {
      answer = err?.message ?? 'done';
    });
    cluster.run(30_000, () => answer !== '');
    expect(cluster.listed.map(({ id }) => hex(id))).toEqual(before);
    return answer;
  }

  test('removes no member that runs', () => {
    const cluster = new Rejoining();
    expect(request(cluster, cluster.follower.config.advertisePeerUrls)).toContain('still connected');
  });

  test('is not even looked at by a leader that has lost its quorum', () => {
    const cluster = new Rejoining();
    const leader = cluster.lead;
    for (const node of cluster.nodes) if (node !== leader) node.crash('process');
    let answer = '';
    const question = { kind: 'rejoin', body: { peerUrls: ['http://stranger:2380'] }, timeoutMs: 30_000 } as never;
    ask(cluster.addNode('stranger', []).startTool(), ANONYMOUS, leader.config.advertisePeerUrls, question, (err) => {
      answer = err?.message ?? 'done';
    });
    cluster.run(30_000, () => answer !== '');
    expect(answer).toContain('the leader could not change the members');
  });

  test('removes no member that is down', () => {
    const cluster = new Rejoining();
    const node = cluster.follower;
    node.crash('process');
    cluster.run(1000);
    expect(request(cluster, node.config.advertisePeerUrls)).toContain('no member without data');
  });

  test('adds no address that the cluster does not know', () => {
    expect(request(new Rejoining(), ['http://stranger:2380'])).toContain('has no member with the peer URLs');
  });

  test('is refused if it is malformed', () => {
    expect(request(new Rejoining(), [7])).toContain('invalid peerUrls');
  });
});
