// @module-tag extended
/** A defragmentation of a real member, during which LevelDB cannot create a file. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { noNamespace } from '../support/network/loopback-only.js';
import { freePorts } from '../support/network/ports.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { MemberProcess } from '../support/servers/member-process.js';
import { skipFor } from '../support/vitest/tiers.js';

const SECRET = 'VERY-SECRET-TEXT';
const STORE = 'data/member/keel/db-1';

let dir: string;
let member: MemberProcess | undefined;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-defrag-'));
});
afterEach(async () => {
  await member?.kill9();
  rmSync(dir, { recursive: true, force: true });
});

/** Starts a member whose store has a deleted secret in its history. @returns keelctl for that member */
async function start(wrapper: string[] = []) {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const urls = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`];
  const flags = [`--data-dir=${dir}/disk/data`, ...urls];
  mkdirSync(`${dir}/disk`);
  member = new MemberProcess({ kind: 'keel', name: 'm', flags, logFile: `${dir}/log`, wrapper });
  member.start();
  await member.ready();
  const ctl = (...args: string[]) => runKeelctl({ args: [`--endpoints=${client}`, '--command-timeout=60s', ...args] });
  // The first defragmentation moves the secret into a table.
  for (const command of [`put secret ${SECRET}`, 'defrag', 'del secret', 'put other 1'])
    expect(await ctl(...command.split(' '))).toMatchObject({ code: 0 });
  return ctl;
}

test('defrag fails on a disk without inodes, and the member keeps serving', skipFor(noNamespace()), async () => {
  const mount = 'mount -t tmpfs -o size=600m,nr_inodes=200 none "$0" && exec "$@"';
  const ctl = await start(['unshare', '-rm', 'sh', '-c', mount, `${dir}/disk`]);
  const disk = `/proc/${member!.pid}/root${dir}/disk`;
  const hasSecret = () =>
    readdirSync(`${disk}/${STORE}`).some((name) => readFileSync(`${disk}/${STORE}/${name}`).includes(SECRET));
  mkdirSync(`${disk}/fillers`);
  expect(() => {
    for (let i = 0; i < 200; i++) writeFileSync(`${disk}/fillers/${i}`, '');
  }).toThrow('ENOSPC');
  expect(await ctl('compact', '--physical', '4')).toMatchObject({ code: 0 });
  expect(await ctl('defrag')).toMatchObject({ code: 1, err: expect.stringContaining('free space and inodes') });
  expect(hasSecret()).toBe(true);
  expect(await ctl('put', 'later', '1')).toMatchObject({ code: 0 });

  for (const name of readdirSync(`${disk}/fillers`)) rmSync(`${disk}/fillers/${name}`);
  expect(await ctl('defrag')).toMatchObject({ code: 0 });
  expect(hasSecret()).toBe(false);
});

test('defrag fails and the member stops if LevelDB takes no more writes, and a restart finds all keys', async () => {
  const ctl = await start();
  // LevelDB cannot create a table where a directory has the table's name.
  const names = Array.from({ length: 200 }, (_, n) => `${dir}/disk/${STORE}/${String(n).padStart(6, '0')}.ldb`);
  const blocked = names.filter((path) => !existsSync(path));
  for (const path of blocked) mkdirSync(path);
  expect((await ctl('defrag')).code).not.toBe(0);
  expect(await member!.exited()).toBe('exited with code 1');
  expect(member!.log()).toContain('.ldb: Is a directory');

  for (const path of blocked) rmSync(path, { recursive: true, force: true });
  member!.start();
  await member!.ready();
  expect((await ctl('get', '', '--prefix')).out).toBe('other\n1\n');
});
