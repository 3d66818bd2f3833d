/** Tests of the page's writes that run against Keel and against etcd. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Locator } from 'playwright-core';
import { expect, test } from 'vitest';
import type { EditWorld } from './edit-world.js';

/** Whether the user sees the middle of an element without scrolling. */
export async function isInSight(locator: Locator): Promise<boolean> {
  return locator.evaluate((element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return element.contains(element.ownerDocument.elementFromPoint(x + width / 2, y + height / 2));
  });
}

export function editCases(world: EditWorld): void {
  const edit = async (key: string, text: string): Promise<Locator> => {
    const page = await world.open(`#key=${key}`);
    await world.button('Edit').click();
    await page.locator('textarea').fill(text);
    return page.locator('textarea');
  };
  /** Presses a key, and waits for the response to the write that it causes. */
  const pressToWrite = async (key: string): Promise<void> => {
    const written = world.page.waitForResponse((response) => /request_put/.test(response.request().postData() ?? ''));
    await Promise.all([written, world.page.keyboard.press(key)]);
  };
  /** Presses Enter on a button twice, or holds it down. */
  const repeatEnter = async (button: Locator, how: string): Promise<void> => {
    const { keyboard } = world.page;
    await button.focus();
    await (how === 'held' ? keyboard.down('Enter') : keyboard.press('Enter'));
    await world.dialog.waitFor();
    await keyboard.down('Enter');
    await keyboard.up('Enter');
  };

  test('a conflict is in sight in a small window, and a second Ctrl+Enter does not overwrite', async () => {
    await world.client.put('raced', 'old');
    await edit('raced', 'mine');
    await world.client.put('raced', 'theirs\n'.repeat(100));
    const notice = world.page.getByText('somebody changed this key meanwhile');
    for (let presses = 0; presses < 3; presses++) {
      await pressToWrite('Control+Enter');
      expect(await world.value('raced')).toBe('theirs\n'.repeat(100));
      await expect.poll(() => isInSight(notice)).toBe(true);
      expect(await isInSight(world.button('Save mine over it'))).toBe(true);
    }
    await world.page.getByText('live', { exact: true }).waitFor({ state: 'detached' });
    await world.button('Save mine over it').click();
    await expect.poll(() => world.value('raced')).toBe('mine');
  });

  test('the choice to overwrite holds only for the version that it showed', async () => {
    await world.client.put('twice', 'old');
    await edit('twice', 'mine');
    await world.client.put('twice', 'second');
    await world.button('Save').click();
    await world.button('Save mine over it').focus();
    await world.client.put('twice', 'third');
    await pressToWrite('Enter');
    await world.page.locator('.conflict pre', { hasText: 'third' }).waitFor();
    await world.page.keyboard.press('Enter');
    await world.button('Keep theirs').click();
    expect(await world.value('twice')).toBe('third');
  });

  test('a key whose lease ends during its edit becomes permanent only by a choice that says so', async () => {
    const { id } = await world.client.lease.grant(3600);
    await world.client.put('session', 'old', { lease: id });
    await edit('session', 'mine');
    await world.client.lease.revoke(id);
    for (let presses = 0; presses < 2; presses++) {
      await pressToWrite('Control+Enter');
      expect(await world.value('session')).toBeUndefined();
      await world.page.getByRole('alert').getByText('Nothing was saved').waitFor();
    }
    await world.page.getByRole('alert').getByText('its lease has ended').waitFor();
    await world.button('Create it without a lease').click();
    await expect.poll(() => world.value('session')).toBe('mine');
  });

  test('an edit of a version that had a lease asks before it makes that value permanent', async () => {
    const { id } = await world.client.lease.grant(3600);
    await world.client.put('once-leased', 'held', { lease: id });
    await world.client.put('once-leased', 'plain');
    const page = await world.open('#key=once-leased');
    await page.locator('.history .row', { hasText: 'held' }).click();
    await world.button('Edit this one').click();
    await world.button('Save').click();
    await page.getByText('The key has no lease now').or(world.button('Edit')).waitFor();
    expect(await world.value('once-leased')).toBe('plain');
    await world.button('Save it anyway').click();
    await expect.poll(() => world.value('once-leased')).toBe('held');
  });

  test('a save whose response is lost can be repeated, and writes once', async () => {
    await world.client.put('lost', 'old');
    const editor = await edit('lost', 'mine');
    await world.loseResponse('request_put');
    await editor.press('Control+Enter');
    await world.page.getByText('may have been made').waitFor();
    await editor.press('Control+Enter');
    await editor.waitFor({ state: 'detached' });
    expect((await world.client.get('lost')).kvs).toMatchObject([{ value: Buffer.from('mine'), version: 2 }]);
  });

  test('a new key whose request the browser sends twice counts as created', async () => {
    const page = await world.open();
    await world.button('New key').click();
    await world.dialog.getByLabel('Key').fill('sent-twice');
    await world.dialog.getByLabel('Value').fill('mine');
    await world.repeatRequest('request_put');
    await world.button('Create').click();
    await page.getByRole('heading', { name: 'sent-twice' }).or(world.dialog.getByRole('alert')).waitFor();
    expect(await world.dialog.count()).toBe(0);
  });

  test('a save does not overwrite another value that has got the same revision after a reset', async () => {
    await world.reset();
    await world.client.put('reused', 'old');
    const editor = await edit('reused', 'mine');
    await world.reset();
    await world.client.put('reused', 'theirs');
    await editor.press('Control+Enter');
    await world.page.getByText('somebody changed this key meanwhile').or(world.button('Edit')).waitFor();
    expect(await world.value('reused')).toBe('theirs');
  });

  test('a member behind a slow link is not taken for silent', async () => {
    const page = await world.open();
    await page.route('**/v3/**', (route) => sleep(2500).then(() => route.fallback()));
    await page.reload();
    const health = page.getByRole('heading', { level: 1 });
    await health.getByText(/is well|No member responds/).waitFor();
    expect(await health.textContent()).toContain('is well');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  });

  test.for(['held', 'pressed twice'])('Enter that is %s deletes, puts back and creates nothing', async (how) => {
    await world.client.put('keys/kept', 'first');
    const { revision } = (await world.client.put('keys/kept', 'second')).header;
    const page = await world.open('#key=keys/kept');
    const writes: string[] = [];
    page.on('request', (request) => void writes.push(...(request.postData()?.match(/request_(put|delete)/) ?? [])));
    page.on('dialog', (question) => void question.accept());
    const repeatOn = async (name: string): Promise<void> => {
      await repeatEnter(world.button(name), how);
      await world.dialog.getByRole('button', { name: /^(Keep|Cancel)/ }).evaluateAll((all) => all[0]?.click());
      await world.dialog.waitFor({ state: 'detached' });
      expect(writes).toEqual([]);
    };
    await repeatOn('New key');
    await page.locator('.history .row', { hasText: 'first' }).first().click();
    await repeatOn('Put back this version');
    await repeatOn('Delete');
    await world.go('#below=keys/');
    await repeatOn('Delete prefix');
    expect((await world.client.get('keys/kept')).header.revision).toBe(revision);
  });

  test('the second click of a double click confirms nothing', async () => {
    await world.client.put('clicked', 'kept');
    const page = await world.open('#key=clicked');
    await world.button('Delete').click();
    await world.dialog.getByRole('button', { name: 'Delete' }).hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await world.button('Keep it').click();
    expect(await world.value('clicked')).toBe('kept');
  });
}
