import { describe, expect, test } from 'vitest';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import { Rng } from '../../../../src/base/util/rng.js';
import { PutRequest } from '../../../../src/base/wire/index.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { readerOf, snapshotOf } from '../../../../src/sim/scenarios/restored.js';

const SNAPSHOT = snapshotOf(new Rng(1), [], () => {});

class Drill extends SimCluster {
  readonly lines: LogLine[];

  constructor({ size = 3, backupUrl = '' } = {}) {
    const lines: LogLine[] = [];
    super({ seed: 1, size, config: { backupUrl }, logger: memoryLogger(lines) });
    this.lines = lines;
  }

  /** Restores these members from the same file with the same token, and starts them. */
  restore(nodes: readonly SimNode[]): void {
    for (const node of nodes) {
      node.disk.removeTree(`/${node.name}`);
      let isRestored = false;
      node.restore(readerOf(SNAPSHOT), () => (isRestored = true));
      this.run(10_000, () => isRestored);
    }
    this.start(nodes);
  }

  start(nodes: readonly SimNode[]): void {
    for (const node of nodes) node.start();
    this.run(10_000);
  }

  crash(nodes: readonly SimNode[]): void {
    for (const node of nodes) node.crash('none');
  }

  /** Sends puts to a member, and waits until the backup has those that were applied. */
  write(node: SimNode, count: number): void {
    const put = PutRequest.make({ key: 'k', value: Buffer.from(node.name) });
    const ignored = { ok: () => {}, fail: () => {} };
    for (let i = 0; i < count; i++) {
      node.enter((member) => member.put(put, PutRequest.encode(put), { deadline: 0 }, ignored));
    }
    this.run(6000);
  }

  /** @returns the warnings on the backup of the forced start */
  force(node: SimNode): LogLine[] {
    this.lines.length = 0;
    node.configure({ forceNewCluster: true });
    this.start([node]);
    this.run(5000);
    return this.lines.filter(({ level, msg }) => level === 'warn' && msg.includes('"The quorum is lost"'));
  }

  get ready(): string[] {
    return this.nodes.filter(({ ready }) => ready).map(({ name }) => name);
  }
}

describe('two restores of one file with one token', () => {
  test.each([3, 5])('of %i members refuse each other, even if only one member took part in both', (size) => {
    const drill = new Drill({ size });
    const majority = (size + 1) / 2;
    const first = drill.nodes.slice(-majority);
    const second = drill.nodes.slice(0, majority);
    drill.restore(first);
    drill.write(first[0]!, 20);
    drill.crash(first);
    drill.restore(second);
    drill.write(second[0]!, 5);
    drill.start(first.slice(1));
    expect(drill.ready).toEqual(second.map(({ name }) => name));
    expect(JSON.stringify(drill.lines)).toContain('was restored or forced twice');
    expect(drill.nodes.flatMap(({ failure }) => failure ?? [])).toEqual([]);
  });

  test('are not assumed if a member is restored late, or its note of the stamps is damaged', () => {
    const drill = new Drill();
    drill.restore(drill.nodes.slice(0, 2));
    drill.write(drill.node('m1'), 5);
    drill.restore([drill.node('m3')]);
    drill.crash(drill.nodes);
    drill.node('m1').disk.flipBit('/m1/member/stamps', 30, 0);
    drill.start(drill.nodes);
    expect(drill.ready).toEqual(['m1', 'm2', 'm3']);
  });
});

describe('a forced cluster with a backup', () => {
  function started() {
    const drill = new Drill({ backupUrl: 'file:///backup' });
    drill.start(drill.nodes);
    const survivor = drill.leader()!;
    drill.write(survivor, 3);
    return { drill, survivor, others: drill.nodes.filter((node) => node !== survivor) };
  }

  test.each([
    ['was down', 0],
    ['has more entries than the backup, which were never committed', 30],
  ])('warns of later writes if its member %s', (_, uncommitted) => {
    const { drill, survivor, others } = started();
    drill.crash(others);
    if (uncommitted > 0) drill.write(survivor, uncommitted);
    drill.crash([survivor]);
    drill.start(others);
    // Uploads pause after all machines have rebooted.
    drill.run(30_000);
    drill.write(others[0]!, 5);
    drill.crash(others);
    expect(drill.force(survivor)).toMatchObject([
      { msg: expect.stringContaining('the backup has later writes'), fields: { 'backup-revision': 1 + 3 + 5 } },
    ]);
    expect(drill.ready).toEqual([survivor.name]);
  });

  test('does not warn if its member has missed only an election', () => {
    const { drill, survivor, others } = started();
    drill.crash([survivor]);
    drill.run(15_000);
    drill.crash(others);
    expect(drill.force(survivor)).toEqual([]);
  });

  test.each(['fails', 'hangs'] as const)('starts if the destination %s, and says that it cannot tell', (kind) => {
    const { drill, survivor } = started();
    drill.crash(drill.nodes);
    drill.objects.troubles.set(survivor.name, { kind, percent: 100 });
    expect(drill.force(survivor)).toMatchObject([{ msg: expect.stringContaining('cannot tell') }]);
    expect(drill.ready).toEqual([survivor.name]);
  });
});
