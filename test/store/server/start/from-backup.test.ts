/** --restore-from on simulated machines. The simulator's scenario draws the longer stories (src/sim/selftest/scenarios/data-dir/restore.ts). */
import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { DataDirHarness } from '../../../../src/sim/selftest/scenarios/harness.js';
import { writeFile } from '../../../../src/store/server/data-dir/markers.js';
import type { MemberConfig } from '../../../../src/store/server/index.js';
import { extended } from '../../../support/vitest/tiers.js';

const URL = 'file:///backup';

function harnessOf(members: 'one' | 'three', flags: Partial<MemberConfig>, seed = 1): DataDirHarness {
  const harness = new DataDirHarness({ members, hasWalDir: false }, new Rng(seed));
  for (const node of harness.nodes) node.configure({ autoRejoin: true, ...flags });
  return harness;
}

/** Returns empty members with --restore-from, and with the backup of a lost cluster of one. */
function afterLoss(members: 'one' | 'three', backupEncryptTo = ''): DataDirHarness {
  const lost = harnessOf('one', { backupUrl: URL, backupEncryptTo }, 2);
  lost.begin();
  lost.cluster.run(5000);
  const harness = harnessOf(members, { restoreFrom: URL });
  for (const [name, bytes] of lost.cluster.objects.objects) harness.cluster.objects.objects.set(name, bytes);
  harness.acked = lost.acked;
  return harness;
}

function founderOf(harness: DataDirHarness): SimNode {
  harness.cluster.startAll();
  harness.until('the cluster is founded', () => harness.cluster.members().length > 0);
  return harness.nodes.find(({ member }) => member !== null)!;
}

function reportsMissedRestore(harness: DataDirHarness): boolean {
  harness.cluster.run(5000);
  return harness.nodes.some(({ member }) => member?.metrics().isRestoreMissed);
}

describe('a missed restore', () => {
  const restart = (harness: DataDirHarness, flags: Partial<MemberConfig>): DataDirHarness => {
    for (const node of harness.nodes) {
      if (node.up) node.crash('process');
      node.configure({ restoreFrom: '', backupUrl: '', ...flags });
    }
    harness.serveAll();
    return harness;
  };

  test.each(['one', 'three'] as const)('is reported by a new cluster of %s with a late --restore-from', (size) => {
    const harness = afterLoss(size, 'age1x');
    const steps = [{}, { restoreFrom: URL }, {}];
    expect(steps.map((flags) => reportsMissedRestore(restart(harness, flags)))).toEqual([false, true, false]);
  });

  test("is not reported for the cluster's own history, nor for a history without keys", () => {
    const harness = restart(harnessOf('one', {}), { backupUrl: URL });
    expect(reportsMissedRestore(harness)).toBe(false);
    harness.nodes[0]!.loseVolume();
    harness.begin();
    expect(reportsMissedRestore(harness)).toBe(false);
    expect(reportsMissedRestore(restart(harness, { backupUrl: URL, restoreFrom: URL }))).toBe(false);
  });

  test("is reported if a time in the cluster's own history was asked for", () => {
    const harness = harnessOf('one', { backupUrl: URL });
    harness.begin();
    harness.cluster.run(5000);
    expect(reportsMissedRestore(restart(harness, { restoreFrom: URL, restoreTime: '2023-11-14T22:13:22Z' }))).toBe(
      true,
    );
  });
});

