import { describe, expect, test } from 'vitest';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import { Rng } from '../../../../src/base/util/rng.js';
import { PutRequest } from '../../../../src/base/wire/index.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { readerOf, snapshotOf } from '../../../../src/sim/selftest/scenarios/restored.js';

const SNAPSHOT = snapshotOf(new Rng(1), [], () => {});

class Scenario extends SimCluster {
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
    const scenario = new Scenario({ size });
    const majority = (size + 1) / 2;
    const first = scenario.nodes.slice(-majority);
    const second = scenario.nodes.slice(0, majority);
    scenario.restore(first);
    scenario.write(first[0]!, 20);
    scenario.crash(first);
    scenario.restore(second);
    scenario.write(second[0]!, 5);
    scenario.start(first.slice(1));
    expect(scenario.ready).toEqual(second.map(({ name }) => name));
    expect(JSON.stringify(scenario.lines)).toContain('was restored or forced twice');
    expect(scenario.nodes.flatMap(({ failure }) => failure ?? [])).toEqual([]);
  });

  test('are not assumed if a member is restored late, or its note of the stamps is damaged', () => {
    const scenario = new Scenario();
    scenario.restore(scenario.nodes.slice(0, 2));
    scenario.write(scenario.node('m1'), 5);
    scenario.restore([scenario.node('m3')]);
    scenario.crash(scenario.nodes);
    scenario.node('m1').disk.flipBit('/m1/member/stamps', 30, 0);
    scenario.start(scenario.nodes);
    expect(scenario.ready).toEqual(['m1', 'm2', 'm3']);
  });
});

describe('a forced cluster with a backup', () => {
  function started() {
    const scenario = new Scenario({ backupUrl: 'file:///backup' });
    scenario.start(scenario.nodes);
    const survivor = scenario.leader()!;
    scenario.write(survivor, 3);
    return { scenario, survivor, others: scenario.nodes.filter((node) => node !== survivor) };
  }

  test.each([
    ['was down', 0],
    ['has more entries than the backup, which were never committed', 30],
  ])('warns of later writes if its member %s', (_, uncommitted) => {
    const { scenario, survivor, others } = started();
    scenario.crash(others);
    if (uncommitted > 0) scenario.write(survivor, uncommitted);
    scenario.crash([survivor]);
    scenario.start(others);
    // Uploads pause after all machines have rebooted.
    scenario.run(30_000);
    scenario.write(others[0]!, 5);
    scenario.crash(others);
    expect(scenario.force(survivor)).toMatchObject([
      { msg: expect.stringContaining('the backup has later writes'), fields: { 'backup-revision': 1 + 3 + 5 } },
    ]);
    expect(scenario.ready).toEqual([survivor.name]);
  });

  test('does not warn if its member has missed only an election', () => {
    const { scenario, survivor, others } = started();
    scenario.crash([survivor]);
    scenario.run(15_000);
    scenario.crash(others);
    expect(scenario.force(survivor)).toEqual([]);
  });

  test.each(['fails', 'hangs'] as const)('starts if the destination %s, and says that it cannot tell', (kind) => {
    const { scenario, survivor } = started();
    scenario.crash(scenario.nodes);
    scenario.objects.troubles.set(survivor.name, { kind, percent: 100 });
    expect(scenario.force(survivor)).toMatchObject([{ msg: expect.stringContaining('cannot tell') }]);
    expect(scenario.ready).toEqual([survivor.name]);
  });
});
