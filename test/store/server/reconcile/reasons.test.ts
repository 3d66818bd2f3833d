import { beforeEach, describe, expect, test } from 'vitest';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { List } from '../../../../src/sim/selftest/scenarios/lists/fleet.js';
import { Fleet, giveFile, listOf } from '../../../../src/sim/selftest/scenarios/lists/fleet.js';
import { first } from '../../../../src/sim/selftest/scenarios/lists/harness.js';

let lines: LogLine[];
let cluster: SimCluster;
let fleet: Fleet;

beforeEach(() => {
  lines = [];
  cluster = new SimCluster({ seed: 1, logger: memoryLogger(lines) });
  fleet = new Fleet(cluster);
  cluster.startAll();
  cluster.run(3500);
});

function giveAll(content: List | string): void {
  for (const node of cluster.nodes) giveFile(node, content);
}

function warningsOf(name: string, part: string): LogLine[] {
  return lines.filter(({ level, msg, fields }) => level === 'warn' && fields.member === name && msg.includes(part));
}

describe('the log and the metric say why the members differ from their list', () => {
  const withoutFlag = (): void => {
    const node = cluster.node('m2');
    node.crash('process');
    node.configure({ membersFile: '' });
    node.start();
    giveAll(first(2));
  };
  const withoutQuorum = (): void => {
    for (const name of ['m2', 'm3']) cluster.node(name).crash('process');
    giveAll(first(1));
  };

  test.each<[string, string, () => void]>([
    ['bad-file', 'line 2: invalid element "m2"', () => giveAll('m1=http://m1:2380\nm2')],
    ['bad-file', 'names none of the voters', () => giveAll(listOf(['m5']))],
    ['flag-missing', 'm2 runs without --members-file', withoutFlag],
    ['lists-differ', 'has not confirmed this list', () => giveFile(cluster.node('m1'), first(2))],
    ['not-running', 'm4 is listed, and has not joined', () => giveAll(first(4))],
    ['still-running', 'stop m3', () => giveAll(first(2))],
    ['url-differs', 'peer-urls=http://m3:1', () => giveAll(new Map(first(3)).set('m3', 'http://m3:1'))],
    ['no-quorum', 'go back to the previous list', withoutQuorum],
  ])('%s: %s', (reason, text, act) => {
    const mismatch = () => cluster.node('m1').member?.metrics().listMismatch;
    expect(mismatch()).toBeNull();
    act();
    cluster.run(reason === 'no-quorum' ? 12_000 : 3000);
    expect(mismatch()).toBe(reason);
    expect(warningsOf('m1', text)).toHaveLength(1);
    giveAll(first(3));
    cluster.run(1500);
    expect(mismatch()).toBeNull();
  });
});

test('an empty member that its file does not list waits, and names the missing entry', () => {
  fleet.run(first(4));
  cluster.run(3000);
  expect(cluster.node('m4')).toMatchObject({ up: true, member: null });
  expect(warningsOf('m4', 'does not list m4=http://m4:2380')).toHaveLength(1);
});

test('a member with data starts although its file is missing', () => {
  const node = cluster.node('m1');
  node.crash('process');
  node.disk.mounted.clear();
  node.start();
  cluster.run(3000);
  expect(node.ready).toBe(true);
  expect(warningsOf('m1', '--members-file is ignored')).toHaveLength(1);
});

test('a member stops at once if the quorum does not need it, and otherwise after three minutes', () => {
  fleet.run(first(2));
  cluster.run(1000);
  expect(cluster.node('m3').up).toBe(false);
  fleet.run(first(1));
  cluster.run(178_000);
  expect([cluster.node('m2').up, cluster.leader()?.name]).toEqual([true, 'm1']);
  cluster.run(4000);
  expect(cluster.node('m2').up).toBe(false);
});
