/** --restore-from on simulated machines. The simulator's drill draws the longer stories (src/sim/scenarios/data-dir/restore.ts). */
import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { DataDirLab } from '../../../../src/sim/scenarios/harness.js';
import { writeFile } from '../../../../src/store/server/data-dir/markers.js';
import type { MemberConfig } from '../../../../src/store/server/index.js';
import { extended } from '../../../support/vitest/tiers.js';

const URL = 'file:///backup';

function labOf(members: 'one' | 'three', flags: Partial<MemberConfig>, seed = 1): DataDirLab {
  const lab = new DataDirLab({ members, hasWalDir: false }, new Rng(seed));
  for (const node of lab.nodes) node.configure({ autoRejoin: true, ...flags });
  return lab;
}

/** Returns empty members with --restore-from, and with the backup of a lost cluster of one. */
function afterLoss(members: 'one' | 'three', backupEncryptTo = ''): DataDirLab {
  const lost = labOf('one', { backupUrl: URL, backupEncryptTo }, 2);
  lost.begin();
  lost.cluster.run(5000);
  const lab = labOf(members, { restoreFrom: URL });
  for (const [name, bytes] of lost.cluster.objects.objects) lab.cluster.objects.objects.set(name, bytes);
  lab.acked = lost.acked;
  return lab;
}

function founderOf(lab: DataDirLab): SimNode {
  lab.cluster.startAll();
  lab.until('the cluster is founded', () => lab.cluster.members().length > 0);
  return lab.nodes.find(({ member }) => member !== null)!;
}

function reportsMissedRestore(lab: DataDirLab): boolean {
  lab.cluster.run(5000);
  return lab.nodes.some(({ member }) => member?.metrics().isRestoreMissed);
}

describe('a missed restore', () => {
  const restart = (lab: DataDirLab, flags: Partial<MemberConfig>): DataDirLab => {
    for (const node of lab.nodes) {
      if (node.up) node.crash('process');
      node.configure({ restoreFrom: '', backupUrl: '', ...flags });
    }
    lab.serveAll();
    return lab;
  };

  test.each(['one', 'three'] as const)(
    'is reported by a new cluster of %s, after a restart, and with a late --restore-from',
    (size) => {
      const lab = afterLoss(size, 'age1x');
      const steps = [{ backupUrl: URL }, { backupUrl: URL }, { restoreFrom: URL }, {}];
      expect(steps.map((flags) => reportsMissedRestore(restart(lab, flags)))).toEqual([true, true, true, false]);
    },
  );

  test("is not reported for the cluster's own history, nor for a history without keys", () => {
    const lab = restart(labOf('one', {}), { backupUrl: URL });
    expect(reportsMissedRestore(lab)).toBe(false);
    lab.nodes[0]!.loseVolume();
    lab.begin();
    expect(reportsMissedRestore(lab)).toBe(false);
    expect(reportsMissedRestore(restart(lab, { backupUrl: URL, restoreFrom: URL }))).toBe(false);
  });

  test("is reported if a time in the cluster's own history was asked for", () => {
    const lab = labOf('one', { backupUrl: URL });
    lab.begin();
    lab.cluster.run(5000);
    expect(reportsMissedRestore(restart(lab, { restoreFrom: URL, restoreTime: '2023-11-14T22:13:22Z' }))).toBe(true);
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
    const lab = afterLoss('one', 'age1x');
    const node = lab.nodes[0]!;
    const right = { ...node.config, restoreIdentityFile: '/secret' };
    node.startTool();
    writeFile(node.disk, '/public', 'age1x\n');
    writeFile(node.disk, '/secret', '# public key: age1x\r\nAGE-SECRET-KEY-1X\r\n');
    node.crash('process');
    node.configure(flags);
    expect(lab.tryStart(node)?.message).toContain(text);
    node.configure(right);
    lab.mustHaveAll();
  });

  test.each(['process', 'mixed'] as const)('restores all keys after a crash (%s) at any step', extended, (mode) => {
    const lab = afterLoss('one');
    const node = lab.nodes[0]!;
    for (let events = 1, hasServed = false; !hasServed; events++) {
      node.loseVolume();
      node.start();
      node.crashAfterEvents(events, mode);
      lab.until('the member crashes or serves', () => !node.up || node.ready);
      hasServed = node.ready;
      node.crash(mode);
      expect(lab.tryStart(node), `after ${events} events`).toBeNull();
      lab.mustHaveAll();
    }
  });

  test('gives three members the keys of a lost cluster of one', () => {
    const lab = afterLoss('three');
    lab.mustHaveAll();
    expect(reportsMissedRestore(lab)).toBe(false);
  });

  test('follows a --members-file that grows during the restore, and ignores the password for a new cluster', () => {
    const lab = afterLoss('three');
    const writeFiles = (names: string[]): void => {
      for (const { disk } of lab.nodes) {
        writeFile(disk, '/members', names.map((name) => `${name}=http://${name}:2380`).join());
        writeFile(disk, '/password', 'secret');
      }
    };
    for (const node of lab.nodes) node.startTool();
    writeFiles(['m1', 'm2', 'm3']);
    for (const node of lab.nodes) {
      node.crash('process');
      node.configure({ autoRejoin: false, membersFile: '/members', initialRootPasswordFile: '/password' });
    }
    founderOf(lab);
    writeFiles(['m1', 'm2', 'm3', 'm4']);
    lab.mustHaveAll();
  });

  test('does nothing on members with data or beside them, and needs neither the backup nor its key then', () => {
    const lab = labOf('three', {});
    lab.begin();
    for (const node of lab.nodes) {
      node.crash('process');
      node.configure({ restoreFrom: URL, restoreIdentityFile: '/missing' });
    }
    lab.nodes[0]!.loseVolume();
    lab.mustHaveAll();
    expect(reportsMissedRestore(lab)).toBe(false);
  });

  test('keeps a member from completing the empty cluster that a member without the flag has founded', () => {
    const lab = labOf('three', {});
    const founder = founderOf(lab);
    for (const node of lab.nodes.filter((other) => other !== founder)) {
      node.crash('process');
      node.configure({ restoreFrom: URL });
      node.start();
    }
    lab.cluster.run(10_000);
    expect(lab.cluster.members()).toHaveLength(1);
    expect(founder.ready).toBe(false);
  });

  test('serves nothing if the founder loses its volume before it has sent the state, until all are emptied', () => {
    const lab = afterLoss('three');
    const founder = founderOf(lab);
    lab.until('another member joins', () => lab.cluster.members().length > 1);
    founder.loseVolume();
    founder.start();
    lab.cluster.run(10_000);
    expect(lab.nodes.some(({ ready }) => ready)).toBe(false);
    for (const node of lab.nodes) node.loseVolume();
    lab.mustHaveAll();
  });

  test('does not give a new log to a restored member that has served, and has then lost its log and its vote', () => {
    const lab = afterLoss('one');
    const node = lab.nodes[0]!;
    lab.serveAll();
    node.crash('process');
    for (const name of ['wal', 'wal.synced']) node.disk.removeTree(`${node.config.dataDir}/member/${name}`);
    expect(lab.tryStart(node)).toMatchObject({ code: 'ERR_CONFIG' });
  });
});
