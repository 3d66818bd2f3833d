/** keelutl on files of our own making: no server, no etcd. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { sha256 } from '../../../src/base/util/bytes/sha.js';
import { KeyValue } from '../../../src/base/wire/index.js';
import { encodeRevision } from '../../../src/store/mvcc/index.js';
import type { Row } from '../../store/storage/bbolt/support.js';
import { write } from '../../store/storage/bbolt/support.js';
import { runKeelutl } from '../../support/programs/utl.js';
import { needsSystem } from '../../support/vitest/systems.js';

let dir: string;
const at = (name: string) => join(dir, name);

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keelutl-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const kv = (key: string, revision: number, version: number, created: number, value: string): Row => [
  'key',
  encodeRevision(revision, 0),
  KeyValue.encode({
    key,
    createRevision: created,
    modRevision: revision,
    version,
    value: Buffer.from(value),
    lease: 0n,
  } as never),
];

/** Three keys, one of them deleted; a lease; a user. */
const ROWS: readonly Row[] = [
  kv('a', 2, 1, 2, 'one'),
  kv('b', 3, 1, 3, 'two'),
  kv('a', 4, 2, 2, 'three'),
  kv('c', 5, 1, 5, 'x'.repeat(6000)),
  ['key', encodeRevision(6, 0, { isTombstone: true }), KeyValue.encode({ key: 'b' } as never)],
  ['lease', Buffer.from('0000000000000007', 'hex'), Buffer.from('0807103c', 'hex')],
  ['authUsers', Buffer.from('root'), Buffer.from([0x0a, 0x04, 0x72, 0x6f, 0x6f, 0x74])],
  ['members', Buffer.from('1'), Buffer.from('{"id":1,"peerURLs":["http://old:1"]}')],
  ['members_removed', Buffer.from('2'), Buffer.from('removed')],
  ['meta', Buffer.from('consistent_index'), Buffer.from('00000000000003e8', 'hex')],
];

async function snapshot(rows: readonly Row[] = ROWS): Promise<Buffer> {
  const db = await write(rows);
  return Buffer.concat([db, sha256(db)]);
}

describe('keelutl snapshot status', () => {
  it('prints the number of live keys in all formats', async () => {
    writeFileSync(at('s.db'), await snapshot());
    const json = await runKeelutl(['snapshot', 'status', at('s.db'), '-w', 'json']);
    const { hash, totalSize, ...rest } = JSON.parse(json.out);
    expect(rest).toEqual({ revision: 6, totalKey: 2, version: '' });
    const simple = await runKeelutl(['snapshot', 'status', at('s.db')]);
    expect(simple.out).toBe(`${hash.toString(16)}, 6, 2, ${Math.round(totalSize / 1000)} kB, \n`);
    expect((await runKeelutl(['snapshot', 'status', at('s.db'), '-w', 'fields'])).out).toContain('"Keys" : 2\n');
    expect((await runKeelutl(['snapshot', 'status', at('s.db'), '-w', 'table'])).out).toContain(' TOTAL KEYS ');
  });

  it('tells how a file is damaged', async () => {
    const good = await snapshot();
    writeFileSync(at('cut'), good.subarray(0, good.length - 4096));
    const cut = await runKeelutl(['snapshot', 'status', at('cut')]);
    expect([cut.code, cut.out]).toEqual([1, '']);
    expect(cut.err).toContain('Error: the file is cut');
    const bad = Buffer.from(good);
    bad.writeUInt16LE(0x77, 2 * 4096 + 8);
    writeFileSync(at('bad'), bad);
    expect((await runKeelutl(['snapshot', 'status', at('bad')])).err).toMatch(
      /^Error: snapshot file integrity check failed\. 1 errors found\.\npage 2: neither branch nor leaf/,
    );
  });
});

