// @module-tag extended
/**
 * A data folder outlives the build that wrote it. test/testdata/data-folder holds folders of each format version, made once
 * and never again, with what their members answered then: every later build answers the same, or refuses them by name.
 *
 * KEEL_TEST_REWRITE=1 makes those of the present format where there are none; it never touches one that is there.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { crc32c } from '../../src/base/util/bytes/crc32c.js';
import { KeelClient } from '../../src/client/index.js';
import { KEEL_FORMAT } from '../../src/store/storage/backend/keel-file.js';
import { missing, REPO_ROOT } from '../support/programs/binaries.js';
import { DEFAULT_TIMING } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import { packFolder, unpackFolder } from '../support/servers/data-folder.js';
import { skipFor } from '../support/vitest/tiers.js';

const FOLDER = join(REPO_ROOT, 'test', 'testdata', 'data-folder');
const ENDS = ['stopped', 'killed'] as const;
const ROOT = { name: 'root', password: 'of the fixture' };
const lacking = missing('keel');
const fixture = (version: number, end: string) => join(FOLDER, `v${version}-${end}.json`);
/** Every format that a build has ever written. */
const VERSIONS = Array.from({ length: KEEL_FORMAT }, (_, i) => i + 1);

let cluster: Cluster;
let client: KeelClient | undefined;

beforeEach(async () => {
  cluster = await Cluster.create({
    ...DEFAULT_TIMING,
    names: ['fixture'],
    // A member's id comes from its peer URL in --initial-cluster, and is stored in the folder.
    place: () => ({ peerUrl: 'http://127.0.0.1:2380' }),
    token: 'etcd-cluster',
    snapshotCount: 60,
    flags: ['--bcrypt-cost=4'],
  });
});
afterEach(async () => {
  await client?.close();
  client = undefined;
  await cluster.dispose();
});

if (process.env.KEEL_TEST_REWRITE === '1') {
  test.each(ENDS)('record the data folder fixture of a member that was %s', skipFor(lacking), async (end) => {
    const path = fixture(KEEL_FORMAT, end);
    if (existsSync(path)) return;
    await start();
    await live(client!);
    const answers = await visibleContent(client!);
    if (end === 'stopped') await cluster.stop('fixture');
    else await cluster.kill9('fixture');
    mkdirSync(FOLDER, { recursive: true });
    writeFileSync(
      path,
      `${JSON.stringify({ answers, files: JSON.parse(packFolder(cluster.first.dataDir)) }, null, 1)}\n`,
    );
  });
}

test.each(VERSIONS.flatMap((version) => ENDS.map((end) => [version, end] as const)))(
  'a data folder of format %d, whose member was %s, opens with all its data',
  skipFor(lacking),
  async (version, end) => {
    const { answers, files } = JSON.parse(readFileSync(fixture(version, end), 'utf8'));
    unpackFolder(JSON.stringify(files), cluster.first.dataDir);
    await start(ROOT);
    expect(await visibleContent(client!)).toEqual(answers);
    // The member accepts new writes, and can reopen its own folder.
    const { header } = await client!.put('after', 'it goes on');
    expect(header.revision).toBe(answers.revision + 1);
    await client!.close();
    await cluster.stop('fixture');
    await start(ROOT);
    expect((await client!.get('after')).kvs[0]?.value.toString()).toBe('it goes on');
    const after = await visibleContent(client!);
    expect(after.keys.filter((k) => k.key !== 'after')).toEqual(answers.keys);
  },
);

test('a data folder of a later format is refused with the remedy', skipFor(lacking), async () => {
  const { files } = JSON.parse(readFileSync(fixture(1, 'stopped'), 'utf8'));
  const data = cluster.first.dataDir;
  unpackFolder(JSON.stringify(files), data);
  const path = join(data, 'member', 'keel', 'KEEL');
  const later = readFileSync(path, 'latin1')
    .replace(/ [0-9a-f]{8}\n$/, '')
    .replace('"keel":1', `"keel":${KEEL_FORMAT + 1}`);
  const line = `${later} ${crc32c(Buffer.from(later, 'latin1')).toString(16).padStart(8, '0')}\n`;
  writeFileSync(path, line);
  const before = packFolder(data);
  await expect(start()).rejects.toThrow();
  const log = cluster.first.process.log();
  expect(log).toContain(
    `was written in format ${KEEL_FORMAT + 1}; this version of keel reads up to format ${KEEL_FORMAT}`,
  );
  expect(log).toContain('keelutl snapshot restore');
  expect(packFolder(data)).toBe(before);
});

async function start(auth?: typeof ROOT): Promise<void> {
  await cluster.restart('fixture');
  client = new KeelClient({ endpoints: cluster.endpoints, ...(auth === undefined ? {} : { auth }) });
}

/** A life with something of everything: history, a compaction, leases, users, a log that was cut behind a flush. */
async function live(c: KeelClient): Promise<void> {
  for (let i = 0; i < 120; i++) await c.put(`key/${i % 40}`, `value ${i}`);
  await c.put(Buffer.from([0xff, 0x00, 0x80]), Buffer.alloc(3000, 7));
  await c.put('large', Buffer.alloc(20_000, 8));
  await c.delete('key/7');
  await c.kv.compact(100, { physical: true });
  const { id } = await c.lease.grant(1_000_000, { id: 77n });
  await c.put('leased', 'with its lease', { lease: id });
  await c.auth.roleAdd('reader');
  await c.auth.roleGrantPermission('reader', 'read', 'key/', { rangeEnd: 'key0' });
  await c.auth.userAdd('ann', 'her password');
  await c.auth.userGrantRole('ann', 'reader');
  await c.auth.roleAdd('root');
  await c.auth.userAdd(ROOT.name, ROOT.password);
  await c.auth.userGrantRole(ROOT.name, 'root');
  await c.put('last', 'before authentication');
  await c.auth.enable();
  await c.close();
  client = new KeelClient({ endpoints: cluster.endpoints, auth: ROOT });
  await client.put('key/1', 'behind the last flush');
}

/** The store's content as a client sees it. */
async function visibleContent(given: KeelClient) {
  const c = client ?? given;
  const { header, kvs } = await c.get('\0', { fromKey: true });
  const at = Math.max(header.revision - 2, 2);
  const hash = await c.maintenance.hashKv(cluster.first.clientUrl, { revision: at });
  return {
    revision: header.revision,
    cluster: String(header.clusterId),
    member: String(header.memberId),
    hash: hash.hash,
    compacted: hash.compactRevision,
    keys: kvs.map((kv) => ({
      key: kv.key.toString('latin1'),
      value: kv.value.length > 100 ? `${kv.value.length} bytes` : kv.value.toString('latin1'),
      create: kv.createRevision,
      mod: kv.modRevision,
      version: kv.version,
      lease: String(kv.lease),
    })),
    past: (await c.get('key/3', { revision: 101 })).kvs.map((kv) => kv.value.toString()),
    leases: (await c.lease.leases()).leases.map(String),
    users: (await c.auth.userList()).users,
    roles: (await c.auth.roleList()).roles,
    permissions: (await c.auth.roleGet('reader')).permissions.map((p) => JSON.parse(JSON.stringify(p))),
  };
}
