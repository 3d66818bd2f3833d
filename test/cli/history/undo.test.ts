// @module-tag extended
/** The refusals, limits, sources and failures of `keelctl undo`. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, describe, expect, test } from 'vitest';
import { Op } from '../../../src/client/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { until } from '../../support/time/until.js';
import { numbered, Store } from './support/store.js';

const failure = (text: string, code = 1) => ({ code, err: expect.stringContaining(text) });

/**
 * Makes one revision that changes keys which had a lease or get one, and the key `plain`, which never has one.
 * @returns that revision, and the values that must be there after it has been taken back
 */
async function changeLeasedKeys(store: Store, prefix: string) {
  const { id: lease } = await store.client.lease.grant(3600);
  const plain = (name: string, value: string) => Op.put(prefix + name, value);
  const leased = (name: string, value: string) => Op.put(prefix + name, value, { lease });
  const changes = [
    [plain('plain', 'old'), plain('plain', 'new')],
    [plain('has', 'old'), leased('has', 'new')],
    [leased('had', 'old'), plain('had', 'new')],
    [leased('always', 'old'), leased('always', 'new')],
    [Op.delete(`${prefix}created`), leased('created', 'new')],
    [leased('deleted', 'old'), Op.delete(`${prefix}deleted`)],
  ] as const;
  await store.client.txn({ success: changes.map(([before]) => before) });
  const { revision } = (await store.client.txn({ success: changes.map(([, after]) => after) })).header;
  return { revision, undone: { ...(await store.values(prefix)), [`${prefix}plain`]: 'old' } };
}

