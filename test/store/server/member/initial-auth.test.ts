import { describe, expect, test, vi } from 'vitest';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import {
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  InternalKind,
  PutRequest,
} from '../../../../src/base/wire/index.js';
import type { ClusterOptions } from '../../../../src/sim/env/cluster.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { restoreMembers } from '../../../../src/sim/selftest/scenarios/restored.js';
import { writeFile } from '../../../../src/store/server/data-dir/markers.js';
import type { Completion, Member } from '../../../../src/store/server/index.js';
import { extended } from '../../../support/vitest/tiers.js';
import { NO_DEADLINE } from '../requests/members-support.js';

const PASSWORD = 'the password of root';
const AS_ROOT = { ...NO_DEADLINE, certificateName: 'root' };
const WITH_FILE = { initialRootPasswordFile: '/password' };
const WITHOUT_FILE = { initialRootPasswordFile: '' };

function writePassword(node: SimNode, password: string): void {
  writeFile(node.startTool().disk, '/password', password);
  node.crash('process');
}

/** A cluster that has not started yet. Each append carries one entry, so a crash can come between any two entries. */
class NewCluster extends SimCluster {
  readonly lines: LogLine[];
  /** The members that have begun to serve clients while authentication was off. */
  readonly servedOpen: string[] = [];

  constructor(options: Partial<ClusterOptions> = {}) {
    const lines: LogLine[] = [];
    const tuning = { maxAppendBytes: 1, maxInflightMessages: 1, maxCommittedBytesPerReady: 1, walSegmentBytes: 4096 };
    super({ seed: 1, tuning, logger: memoryLogger(lines), ...options, config: { ...WITH_FILE, ...options.config } });
    this.lines = lines;
    for (const node of this.nodes) {
      writePassword(node, PASSWORD);
      node.onReady = () => {
        if (!node.member?.inside.auth.enabled) this.servedOpen.push(node.name);
      };
    }
  }

  serve(nodes = this.nodes): void {
    for (const node of nodes) node.start();
    this.run(120_000, () => nodes.every(({ ready }) => ready));
    expect(nodes.map(({ failure, ready }) => failure ?? ready)).toEqual(nodes.map(() => true));
  }

  /** Starts a member alone, and stops it when it has written its first log. */
  foundAndStop(node: SimNode): void {
    node.start();
    this.run(10_000, () => node.member !== null);
    node.crash('none');
  }

  /** @returns 'ok' or the code of the error */
  call(node: SimNode, call: (member: Member, done: Completion<unknown>) => void): string | undefined {
    const outcomes: string[] = [];
    node.enter((member) => call(member, { ok: () => outcomes.push('ok'), fail: (err) => outcomes.push(err.code) }));
    this.run(15_000, () => outcomes.length > 0);
    return outcomes[0];
  }

  putAsNobody(node: SimNode): string | undefined {
    const put = PutRequest.make({ key: 'k' });
    return this.call(node, (member, done) => member.put(put, PutRequest.encode(put), NO_DEADLINE, done));
  }

  logIn(node: SimNode, password = PASSWORD): string | undefined {
    return this.call(node, (member, done) => member.auth.authenticate('root', password, NO_DEADLINE, done));
  }

  administer(node: SimNode, kind: number, body: Buffer = Buffer.alloc(0)): void {
    expect(this.call(node, (member, done) => member.auth.ask(kind, body, AS_ROOT, done))).toBe('ok');
  }

  makeLeader(node: SimNode): void {
    this.leader()?.enter(({ inside }) => inside.raft.transferLeadership(node.member!.memberId));
    this.run(2000);
    expect(this.leader()?.name).toBe(node.name);
  }

  expectOpen(): void {
    for (const node of this.nodes) expect(this.putAsNobody(node)).toBe('ok');
  }
}