describe('--restore-from', () => {
  test.each<[Partial<MemberConfig>, string]>([
    [{ restoreFrom: '/backup' }, '--restore-from must be file:///DIR or s3://'],
    [{ restoreFrom: '', restoreHistory: 'x' }, 'need --restore-from'],
    [{ autoRejoin: false }, 'needs --members-file or --auto-rejoin'],
    [{ restoreTime: '2026-12-26 17:00' }, 'is no time with a zone'],
    [{ restoreTime: '2001-01-01T00:00:00Z' }, 'Choose one with --restore-time.'],
    [{ restoreHistory: 'x' }, 'has no history x; choose one of these with --restore-history: 17'],
    [{}, 'its secret key as --restore-identity-file FILE'],
    [{ restoreIdentityFile: '/missing' }, '--restore-identity-file names no file'],
    [{ restoreIdentityFile: '/public' }, 'has no secret key'],
  ])('with %j fails with "%s", and works once the flags are right', (flags, text) => {
    const harness = afterLoss('one', 'age1x');
    const node = harness.nodes[0]!;
    const right = { ...node.config, restoreIdentityFile: '/secret' };
    node.startTool();
    writeFile(node.disk, '/public', 'age1x\n');
    writeFile(node.disk, '/secret', '# public key: age1x\r\nAGE-SECRET-KEY-1X\r\n');
    node.crash('process');
    node.configure(flags);
    expect(harness.tryStart(node)?.message).toContain(text);
    node.configure(right);
    harness.mustHaveAll();
  });

  test.each(['process', 'mixed'] as const)('restores all keys after a crash (%s) at any step', extended, (mode) => {
    const harness = afterLoss('one');
    const node = harness.nodes[0]!;
    for (let events = 1, hasServed = false; !hasServed; events++) {
      node.loseVolume();
      node.start();
      node.crashAfterEvents(events, mode);
      harness.until('the member crashes or serves', () => !node.up || node.ready);
      hasServed = node.ready;
      node.crash(mode);
      expect(harness.tryStart(node), `after ${events} events`).toBeNull();
      harness.mustHaveAll();
    }
  });

  test('gives three members the keys of a lost cluster of one', () => {
    const harness = afterLoss('three');
    harness.mustHaveAll();
    expect(reportsMissedRestore(harness)).toBe(false);
  });

  test('follows a --members-file that grows during the restore, and ignores the password for a new cluster', () => {
    const harness = afterLoss('three');
    const writeFiles = (names: string[]): void => {
      for (const { disk } of harness.nodes) {
        writeFile(disk, '/members', names.map((name) => `${name}=http://${name}:2380`).join());
        writeFile(disk, '/password', 'secret');
      }
    };
    for (const node of harness.nodes) node.startTool();
    writeFiles(['m1', 'm2', 'm3']);
    for (const node of harness.nodes) {
      node.crash('process');
      node.configure({ autoRejoin: false, membersFile: '/members', initialRootPasswordFile: '/password' });
    }
    founderOf(harness);
    writeFiles(['m1', 'm2', 'm3', 'm4']);
    harness.mustHaveAll();
  });

  test('does nothing on members with data or beside them, and needs neither the backup nor its key then', () => {
    const harness = harnessOf('three', {});
    harness.begin();
    for (const node of harness.nodes) {
      node.crash('process');
      node.configure({ restoreFrom: URL, restoreIdentityFile: '/missing' });
    }
    harness.nodes[0]!.loseVolume();
    harness.mustHaveAll();
    expect(reportsMissedRestore(harness)).toBe(false);
  });

  test('keeps a member from completing the empty cluster that a member without the flag has founded', () => {
    const harness = harnessOf('three', {});
    const founder = founderOf(harness);
    for (const node of harness.nodes.filter((other) => other !== founder)) {
      node.crash('process');
      node.configure({ restoreFrom: URL });
      node.start();
    }
    harness.cluster.run(10_000);
    expect(harness.cluster.members()).toHaveLength(1);
    expect(founder.ready).toBe(false);
  });

  test('serves nothing if the founder loses its volume before it has sent the state, until all are emptied', () => {
    const harness = afterLoss('three');
    const founder = founderOf(harness);
    harness.until('another member joins', () => harness.cluster.members().length > 1);
    founder.loseVolume();
    founder.start();
    harness.cluster.run(10_000);
    expect(harness.nodes.some(({ ready }) => ready)).toBe(false);
    for (const node of harness.nodes) node.loseVolume();
    harness.mustHaveAll();
  });

  test('does not give a new log to a restored member that has served, and has then lost its log and its vote', () => {
    const harness = afterLoss('one');
    const node = harness.nodes[0]!;
    harness.serveAll();
    node.crash('process');
    for (const name of ['wal', 'wal.synced']) node.disk.removeTree(`${node.config.dataDir}/member/${name}`);
    expect(harness.tryStart(node)).toMatchObject({ code: 'ERR_CONFIG' });
  });
});
