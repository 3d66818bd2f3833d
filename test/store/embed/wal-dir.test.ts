// @module-tag extended
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { freePorts } from '../../support/network/ports.js';
import { runKeelutl } from '../../support/programs/utl.js';
import { ctl, useMembers } from './members.js';

const { path, start } = useMembers();

const withLog = (name: string, wal: string) => start(name, { config: { walDir: path(wal) } });
const segments = (dir: string): string[] => readdirSync(path(dir)).filter((name) => name.endsWith('.wal'));
/** Names of a folder's segments, with the times of their last change. */
const stamps = (dir: string): string[] => segments(dir).map((name) => `${name} ${statSync(path(dir, name)).mtimeMs}`);

/** Leaves a stopped member that has written a key. */
async function used(name: string, wal?: string): Promise<void> {
  const member = await (wal === undefined ? start(name) : withLog(name, wal));
  await ctl(member, 'put', 'k', name);
  await member.stop();
}

describe('a member with --wal-dir', () => {
  test('keeps its log there, writes nothing beside it, and reads it at a restart', async () => {
    await used('a', 'disk/wal');
    expect(segments('disk/wal')).toHaveLength(1);
    expect(readdirSync(path('disk'))).toEqual(['wal']);
    expect(existsSync(path('a/member/wal'))).toBe(false);
    // Without the store, the key can only come from the log.
    rmSync(path('a/member/keel'), { recursive: true });
    expect(await ctl(await withLog('a', 'disk/wal'), 'get', 'k')).toBe('k\na\n');
  });

  test('takes the default folder by its name', async () => {
    await used('a');
    expect(await ctl(await withLog('a', 'a/member/wal'), 'get', 'k')).toBe('k\na\n');
  });

  test('is refused without the flag or with another folder, and then starts with the right one', async () => {
    await used('a', 'wal');
    await expect(start('a')).rejects.toThrow(`give --wal-dir=${path('wal')}`);
    await expect(withLog('a', 'wall')).rejects.toThrow(`give --wal-dir=${path('wal')}`);
    expect(existsSync(path('wall'))).toBe(false);
    expect(await ctl(await withLog('a', 'wal'), 'get', 'k')).toBe('k\na\n');
  });

  test('follows its log when the files are moved out of the data folder and back', async () => {
    await used('a');
    await expect(withLog('a', 'wal')).rejects.toThrow('move its *.wal files');
    renameSync(path('a/member/wal'), path('wal'));
    const moved = await withLog('a', 'wal');
    await ctl(moved, 'put', 'k', 'moved');
    await moved.stop();
    renameSync(path('wal'), path('a/member/wal'));
    expect(await ctl(await start('a'), 'get', 'k')).toBe('k\nmoved\n');
    expect(existsSync(path('a/member/wal.path'))).toBe(false);
  });

  test("leaves another member's log as it is", async () => {
    await used('a', 'wal-a');
    const other = await start('b', { config: { walDir: path('wal-b'), initialClusterToken: 'other' } });
    await ctl(other, 'put', 'k', 'b');
    await other.stop();
    const before = stamps('wal-b');
    await expect(withLog('a', 'wal-b')).rejects.toThrow(/holds the log of member \w+ .* belongs to member/);
    await expect(withLog('new', 'wal-b')).rejects.toThrow(/holds the log of member \w+ .* has no data/);
    rmSync(path('a/member/wal.synced'));
    await expect(withLog('a', 'wal-b')).rejects.toThrow('belongs to member');
    expect(stamps('wal-b')).toEqual(before);
  });

  test('is refused while a copy of it writes to the same log', async () => {
    await used('a', 'wal');
    cpSync(path('a'), path('copy'), { recursive: true });
    await withLog('a', 'wal');
    const copy = start('a', { config: { dataDir: path('copy'), walDir: path('wal') } });
    await expect(copy).rejects.toThrow('another process has it open');
  });

  test('is refused a folder within its store', async () => {
    await expect(withLog('a', 'a/member/keel')).rejects.toThrow('is within the store');
  });

  test('in a cluster waits for a missing log, rebuilds it when told to, and can be forced to go on alone', async () => {
    const urls = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
    const initialCluster = urls.map((url, i) => ({ name: `m${i}`, peerUrls: [url] }));
    const member = (i: number, forceNewCluster = false) =>
      start(`m${i}`, {
        listenPeerUrls: [urls[i]!],
        config: { initialCluster, walDir: path(`wal${i}`), forceNewCluster },
      });
    const members = await Promise.all([0, 1, 2].map((i) => member(i)));
    await ctl(members[0]!, 'put', 'k', 'v');
    await members[0]!.stop();
    rmSync(path('wal0'), { recursive: true });
    mkdirSync(path('wal0'));
    writeFileSync(path('wal0/notes.tmp'), 'not ours');
    await expect(member(0)).rejects.toThrow(/holds no log.*mount its disk.*log\.damaged/);

    writeFileSync(path('m0/member/log.damaged'), '');
    members[0] = await member(0);
    await ctl(members[0], 'put', 'k', 'rebuilt');
    expect(readdirSync(path('wal0'))).toContain('notes.tmp');

    await Promise.all(members.map((one) => one.stop()));
    const alone = await member(0, true);
    expect(await ctl(alone, 'get', 'k')).toBe('k\nrebuilt\n');
    expect((await ctl(alone, 'member', 'list')).trim().split('\n')).toHaveLength(1);
  });
});

describe('keelutl snapshot restore --wal-dir', () => {
  test('writes the log to an empty folder, and refuses one that is in use', async () => {
    const old = await withLog('old', 'wal-old');
    await ctl(old, 'put', 'k', 'saved');
    await ctl(old, 'snapshot', 'save', path('s.db'));
    const restore = (wal: string) =>
      runKeelutl(['snapshot', 'restore', path('s.db'), '--data-dir', path('default'), '--wal-dir', path(wal)]);
    expect((await restore('wal-old')).err).toBe(`Error: wal-dir ${JSON.stringify(path('wal-old'))} exists\n`);
    expect(existsSync(path('default'))).toBe(false);

    mkdirSync(path('wal/lost+found'), { recursive: true });
    expect((await restore('wal')).code).toBe(0);
    await expect(start('default')).rejects.toThrow(`give --wal-dir=${path('wal')}`);
    expect(await ctl(await withLog('default', 'wal'), 'get', 'k')).toBe('k\nsaved\n');
  });
});
