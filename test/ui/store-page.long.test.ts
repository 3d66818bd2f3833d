/** More of the store's page: the keyboard, new keys, users. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PATIENCE_MS } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';
import { StoreWorld } from './store-world.js';

const WAIT = { timeout: PATIENCE_MS };

describe("the store's page in a long session", needs('chromium'), () => {
  let world: StoreWorld;
  beforeAll(async () => {
    world = await StoreWorld.start();
  });
  afterAll(() => world?.stop());

  const ctl = (...args: string[]): Promise<string> => world.ctl(...args);

  test('creates a key without overwriting an existing one, and keeps the typed input', async () => {
    await ctl('put', '/new/taken', 'old');
    const page = await world.open('#below=/new/');
    await page.getByRole('button', { name: 'New key' }).click(WAIT);
    const key = page.getByLabel('Key', { exact: true });
    await key.fill('/new/taken');
    await page.getByLabel('Value').fill('mine');
    await page.getByRole('button', { name: 'Create' }).click();
    await page.getByText('There is a key of this name already').waitFor(WAIT);
    expect(await key.inputValue()).toBe('/new/taken');
    await key.fill('/new/free');
    await page.getByRole('button', { name: 'Create' }).click();
    await page.locator('pre', { hasText: 'mine' }).waitFor(WAIT);
    expect(await ctl('get', '/new/', '--prefix')).toBe('/new/free\nmine\n/new/taken\nold\n');
    await page.close();
  });

  test('names a follower that keeps being suspended as degraded', async () => {
    const { cluster } = world;
    const leader = await cluster.leader();
    const { name } = cluster.members.find((member) => member.name !== leader)!;
    const page = await world.open('', leader);
    const stalls = setInterval(() => {
      cluster.pause(name);
      setTimeout(() => cluster.resume(name), 400);
    }, 600);
    const named = page.getByRole('status').getByText(`, ${name} degraded`);
    await named.waitFor({ timeout: 90_000 }).finally(() => clearInterval(stalls));
    expect(await cluster.leader()).toBe(leader);
    await page.close();
  });

  test('can be navigated with the keyboard', async () => {
    await ctl('put', '/walk/a/one', '1');
    await ctl('put', '/walk/b', '2');
    const page = await world.open();
    await page.getByRole('treeitem', { name: '/walk/' }).waitFor(WAIT);
    await page.keyboard.press('/');
    await page.keyboard.type('/walk/');
    await page.getByRole('treeitem', { name: 'b' }).waitFor(WAIT);
    await page.keyboard.press('Enter');
    await page.keyboard.press('ArrowRight');
    await page.getByRole('treeitem', { name: 'one' }).waitFor(WAIT);
    await page.keyboard.press('ArrowDown');
    await page.getByRole('heading', { name: '/walk/a/one' }).waitFor(WAIT);
    await page.keyboard.press('Escape');
    await page.getByRole('heading', { name: 'Last changes below /walk/' }).waitFor(WAIT);
    await page.close();
  });

  test('asks for a name and a password once there are users', async () => {
    await ctl('user', 'add', 'root:secret');
    await ctl('user', 'grant-role', 'root', 'root');
    await ctl('auth', 'enable');
    const page = await world.open('#key=/walk/b');
    await page.getByLabel('Name').fill('root', WAIT);
    await page.getByLabel('Password').fill('wrong');
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByText('invalid user ID or password').waitFor(WAIT);
    await page.getByLabel('Password').fill('secret');
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.locator('pre', { hasText: '2' }).waitFor(WAIT);
    await page.close();
  });

  test('causes no errors in the browser', () => {
    expect(world.browser.errors).toEqual([]);
  });
});