describeStores('undo', (kind) => {
  const store = new Store({ kind, flags: ['--max-txn-ops=100', '--max-request-bytes=500000'] });

  test('writes nothing for unclear arguments, in a dry run, or without a confirmation', async () => {
    await store.put('/safe/a', 'old');
    const revision = await store.put('/safe/a', 'new');
    for (const args of [
      ' --prefix --to 1 --delete-newer',
      ' --to 2',
      '/safe/a',
      '/safe/a --to 0',
      '0',
      `${revision} --prefix`,
      '2 3',
      '3..3',
      '3..2',
      '0..2',
      '2..',
      '2..3  --prefix',
      '2..3 /safe/ --prefix --to 2',
      '--all --to 2',
      '--only-deleted --to 2',
      '/safe/a --all --only-deleted --to 2',
      '/safe/a --only-deleted --delete-newer --to 2',
      '--continue --only-deleted',
      '2 --plan x',
    ]) {
      expect((await store.ctl(`undo ${args} --yes`)).code, args).toBe(128);
    }
    expect(await store.ctl('undo /safe/ --to 2 --yes')).toMatchObject(failure('--prefix takes the keys below it'));
    expect(await store.ctl('undo 999999 --yes')).toMatchObject(failure('future revision'));
    for (const stdin of ['', 'n\n'])
      expect(await store.ctl(`undo ${revision}`, { stdin })).toMatchObject(failure('not confirmed'));
    expect((await store.ctl(`undo ${revision} --yes --dry-run`)).out).toContain('overwrite /safe/a');
    expect((await store.client.get('/safe/a')).header.revision).toBe(revision);
    expect(readdirSync(join(store.cluster.dir, 'keelctl'))).toEqual([]);
  });

  test.each(['revision', 'state'])('of a %s keeps what others write between its plan and its writes', async (form) => {
    // A race has the key's good value, its bad value, and the value that somebody gives it after the plan. Null is no key.
    // Each race has an undo of its own, because one failed guard makes the undo compare all keys of its transaction.
    const races = [
      ['old', 'bad', 'theirs'],
      ['old', 'bad', null],
      ['old', null, 'theirs'],
      [null, 'bad', 'theirs'],
    ] as const;
    for (const [i, [good, bad, theirs]] of races.entries()) {
      const prefix = `/race-${form}-${i}/`;
      const [raced, other] = [`${prefix}raced`, `${prefix}other`];
      const set = (value: string | null) => (value === null ? Op.delete(raced) : Op.put(raced, value));
      const { revision } = (await store.client.txn({ success: [set(good), Op.put(other, 'old')] })).header;
      await store.client.txn({ success: [set(bad), Op.put(other, 'bad')] });
      const line = form === 'revision' ? `${revision + 1}` : `${prefix} --prefix --to ${revision} --delete-newer`;
      const onPrompt = () => store.client.txn({ success: [set(theirs)] });
      const result = await store.ctl(`undo ${line}`, { stdin: 'y\n', onPrompt });
      expect(await store.values(prefix)).toEqual({ [other]: 'old', ...(theirs && { [raced]: theirs }) });
      expect(result).toMatchObject(failure('1 key left alone'));
    }
  });

  test.each(['revision', 'state', 'snapshot'])(
    'of a %s leaves alone each key that had or has a lease',
    async (form) => {
      const prefix = `/leased-${form}/`;
      const { revision, undone } = await changeLeasedKeys(store, prefix);
      const line = form === 'revision' ? `${revision}` : `${prefix} --prefix --to ${revision - 1} --delete-newer`;
      const source = form === 'snapshot' ? ` --snapshot ${await store.snapshot()}` : '';
      const result = await store.json(`undo ${line}${source} --yes`);
      expect(await store.values(prefix)).toEqual(undone);
      expect(result).toMatchObject({ code: 0, written: 1, counts: { leased: 5 } });
    },
  );

  test('does not bring back a key that was created and deleted again, before or after the plan', async () => {
    for (const name of 'abc') await store.put(`/gone/${name}`, 'old');
    const revision = await store.deletePrefix('/gone/');
    const comeAndGo = (key: string) => store.put(key, '').then(() => store.client.delete(key));
    await comeAndGo('/gone/a');
    const result = await store.ctl(`undo ${revision}`, { stdin: 'y\n', onPrompt: () => comeAndGo('/gone/b') });
    expect(result).toMatchObject(failure('2 keys left alone because of a conflict'));
    expect(await store.values('/gone/')).toEqual({ '/gone/c': 'old' });
  });

  test('finds the keys that came and went behind a long history, among more keys than it has watches', async () => {
    await store.fill('/old/a/', 300);
    await store.fill('/old/z/', 300);
    const revision = await store.deletePrefix('/old/');
    const gone = [numbered('/old/a/', 0), numbered('/old/a/', 77), numbered('/old/z/', 299)];
    for (const key of gone) await store.put(key, '').then(() => store.client.delete(key));
    for (let i = 0; i < 11; i++) await Promise.all(Array.from({ length: 100 }, () => store.put('/old/busy', '')));
    const { keys, ...result } = await store.json(`undo ${revision} --yes`);
    expect(result).toMatchObject({ code: 1, written: 597 });
    expect(keys.filter(({ action }: { action: string }) => action === 'conflict')).toEqual(
      gone.map((key) => ({ key: btoa(key), action: 'conflict' })),
    );
  });

  test('asks the server for none of the later deletes of other keys', async () => {
    for (const key of ['/quiet/a', '/quiet/z']) await store.put(key, 'old');
    const revision = await store.deletePrefix('/quiet/');
    const churn = (key: string) => store.put(key, '').then(() => store.client.delete(key));
    for (let i = 0; i < 6; i++)
      await Promise.all(Array.from({ length: 100 }, (_, j) => churn(numbered(`/quiet/${'m'.repeat(1000)}`, j))));
    const sentBytes = async (): Promise<number> => {
      const metrics = await (await fetch(`http://${store.cluster.endpoints[0]}/metrics`)).text();
      return Number(/^etcd_network_client_grpc_sent_bytes_total (\S+)/m.exec(metrics)![1]);
    };
    // With a snapshot, the check for keys that came and went is the only reader of the history.
    const path = await store.snapshot();
    const before = await sentBytes();
    expect(await store.json(`undo ${revision} --snapshot ${path} --yes`)).toMatchObject({ code: 0, written: 2 });
    expect((await sentBytes()) - before).toBeLessThan(100_000);
  });

  test('says first what a range overwrites and deletes, and names its first and last revision', async () => {
    for (const name of 'abc') await store.put(`/run/${name}`, 'old');
    const good = await store.put('/run/d', 'old');
    await store.client.delete('/run/a');
    for (const name of 'bce') await store.put(`/run/${name}`, 'new');
    const { out } = await store.ctl(`undo /run/ --prefix ${good}..${good + 4} --dry-run`);
    expect(out.split('\n').slice(0, 2)).toEqual([
      expect.stringMatching(/overwrites 2 keys and deletes 1 key.* --only-deleted/),
      `Plan to take back revisions ${good + 1} to ${good + 4} for the prefix /run/:`,
    ]);
    expect((await store.ctl(`undo ${good}..${good + 4} --only-deleted --dry-run`)).out).toMatch(/^Plan to/);
  });

  test('brings back the deleted keys of the whole store from a snapshot, and keeps all other changes', async () => {
    for (const key of ['!first', '/whole/changed', '/whole/deleted']) await store.put(key, 'old');
    const path = await store.snapshot();
    for (const key of ['!first', '/whole/deleted']) await store.client.delete(key);
    for (const key of ['/whole/changed', '/whole/created']) await store.put(key, 'new');
    expect(await store.json(`undo --all --only-deleted --snapshot ${path} --yes`)).toMatchObject({
      code: 0,
      written: 2,
    });
    expect(await store.values('/whole/')).toEqual({
      '/whole/changed': 'new',
      '/whole/created': 'new',
      '/whole/deleted': 'old',
    });
  });

  test('takes back a transaction that deletes a key and puts it again', async () => {
    await store.put('~twice', 'old');
    const { header } = await store.client.txn({
      success: [Op.delete('~', { fromKey: true }), Op.put('~twice', 'new')],
    });
    expect(await store.json(`undo ${header.revision} --yes`)).toMatchObject({ code: 0, written: 1 });
    expect(await store.values('~')).toEqual({ '~twice': 'old' });
  });

  test('splits a plan that the server refuses, and names a value that leaves no room for its guard', async () => {
    await store.fill('/split/', 120);
    for (const name of 'ab') await store.put(`/split/${name}`, randomBytes(300_000));
    const wanted = await store.values('/split/');
    await store.put(`/split/${'k'.repeat(1000)}`, Buffer.alloc(498_500));
    const result = await store.json(`undo ${await store.deletePrefix('/split/')} --yes`);
    expect(result).toMatchObject({ ...failure('is not atomic'), written: 122, counts: { oversized: 1 } });
    expect(await store.values('/split/')).toEqual(wanted);
  });

  test('reads a history that is larger than a message may be', async () => {
    const first = await store.put('/large/small', '');
    for (let i = 0; i < 8; i++) await store.put('/large/a', randomBytes(400_000));
    expect((await store.json('history /large/ --prefix --max-recv-bytes 2500000')).revisions).toHaveLength(9);
    expect(await store.json(`undo ${first} --yes --max-recv-bytes 2500000`)).toMatchObject({ code: 0, written: 1 });
  });

  test('writes all keys or none, whenever a compaction comes', async () => {
    for (const delayMs of [0, 50, 150, 300]) {
      await store.fill('/race/', 2000);
      const revision = await store.deletePrefix('/race/');
      const args = delayMs % 100 === 0 ? revision : `/race/ --prefix --to ${revision - 1}`;
      const compaction = new Promise((resolve) => setTimeout(resolve, delayMs)).then(() =>
        store.client.compact(revision),
      );
      const [{ code, err }] = await Promise.all([store.ctl(`undo ${args} --yes`), compaction]);
      if (code !== 0) expect(err).toContain('has been compacted');
      expect(await store.count('/race/')).toBe(code === 0 ? 2000 : 0);
    }
  });

  test('writes each key once if the member is killed midway', async () => {
    await store.fill('/restart/', 300);
    const undoing = store.json(`undo ${await store.deletePrefix('/restart/')} --yes --max-txn-ops 2`);
    await until(async () => (await store.count('/restart/')) > 0);
    await store.cluster.kill9('m1');
    await store.cluster.restart('m1');
    expect(await undoing).toMatchObject({ code: 0, written: 300, transactions: 150 });
  });

  test('takes compacted keys from a snapshot, and refuses a damaged one', async () => {
    const revision = await store.put('/file/a', 'a value to damage');
    const path = await store.snapshot();
    await store.deletePrefix('/file/');
    await store.compact();
    expect(await store.ctl(`undo /file/a --to ${revision} --yes`)).toMatchObject(failure('--snapshot FILE'));
    expect(await store.ctl(`undo /file/a --to ${revision + 1} --snapshot ${path} --yes`)).toMatchObject(
      failure('has the revisions'),
    );
    writeFileSync(`${path}.bad`, readFileSync(path, 'latin1').replaceAll('to damage', 'is broken'), 'latin1');
    expect(await store.ctl(`undo /file/a --snapshot ${path}.bad --yes`)).toMatchObject(failure('expected sha256'));
    expect((await store.ctl(`undo /file/a --snapshot ${path} --yes`)).code).toBe(0);
    expect(await store.values('/file/')).toEqual({ '/file/a': 'a value to damage' });
  });

  // This is the last test, since it turns authentication on.
  test('shows and takes back only the keys that the user may read', async () => {
    for (const key of ['/team/mine/a', '/team/theirs/a']) await store.put(key, 'old');
    const revision = await store.deletePrefix('/team/');
    for (const name of ['root', 'ann']) {
      for (const line of [`user add ${name}:pw`, `role add ${name}`, `user grant-role ${name} ${name}`])
        await store.ctl(line);
    }
    await store.ctl('role grant-permission ann readwrite /team/mine/ --prefix');
    await store.ctl('auth enable');
    const key = btoa('/team/mine/a');
    expect(await store.json('history / --prefix -n 1 --user ann:pw')).toMatchObject({
      partial: true,
      revisions: [{ deleted: [key] }],
    });
    expect(await store.json(`diff /team/mine/ --prefix --from ${revision - 1} --user ann:pw`)).toMatchObject({
      partial: false,
      changes: [{ key }],
    });
    expect(await store.json(`undo ${revision} --yes --user ann:pw`)).toMatchObject({
      code: 0,
      partial: true,
      written: 1,
      keys: [{ key }],
    });
    expect(await store.ctl('history /team/theirs/a --user ann:pw')).toMatchObject(failure('permission denied'));
  });
});

