/** The store's page shows only what is true, and only to the user who may see it. `test:all` also runs this on etcd. */
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { needs } from '../support/vitest/tiers.js';
import { StoreWorld, setHidden } from './store-world.js';

describe("the store's page on Keel", needs('chromium'), () => testsOn('keel'));
if (process.env.KEEL_TEST_ALL) describe("the store's page on etcd", needs('chromium', 'etcd'), () => testsOn('etcd'));

function testsOn(kind: 'keel' | 'etcd'): void {
  let world: StoreWorld;
  let client: KeelClient;
  let page: Page;
  beforeAll(async () => {
    world = await StoreWorld.start({ kind, peerProxies: true, flags: ['--bcrypt-cost=4'] });
    const { cluster } = world;
    client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: 60_000 });
    await cluster.converged();
    for (const [name, { memberId }] of await cluster.statuses(60_000)) cluster.net!.introduce(name, memberId);
  });
  afterEach(async () => {
    await page.close();
    expect(world.browser.errors).toEqual([]);
  });
  afterAll(async () => {
    await client?.close();
    await world?.stop();
  });

  const button = (name: string) => page.getByRole('button', { name, exact: true });
  const tree = () => page.getByRole('treeitem').allTextContents();
  const live = () => page.getByText('live', { exact: true }).waitFor();
  const value = (text: string) => page.locator('pre', { hasText: text }).waitFor();
  async function search(prefix: string): Promise<void> {
    await page.locator('#search').fill(prefix);
    await page.getByRole('heading', { name: `Last changes below ${prefix}` }).waitFor();
  }
  async function logIn(name: string, password = 'secret'): Promise<void> {
    await page.getByLabel('Name', { exact: true }).fill(name);
    await page.getByLabel('Password').fill(password);
    await button('Log in').click();
    await page.locator('.user', { hasText: name }).waitFor();
    await page.locator('.login').waitFor({ state: 'detached' });
  }
  /** Everything of the page that a person or a script can read, hidden parts included. */
  const everything = () =>
    page.evaluate<string>(`[location.href, document.documentElement.outerHTML, JSON.stringify(sessionStorage),
      ...[...document.querySelectorAll('input, textarea')].map(({ value }) => value)].join()`);
  async function openAtCutOffMember(place: string): Promise<void> {
    const { cluster } = world;
    const leader = await cluster.leader();
    const own = cluster.names.find((name) => name !== leader)!;
    const url = await world.urlOf(own);
    for (const other of cluster.names) if (other !== own) cluster.net!.cut(own, other);
    onTestFinished(async () => {
      cluster.net!.heal();
      await cluster.converged();
    });
    page = await world.browser.open(`${url}${place}`);
  }

  test('has the true keys and counts after keys were written during its load', async () => {
    const keys = Array.from({ length: 300 }, (_, i) => `load/${String(i).padStart(3, '0')}`);
    const unwritten = [...keys];
    const write = (count: number) => Promise.all(unwritten.splice(-count).map((key) => client.put(key, '')));
    await write(100);
    await client.put('other', '');
    page = await world.open();
    await live();
    // Keys are written just before each list of keys is read, and while its response is on the way.
    await page.route('**/v3/kv/range', async (route) => {
      if (!route.request().postDataJSON().keys_only) return route.continue();
      const pass = async (): Promise<void> => {
        await write(20);
        const response = await route.fetch();
        await write(20);
        await route.fulfill({ response });
      };
      // The page drops its calls when it is reloaded or closed.
      await pass().catch(() => {});
    });
    await page.reload();
    await page.getByRole('treeitem', { name: 'load/' }).waitFor();
    await write(300);
    await expect.poll(tree).toEqual(['load/300', 'other']);
    await page.getByRole('treeitem', { name: 'load/' }).click();
    await expect.poll(async () => (await tree()).slice(1, 11)).toEqual(keys.slice(0, 10).map((key) => key.slice(5)));
    for (const prefix of ['load/1', 'load/2']) await client.delete(prefix, { prefix: true });
    await Promise.all(keys.slice(5, 100).map((key) => client.delete(key)));
    await expect.poll(tree).toEqual(['load/5', '000', '001', '002', '003', '004', 'other']);
  });

  test('shows the present keys after a compaction while its tab was hidden', async () => {
    for (const key of ['hide/changed', 'hide/deleted']) await client.put(key, 'before');
    page = await world.open();
    await search('hide/');
    await page.getByRole('treeitem', { name: 'changed' }).click();
    await value('before');
    await setHidden(page, true);
    await client.put('hide/changed', 'after');
    await client.delete('hide/deleted');
    await client.put('hide/new', 'after');
    await client.put('other', '');
    await client.compact((await client.put('other', '')).header.revision, { physical: true });
    await setHidden(page, false);
    await expect.poll(tree).toEqual(['changed', 'new']);
    await value('after');
    await button('Close').click();
    await live();
    await page.getByRole('button', { name: 'hide/changed after' }).waitFor();
    expect(await page.getByRole('region', { name: 'Changes' }).textContent()).not.toContain('before');
  });

  test('follows a key and a prefix that lie outside the search', async () => {
    await client.put('outside/key', 'first');
    page = await world.open();
    await search('inside/');
    await page.evaluate("location.hash = '#key=outside/key'");
    await value('first');
    await client.put('outside/key', 'second');
    await value('second');
    await page.evaluate("location.hash = '#below=outside/'");
    await page.getByRole('button', { name: 'outside/key second' }).waitFor();
    await client.put('outside/key', 'third');
    await page.getByRole('button', { name: 'outside/key third' }).waitFor();
  });

  test('keeps the search in its box during a visit to another view', async () => {
    await client.put('kept/key', '');
    page = await world.open();
    await search('kept/');
    await button('Leases').click();
    await button('Keys').click();
    await expect.poll(tree).toEqual(['key']);
    expect(await page.locator('#search').inputValue()).toBe('kept/');
  });

  test('shows the keys from another member if it is opened at a member that is cut off', async () => {
    await client.put('far', 'from another member');
    await openAtCutOffMember('#key=far');
    await page.getByRole('treeitem', { name: 'far' }).waitFor();
    await value('from another member');
  });

  describe('with users', () => {
    let password = 'secret';
    async function endTokenOfRoot(): Promise<void> {
      const root = new KeelClient({ endpoints: world.cluster.endpoints, auth: { name: 'root', password } });
      password += '+';
      await root.auth.userChangePassword('root', password).finally(() => root.close());
    }

    test('shows a user nothing that it had read before there were users', async () => {
      for (const key of ['app/colour', 'shop/colour', 'single']) await client.put(key, 'red');
      await client.put('private/key', 'private value');
      const { auth } = client;
      for (const name of ['root', 'app']) {
        await auth.userAdd(name, 'secret');
        await auth.roleAdd(name);
        await auth.userGrantRole(name, name);
      }
      await auth.roleGrantPermission('app', 'readwrite', 'app/', { prefix: true });
      await auth.roleGrantPermission('app', 'read', 'shop/', { prefix: true });
      await auth.roleGrantPermission('app', 'read', 'single');
      await auth.roleGrantPermission('app', 'write', 'inbox/', { prefix: true });
      page = await world.open();
      await page.getByRole('button', { name: 'private/key private value' }).click();
      await value('private value');
      await auth.enable();
      await logIn('app');
      await page.getByText('search for a prefix that you may read').first().waitFor();
      expect(await everything()).not.toContain('private');
    });

    test('shows the next user nothing of the last one, in the page or behind Back', async () => {
      page = await world.open();
      await logIn('root', password);
      await search('private/');
      await page.getByRole('button', { name: 'private/key private value' }).click();
      await button('Edit').click();
      await page.locator('textarea').fill('private draft');
      await endTokenOfRoot();
      await logIn('app');
      await page.getByRole('region', { name: 'Keys' }).waitFor();
      expect(await everything()).not.toContain('private');
      for (let i = 0; i < 2; i++) {
        await page.goBack();
        await expect.poll(everything).not.toContain('private');
      }
    });

    test('keeps unsaved text for a new login of the same user, and drops everything at a logout', async () => {
      page = await world.open('#below=private/');
      await logIn('root', password);
      await page.getByRole('button', { name: 'private/key private value' }).click();
      await button('Edit').click();
      await page.locator('textarea').fill('private draft');
      await endTokenOfRoot();
      await logIn('root', password);
      await live();
      expect(await page.locator('textarea').inputValue()).toBe('private draft');

      await Promise.all([page.waitForEvent('dialog').then((dialog) => dialog.dismiss()), button('Log out').click()]);
      expect(await page.locator('textarea').inputValue()).toBe('private draft');
      page.once('dialog', (dialog) => void dialog.accept());
      await Promise.all([page.waitForEvent('load'), button('Log out').click()]);
      await button('Log in').waitFor();
      expect(await everything()).not.toMatch(/private|root/);
      await page.goBack();
      await expect.poll(everything).not.toContain('private');
    });

    test('offers a limited user what its roles let it read', async () => {
      page = await world.open();
      await logIn('app');
      const offers = page.getByRole('list', { name: 'You may read' }).getByRole('button');
      await expect.poll(() => offers.allTextContents()).toEqual(['app/…', 'shop/…', 'single']);
      await offers.last().click();
      await value('red');
      await live();
      await offers.first().click();
      await expect.poll(tree).toEqual(['colour']);
      expect(await page.locator('#search').inputValue()).toBe('app/');
    });

    // With users, etcd tells `keel ui` no other members.
    if (kind === 'keel') {
      test('logs in at another member if it is opened at a member that is cut off', async () => {
        world.cluster.user = `root:${password}`;
        await openAtCutOffMember('#key=app/colour');
        await logIn('app');
        await value('red');
      });
    }
  });
}
