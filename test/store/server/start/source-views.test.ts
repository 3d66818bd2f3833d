/** --restore-from on simulated machines that see different things at the same URL. */
import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { SimObjects } from '../../../../src/sim/env/objects.js';
import { DataDirHarness } from '../../../../src/sim/selftest/scenarios/harness.js';
import { readNote } from '../../../../src/store/server/data-dir/markers.js';
import { memberIdOf } from '../../../../src/store/server/index.js';
import { databaseOf, putAt } from './database.js';

const URL = 'file:///backup';

type Files = ReadonlyMap<string, Buffer>;

const idOf = ({ config }: SimNode): bigint => memberIdOf(config.advertisePeerUrls, config.initialClusterToken);

/** Returns three empty members, each with a source of its own. The first source is the founder's. */
function restoring(...sources: [Files, Files, Files]) {
  const harness = new DataDirHarness({ members: 'three', hasWalDir: false }, new Rng(1));
  const { cluster } = harness;
  const nodes = harness.nodes.toSorted((a, b) => (idOf(a) < idOf(b) ? -1 : 1));
  const stores = sources.map((files) => {
    const store = new SimObjects(cluster.engine, new Rng(2));
    for (const [name, bytes] of files) store.objects.set(name, bytes);
    return store;
  });
  cluster.objects.open = (caller, schedule) =>
    stores[nodes.findIndex(({ name }) => name === caller.machine)]!.open(caller, schedule);
  for (const node of nodes) node.configure({ autoRejoin: true, restoreFrom: URL });
  return { harness, nodes, stores };
}

/** @returns the error with which the founder has stopped */
function failureOf({ harness, nodes }: ReturnType<typeof restoring>): string | undefined {
  harness.cluster.startAll();
  harness.cluster.run(20_000, () => !nodes[0]!.up);
  expect(nodes.filter(({ ready }) => ready)).toEqual([]);
  return nodes[0]!.failure?.message;
}

function snapshotAt(revision: number): Files {
  const database = databaseOf({ key: [putAt(revision)] });
  return new Map([['backup', Buffer.concat([database, createHash('sha256').update(database).digest()])]]);
}

/** Returns an earlier and a later copy of one backup, and the keys of the later one. */
function backups(seed = 2) {
  const lost = new DataDirHarness({ members: 'one', hasWalDir: false }, new Rng(seed));
  lost.nodes[0]!.configure({ backupUrl: URL });
  lost.begin();
  const [earlier, later] = [0, 1].map(() => {
    lost.write(2);
    lost.cluster.run(5000);
    return new Map(lost.cluster.objects.objects);
  }) as [Map<string, Buffer>, Map<string, Buffer>];
  return { earlier, later, acked: lost.acked };
}

describe('a snapshot file', () => {
  const [monday, friday] = [snapshotAt(2), snapshotAt(5)];

  test.each([0, 1, 2])('is not restored while machine %i has another one of the same size', (stale) => {
    const sources: [Files, Files, Files] = [friday, friday, friday];
    sources[stale] = monday;
    const site = restoring(...sources);
    expect(failureOf(site)).toMatch(/the member at http:.* sees a file of \d+ bytes .* copy the right file/);

    site.stores[stale]!.objects.set('backup', friday.get('backup')!);
    site.harness.serveAll();
    expect(site.nodes.map(({ member }) => member?.revision)).toEqual(Array(3).fill(1_000_000_005));
    const [{ disk, config }] = site.nodes as [SimNode];
    expect(readNote(disk, config.dataDir, 'source')).toMatch(/Z: restored from file:\/\/\/backup, .* revision 5$/);
  });

  test.each([1, 4096, 70_000])('is told from a copy that has broken off after %i bytes', (size) => {
    const cut = new Map([['backup', Buffer.alloc(size)]]);
    expect(failureOf(restoring(friday, friday, cut))).toContain(`sees a file of ${size} bytes`);
  });

  test('is restored if the peers have no file, or an empty one', () => {
    const { harness } = restoring(friday, new Map(), new Map([['backup', Buffer.alloc(0)]]));
    harness.serveAll();
    expect(harness.leader().member?.revision).toBe(1_000_000_005);
    const [{ disk, config }] = harness.nodes as [SimNode];
    expect(readNote(disk, config.dataDir, 'source')).toMatch(/revision 5, not compared with 2 of 2 peers$/);
  });
});

describe('a backup', () => {
  test('is not restored while a peer sees more of it', () => {
    const { earlier, later } = backups();
    expect(failureOf(restoring(earlier, earlier, later))).toMatch(/sees the history .* and this member only up to/);
    expect(failureOf(restoring(later, backups(3).earlier, later))).toMatch(/sees the history .* this member lacks it/);
    expect(failureOf(restoring(later, snapshotAt(2), later))).toContain('this member sees no snapshot file');
  });

  test('is restored whole if the peers see only a part of it, as when it still grows', () => {
    const { earlier, later, acked } = backups();
    const { harness } = restoring(later, earlier, new Map());
    harness.acked = acked;
    harness.mustHaveAll();
  });

  test.each(['fails', 'hangs'] as const)('is restored if the source %s for the peers', (kind) => {
    const { later, acked } = backups();
    const { harness, stores } = restoring(later, later, later);
    for (const store of stores.slice(1)) store.troubles.set('*', { kind, percent: 100 });
    harness.acked = acked;
    harness.mustHaveAll();
  });

  test('is compared again with a peer that has crashed before it answered', () => {
    const { earlier, later } = backups();
    const site = restoring(earlier, earlier, later);
    site.harness.cluster.startAll();
    site.harness.until('the peer looks at its source', () => site.stores[2]!.calls.list > 0);
    site.nodes[2]!.crash('process');
    expect(failureOf(site)).toContain('only up to');
  });
});
