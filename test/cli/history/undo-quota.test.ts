// @module-tag extended
/** `keelctl undo` in a store that has no room for the old values. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { keelctlProgram } from '../../support/programs/ctl.js';
import { describeStores } from '../../support/servers/stores.js';
import { Store } from './support/store.js';

const flags = ['--quota-backend-bytes=6000000'];
const KEYS = 500;

async function deleteMostOf(store: Store): Promise<number> {
  await store.fill('/full/', KEYS, () => randomBytes(7000));
  const revision = await store.deletePrefix('/full/');
  // etcd measures its database when it commits, which a snapshot makes it do.
  await store.snapshot();
  return revision;
}

/** Runs the numbered commands of a warning or an error, apart from the last. */
async function makeRoom(store: Store, advice: string): Promise<string> {
  const commands = [...advice.matchAll(/^ {2}[1-3]\. keelctl ([^,\n]+)(?:.* keelctl (.+))?/gm)];
  const path = join(store.cluster.dir, 'before-undo.db');
  const lines = commands.flatMap(([, first, second]) => [first!, ...(second ? [second] : [])]);
  expect(lines.map((line) => line.split(' ')[0])).toEqual(['snapshot', 'compact', 'defrag', 'alarm']);
  for (const line of lines) expect((await store.ctl(line.replace('before-undo.db', path))).code, line).toBe(0);
  return path;
}

describeStores('an undo that does not fit', (kind) => {
  const store = new Store({ kind, flags });

  test('warns in its plan, and fits after the steps that the warning names', async () => {
    const revision = await deleteMostOf(store);
    expect((await store.ctl(`undo ${revision} /full/000000 --prefix --dry-run`)).err).toBe('');
    // This key comes and goes. After the compaction, only the snapshot shows that it is a conflict.
    await store.put('/full/0000000', 'theirs');
    await store.deletePrefix('/full/');
    const { err } = await store.ctl(`undo ${revision} --dry-run`);
    expect(err).toContain('its quota of 6.0 MB');
    const path = await makeRoom(store, err);
    expect(await store.json(`undo ${revision} --snapshot ${path} --yes`)).toMatchObject({ code: 1, written: KEYS - 1 });
    expect((await store.client.maintenance.alarms()).alarms).toEqual([]);
  });
});

describe('an undo that stops at the quota', () => {
  const store = new Store({ kind: 'keel', flags });

  test('keeps its unwritten values through an abort, for their owner alone', async () => {
    const revision = await deleteMostOf(store);
    const stopped = await store.ctl(`undo ${revision} --yes --max-txn-ops 2`);
    expect(stopped.err).toMatch(/database space exceeded\n.*undo --continue/);
    // The steps must not overwrite the snapshot of an earlier attempt.
    writeFileSync(join(store.cluster.dir, 'before-undo.db'), '');
    const args = [keelctlProgram, 'undo', '--continue', '--dry-run'];
    const again = await promisify(execFile)(process.execPath, args, { cwd: store.cluster.dir, env: store.env });
    expect(again.stderr).toContain('snapshot save before-undo-2.db');
    await makeRoom(store, stopped.err.slice(stopped.err.indexOf('Error:')));

    const { code, out } = await store.ctl('undo --abort');
    expect(code).toBe(0);
    const dir = /^ {2}rm -r '?([^'\n]+)/m.exec(out)![1]!;
    if (process.platform !== 'win32')
      for (const name of ['.', ...readdirSync(dir)]) expect(statSync(join(dir, name)).mode & 0o077, name).toBe(0);
    expect((await store.ctl(`undo ${await store.put('/other', '')} --yes`)).code).toBe(0);
    expect((await store.ctl(`undo --continue --plan ${store.cluster.dir} --yes`)).err).toContain('has no such plan');

    const command = /^ {2}keelctl (.+)/m.exec(out)![1]!;
    expect((await store.ctl(command, { stdin: 'n\n' })).err).toContain(command);
    expect((await store.ctl(`${command} --yes`)).code).toBe(0);
    expect(await store.count('/full/')).toBe(KEYS);
    expect(existsSync(dir)).toBe(false);
  });
});
