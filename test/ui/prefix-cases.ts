/** Tests of the page's tools for a prefix that run against Keel and against etcd. The last one enables authentication. */
import { expect, test } from 'vitest';
import { size } from '../../src/ui/views/number-formats.js';
import { isInSight } from './edit-cases.js';
import type { EditWorld } from './edit-world.js';

export function prefixCases(world: EditWorld): void {
  const says = (text: string | RegExp) => world.dialog.getByText(text).waitFor();
  const askToDelete = async (prefix: string): Promise<void> => {
    await world.open(`#below=${prefix}`);
    await world.button('Delete prefix').click();
  };
  const rows = async (): Promise<string[][]> => {
    const lines = await world.dialog.locator('tbody tr, tfoot tr').allInnerTexts();
    return lines.map((line) => line.split('\t').map((cell) => cell.trim()));
  };
  const measure = async (): Promise<void> => {
    if (!world.isKeel) await world.button('Read all keys').click();
    await says(/^At revision/);
  };
  const find = async (text: string): Promise<void> => {
    await world.dialog.getByRole('searchbox').fill(text);
    await world.page.keyboard.press('Enter');
  };
  const found = () => world.dialog.getByRole('listitem').allTextContents();

  test('a prefix is deleted after a question that counts its keys and leases, and the shown command undoes it', async () => {
    const { id } = await world.client.lease.grant(3600);
    const plain = Array.from({ length: 40 }, (_, i) => `app/${i + 10}`);
    await world.putAll([...plain, 'app', 'app0']);
    for (const key of ['app/0', 'app/z']) await world.client.put(key, 'held', { lease: id });
    await askToDelete('app/');
    await says('2 keys with a lease would not return');
    await says(/keelctl undo.*until the next compaction/);
    expect(await isInSight(world.button('Delete 42 keys'))).toBe(true);
    await world.button('Delete 42 keys').click();
    await says('Deleted 42 keys');
    expect(await world.keys('app')).toEqual(['app', 'app0']);
    const command = await world.dialog.getByText(/^keelctl undo \d+/).textContent();
    expect(command).toMatch(/ --endpoints http:\/\/127[\d.]+:\d+$/);
    await world.ctl(...String(command).split(' ').slice(1), '--yes');
    expect(await world.keys('app/')).toEqual(plain);
  });

  test.for(['added', 'changed', 'deleted'])(
    'a prefix is not deleted if a key was %s since the question',
    async (how) => {
      await world.putAll([`${how}/a`, `${how}/b`, `${how}/c`]);
      await askToDelete(`${how}/`);
      await world.button('Delete 3 keys').waitFor();
      const change = () => world.client.put(`${how}/${how === 'added' ? 'd' : 'b'}`, 'theirs');
      // The puts come at the last moment, when only the transaction's own guard can see them.
      await (how === 'deleted' ? world.client.delete('deleted/b') : world.before('request_delete_range', change));
      await world.button('Delete 3 keys').click();
      await says('Nothing was deleted');
      const { length } = await world.keys(`${how}/`);
      expect(length).toBe({ added: 4, changed: 3, deleted: 2 }[how]);

      await world.button('Count again').click();
      await world.button(`Delete ${length} keys`).waitFor();
      await world.client.put('elsewhere', 'does not matter');
      await world.button(`Delete ${length} keys`).click();
      await says(`Deleted ${length} keys`);
    },
  );

  test('a delete of a prefix whose response is lost is not repeated, and the page says what is left', async () => {
    await world.putAll(['unsure/a', 'unsure/b']);
    await askToDelete('unsure/');
    await world.loseResponse('request_delete_range');
    await world.button('Delete 2 keys').click();
    await says('may have been made');
    expect(await world.button(/^Delete \d/).count()).toBe(0);
    await world.button('Count again').click();
    await says(/No key begins with.*Deletions/);
  });

  test('a delete of a prefix that the browser sends twice is not reported as one that did nothing', async () => {
    await world.putAll(['twice/a', 'twice/b']);
    await askToDelete('twice/');
    await world.repeatRequest('request_delete_range');
    await world.button('Delete 2 keys').click();
    expect(await world.dialog.getByRole('alert').textContent()).toMatch(/^These keys are gone.*Deletions/);
  });

  test('a question about a prefix does not delete other keys that have got the same revisions after a reset', async () => {
    await world.reset();
    await world.putAll(['reused/junk-1', 'reused/junk-2']);
    await askToDelete('reused/');
    await world.button('Delete 2 keys').waitFor();
    await world.reset();
    await world.putAll(['reused/precious-1', 'reused/precious-2']);
    await world.button('Delete 2 keys').click();
    await says(/^(Nothing was deleted|Deleted)/);
    expect(await world.keys('reused/')).toHaveLength(2);
  });

  test("the whole store and Keel's own keys cannot be deleted as a prefix", async () => {
    await world.putAll(['__a', '__keel/own', '__z']);
    const page = await world.open();
    expect(await world.button('Delete prefix').isDisabled()).toBe(true);
    await world.go('#below=__keel/');
    await world.button('Delete prefix').click();
    await says('keelctl quota');
    expect(await world.button(/^Delete \d/).count()).toBe(0);
    await page.close();

    await askToDelete('__');
    await world.button('Delete 2 keys').click();
    await says('Deleted 2 keys');
    expect(await world.keys('__')).toEqual(['__keel/own']);
  });

  test('the sizes of prefixes are those of keelctl usage, the largest first', async () => {
    const many = Array.from({ length: 120 }, (_, i) => `sized/one-${i}/key`);
    await world.putAll([...many, 'sized/', 'sized//a', 'sized//a/b', 'sized/<b>/a', 'sized/big', 'sized/big.x/a']);
    await world.putAll(['sized/big/a', 'sized/big/deep/b', 'sized/big/deep/c'], 'x'.repeat(5000));
    await world.open('#below=sized/');
    await world.button('Sizes').click();
    await measure();
    const { prefixes, others, total } = JSON.parse(await world.ctl('usage', 'sized/', '--limit=100', '-w', 'json'));
    const row = (name: string, of: { keys: number; bytes: number }) => [name, String(of.keys), size(of.bytes)];
    expect((await rows()).map((cells) => cells.slice(0, 3))).toEqual([
      ...prefixes.map((group: typeof total) => row(atob(group.prefix), group)),
      row(`${others.prefixes} more`, others),
      row('Total', total),
    ]);
    expect(await isInSight(world.dialog.getByRole('button', { name: 'Close' }))).toBe(true);
    await world.button('sized/big/').click();
    if (!world.isKeel) await measure();
    await expect.poll(rows).toMatchObject([{ 0: 'sized/big/deep/' }, { 0: 'sized/big/a' }, { 0: 'Total' }]);
  });

  if (world.isKeel) {
    test('the sizes include old versions, and show the use of each quota', async () => {
      await world.ctl('quota', 'set', 'tenants/*/', '--bytes', '1MiB', '--keys', '4');
      await world.ctl('quota', 'set', 'tenants/', '--bytes-per-second', '1MiB');
      await world.putAll(['tenants/a/1', 'tenants/b/1'], 'x'.repeat(100 << 10));
      await world.putAll(['tenants/b/1', 'tenants/b/2'], 'small');
      await world.putAll(['tenants/b/2'], 'x'.repeat(50 << 10));
      await world.open('#below=tenants/');
      await world.button('Sizes').click();
      await expect.poll(rows).toEqual([
        ['tenants/b/', '2', '150 KiB', '100 KiB', '4% of 1.00 MiB, 50% of 4 keys'],
        ['tenants/a/', '1', '100 KiB', '0 B', '9% of 1.00 MiB, 25% of 4 keys'],
        ['Total', '3', '250 KiB', '100 KiB', '1.00 MiB/s'],
      ]);
    });
  } else {
    test('etcd is read for sizes only on request, at one revision, and until the user stops it', async () => {
      await world.putAll(Array.from({ length: 300 }, (_, i) => `paged/${i % 3}/${i}`));
      const page = await world.open('#below=paged/');
      let pages = 0;
      // Only the pages after the first have this field.
      const later = /"revision":[1-9].*"keys_only":false/;
      page.on('request', (request) => void (pages += Number(/"keys_only":false/.test(request.postData() ?? ''))));
      await world.button('Sizes').click();
      await world.button('Read all keys').waitFor();
      expect(pages).toBe(0);
      await world.before(later, () => world.button('Stop').click());
      await world.button('Read all keys').click();
      await says(/Stopped after \d+ of 300 keys/);
      await world.before(later, () => world.client.delete('paged/2/', { prefix: true }));
      await measure();
      expect((await rows()).at(-1)?.slice(0, 2)).toEqual(['Total', '300']);

      await page.reload();
      await world.button('Sizes').click();
      await world.before(later, async () => world.client.compact((await world.client.put('a', 'b')).header.revision));
      await world.button('Read all keys').click();
      await says('was compacted');
    });
  }

  test('a search finds any part of a name, says how far it has looked, and goes on', async () => {
    const keys = Array.from({ length: 10_050 }, (_, i) => `many/${String(i).padStart(5, '0')}`);
    await world.putAll([...keys, 'many/00007-Needle<b>', 'many/z-needle', 'needle'], '');
    const page = await world.open('#below=many/');
    await world.button('Find in names').click();
    await find('needle');
    await says('Looked at 10,000 of 10,052 keys, up to many/09998');
    expect(await found()).toEqual(['many/00007-Needle<b>']);
    await world.client.compact((await world.client.put('a', 'b')).header.revision);
    await world.button('Look further').click();
    await says('Looked at all 10,052 keys');
    expect(await found()).toEqual(['many/00007-Needle<b>', 'many/z-needle']);

    await find('y/00');
    await says('Looked at 200 of 10,052 keys');
    expect(await isInSight(world.button('Look further'))).toBe(true);
    await world.button('Look further').click();
    await says('Looked at 400 of');
    expect((await found()).filter((key) => !key.includes('Needle'))).toEqual(keys.slice(0, 399));
    await world.button('many/00003').click();
    await page.getByRole('heading', { name: 'many/00003' }).waitFor();
  });

  test('a limited user has the tools where its roles allow them, and a sentence elsewhere', async () => {
    await world.putAll(['shop/a/colour', 'shop/b', 'read/only', 'secret/colour']);
    const { auth } = world.client;
    for (const name of ['root', 'shop']) {
      await auth.roleAdd(name);
      await auth.userAdd(name, 'secret');
      await auth.userGrantRole(name, name);
    }
    await auth.roleGrantPermission('shop', 'readwrite', 'shop/', { prefix: true });
    await auth.roleGrantPermission('shop', 'read', 'read/', { prefix: true });
    await auth.enable();
    const page = await world.open();
    await page.getByLabel('Name').fill('shop');
    await page.getByLabel('Password').fill('secret');
    await world.button('Log in').click();
    await world.button('Sizes').waitFor();
    const use = async (prefix: string, tool: string): Promise<void> => {
      if (await world.dialog.isVisible()) await world.dialog.getByRole('button', { name: 'Close' }).click();
      await world.go(`#below=${prefix}`);
      await world.button(tool).click();
    };

    await use('s', 'Sizes');
    if (!world.isKeel) await world.button('Read all keys').click();
    await says(world.isKeel ? 'Only the keys that you may read are counted' : 'You may not read all of these keys');
    expect(await world.dialog.textContent()).not.toContain('secret');
    await use('s', 'Find in names');
    await find('colour');
    await says('You may not read all of these keys');
    await use('s', 'Delete prefix');
    await says('You may not read all of these keys');
    await use('read/', 'Delete prefix');
    await world.button('Delete 1 key').click();
    await says('You may not delete all of these keys');

    await use('shop/', 'Sizes');
    await measure();
    expect(await rows()).toMatchObject([{ 0: 'shop/a/' }, { 0: 'shop/b' }, { 0: 'Total' }]);
    if (world.isKeel) await says('Only users with the role root may see quotas');
    await use('shop/', 'Find in names');
    await find('colour');
    await expect.poll(found).toEqual(['shop/a/colour']);
    await use('shop/', 'Delete prefix');
    await world.button('Delete 2 keys').click();
    await says('Deleted 2 keys');

    await world.dialog.getByRole('button', { name: 'Close' }).click();
    await world.go('#key=read/only');
    await world.button('Edit').click();
    await world.button('Save').click();
    await page.getByText('You may not write this key').waitFor();
    expect(world.browser.errors).toEqual([]);
  });
}
