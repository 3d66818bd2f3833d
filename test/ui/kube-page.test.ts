/** The page of `keel kube` in a real browser, with simulated nodes. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { needs } from '../support/vitest/tiers.js';
import { DEPLOYMENTS, KubePageWorld, WAIT } from './kube-page-world.js';

describe('the page of keel kube', needs('chromium'), () => {
  let world: KubePageWorld;
  let page: Page;

  beforeAll(async () => {
    world = await KubePageWorld.start();
  });
  afterAll(() => world?.stop());

  test('asks for a token, and shows pods as they come', async () => {
    page = await world.open();
    await page.getByText('No pods yet').waitFor(WAIT);
    const annotations = { 'sim.keel/log': 'served <b>a</b> page', 'sim.keel/log-every': '1s' };
    await world.deploy('web', 2, { image: 'web:1' }, annotations);
    await page.getByText('All 2 pods are well').waitFor(WAIT);
  });

  test('opens at /, and shows pods and their logs to a token with the role view', async () => {
    const { api, plane, browser } = world;
    const accounts = '/api/v1/namespaces/default/serviceaccounts';
    await world.create(accounts, { metadata: { name: 'viewer' } });
    await world.create('/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
      metadata: { name: 'viewer' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' },
      subjects: [{ kind: 'ServiceAccount', namespace: 'default', name: 'viewer' }],
    });
    const { token } = (await api.call(`POST ${accounts}/viewer/token`, { body: { spec: {} } })).json.status;
    const [pod] = (await api.call('GET /api/v1/namespaces/default/pods')).json.items;
    const viewer = await browser.open(`${plane.kube.url}/#/pods/default/${pod.metadata.name}`);
    await viewer.getByLabel('Token').fill(token, WAIT);
    await viewer.getByRole('button', { name: 'Log in' }).click();
    await viewer.getByText('All 2 pods are well').waitFor(WAIT);
    await viewer.getByText('served <b>a</b> page').first().waitFor(WAIT);
    await viewer.close();
    expect((await api.call('GET /')).json.paths).toContain('/apis');
  });

  test('says why pods do not run, on narrow screens too', async () => {
    await world.deploy('reports', 1, { image: 'reports:1', resources: { requests: { cpu: '900' } } });
    await world.deploy('mailer', 1, { image: 'mailer:missing' });
    await world.deploy('importer', 1, { image: 'importer:crash' });
    await page.getByText('3 of 5 pods do not run').waitFor(WAIT);
    for (const width of [1280, 390]) {
      await page.setViewportSize({ width, height: 800 });
      await page.getByRole('button', { name: /^default.*reports-.*no node fits: 2 Insufficient cpu$/ }).waitFor(WAIT);
      await page.getByRole('button', { name: /^default.*mailer-.*no image: mailer:missing/ }).waitFor(WAIT);
      await page.getByRole('button', { name: /^default.*importer-.*ended with status 1/ }).waitFor(WAIT);
    }
    await page.setViewportSize({ width: 1280, height: 800 });
    for (const name of ['reports', 'mailer', 'importer']) await world.api.call(`DELETE ${DEPLOYMENTS}/${name}`);
    await page.getByText('All 2 pods are well').waitFor(WAIT);
  });

  test('follows the log of a pod', async () => {
    const pod = page.getByRole('button', { name: /^default web-/ }).first();
    await pod.click(WAIT);
    await page.locator('.log', { hasText: 'served <b>a</b> page' }).waitFor(WAIT);
  });

  const button = (name: string) => page.getByRole('button', { name, exact: true });

  test('Back stays in the page, and every way out of a changed YAML asks first', async () => {
    await page.goBack();
    await page
      .getByRole('button', { name: /^default web-/ })
      .first()
      .click(WAIT);
    const address = page.url();
    await button('Edit').click(WAIT);
    const yaml = page.getByRole('textbox', { name: 'YAML' });
    await yaml.fill('mine');
    const ways = [
      () => button('Close').click(),
      () => page.keyboard.press('Escape'),
      () => page.getByRole('button', { name: /^deployments/i }).click(),
      () => page.evaluate('history.back()'),
      () => page.evaluate('location.reload()'),
    ];
    for (const way of ways) {
      await Promise.all([page.waitForEvent('dialog').then((dialog) => dialog.dismiss()), way()]);
      await expect.poll(() => page.url()).toBe(address);
      expect(await yaml.inputValue()).toBe('mine');
    }
    await button('Cancel').click();
  });

  test('a 64-bit integer and CRLF stay whole in the list, in the YAML and through an edit', async () => {
    const big = '9223372036854775807';
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const additionalPrinterColumns = [{ name: 'Size', type: 'integer', jsonPath: '.spec.size' }];
    const versions = [{ name: 'v1', served: true, storage: true, schema, additionalPrinterColumns }];
    await world.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: 'widgets.example.com' },
      spec: { group: 'example.com', scope: 'Cluster', names: { plural: 'widgets', kind: 'Widget' }, versions },
    });
    const widgets = '/apis/example.com/v1/widgets';
    const spec = `{"colour":"red","size":${big},"text":"a\\r\\nb\\r\\n"}`;
    const body = `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"big"},"spec":${spec}}`;
    const headers = { 'content-type': 'application/json' };
    await expect.poll(async () => (await world.api.call(`POST ${widgets}`, { body, headers })).status).toBe(201);
    page = await world.open('#example.com/widgets');
    await page.getByRole('button', { name: big }).click(WAIT);
    await page.locator('pre', { hasText: `size: ${big}` }).waitFor(WAIT);
    await button('Edit').click();
    const yaml = page.getByRole('textbox', { name: 'YAML' });
    await yaml.fill((await yaml.inputValue()).replace('colour: red', 'colour: blue'));
    await button('Show changes').click();
    await button('Apply').click(WAIT);
    await expect
      .poll(async () => (await world.api.call(`GET ${widgets}/big`)).text)
      .toContain(spec.replace('red', 'blue'));
  });

  test('the page of a Deployment without pods says why', async () => {
    const quota = { metadata: { name: 'none' }, spec: { hard: { pods: '0' } } };
    await world.create('/api/v1/namespaces/default/resourcequotas', quota);
    await expect
      .poll(async () => (await world.api.call('GET /api/v1/namespaces/default/resourcequotas/none')).text)
      .toContain('"used"');
    for (const [name, replicas, reason] of [
      ['refused', 1, 'exceeded quota'],
      ['idle', 0, 'scaled to 0'],
    ] as const) {
      await world.deploy(name, replicas, { image: 'web:1' });
      page = await world.open(`#apps/deployments/default/${name}`);
      await page.locator('.reason', { hasText: reason }).waitFor(WAIT);
    }
  });

  test('causes no errors in the browser', () => {
    expect(world.browser.errors).toEqual([]);
  });
});
