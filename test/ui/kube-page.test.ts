/** The page of `keel kube` in a real browser, with simulated nodes. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { needs } from '../support/tiers.js';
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

  test('has made no errors in the browser', () => {
    expect(world.browser.errors).toEqual([]);
  });
});