describe('an unfinished undo', () => {
  const store = new Store({ kind: 'keel' });

  test('is continued or aborted only with one of its endpoints, and an abort leaves what was written', async () => {
    await store.fill('/half/', 3000);
    const revision = await store.deletePrefix('/half/');
    const { child, exited } = store.spawn(`undo ${revision} --yes --max-txn-ops 1`);
    await until(async () => (await store.count('/half/')) > 0);
    child.kill('SIGKILL');
    await exited;

    const own = store.cluster.endpoints.join();
    const other = own.replace('127.0.0.1', 'localhost');
    for (const line of ['undo --continue --yes', 'undo --abort'])
      expect(await store.ctl(line, { env: { ETCDCTL_ENDPOINTS: other } })).toMatchObject(failure(`add ${own} to`));
    expect((await store.ctl('undo --abort', { env: { ETCDCTL_ENDPOINTS: `${other},${own}` } })).code).toBe(0);
    expect(await store.count('/half/')).toSatisfy((count: number) => count > 0 && count < 3000);
    expect(await store.ctl('undo --continue --yes')).toMatchObject(failure('has no unfinished undo'));
  });
});

describe('with a continuous backup', () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-undo-'));
  const url = pathToFileURL(dir).href;
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  const store = new Store({ kind: 'keel', flags: [`--backup-url=${url}`] });

  test('diff and undo read a compacted state from it', async () => {
    const backUp = () => until(async () => (await store.ctl('backup now')).code === 0);
    await backUp();
    for (const name of 'ab') await store.put(`/app/${name}`, 'old');
    const revision = await store.deletePrefix('/app/');
    await store.put('/app/b', 'later');
    await store.compact();
    await backUp();
    const diff = () => store.ctl(`diff /app/b --from ${revision} --backup ${url}`);
    await until(async () => (await diff()).out.includes('+later'));
    expect(await store.json(`undo ${revision} --backup ${url} --yes`)).toMatchObject({ code: 1, written: 1 });
    expect(await store.values('/app/')).toEqual({ '/app/a': 'old', '/app/b': 'later' });
    expect((await store.ctl(`undo /app/b --to ${revision - 1} --backup ${url} --yes`)).code).toBe(0);
    expect(await store.values('/app/')).toEqual({ '/app/a': 'old', '/app/b': 'old' });
  });

  test('an undo leaves alone each key that had or has a lease', async () => {
    await until(async () => (await store.ctl('backup now')).code === 0);
    const { revision, undone } = await changeLeasedKeys(store, '/leased/');
    await until(async () => (await store.ctl(`diff /leased/plain --from ${revision} --backup ${url}`)).code === 0);
    const result = await store.json(`undo ${revision} --backup ${url} --yes`);
    expect(await store.values('/leased/')).toEqual(undone);
    expect(result).toMatchObject({ code: 0, written: 1, counts: { leased: 5 } });
  });

  test('a range is taken back although the cluster was compacted within it', async () => {
    await until(async () => (await store.ctl('backup now')).code === 0);
    await store.put('/range/a', 'old');
    const good = await store.put('/range/b', 'old');
    await store.client.delete('/range/a');
    await store.compact();
    const command = `undo ${good}..${await store.deletePrefix('/range/')} --only-deleted --backup ${url}`;
    await until(async () => (await store.ctl(`${command} --dry-run`)).code === 0);
    expect(await store.json(`${command} --yes`)).toMatchObject({ code: 0, written: 2 });
    expect(await store.values('/range/')).toEqual({ '/range/a': 'old', '/range/b': 'old' });
  });

  test('an error about a revision that it lacks names only flags that the command has', async () => {
    for (const [command, args] of [
      ['undo', '999999'],
      ['diff', 'k --from 999999'],
      ['history', 'k --rev 999999'],
    ]) {
      const { err } = await store.ctl(`${command} ${args} --backup ${url}`);
      const { out: help } = await store.ctl(`${command} --help`);
      expect(err).toContain('does not have revision 999999');
      for (const flag of err.match(/--[a-z-]+/g) ?? []) expect(help).toContain(`${flag} `);
    }
  });
});
