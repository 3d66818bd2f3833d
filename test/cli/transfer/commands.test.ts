// @module-tag extended
/** The guards, limits and failures of `keelctl export` and `keelctl import`. */
import { lstatSync, mkdtempSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { KeelClient, KeelError } from '../../../src/client/index.js';
import { KeyReader } from '../../../src/tools/keys/key-reader.js';
import { describeStores } from '../../support/servers/stores.js';
import { until } from '../../support/time/until.js';
import { numbered, Store } from '../history/support/store.js';

const failure = (text: string, code = 1) => ({ code, err: expect.stringContaining(text) });
const record = (key: string, value: string): string => `${JSON.stringify({ key, value })}\n`;
const records = (prefix: string, count: number, value = 'new'): string =>
  Array.from({ length: count }, (_, i) => record(numbered(prefix, i), value)).join('');

const { txn } = KeelClient.prototype;
const { page } = KeyReader.prototype;

/** Lets a test act just before and after the next transaction goes to the real server. */
function aroundNextWrite(act: (send: () => ReturnType<typeof txn>) => ReturnType<typeof txn>): void {
  vi.spyOn(KeelClient.prototype, 'txn').mockImplementationOnce(function (this: KeelClient, ...args) {
    return act(() => txn.apply(this, args));
  });
}

afterEach(() => void vi.restoreAllMocks());

describeStores('export and import', (kind) => {
  const store = new Store({ kind, flags: ['--max-txn-ops=100', '--max-request-bytes=500000', '--bcrypt-cost=4'] });
  const load = (stdin: string, flags = '') => store.json(`import ${flags}`.trim(), { stdin });

  test('a small import is one revision, skips equal keys, and overwrites only when asked', async () => {
    await store.put('a/other', 'kept');
    await store.put('a/equal', '1');
    const revision = await store.put('a/old', '1');
    const stdin = 'a/equal: 1\na/old: 2\na/new: 3';
    expect(await load(stdin)).toMatchObject({ ...failure('whole or not at all'), written: 0 });
    expect((await store.ctl('import --overwrite --dry-run', { stdin })).out).toMatch(
      /create +a\/new\n +overwrite +a\/old/,
    );
    expect((await store.ctl('import --overwrite', { stdin })).out).toContain(
      `Wrote 2 keys at revision ${revision + 1}.`,
    );
    expect(await store.values('a/')).toEqual({ 'a/other': 'kept', 'a/equal': '1', 'a/old': '2', 'a/new': '3' });
    expect(await load(stdin)).toMatchObject({ code: 0, revisions: [] });
  });

  test('a fault on the last line writes nothing, also if replacing the prefix causes it', async () => {
    const good = records('b/', 300);
    for (const [last, flags, cause] of [
      [record('b/0000001', ''), '', 'line 301: duplicate key "b/0000001"; it is also on line 2'],
      [record('', ''), '', 'line 301: the key is empty'],
      [record('x=/0000001', ''), '--replace-prefix x\\=/=b/', 'duplicate key "b/0000001" after --replace-prefix'],
      [record('x/', ''), '--replace-prefix x/=', 'the key is empty after'],
      ['', '--replace-prefix typo/=c/', 'no key of standard input begins with "typo/"'],
    ] as const)
      expect(await load(good + last, flags)).toMatchObject(failure(cause));
    expect(await store.count('b/')).toBe(0);
  });

  test.each([
    [3, 0],
    [300, 299],
  ])('of %i keys, %i are written if one changes after the plan', async (count, written) => {
    const prefix = `c${count}/`;
    aroundNextWrite((send) => store.put(numbered(prefix, 1), 'theirs').then(send));
    expect(await load(records(prefix, count), '--overwrite')).toMatchObject({
      code: 1,
      written,
      counts: { conflict: 1 },
    });
    expect(await store.values(prefix)).toMatchObject({ [numbered(prefix, 1)]: 'theirs' });
    expect(await store.count(prefix)).toBe(written + 1);
  });

  test.each(['request', 'response'])('a transaction whose %s is lost is written once', async (lost) => {
    const revision = await store.put('mark', '');
    aroundNextWrite(async (send) => {
      if (lost === 'response') await send();
      throw KeelError.fromStatus({ code: 14, message: 'connection lost', sent: true });
    });
    expect(await load(records(lost, 3))).toMatchObject({ code: 0, written: 3, revisions: [revision + 1] });
    expect(await store.put('mark', '')).toBe(revision + 2);
  });

  test('a transaction that needs longer than the time-out gets more time, and stays whole', async () => {
    vi.spyOn(KeelClient.prototype, 'txn').mockImplementation(async function (this: KeelClient, spec, options) {
      if ((options?.timeoutMs ?? 0) > this.caller.timeoutMs) return txn.call(this, spec, options);
      throw KeelError.fromStatus({ code: 4, message: 'context deadline exceeded', sent: true });
    });
    expect(await load(records('slow/', 3))).toMatchObject({ code: 0, written: 3, revisions: [expect.any(Number)] });
  });

  test("an import adapts to the server's limits, and names a key that is too large", async () => {
    expect(await load(records('d/', 120))).toMatchObject({
      code: 0,
      written: 120,
      err: expect.stringContaining('not atomic'),
    });
    const fitting = records('e/', 30, 'x'.repeat(400_000));
    const keys = [{ key: btoa('e/big'), action: 'oversized' }];
    expect(await load(record('e/big', 'x'.repeat(3e6)) + fitting)).toMatchObject({ code: 1, written: 30, keys });
    expect((await store.ctl('export e/ --max-recv-bytes 1000000')).out === fitting).toBe(true);
    expect(readdirSync(join(store.cluster.dir, 'keelctl'))).toEqual([]);
  });

  test('no leased key becomes permanent unasked', async () => {
    const id = (await store.ctl('lease grant 600')).out.split(' ')[1];
    await store.ctl(`put f/a 1 --lease ${id}`);
    expect(await store.ctl('export f/')).toMatchObject({ out: '', err: expect.stringContaining('1 key with a lease') });
    const { out } = await store.ctl('export f/ --include-leased');
    expect(await load(out, '--replace-prefix f/=f/unasked/')).toMatchObject({ code: 0, counts: { leased: 1 } });
    await load(out, '--replace-prefix f/=f/asked/ --drop-leases');
    await load('f/a: 2', '--overwrite');
    expect(await store.values('f/')).toEqual({ 'f/a': '2', 'f/asked/a': '1' });
    await store.ctl(`lease revoke ${id}`);
    expect(await store.values('f/')).toEqual({ 'f/asked/a': '1' });
  });

  test('an export is of one revision, and leaves nothing that could be imported if that is compacted', async () => {
    const afterEachPage = (act: () => Promise<unknown>) =>
      vi.spyOn(KeyReader.prototype, 'page').mockImplementation(function (this: KeyReader, ...args) {
        return page.apply(this, args).finally(act);
      });
    const content = records('g/', 20, 'x'.repeat(20_000));
    await load(content);
    const dir = mkdtempSync(join(store.cluster.dir, 'out-'));
    const [file, link] = [join(dir, 'file'), join(dir, 'link')];
    writeFileSync(file, 'old', { mode: 0o644 });
    symlinkSync(file, link);
    afterEachPage(() => store.put('g/later', ''));
    expect((await store.ctl(`export g/ --output ${link}`)).code).toBe(0);
    expect([statSync(file).mode & 0o777, lstatSync(link).isSymbolicLink()]).toEqual([0o600, true]);

    afterEachPage(() => store.compact());
    for (const path of [file, join(dir, 'new')])
      expect(await store.ctl(`export g/ --output ${path}`)).toMatchObject(failure('compacted'));
    expect(readdirSync(dir)).toEqual(['file', 'link']);
    expect(readFileSync(file, 'utf8') === content).toBe(true);
    expect(await load((await store.ctl('export g/')).out)).toMatchObject(failure('cut off'));
  });

  test('an import that is killed and run again ends with the same keys', async () => {
    const file = join(store.cluster.dir, 'keys.jsonl');
    writeFileSync(file, records('h/', 5000));
    const { child, exited } = store.spawn(`import ${file} --max-txn-ops 1`);
    await until(async () => (await store.count('h/')) > 0);
    child.kill('SIGKILL');
    expect(await exited).toEqual([null, 'SIGKILL']);
    expect(await store.ctl(`import ${file}`)).toMatchObject({ code: 0, err: expect.stringContaining('Writing keys') });
    expect(
      Object.entries(await store.values('h/'))
        .map(([key, value]) => record(key, value))
        .join(''),
    ).toBe(records('h/', 5000));
  });

  test('a user needs rights only on the keys, and the prompt for the password stays out of the export', async () => {
    const grants = ['i/', 'k/'].map((prefix) => `role grant-permission app readwrite ${prefix} --prefix`);
    for (const line of [
      'user add root:pw',
      'user add app:pw',
      'role add app',
      ...grants,
      'user grant-role app app',
      'auth enable',
    ])
      expect((await store.ctl(line)).code).toBe(0);
    expect(await load('i/a: 1\nk/a: 2', '--user app:pw')).toMatchObject({ code: 0, written: 2 });
    expect(await load(records('i/', 300) + record('j/a', ''), '--user app:pw')).toMatchObject(
      failure('permission denied'),
    );
    expect(await load('pw\ni/b: 1', '--user app')).toMatchObject(failure('both the password and the keys', 128));
    expect((await store.ctl('export i/ --user app', { stdin: 'pw\n' })).out).toBe(record('i/a', '1'));
  });
});
