/** The store's page in a real browser, on one member: edits, Back, and users. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TestMember } from '../../src/testing/index.js';
import { startTestMember } from '../../src/testing/index.js';
import { Browser } from '../support/clients/browser.js';
import { needs } from '../support/vitest/tiers.js';

describe("the store's page", needs('chromium'), () => {
  let member: TestMember;
  let browser: Browser;
  beforeAll(async () => {
    [member, browser] = await Promise.all([startTestMember({ flags: { 'bcrypt-cost': 4 } }), Browser.start()]);
    for (const key of ['a', 'b', 'c']) await member.client.put(key, `value of ${key}`);
  });
  afterAll(() => Promise.all([browser?.close(), member?.stop()]));

  const open = (place = '') => browser.open(`${member.endpoint}/ui/${place}`);
  const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
  const item = (page: Page, name: string) => page.getByRole('treeitem', { name, exact: true });
  const stored = async (key: string) => String((await member.client.get(key)).kvs[0]?.value);

  test.each([
    ['a\r\nb\r\n', '<a\r\nb\r\n\r\n>'],
    ['a\rb', '<a\rb\r>'],
    ['a\r\nb\nc\rd\ne\r\r\nf\n', '<a\r\nb\nc\rd\ne\r\r\nf\n\n>'],
    ['\r\n\ufeffa', '<\r\n\ufeffa\r\n>'],
  ])('an edit of %j at both ends keeps its line ends', async (value, saved) => {
    await member.client.put('lines', value);
    const page = await open('#key=lines');
    await button(page, 'Edit').click();
    for (const key of ['Control+Home', '<', 'Control+End', 'Enter', '>']) await page.locator('textarea').press(key);
    await button(page, 'Save').click();
    await expect.poll(() => stored('lines')).toBe(saved);
    await page.close();
  });

  test('an edit keeps the lease of a key, and the bytes of a binary value', async () => {
    const { id } = await member.client.lease.grant(3600);
    await member.client.put('leased', Buffer.from('00ff', 'hex'), { lease: id });
    const page = await open('#key=leased');
    await button(page, 'Edit').click();
    for (const key of ['Control+End', 'c', '3']) await page.locator('textarea').press(key);
    await button(page, 'Save').click();
    await button(page, 'Edit').waitFor();
    expect((await member.client.get('leased')).kvs).toMatchObject([{ value: Buffer.from('00ffc3', 'hex'), lease: id }]);
    await page.close();
  });

  test.each<[string, (page: Page) => Promise<void>]>([
    ['the button', (page) => button(page, 'Save').click()],
    ['the keyboard', (page) => page.locator('textarea').press('Control+Enter')],
  ])('an edit is not saved by %s after the page has seen that the key was deleted', async (_, save) => {
    await member.client.put('raced', 'old');
    const page = await open('#key=raced');
    await button(page, 'Edit').click();
    await page.locator('textarea').fill('mine');
    await member.client.delete('raced');
    await page.getByText('was deleted after you began to edit it').waitFor();
    await save(page);
    await page.getByText('somebody deleted this key meanwhile').or(button(page, 'Edit')).waitFor();
    expect((await member.client.get('raced')).kvs).toEqual([]);
    await page.close();
  });

  test('a new key does not replace a key that exists', async () => {
    const page = await open();
    await button(page, 'New key').click();
    await page.locator('[name=key]').fill('a');
    await button(page, 'Create').click();
    await page.getByText('There is a key of this name already').waitFor();
    expect(await stored('a')).toBe('value of a');
    await page.close();
  });

  test('a delete removes only its own key, and nothing if the key changes during the question', async () => {
    for (const key of ['old', 'old/child']) await member.client.put(key, 'seen');
    const page = await open('#key=old');
    const question = page.getByRole('dialog');
    await button(page, 'Delete').click();
    await member.client.put('old', 'theirs');
    await page.locator('pre', { hasText: 'theirs' }).waitFor();
    await question.getByRole('button', { name: 'Delete' }).click();
    await question.getByText('Nothing was deleted').waitFor();
    expect(await stored('old')).toBe('theirs');

    await question.getByRole('button', { name: 'Close' }).click();
    await button(page, 'Delete').click();
    await question.getByRole('button', { name: 'Delete' }).click();
    await page.getByText('There is no such key now').waitFor();
    expect((await member.client.get('old', { prefix: true })).kvs.map(({ key }) => String(key))).toEqual(['old/child']);
    await page.close();
  });

  test('broken JSON is saved over valid JSON only after a question', async () => {
    await member.client.put('settings', '{"a": 1}');
    const page = await browser.open(`${member.endpoint}/#key=settings`);
    const save = async (text: string): Promise<void> => {
      if (!(await page.locator('textarea').isVisible())) await button(page, 'Edit').click();
      await page.locator('textarea').fill(text);
      await button(page, 'Save').click();
    };
    const saved = async (text: string, isAsked = false): Promise<void> => {
      await save(text);
      if (isAsked) await button(page, 'Save it anyway').click();
      await page.locator('pre', { hasText: text.slice(-4, -1) }).waitFor();
      expect(await stored('settings')).toBe(text);
    };
    await saved('{"a": 222}');
    await save('{"a": 333,}');
    await page.getByText('The stored value is JSON, and yours is not').waitFor();
    for (const key of ['Enter', 'Control+Enter', 'Enter']) await page.keyboard.press(key);
    expect([await stored('settings'), await page.locator('textarea').inputValue()]).toEqual([
      '{"a": 222}',
      '{"a": 333,}',
    ]);
    await saved('{"a": 444,}', true);
    await saved('{"a": 555,,}');
    await page.close();
  });

  test('the view Top ranks prefixes, shows their names as text, and draws the calls', async () => {
    const prefix = '/<img src=x onerror=alert(1)>/';
    await Promise.all(Array.from({ length: 300 }, (_, i) => member.client.put(`${prefix}${i % 2}`, 'a secret')));
    await member.client.put('/large/a', 'x'.repeat(100_000));
    const page = await open();
    await button(page, 'Top').click();
    const prefixes = page.getByRole('table', { name: 'Prefix' });
    const first = () => prefixes.locator('tbody tr').first().locator('th, td').allTextContents();
    // The first order is by CPU time, which depends on the machine.
    await prefixes.getByRole('button', { name: 'Calls', exact: true }).click();
    await expect.poll(first).toMatchObject({ 0: prefix, 2: '300' });
    await prefixes.getByRole('button', { name: 'In', exact: true }).click();
    await expect.poll(first).toMatchObject({ 0: '/large/', 3: '97.7 KiB' });
    await page.locator('svg[aria-label^="Calls per second"] rect[height="1"]').first().waitFor();
    expect(await page.locator('main img').count()).toBe(0);
    expect(await page.textContent('main')).not.toContain('secret');
    await page.close();
  });

  test('the view Top shows the limits on clients, with their names as text', async () => {
    const client = 'user:<img src=x onerror=alert(1)>\u202e';
    const limit = (request: object) =>
      fetch(`${member.endpoint}/v3/keel/limit`, { method: 'POST', body: JSON.stringify(request) });
    await limit({ set: [`${client}=1500`] });
    const page = await open();
    await button(page, 'Top').click();
    const limits = page.getByRole('table', { name: 'Limits' });
    const cells = () => limits.locator('tbody th, tbody td').allTextContents();
    await expect.poll(cells).toMatchObject({ 0: 'user:<img src=x onerror=alert(1)>\\x202e', 2: '1,500', 4: '0' });
    expect(await page.locator('main img').count()).toBe(0);
    await limit({ remove: [client] });
    await limits.waitFor({ state: 'detached' });
    await page.close();
  });

  test('Back leads through the places of the page, and a walk with the arrows is one of them', async () => {
    const page = await open();
    await item(page, 'a').click();
    for (const key of ['ArrowDown', 'ArrowDown']) await page.keyboard.press(key);
    await button(page, 'Leases').click();
    for (const shown of ['value of c', 'value of a']) {
      await page.goBack();
      await page.locator('pre', { hasText: shown }).waitFor();
    }
    await page.goBack();
    await page.getByRole('region', { name: 'Changes' }).waitFor();
    await page.goForward();
    await page.locator('pre', { hasText: 'value of a' }).waitFor();
    await page.close();
  });

  test('every way out of a changed value asks first, and a delete by another leaves the editor open', async () => {
    await member.client.put('draft', 'old');
    const page = await open();
    await item(page, 'draft').click();
    await button(page, 'Edit').click();
    const editor = page.locator('textarea');
    await editor.fill('mine');
    const ways = [
      () => editor.press('Escape'),
      () => item(page, 'a').click(),
      () => button(page, 'Close').click(),
      () => button(page, 'Leases').click(),
      () => page.keyboard.press('Escape'),
      () => page.evaluate('history.back()'),
      () => page.evaluate('location.reload()'),
    ];
    for (const way of ways) {
      await Promise.all([page.waitForEvent('dialog').then((dialog) => dialog.dismiss()), way()]);
      await expect.poll(() => page.url()).toMatch(/#key=draft$/);
      expect(await editor.inputValue()).toBe('mine');
    }
    await page.locator('#search').fill('d');
    await item(page, 'a').waitFor({ state: 'detached' });
    await member.client.delete('draft');
    await page.getByText('was deleted after you began to edit it').waitFor();
    expect(await editor.inputValue()).toBe('mine');
    page.once('dialog', (dialog) => void dialog.accept());
    await button(page, 'Close').click();
    await editor.waitFor({ state: 'detached' });
    await page.close();
  });

  test('Escape asks before it drops a new key, and creating the key asks nothing', async () => {
    const page = await open();
    await button(page, 'New key').click();
    await page.locator('[name=key]').fill('new');
    await Promise.all([page.waitForEvent('dialog').then((dialog) => dialog.dismiss()), page.keyboard.press('Escape')]);
    await button(page, 'Create').click();
    await page.getByRole('heading', { name: 'new', exact: true }).waitFor();
    await page.close();
  });

  test('with users the page shows no error before or after the login, and an edit outlives the token', async () => {
    const { auth } = member.client;
    await member.client.put('shop/colour', 'red');
    await auth.roleAdd('shop');
    await auth.roleGrantPermission('shop', 'readwrite', 'shop/', { prefix: true });
    for (const name of ['root', 'shop']) {
      await auth.userAdd(name, 'secret');
      await auth.userGrantRole(name, name);
    }
    await auth.enable();
    const page = await open();
    const logIn = async () => {
      await page.getByRole('status').getByText('Not logged in').waitFor();
      await page.getByLabel('Name').fill('shop');
      await page.getByLabel('Password').fill('secret');
      await button(page, 'Log in').click();
    };
    await logIn();
    for (const name of ['Keys', 'Changes']) {
      await page.getByRole('region', { name }).getByText('search for a prefix that you may read').waitFor();
    }
    await page.getByRole('status').getByText('m1 is well').waitFor();
    expect(await page.textContent('body')).not.toMatch(/denied|is empty/);
    await page.locator('#search').fill('shop/');
    await page.getByText('live', { exact: true }).waitFor();
    await item(page, 'colour').click();
    await button(page, 'Edit').click();
    await page.locator('textarea').fill('blue');
    // Tokens do not outlive a restart.
    await member.restart();
    await page.locator('textarea').waitFor({ state: 'hidden' });
    await logIn();
    await button(page, 'Save').click();
    await page.locator('pre', { hasText: 'blue' }).waitFor();
    await button(page, 'Top').click();
    await page.getByText('Only users with the role root may see').waitFor();
    await page.close();
  });

  test('has made no errors in the browser', () => {
    expect(browser.errors).toEqual([]);
  });
});
