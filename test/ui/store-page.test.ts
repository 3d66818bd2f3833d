/** The store's page in a real browser, on a cluster of three. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../support/servers/cluster.js';
import { PATIENCE_MS } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';
import { StoreWorld } from './store-world.js';

const WAIT = { timeout: PATIENCE_MS };

describe("the store's page", needs('chromium'), () => {
  let world: StoreWorld;
  beforeAll(async () => {
    world = await StoreWorld.start();
  });
  afterAll(() => world?.stop());

  const ctl = (...args: string[]): Promise<string> => world.ctl(...args);

  test('shows a change that etcdctl makes', async () => {
    const page = await world.open();
    const changes = page.getByRole('region', { name: 'Changes' });
    await changes.getByText('live').waitFor(WAIT);
    await ctl('put', '/app/colour', 'green');
    await changes.getByRole('button', { name: '/app/colour green' }).waitFor(WAIT);
    await page.getByRole('treeitem', { name: '/app/' }).waitFor(WAIT);
    await ctl('del', '/app/colour');
    await changes.getByRole('button', { name: 'deleted /app/colour' }).waitFor(WAIT);
    await page.close();
  });

  test('sorts the members by name', async () => {
    const page = await world.open();
    await expect.poll(() => page.getByRole('rowheader').allTextContents()).toEqual([...world.cluster.names].sort());
    await page.close();
  });

  test('shows the age of the newest write in the backup', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'keel-page-backup-'));
    onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
    const cluster = await Cluster.start({ kind: 'keel', size: 1, keelFlags: [`--backup-url=${pathToFileURL(dir)}`] });
    onTestFinished(() => cluster.dispose());
    const page = await world.browser.open(`http://${cluster.endpoints[0]}/ui/`);
    await page.getByText(/^Backup: the newest write is \d+ s old \(revision 1\)$/).waitFor(WAIT);
    await page.close();
  });

  test('edits a value without overwriting a concurrent change', async () => {
    await ctl('put', '/edit/me', 'first');
    const page = await world.open('#key=/edit/me');
    const edit = async (text: string): Promise<void> => {
      await page.getByRole('button', { name: 'Edit' }).click(WAIT);
      await page.getByRole('textbox', { name: 'Value' }).fill(text);
    };
    await edit('second');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.locator('pre', { hasText: 'second' }).waitFor(WAIT);
    expect(await ctl('get', '/edit/me', '--print-value-only')).toBe('second\n');

    await edit('mine');
    await ctl('put', '/edit/me', 'theirs');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('somebody changed this key meanwhile').waitFor(WAIT);
    await page.locator('.conflict pre', { hasText: 'theirs' }).waitFor(WAIT);
    expect(await ctl('get', '/edit/me', '--print-value-only')).toBe('theirs\n');
    await page.getByRole('button', { name: 'Save mine over it' }).click();
    await expect.poll(() => ctl('get', '/edit/me', '--print-value-only')).toBe('mine\n');

    await page.getByRole('button', { name: /first$/ }).click(WAIT);
    await page.getByText('not the newest').waitFor(WAIT);
    await page.close();
  });

  test('shows markup in keys and values as text', async () => {
    const markup = '<img src=x onerror="document.title=1"><script>document.title=2</script>';
    await ctl('put', `/markup/${markup}`, markup);
    const page = await world.open('#below=/markup/');
    await page.getByRole('region', { name: 'Changes' }).getByText(markup).last().click(WAIT);
    await page.locator('pre', { hasText: markup }).waitFor(WAIT);
    expect(await page.locator('#page img, #page script').count()).toBe(0);
    expect(await page.title()).toBe('Keel');
    await page.close();
  });

  test('keeps working when the member that served it dies, and shows the new leader', async () => {
    const dying = await world.cluster.leader();
    const page = await world.open('', dying);
    const health = page.getByRole('status');
    await health.getByText(`${dying} leads, all 3 members are well`).waitFor(WAIT);
    await world.cluster.kill9(dying);
    await health.getByText(new RegExp(`^m\\d leads, ${dying} not responding$`)).waitFor(WAIT);
    expect(await health.textContent()).toContain(await world.cluster.leader());
    await ctl('put', '/after', 'the election');
    await page.getByRole('button', { name: '/after the election' }).waitFor(WAIT);
    const heading = page.getByRole('heading', { level: 1 });
    expect(await heading.textContent()).not.toContain('since');
    // The page's clock shows seconds, and the end of the trouble must differ from the election.
    await sleep(1000);
    await world.cluster.restart(dying);
    await heading.getByText(/^since/).waitFor(WAIT);
    const [, wellSince, electedAt] = /are well since (.+) \(m\d took over from m\d at (.+)\)/.exec(
      (await heading.textContent())!,
    )!;
    expect(wellSince).not.toBe(electedAt);
    await page.close();
  });

  test('says "live" only while a quorum confirms what it shows', async () => {
    const [own, ...others] = world.cluster.names;
    const page = await world.open('', own);
    const live = page.getByText('live', { exact: true });
    await live.waitFor(WAIT);
    for (const name of others) await world.cluster.kill9(name);
    onTestFinished(() => world.cluster.restart(...others));
    await page.getByText('No quorum responds').waitFor(WAIT);
    expect(await live.count()).toBe(0);
    await page.close();
  });

  test('causes no errors in the browser', () => {
    expect(world.browser.errors).toEqual([]);
  });
});
