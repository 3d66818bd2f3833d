// @module-tag extended
/** The history that snapshot files and backups have. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { describeStores } from '../../support/servers/stores.js';
import { until, untilPasses } from '../../support/time/until.js';
import { Store } from './support/store.js';

/** Names an endpoint at which nothing listens. */
const withoutCluster = ({ cluster }: Store) => ({ env: { ETCDCTL_ENDPOINTS: `unix://${join(cluster.dir, 'none')}` } });

describeStores('a snapshot', (kind) => {
  const store = new Store({ kind });
  const queries = ['/app/ --prefix', '/app/ --prefix -n 2', '/app/a', '/app/ --prefix --rev 7', '/app/none'];
  const fromCluster: unknown[] = [];
  let path = '';

  beforeAll(async () => {
    await store.put('/app/a', 'compacted');
    await store.compact();
    for (const key of ['/app/a', '/app/b', '/other']) await store.put(key, 'blue');
    expect(await store.deletePrefix('/app/')).toBe(7);
    await store.put('/app/b', 'green');
    for (const query of queries) fromCluster.push(await store.json(`history ${query}`));
    path = await store.snapshot();
    await store.compact();
  });

  test('has the history that the cluster had, and is read without a cluster', async () => {
    for (const [i, query] of queries.entries()) {
      expect(await store.json(`history ${query} --snapshot ${path}`, withoutCluster(store))).toEqual(fromCluster[i]);
    }
  });

  test.each([
    ['--rev 3', 1, 'compacted up to revision 3'],
    ['--rev 9', 1, 'ends at revision 8'],
    ['--time 2026-12-26T17:00:00Z', 128, '--time needs --backup'],
  ])('is refused with %s', async (flags, code, text) => {
    const result = await store.ctl(`history /app/a --snapshot ${path} ${flags}`);
    expect(result).toMatchObject({ code, err: expect.stringContaining(text) });
  });

  test.each(['diff', 'undo'])('lets %s name the last revision of a key that it no longer has', async (command) => {
    expect((await store.ctl(`${command} /app/a --snapshot ${path}`)).err).toContain('last has it at revision 6');
    expect((await store.ctl(`${command} /app/none --snapshot ${path}`)).err).toContain('--prefix takes the keys');
  });
});

describe('a backup that began after a delete', () => {
  const store = new Store({ kind: 'keel' });

  test('has the revisions in the history of its first snapshot', async () => {
    const revision = await store.put('/app/a', 'blue');
    await store.deletePrefix('/app/');
    await store.put('/other', '');
    const url = pathToFileURL(join(store.cluster.dir, 'backup')).href;
    await store.cluster.stop('m1');
    await store.cluster.startAs('m1', 'keel', { flags: [`--backup-url=${url}`] });
    await until(async () => (await store.ctl('backup now')).code === 0);
    expect((await store.json(`history /app/a --backup ${url}`)).revisions).toHaveLength(2);
    expect((await store.ctl(`diff /app/a --from ${revision} --backup ${url}`)).out).toContain('-blue');
  });
});

describe('a backup with several snapshots and compactions', () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-history-'));
  const url = pathToFileURL(dir).href;
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  const store = new Store({ kind: 'keel', flags: [`--backup-url=${url}`] });
  const history = (query: string) => store.json(`history ${query} --backup ${url}`, withoutCluster(store));
  /** Newest first. */
  const revisions: object[] = [];
  let deleted = 0;

  beforeAll(async () => {
    const backUp = () => until(async () => (await store.ctl('backup now')).code === 0);
    await backUp();
    for (const key of ['/app/a', '/app/b', '/app/c']) {
      revisions.unshift({ revision: await store.put(key, 'blue'), created: [btoa(key)] });
      revisions.unshift({ revision: await store.deletePrefix(key), deleted: [btoa(key)] });
      deleted ||= (await store.client.get(key)).header.revision;
      await store.compact();
      if (key !== '/app/a') await backUp();
    }
    // The log between the snapshots is uploaded within some seconds.
    await until(async () => !(await history('/app/a')).err.includes('Warning: the backup lacks'));
  });

  test('has the revisions that the cluster has compacted', async () => {
    expect(await history('/app/ --prefix')).toMatchObject({ code: 0, more: false, revisions });
    expect(await history('/app/ --prefix -n 3')).toMatchObject({ more: true, revisions: revisions.slice(0, 3) });
    expect(await history(`/app/ --prefix --rev ${deleted}`)).toMatchObject({ revisions: [revisions[4]] });
  });

  test('lets diff name the last revision of a key that it no longer has', async () => {
    const { err } = await store.ctl(`diff /app/a --backup ${url} --from ${deleted + 6}`);
    expect(err).toContain(`last has it at revision ${deleted - 1}`);
  });

  test('gives undo two states between which the cluster was compacted', async () => {
    const plan = await store.json(`undo ${deleted - 1}..${deleted + 3} /app/ --prefix --backup ${url} --dry-run`);
    expect(plan).toMatchObject({ code: 0, keys: [{ key: btoa('/app/a'), action: 'create' }] });
  });

  test.each([
    ['history /app/a --rev', '--rev or --time'],
    ['diff /app/a --from', '--from or --time'],
    ['undo /app/a --to', '--to or --time'],
  ])('answers "%s" of a future revision with the flags of that command', async (command, flags) => {
    expect((await store.ctl(`${command} 999 --backup ${url}`)).err).toContain(flags);
  });
});

describe('a backup of keys that were deleted by mistake, written again, and deleted on purpose', () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-history-'));
  const urlOf = (name: string): string => pathToFileURL(join(dir, name)).href;
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  const store = new Store({ kind: 'keel', flags: [`--backup-url=${urlOf('current')}`] });
  let mistake = 0;
  const undo = (name: string) => store.json(`undo ${mistake - 1}..${mistake} --backup ${urlOf(name)} --dry-run`);
  const keysWith = (...actions: string[]) => actions.map((action, i) => ({ key: btoa(`/app/${i}`), action }));

  beforeAll(async () => {
    const backUp = () => until(async () => (await store.ctl('backup now')).code === 0);
    await backUp();
    for (const key of ['/app/0', '/app/1', '/app/2']) await store.put(key, 'blue');
    mistake = await store.deletePrefix('/app/');
    for (const key of ['/app/1', '/app/2']) {
      await store.put(key, 'green');
      await store.deletePrefix(key);
      const revision = await store.compact();
      await until(
        async () => (await store.ctl(`history ${key} --rev ${revision} --backup ${urlOf('current')}`)).code === 0,
      );
      await backUp();
      // The member may rename a file while it is being copied.
      if (key === '/app/1')
        await untilPasses(async () => cpSync(join(dir, 'current'), join(dir, 'older'), { recursive: true }));
    }
  });

  test('lets undo find the conflicts behind several snapshots and compactions', async () => {
    const { keys, err } = await undo('current');
    expect(keys).toMatchObject(keysWith('create', 'conflict', 'conflict'));
    expect(err).not.toContain('Warning');
  });

  test('makes undo warn if it ends before the compacted history does', async () => {
    const { keys, err } = await undo('older');
    expect(keys).toMatchObject(keysWith('create', 'conflict', 'create'));
    expect(err).toContain('counts as unchanged');
  });
});
