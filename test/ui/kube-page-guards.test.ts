/** What the page of `keel kube` shows to whom, and what it takes to change an object there. */
import type { Page, Request } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { needs } from '../support/vitest/tiers.js';
import { KubePageWorld, logIn } from './kube-page-world.js';

const SPACES = '/api/v1/namespaces';
const MAPS = `${SPACES}/shop/configmaps`;

describe('the page of keel kube', needs('chromium'), () => {
  let world: KubePageWorld;
  let page: Page;
  let tokens = 0;

  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
  const editor = () => page.getByRole('textbox', { name: 'YAML' });
  const dataOf = async (name: string) => (await world.api.call(`GET ${MAPS}/${name}`)).json.data;

  /** Makes a token of the account that may edit one namespace. */
  async function tokenFor(space: string): Promise<{ token: string; revoke(): Promise<unknown> }> {
    const name = `token-${++tokens}`;
    await world.create(`${SPACES}/${space}/secrets`, { metadata: { name } });
    const body = { spec: { boundObjectRef: { apiVersion: 'v1', kind: 'Secret', name } } };
    const { json } = await world.api.call(`POST ${SPACES}/${space}/serviceaccounts/editor/token`, { body });
    return { token: json.status.token, revoke: () => world.api.call(`DELETE ${SPACES}/${space}/secrets/${name}`) };
  }

  /** Opens a new ConfigMap in the editor, and changes its colour from red to blue. */
  async function editMap(name: string, token?: string): Promise<void> {
    await world.create(MAPS, { metadata: { name }, data: { colour: 'red' } });
    page = await world.open(`#/configmaps/shop/${name}`, token);
    await button('Edit').click();
    await editor().fill((await editor().inputValue()).replace('colour: red', 'colour: blue'));
  }

  /** Collects the requests that change an object. */
  function writes(): string[] {
    const found: string[] = [];
    page.on('request', (request) => {
      if (/PUT|PATCH|DELETE/.test(request.method()) && !request.url().includes('dryRun')) found.push(request.method());
    });
    return found;
  }

  beforeAll(async () => {
    world = await KubePageWorld.start({ nodes: 1 });
    for (const name of ['shop', 'blog']) {
      await world.create(SPACES, { metadata: { name } });
      await world.create(`${SPACES}/${name}/serviceaccounts`, { metadata: { name: 'editor' } });
      await world.create(`/apis/rbac.authorization.k8s.io/v1/namespaces/${name}/rolebindings`, {
        metadata: { name: 'editor' },
        roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
        subjects: ['shop', name].map((namespace) => ({ kind: 'ServiceAccount', namespace, name: 'editor' })),
      });
      await world.create(`${SPACES}/${name}/pods`, {
        metadata: {
          name: `${name}-pod`,
          annotations: { 'sim.keel/log': `log of ${name}`, 'sim.keel/log-every': '1s' },
        },
        spec: { serviceAccountName: 'editor', containers: [{ name: 'main', image: 'web:1' }] },
      });
    }
  });
  afterEach(() => page.close());
  afterAll(() => world?.stop());

  test('a token for one namespace gets that namespace, and a typed namespace outlasts a reload', async () => {
    const { token } = await tokenFor('shop');
    page = await world.open('', token);
    await button(/shop-pod/).waitFor();
    const box = page.getByLabel('Namespace');
    await box.fill('default');
    await box.press('Enter');
    await page.getByRole('alert').getByText('in the namespace "default"').waitFor();
    await page.getByText('You may not list the pods in default').waitFor();
    await box.fill('blog');
    await box.press('Enter');
    await button(/blog-pod/).waitFor();
    await page.reload();
    await logIn(page, token);
    await button(/blog-pod/).waitFor();
  });

  test('a long list keeps its place while time passes, and while one of its objects is open', async () => {
    const names = Array.from({ length: 80 }, (_, i) => `long-${100 + i}`);
    await Promise.all(names.map((name) => world.create(`${SPACES}/default/configmaps`, { metadata: { name } })));
    page = await world.visit('#/configmaps');
    await page.evaluate('{ const slow = setInterval; window.setInterval = (task, ms) => slow(task, ms / 30); }');
    await logIn(page);
    await button(/long-100/).waitFor();
    const top = () => page.locator('.window').evaluate((list) => list.scrollTop);
    await page.locator('.window').evaluate((list) => list.scrollTo(0, 1000));
    for (let i = 0; i < 2; i++) await page.waitForResponse(/\/apis$/);
    expect(await top()).toBe(1000);
    await button(/long-150/).click();
    await button('Close').click();
    expect(await top()).toBe(1000);
  });

  test.each(['wrong', 'wrong…'])('the token "%s" gets a message', async (token) => {
    page = await world.open('', token);
    await page.getByRole('alert').getByText('does not accept this token').waitFor();
  });

  test('a cluster that lets everybody look needs no token, and still offers a login', async () => {
    const bindings = '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings';
    await world.create(bindings, {
      metadata: { name: 'public' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' },
      subjects: [{ kind: 'User', name: 'system:anonymous' }],
    });
    const status = async () => (await world.api.call('GET /api/v1/pods', { as: 'nobody' })).status;
    try {
      await expect.poll(status).toBe(200);
      page = await world.visit();
      await button(/shop-pod/).waitFor();
      await button('Log in').click();
      await page.getByLabel('Token').waitFor();
    } finally {
      await world.api.call(`DELETE ${bindings}/public`);
      await expect.poll(status).toBe(403);
    }
  });

  test('an error is one sentence', async () => {
    await editMap('invalid');
    await editor().fill((await editor().inputValue()).replace('colour:', 'no good:'));
    await button('Show changes').click();
    expect(await page.getByRole('alert').textContent()).toMatch(/^ConfigMap "invalid" is invalid: [^\n]*$/);
  });

  test('a logout ends every request, and the next user sees nothing of the last one', async () => {
    page = await world.visit('#/pods');
    const open = new Set<Request>();
    page.on('request', (request) => open.add(request));
    page.on('requestfinished', (request) => open.delete(request));
    page.on('requestfailed', (request) => open.delete(request));
    await logIn(page);
    await page.getByLabel('Names with').fill('shop');
    await button(/shop-pod/).click();
    await page.locator('.log', { hasText: 'log of shop' }).waitFor();
    // This request is still without its response at the logout.
    await page.route(/\/events\?/, () => {}, { times: 1 });
    await page.waitForRequest(/\/events\?/);
    await button('Log out').click();
    await expect.poll(() => [...open].map((request) => request.url())).toEqual([]);
    expect(page.url() + (await page.content())).not.toContain('shop');
    await logIn(page, (await tokenFor('blog')).token);
    await button(/blog-pod/).waitFor();
    expect(await page.content()).not.toContain('shop');
  });

  test('unsaved text outlasts its token only for a new login of the same user', async () => {
    const [first, second, other] = [await tokenFor('shop'), await tokenFor('shop'), await tokenFor('blog')];
    await editMap('draft', first.token);
    await first.revoke();
    await page.getByLabel('Token').waitFor();
    expect(await page.locator('textarea, pre').count()).toBe(0);
    await logIn(page, second.token);
    expect(await editor().inputValue()).toContain('colour: blue');
    await second.revoke();
    await logIn(page, other.token);
    await button(/blog-pod/).waitFor();
    await page.evaluate('location.hash = "#/configmaps/shop/draft"');
    await page.getByRole('alert').getByText('configmaps "draft" is forbidden').waitFor();
    expect(await page.locator('textarea, pre').count()).toBe(0);
  });

  test('a repeated Enter does not apply an edit', async () => {
    await editMap('twice');
    const sent = writes();
    await button('Show changes').press('Enter');
    await button('Apply').waitFor();
    await Promise.all([page.waitForResponse(/configmaps\/twice/), page.keyboard.press('Enter')]);
    expect(sent).toEqual([]);
    await button('Apply').click();
    await expect.poll(() => dataOf('twice')).toEqual({ colour: 'blue' });
  });

  test('an edit without its resourceVersion is rejected, since it would overwrite any other change', async () => {
    await editMap('pasted');
    await editor().fill((await editor().inputValue()).replace(/.*resourceVersion.*\n/, ''));
    await button('Show changes').click();
    await page.getByRole('alert').getByText('resourceVersion').waitFor();
  });

  test('an edit keeps the fields that have the names of the bookkeeping in metadata', async () => {
    const data = { generation: 'first', managedFields: 'x' };
    await world.create(MAPS, { metadata: { name: 'names' }, data });
    page = await world.open('#/configmaps/shop/names');
    await button('Edit').click();
    await editor().fill((await editor().inputValue()).replace('first', 'second'));
    await button('Show changes').click();
    await page.locator('.added', { hasText: 'generation: second' }).waitFor();
    await button('Apply').click();
    await expect.poll(() => dataOf('names')).toEqual({ ...data, generation: 'second' });
  });

  test('a repeated Enter deletes nothing, and a confirmation deletes no later object of the same name', async () => {
    await world.create(MAPS, { metadata: { name: 'doomed' } });
    page = await world.open('#/configmaps/shop/doomed');
    const sent = writes();
    const dialog = page.getByRole('dialog');
    await button('Delete').press('Enter');
    await dialog.waitFor();
    await page.keyboard.press('Enter');
    await dialog.waitFor({ state: 'hidden' });
    expect(sent).toEqual([]);

    await button('Delete').click();
    await world.api.call(`DELETE ${MAPS}/doomed`);
    await world.create(MAPS, { metadata: { name: 'doomed' }, data: { life: 'second' } });
    await page.locator('pre', { hasText: 'life: second' }).waitFor();
    await dialog.getByRole('button', { name: 'Delete' }).click();
    await dialog.getByRole('alert').waitFor();
    expect(await dataOf('doomed')).toEqual({ life: 'second' });
    await button('Cancel').click();
    await button('Delete').click();
    await dialog.getByRole('button', { name: 'Delete' }).click();
    await expect.poll(async () => (await world.api.call(`GET ${MAPS}/doomed`)).status).toBe(404);
  });

  test('the headline says so while the server is silent, although the watches stay open', async () => {
    page = await world.open();
    await page.getByText('All 2 pods are well').waitFor();
    await page.route('**/readyz', () => {});
    await page.getByText('The server does not respond: this is the last known state').waitFor();
    await page.unrouteAll();
    await page.getByText('All 2 pods are well').waitFor();
  });

  test('a list that cannot be followed says that it is old', async () => {
    page = await world.visit('#/secrets');
    await world.create(`${SPACES}/blog/secrets`, { metadata: { name: 'a-key' } });
    await page.route(/secrets\?watch/, (route) => route.abort());
    await logIn(page);
    await button(/a-key/).waitFor();
    await page.getByRole('alert').getByText('last known state').waitFor();
    await page.unrouteAll();
    await page.getByRole('alert').waitFor({ state: 'hidden' });
    expect(world.browser.errors).toEqual([]);
  });
});
