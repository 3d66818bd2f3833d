// @module-tag extended
/** keelutl on the data directory of a real member: intact, damaged, or copied while the member ran. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { RealDisk } from '../../../src/base/env/disk/real-disk.js';
import { beginRestore } from '../../../src/store/server/index.js';
import { ctl, useMembers } from '../../store/embed/members.js';
import { runKeelutl } from '../../support/programs/utl.js';

const { path, start } = useMembers();
const large = (word: string): string => word.padEnd(5000, '.');
const store = (name = 'a'): string => path(name, 'member/keel/db-1');
const fileOf = (suffix: string): string =>
  join(store(), readdirSync(store()).findLast((name) => name.endsWith(suffix))!);
const save = (...flags: string[]) => runKeelutl(['snapshot', 'save', path('s.db'), '--data-dir', path('a'), ...flags]);

/** Leaves a stopped member. Revisions: 2 small, 3 and 4 twice, 5 once, 6 last. */
async function fill(): Promise<void> {
  const member = await start('a');
  const puts = { small: ['Qx7Zk'], twice: [large('FIRST'), large('SECOND')], once: [large('ONCE')], last: ['z'] };
  for (const [key, values] of Object.entries(puts)) for (const value of values) await ctl(member, 'put', key, value);
  await member.stop();
}

/** Moves the rows of the log to a table. The write waits for the start's own entries, which a stop could leave in the WAL unapplied. */
async function restart(): Promise<void> {
  const member = await start('a');
  await ctl(member, 'lease', 'grant', '3600');
  await member.stop();
}

function damage(file: string, marker: string, change: (bytes: Buffer, at: number) => void): void {
  const bytes = readFileSync(file);
  expect(bytes.includes(marker)).toBe(true);
  change(bytes, bytes.indexOf(marker));
  writeFileSync(file, bytes);
}

const flip = (bytes: Buffer, at: number): void => void (bytes[at]! ^= 4);

/** Restores the saved file, and returns its keys with the beginnings of their values. */
async function restored(): Promise<string> {
  expect((await runKeelutl(['snapshot', 'restore', path('s.db'), '--data-dir', path('b')])).code).toBe(0);
  return (await ctl(await start('b'), 'get', '', '--prefix')).replace(/\.+/g, '').trim().replace(/\n/g, ' ');
}

function stamps(dir: string): string[] {
  const names = ['', ...readdirSync(dir, { recursive: true, encoding: 'utf8' })];
  return names.map((name) => `${name} ${statSync(join(dir, name)).size} ${statSync(join(dir, name)).mtimeMs}`);
}

test('commands that only read write nothing into the data directory', async () => {
  await fill();
  const before = stamps(path('a'));
  expect((await save()).code).toBe(0);
  expect((await save('--skip-damaged')).out).toContain('Nothing was lost');
  const hash = await runKeelutl(['hashkv', path('a')]);
  expect(hash.out).toBe((await runKeelutl(['hashkv', path('s.db')])).out);
  expect((await runKeelutl(['migrate', '--data-dir', path('a'), '--target-version', '3.7'])).code).toBe(0);
  expect(stamps(path('a'))).toEqual(before);
});