describe('a cluster that is founded with a password for root', () => {
  const faults: Record<string, (cluster: NewCluster, victim: SimNode) => void> = {
    'all machines lose power': ({ nodes }) => {
      for (const node of nodes) node.crash('none');
    },
    'all members restart, and those with a log lose the setting': ({ nodes }) => {
      for (const node of nodes) {
        if (node.member !== null) node.configure(WITHOUT_FILE);
        node.crash('process');
      }
    },
    'the leader stays away for a while': (cluster, victim) => {
      victim.crash('none');
      cluster.run(3000);
    },
    'the leader loses its volume and the setting': ({ nodes }, victim) => {
      // Before this, the loss would cost the quorum, or begin another founding.
      if (nodes.some(({ member }) => member === null)) return;
      victim.loseVolume();
      victim.configure(WITHOUT_FILE);
    },
  };
  const cases = Object.keys(faults).flatMap((fault) => [
    ...(fault.startsWith('all') ? [{ fault, size: 1, autoRejoin: false }] : []),
    { fault, size: 3, autoRejoin: fault.includes('volume') },
  ]);

  test.each(cases)(
    'never serves without authentication if at any step $fault (size $size)',
    extended,
    ({ fault, size, autoRejoin }) => {
      let step = 0;
      for (let isPastStart = false; !isPastStart; step++) {
        const cluster = new NewCluster({ size, config: { autoRejoin } });
        const { nodes } = cluster;
        // A step is an event that changes the files, the log or the role of some member.
        const states = new Set<string>();
        const stateOf = ({ member, disk, name }: SimNode) => {
          const raft = member?.inside.raft;
          return [disk.list(`/${name}/member`), raft?.role, raft?.lastIndex, raft?.log.stable, raft?.appliedIndex];
        };
        cluster.startAll();
        cluster.run(60_000, () => {
          isPastStart = nodes.every(({ ready }) => ready);
          return isPastStart || states.add(String(nodes.map(stateOf))).size > step;
        });
        const victim = cluster.leader() ?? nodes[step % size]!;
        faults[fault]!(cluster, victim);
        cluster.serve();
        expect(cluster.servedOpen, `step ${step}`).toEqual([]);
        expect([cluster.putAsNobody(victim), cluster.logIn(victim)], `step ${step}`).toEqual(['ERR_USER_EMPTY', 'ok']);
      }
      expect(step).toBeGreaterThan(10 * size);
    },
  );

  test('agrees on one password if the files of its members differ', () => {
    const cluster = new NewCluster();
    for (const node of cluster.nodes) writePassword(node, node.name);
    cluster.serve();
    const accepted = cluster.nodes.map((node) => ['m1', 'm2', 'm3'].filter((one) => cluster.logIn(node, one) === 'ok'));
    expect(accepted).toEqual(cluster.nodes.map(() => [cluster.leader()?.name]));
    expect(cluster.servedOpen).toEqual([]);
  });

  test('stays open after auth disable, even if a founder that has applied none of it becomes the leader', () => {
    const cluster = new NewCluster();
    const [late, ...others] = cluster.nodes as [SimNode, SimNode, SimNode];
    cluster.foundAndStop(late);
    cluster.serve(others);
    cluster.administer(others[0], InternalKind.AUTH_DISABLE);
    late.start();
    cluster.run(10_000, () => late.member?.members().length === 3);
    // A member applies no entries while its store is busy.
    const busy = vi.spyOn(late.member!.inside.backend, 'full', 'get').mockReturnValue(true);
    cluster.run(2000);
    cluster.makeLeader(late);
    busy.mockRestore();
    cluster.serve();
    cluster.expectOpen();
  });

  test('keeps a founder from serving until authentication is on, if the first leader lacked the setting', () => {
    const cluster = new NewCluster();
    const [careful, ...others] = cluster.nodes as [SimNode, SimNode, SimNode];
    cluster.foundAndStop(careful);
    for (const node of others) node.configure(WITHOUT_FILE);
    cluster.serve(others);
    careful.start();
    cluster.run(10_000);
    cluster.makeLeader(careful);
    expect([careful.ready, cluster.putAsNobody(others[0])]).toEqual([false, 'ok']);
    expect(cluster.lines.find(({ level }) => level === 'error')?.msg).toContain('keelctl auth enable');

    const [open] = others;
    cluster.administer(
      open,
      InternalKind.AUTH_USER_ADD,
      AuthUserAddRequest.encode(AuthUserAddRequest.make({ name: 'root' })),
    );
    cluster.administer(
      open,
      InternalKind.AUTH_USER_GRANT_ROLE,
      AuthUserGrantRoleRequest.encode({ user: 'root', role: 'root' }),
    );
    cluster.administer(open, InternalKind.AUTH_ENABLE);
    cluster.serve();
    expect(cluster.servedOpen).not.toContain(careful.name);
  });
});

describe('the setting does nothing', () => {
  test('in an older cluster, even on a member that starts for the first time', () => {
    const cluster = new NewCluster({ config: WITHOUT_FILE });
    const early = cluster.nodes.slice(1);
    cluster.serve(early);
    for (const node of cluster.nodes) {
      node.crash('process');
      node.configure({ initialRootPasswordFile: '/missing' });
    }
    cluster.serve(early);
    cluster.serve();
    cluster.expectOpen();
    expect(cluster.lines.filter(({ msg }) => msg.startsWith('authentication is off'))).toHaveLength(3);
  });

  test('in a restored cluster, even if its snapshot has neither keys nor users', () => {
    const cluster = new NewCluster();
    restoreMembers(cluster, cluster.rng, [], () => {});
    cluster.serve();
    cluster.expectOpen();
  });
});