describe('keelutl snapshot restore', () => {
  const restore = (file: string, data: string, ...flags: string[]) =>
    runKeelutl(['snapshot', 'restore', at(file), '--data-dir', at(data), ...flags]);

  it("with --bump-revision 0 creates a folder with the file's hash and the members of the new cluster", async () => {
    writeFileSync(at('s.db'), await snapshot());
    const urls = 'm1=http://127.0.0.1:1,m2=http://127.0.0.1:2';
    const made = await restore(
      's.db',
      'm1',
      '--name',
      'm1',
      '--initial-cluster',
      urls,
      '--initial-advertise-peer-urls',
      'http://127.0.0.1:1',
      '--bump-revision=0',
    );
    expect([made.code, made.out]).toEqual([0, '']);
    expect(readdirSync(at('m1'))).toEqual(['member']);
    const hash = (await runKeelutl(['hashkv', at('s.db')])).out;
    expect((await runKeelutl(['hashkv', at('m1')])).out).toBe(hash);

    expect((await runKeelutl(['snapshot', 'save', at('again.db'), '--data-dir', at('m1')])).code).toBe(0);
    expect((await runKeelutl(['hashkv', at('again.db')])).out).toBe(hash);
    const { readAll } = await import('../../store/storage/bbolt/support.js');
    const rows = readAll(readFileSync(at('again.db')).subarray(0, -32));
    const kept = (name: string) => rows.filter(([bucket]) => bucket === name);
    for (const name of ['key', 'lease', 'authUsers']) {
      expect(kept(name)).toEqual(ROWS.filter(([bucket]) => bucket === name));
    }
    expect(
      kept('members')
        .map(([, , value]) => JSON.parse(value.toString()).name)
        .sort(),
    ).toEqual(['m1', 'm2']);
    expect(kept('members_removed')).toEqual([]);
    const meta = Object.fromEntries(kept('meta').map(([, key, value]) => [key.toString(), value]));
    expect([meta.consistent_index!.readBigUInt64BE(), meta.term!.readBigUInt64BE()]).toEqual([2n, 1n]);
    expect(meta.storageVersion!.toString()).toBe('3.7.0');
  });

  it('skips revisions by default, and compacts nothing', async () => {
    writeFileSync(at('s.db'), await snapshot());
    const before = JSON.parse((await runKeelutl(['hashkv', at('s.db'), '-w', 'json'])).out);
    expect((await restore('s.db', 'd')).err).toContain('skipped revisions');
    const after = JSON.parse((await runKeelutl(['hashkv', at('d'), '-w', 'json'])).out);
    expect(after).toMatchObject({ hashRevision: 1_000_000_006, compactRevision: before.compactRevision });
    await runKeelutl(['snapshot', 'save', at('later.db'), '--data-dir', at('d')]);
    expect(JSON.parse((await runKeelutl(['hashkv', at('later.db'), '-w', 'json'])).out)).toEqual(after);
  });

  it('bumps the revision and marks it compacted', async () => {
    writeFileSync(at('s.db'), await snapshot());
    expect((await restore('s.db', 'd', '--bump-revision', '1000', '--mark-compacted')).code).toBe(0);
    const { hashRevision, compactRevision } = JSON.parse((await runKeelutl(['hashkv', at('d'), '-w', 'json'])).out);
    expect([hashRevision, compactRevision]).toEqual([1006, 1006]);
    for (const flags of [['--bump-revision', '1'], ['--mark-compacted']]) {
      const half = await restore('s.db', 'e', ...flags);
      expect([half.code, half.err]).toEqual([128, 'Error: --mark-compacted required if --revision-bump > 0\n']);
    }
  });

  it('refuses a damaged or truncated snapshot, and writes nothing', async () => {
    const good = await snapshot();
    for (let i = 0; i < good.length; i += 487) {
      const bad = Buffer.from(good);
      bad[i]! ^= 0x40;
      writeFileSync(at('bad'), bad);
      const flipped = await restore('bad', 'd');
      expect(flipped.code).toBe(1);
      expect(flipped.err).toContain('Error: expected sha256 [');
    }
    for (const length of [0, 100, 4096, 20_000, good.length - 32, good.length - 4096]) {
      writeFileSync(at('bad'), good.subarray(0, length));
      expect((await restore('bad', 'd')).code, `cut to ${length}`).toBe(1);
    }
    expect(existsSync(at('d'))).toBe(false);
  });

  it('names a snapshot that is empty or broken, as do status and hashkv', async () => {
    const good = await snapshot();
    const files = {
      'is empty': [Buffer.alloc(0)],
      'cannot be read as a snapshot': [
        good.subarray(0, 5000),
        good.subarray(0, -8192),
        Buffer.alloc(good.length),
        Buffer.from(good).fill(0, 8192),
      ],
    };
    for (const [fault, contents] of Object.entries(files)) {
      for (const content of contents) {
        writeFileSync(at('bad'), content);
        const results = [
          await restore('bad', 'd'),
          await restore('bad', 'd', '--skip-hash-check'),
          await runKeelutl(['snapshot', 'status', at('bad')]),
          await runKeelutl(['hashkv', at('bad')]),
        ];
        for (const result of results)
          expect(result).toMatchObject({ code: 1, err: expect.stringContaining(`\n${at('bad')} ${fault}; `) });
      }
    }
  });

  it('writes the log to another disk that is mounted or linked at member/wal', needsSystem('posix'), async () => {
    writeFileSync(at('s.db'), await snapshot());
    mkdirSync(at('disk/lost+found'), { recursive: true });
    mkdirSync(at('d/member'), { recursive: true });
    symlinkSync(at('disk'), at('d/member/wal'));
    expect((await restore('s.db', 'd')).code).toBe(0);
    expect(readdirSync(at('d/member'))).toEqual(['keel', 'lock', 'snap', 'source', 'stamps', 'wal', 'wal.synced']);
    expect(readdirSync(at('disk')).join()).toMatch(/\.wal,lost\+found$/);
    expect((await restore('s.db', 'd')).err).toMatch(/not empty/);
  });

  it('accepts a host name in --initial-cluster for the address in --initial-advertise-peer-urls', async () => {
    writeFileSync(at('s.db'), await snapshot());
    const urls = ['--initial-cluster', 'm=http://localhost:1', '--initial-advertise-peer-urls', 'http://127.0.0.1:1'];
    expect((await restore('s.db', 'd', '--name', 'm', ...urls)).code).toBe(0);
  });

  it('gives the clusters of different snapshots different ids', async () => {
    const clusterOf = async (rows: readonly Row[], data: string): Promise<string> => {
      writeFileSync(at('s.db'), await snapshot(rows));
      expect((await restore('s.db', data, '--bump-revision=0')).code).toBe(0);
      return /"cluster":"(\w+)"/.exec(readFileSync(at(`${data}/member/keel/KEEL`), 'latin1'))![1]!;
    };
    const first = await clusterOf(ROWS, 'a');
    // Members that different releases restore must agree.
    expect([first, await clusterOf(ROWS, 'b')]).toEqual(['7e7f02b5656deab7', first]);
    expect(await clusterOf([...ROWS, kv('d', 7, 1, 7, 'later')], 'c')).not.toBe(first);
  });

  it('refuses the empty database of an etcd that never served', async () => {
    writeFileSync(at('db'), await write([['meta', Buffer.from('storageVersion'), Buffer.from('3.6.0')]]));
    const refused = await restore('db', 'd', '--skip-hash-check');
    expect([refused.code, refused.err]).toEqual([1, expect.stringMatching(/neither keys nor members/)]);
    expect(existsSync(at('d'))).toBe(false);
  });

  it('without the hash check still refuses a file that a member could not read', async () => {
    const refused = async (bytes: Buffer, text: string): Promise<void> => {
      writeFileSync(at('bad'), bytes);
      const got = await restore('bad', 'd', '--skip-hash-check');
      expect(got.err).toContain(text);
      expect([got.code, existsSync(at('d'))]).toEqual([1, false]);
    };
    await refused(Buffer.alloc(20_000, 0x41), 'Error: invalid database');
    await refused(await write([['key', Buffer.from('hello'), Buffer.alloc(1)]]), 'not a revision in bucket key');
    await refused(await write([['key', encodeRevision(2, 0), Buffer.from([0x0a, 0x7f])]]), 'cannot unmarshal value');
    await refused(await write([['lease', Buffer.from('xyz'), Buffer.alloc(0)]]), "not a lease's id");
    await refused(
      await write([['meta', Buffer.from('storageVersion'), Buffer.from('3.8.0')]]),
      'the file has storage version 3.8.0; this version of keel reads up to 3.7.0',
    );
    const good = await snapshot();
    writeFileSync(at('db'), good.subarray(0, -32));
    expect((await restore('db', 'd')).err).toContain('Error: snapshot missing hash but --skip-hash-check=false\n');
    expect((await restore('db', 'd', '--skip-hash-check')).code).toBe(0);
  });

  it('accepts an empty folder or one with an incomplete restore, and no other', async () => {
    writeFileSync(at('s.db'), await snapshot());
    mkdirSync(at('empty'));
    expect((await restore('s.db', 'empty')).code).toBe(0);
    mkdirSync(at('cut/member.restoring/keel/db-1'), { recursive: true });
    expect((await restore('s.db', 'cut')).code).toBe(0);
    expect(readdirSync(at('cut'))).toEqual(['member']);
    const again = await restore('s.db', 'empty');
    expect([again.code, again.err]).toEqual([
      1,
      `Error: data-dir ${JSON.stringify(at('empty'))} not empty or could not be read\n`,
    ]);
    writeFileSync(at('file'), 'x');
    expect((await restore('s.db', 'file')).code).toBe(1);
  });
});

describe('keelutl hashkv and defrag', () => {
  it("refuse a folder that is not a member's, and leave it unchanged", async () => {
    mkdirSync(at('x'));
    expect((await runKeelutl(['hashkv', at('x')])).err).toContain('is not the data directory of a keel member');
    expect((await runKeelutl(['defrag', '--data-dir', at('x')])).err).toBe(
      `Error: Failed to defragment etcd data[${at('x')}] (${at('x')} is not the data directory of a keel member)\n`,
    );
    expect(readdirSync(at('x'))).toEqual([]);
    mkdirSync(at('e/member/snap'), { recursive: true });
    writeFileSync(at('e/member/snap/db'), '');
    expect((await runKeelutl(['defrag', '--data-dir', at('e')])).err).toContain('use "etcdutl defrag"');
  });

  it('defragment a stopped member without changing its hash', async () => {
    writeFileSync(at('s.db'), await snapshot());
    await runKeelutl(['snapshot', 'restore', at('s.db'), '--data-dir', at('d')]);
    const before = (await runKeelutl(['hashkv', at('d')])).out;
    expect((await runKeelutl(['defrag', '--data-dir', at('d')])).code).toBe(0);
    expect((await runKeelutl(['hashkv', at('d')])).out).toBe(before);
  });
});