describe('snapshot save --skip-damaged', () => {
  test('leaves out a key whose value is damaged, and does not bring back its older value', async () => {
    await fill();
    damage(fileOf('.val'), 'SECOND', flip);
    expect((await save()).err).toMatch(/fails its checksum; --skip-damaged saves all that is intact/);
    expect(existsSync(path('s.db'))).toBe(false);
    expect((await save('--skip-damaged')).out).toMatch(/\nLost key "twice" \(revision 4\)\n$/);
    expect(await restored()).toBe('last z once ONCE small Qx7Zk');
  });

  test('keeps a key whose old value is damaged, and names a key whose own name is hit', async () => {
    await fill();
    damage(fileOf('.val'), 'FIRST', (bytes, at) => bytes.fill(0, at, at + 512));
    damage(fileOf('.val'), 'once', flip);
    const { out } = await save('--skip-damaged');
    expect(out).toContain('Lost an old value of "twice" (revision 3)\nLost key "once" (revision 5)\n');
    expect(await restored()).toBe('last z small Qx7Zk twice SECOND');
  });

  test('lists the writes of a value file that is gone', async () => {
    await fill();
    rmSync(fileOf('.val'));
    expect((await save('--skip-damaged')).out.match(/^Lost .*revision \d/gm)).toHaveLength(3);
    expect(await restored()).toBe('last z small Qx7Zk');
  });

  test.each(['.log', '.ldb'])("corrects one flipped bit in LevelDB's %s file", async (suffix) => {
    await fill();
    if (suffix === '.ldb') await restart();
    damage(fileOf(suffix), 'Qx7Zk', flip);
    const { out, err } = await save('--skip-damaged');
    expect(err).toContain('a flipped bit was corrected');
    expect(out).toContain('Nothing was lost');
    expect(await restored()).toBe('last z once ONCE small Qx7Zk twice SECOND');
  });

  test('saves the other rows of a damaged block, without a readable MANIFEST or file KEEL', async () => {
    await fill();
    await restart();
    damage(fileOf('.ldb'), 'Qx7Zk', (bytes, at) => bytes.write('abc', at));
    writeFileSync(join(store(), 'CURRENT'), 'nonsense');
    writeFileSync(path('a/member/keel/KEEL'), 'nonsense');
    expect((await save('--skip-damaged')).out).toContain('Lost key "small" (revision 2)');
    expect(await restored()).toBe('last z once ONCE twice SECOND');
  });

  test('says from which revision on writes are lost when the store ends before the WAL', async () => {
    await fill();
    const member = await start('a');
    await ctl(member, 'put', 'late', 'x');
    await member.stop();
    truncateSync(fileOf('.log'));
    expect((await save('--skip-damaged')).out).toMatch(/\nLost any writes after revision 6: [^\n]+\n$/);
    expect(await restored()).toBe('last z once ONCE small Qx7Zk twice SECOND');
  });

  test.each(['wal', 'wal.synced'])('says that it cannot tell what is lost without member/%s', async (name) => {
    await fill();
    rmSync(path('a/member', name), { recursive: true });
    expect((await save('--skip-damaged')).out).toMatch(/\nCannot tell whether writes after revision 6 are lost: .+\n$/);
    expect(await restored()).toBe('last z once ONCE small Qx7Zk twice SECOND');
  });

  test('says that it cannot tell what is lost when an unreadable block has only replaced rows', async () => {
    // A role of this size ends a block of the table, so the second role has a block to itself.
    const grant = (role: string, marker: string) => `role grant-permission ${role} read ${marker.padEnd(20_000, '.')}`;
    for (const commands of [['role add a', 'role add b'], [grant('a', 'Wv3Jp'), grant('b', 'Qx7Zk')], ['put k v']]) {
      const member = await start('a');
      for (const command of commands) await ctl(member, ...command.split(' '));
      await member.stop();
    }
    damage(fileOf('.ldb'), 'Qx7Zk', (bytes, at) => bytes.fill(0xff, at, at + 100));
    expect((await save('--skip-damaged')).out).toMatch(/\nServer version .+\nCannot tell all that is lost: .+\n$/);
  });

  test('saves the tables that a truncated MANIFEST no longer names', async () => {
    await fill();
    const member = await start('a');
    const manifest = join(store(), readFileSync(join(store(), 'CURRENT'), 'latin1').trim());
    const { size } = statSync(manifest);
    await ctl(member, 'defrag');
    await member.stop();
    truncateSync(manifest, size);
    expect((await save('--skip-damaged')).out).toContain('Cannot tell all that is lost');
    expect(await restored()).toBe('last z once ONCE small Qx7Zk twice SECOND');
  });

  test('finds that nothing is lost in a restored directory that no member has opened', async () => {
    await fill();
    await save();
    await runKeelutl(['snapshot', 'restore', path('s.db'), '--data-dir', path('b')]);
    const { out } = await runKeelutl(['snapshot', 'save', path('again.db'), '--data-dir', path('b'), '--skip-damaged']);
    expect(out).toContain('Nothing was lost');
  });
});

test('a restored member starts from a copy whose value file is older than the rest', async () => {
  await fill();
  await save();
  await runKeelutl(['snapshot', 'restore', path('s.db'), '--data-dir', path('b')]);
  const member = await start('b');
  await ctl(member, 'put', 'before', large('BEFORE'));
  // A snapshot flushes the store.
  await ctl(member, 'snapshot', 'save', path('flushed.db'));
  const values = readdirSync(store('b')).filter((name) => name.endsWith('.val'));
  for (const name of values) cpSync(join(store('b'), name), path('early', name));
  await ctl(member, 'put', 'during', large('DURING'));
  await member.stop();
  cpSync(path('early'), store('b'), { recursive: true });
  const copy = await start('b');
  for (const key of ['before', 'during']) expect(await ctl(copy, 'get', key)).toContain(large(key.toUpperCase()));
});

test('no member starts where a restore was cut off while it checked its file, until it is run again', async () => {
  await fill();
  await save();
  beginRestore({ disk: new RealDisk() }, path('b'));
  await expect(start('b')).rejects.toThrow('holds a restore that did not finish');
  expect(await restored()).toBe('last z once ONCE small Qx7Zk twice SECOND');
});
