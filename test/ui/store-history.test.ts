/** The store's page in a real browser: diffs, deleted keys, and putting a version back. */
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { TestMember } from '../../src/testing/index.js';
import { startTestMember } from '../../src/testing/index.js';
import { Browser } from '../support/clients/browser.js';
import { needs } from '../support/vitest/tiers.js';

describe("the history in the store's page", needs('chromium'), () => {
  let member: TestMember;
  let browser: Browser;
  let page: Page;
  beforeAll(async () => {
    [member, browser] = await Promise.all([startTestMember({ flags: { 'bcrypt-cost': 4 } }), Browser.start()]);
  });
  afterEach(async () => {
    await page.close();
    expect(browser.errors).toEqual([]);
  });
  afterAll(() => Promise.all([browser?.close(), member?.stop()]));

  async function open(place: string): Promise<void> {
    page = await browser.open(`${member.endpoint}/ui/${place}`);
  }
  const put = async (key: string | Buffer, value: string | Buffer) =>
    (await member.client.put(key, value)).header.revision;
  const stored = async (key: string | Buffer) => (await member.client.get(key)).kvs[0]?.value;
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  const row = (revision: number) =>
    page.locator('.history').getByRole('button', { name: new RegExp(`^rev ${revision} `) });
  const changedLines = () => page.locator('.diff .added, .diff .removed, p.diff').allTextContents();
  async function askToPutBack(revision: number): Promise<void> {
    await row(revision).click();
    await button('Put back this version').click();
  }

  test('a diff indents JSON, keeps its numbers, shows markup as text, and gives the size of binary values', async () => {
    await open('#key=diff');
    for (const [before, after, ...lines] of [
      [
        '{"a":1.0,"id":9007199254740992}',
        '{"a":1.0, "id":9007199254740993}',
        '-   "id": 9007199254740992',
        '+   "id": 9007199254740993',
      ],
      ['[1,2]', '[1, 2]', 'The JSON differs only in white space.'],
      ['[1,2]', '[1,2', '- [1,2]', '+ [1,2'],
      ['a\r\nb', 'a\nb\n<img src=x>', '- a\\x0d', '+ a', '+ <img src=x>'],
      ['text', '\0\x01\x02', '- (text, 4 B)', '+ (binary, 3 B)'],
    ] as const) {
      await put('diff', before);
      await put('diff', after);
      await expect.poll(changedLines).toEqual(lines);
    }
  });

  test('any two versions can be compared, also across a deletion', async () => {
    const first = await put('many', 'first');
    await member.client.delete('many');
    for (let i = 0; i < 12; i++) await put('many', `value ${i}`);
    await open('#key=many');
    await button('Older values').click();
    await button('Look further back').click();
    await row(first).waitFor();
    await page.getByLabel('Compare with').selectOption(String(first));
    await expect.poll(changedLines).toEqual(['- first', '+ value 11']);
  });

  test('large values that have no line in common get a diff', async () => {
    for (const letter of 'ab') await put('large', Array.from({ length: 60_000 }, (_, i) => letter + i).join('\n'));
    await open('#key=large');
    await button('Show more of the diff').waitFor();
    expect((await changedLines())[0]).toBe('- a0');
  });

  test('a key that was deleted long before the page opened is found, and comes back with its exact bytes', async () => {
    const key = Buffer.from('gone/<b>\xff', 'latin1');
    const value = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
    const revision = await put(key, value);
    await put(key, 'later');
    await member.client.delete(key);
    await Promise.all(Array.from({ length: 150 }, () => put('noise', '')));
    await open('');
    await button('Deletions').click();
    await page.getByRole('button', { name: 'deleted gone/<b>\\xff' }).click();
    await askToPutBack(revision);
    await button('Cancel').click();
    expect(await stored(key)).toBeUndefined();
    await askToPutBack(revision);
    await button('Put back').click();
    await expect.poll(() => stored(key)).toEqual(value);
  });

  test('a key that has just been deleted offers its last value, each time', async () => {
    await put('slip', 'first');
    await open('#key=slip');
    for (const value of ['second', 'third']) {
      await row(await put('slip', value)).waitFor();
      expect(await button('Put back the deleted value').count()).toBe(0);
      await button('Delete').click();
      await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
      await button('Put back the deleted value').click();
      await button('Put back').click();
      await expect.poll(async () => String(await stored('slip'))).toBe(value);
    }
  });

  test('a delete of several keys shows the command that takes it back, and keys that are back are marked', async () => {
    for (const key of ['bulk/a', 'bulk/b', 'bulk/c', 'bulk/single']) await put(key, 'value');
    await member.client.delete('bulk/single');
    const { revision } = (await member.client.delete('bulk/', { prefix: true })).header;
    await put('bulk/a', 'again');
    await Promise.all(Array.from({ length: 150 }, () => put('noise', '')));
    const commands = () => page.getByText('keelctl undo').allTextContents();
    const undo = (of: number) => expect.stringMatching(`^keelctl undo ${of} --endpoints http://`);
    const marked = () => page.getByRole('button', { name: 'is back' }).locator('[title]').allTextContents();
    await open('');
    await page.getByRole('searchbox').fill('bulk/');
    await button('Deletions').click();
    await expect.poll(marked).toEqual(['bulk/a']);
    expect(await commands()).toEqual([undo(revision)]);

    await member.client.delete('bulk/a');
    await put('bulk/b', 'again');
    await put('bulk/c', 'again');
    await expect.poll(marked).toEqual(['bulk/c', 'bulk/b']);
    const second = (await member.client.delete('bulk/', { prefix: true })).header.revision;
    await expect.poll(marked).toEqual([]);
    await button('Last changes').click();
    await expect.poll(commands).toEqual([undo(second)]);
  });

  test.each(['changed', 'deleted'])('a write during the question about a %s key is kept', async (key) => {
    const revision = await put(key, 'old');
    await (key === 'deleted' ? member.client.delete(key) : put(key, 'new'));
    await open(`#key=${key}`);
    await askToPutBack(revision);
    await put(key, 'theirs');
    await page.locator('.history .row', { hasText: 'theirs' }).waitFor();
    await button('Put back').click();
    await page.getByText('somebody changed this key meanwhile').waitFor();
    expect(String(await stored(key))).toBe('theirs');
  });

  test('a key that has a lease and a version that had one are left alone', async () => {
    const plain = await put('lock', 'plain');
    const { id } = await member.client.lease.grant(7100);
    const { header } = await member.client.put('lock', 'held', { lease: id });
    await open('#key=lock');
    await page.getByText(/1 h \d+ min left/).waitFor();
    await askToPutBack(plain);
    await page.getByText('This key has a lease now').waitFor();
    expect(await button('Put back').count()).toBe(0);
    await page.getByRole('dialog').getByText('Close').click();
    await member.client.lease.revoke(id);
    await row(header.revision + 1).waitFor();
    await askToPutBack(header.revision);
    await page.getByText('This version had a lease').waitFor();
    expect(await button('Put back').count()).toBe(0);
  });

  test('a user who may see one prefix learns where compaction ended the history, and puts a deleted key back', async () => {
    await put('app/route', 'lost');
    const kept = await put('app/route', 'kept');
    const compacted = await put('noise', '');
    await member.client.delete('app/route');
    await member.client.compact(compacted);
    const { auth } = member.client;
    for (const name of ['root', 'app']) {
      await auth.userAdd(name, 'secret');
      await auth.roleAdd(name);
      await auth.userGrantRole(name, name);
    }
    await auth.roleGrantPermission('app', 'readwrite', 'app/', { prefix: true });
    await auth.enable();

    await open('');
    await page.getByLabel('Name').fill('app');
    await page.getByLabel('Password').fill('secret');
    await button('Log in').click();
    await button('Deletions').click();
    await page.getByText('Deletions appear here when you search').waitFor();
    await page.getByRole('searchbox').fill('app/');
    await page.getByText(`The history before revision ${compacted} was compacted.`).waitFor();
    await page.getByRole('button', { name: 'deleted app/route' }).click();
    await page.getByText(`The values before revision ${kept} were compacted.`).waitFor();
    await askToPutBack(kept);
    await button('Put back').click();
    await row(compacted + 2)
      .getByText('kept')
      .waitFor();
  });
});
