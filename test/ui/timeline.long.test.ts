/** The timeline of the store's page in a real browser, while real members fail. */
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestCluster } from '../../src/testing/index.js';
import { Browser } from '../support/clients/browser.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { LONG_TIMEOUTS } from '../support/servers/cluster/etcdctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { needs } from '../support/vitest/tiers.js';
import { setHidden } from './store-world.js';

function lastSpan(page: Page, name: string): Locator {
  return page.getByRole('list', { name, exact: true }).getByRole('listitem').last();
}

async function shows(page: Page, name: string, state: RegExp): Promise<void> {
  await expect.poll(() => lastSpan(page, name).getAttribute('title')).toMatch(state);
}

async function grows(page: Page, name: string): Promise<void> {
  const title = () => lastSpan(page, name).getAttribute('title');
  const before = await title();
  await expect.poll(title).not.toBe(before);
}

describe('the timeline', needs('chromium'), () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await Browser.start();
  });
  afterAll(() => browser?.close());

  async function open(endpoint: string): Promise<Page> {
    const page = await browser.open(`${endpoint}/ui/`);
    onTestFinished(() => page.close());
    return page;
  }

  async function openSingleMember() {
    const cluster = await Cluster.start({ kind: 'keel', size: 1 });
    onTestFinished(() => cluster.dispose());
    const { name, endpoint } = cluster.first;
    const page = await open(`http://${endpoint}`);
    await shows(page, name, /^Leader/);
    const ctl = async (...args: string[]): Promise<string> => {
      const { code, out, err } = await runKeelctl({ args: ['--endpoints', endpoint, ...LONG_TIMEOUTS, ...args] });
      expect(code, err).toBe(0);
      return out;
    };
    return { cluster, page, name, ctl };
  }

  test('follows all members while the member that served the page is cut off, paused and killed', async () => {
    const cluster = await startTestCluster();
    onTestFinished(() => cluster.stop());
    const own = await cluster.leader();
    const statusUrl = `${own.endpoint}/v3/maintenance/status`;
    const status: any = await (await fetch(statusUrl, { method: 'POST', body: '{}' })).json();
    const page = await open(own.endpoint);
    await shows(page, own.name, /^(Leader|Follower), term \d+:/);

    await cluster.cut(own);
    await shows(page, own.name, /^Knows no leader/);
    await page.getByRole('status').getByText(`${own.name} not following`).waitFor();
    await expect.poll(async () => lastSpan(page, (await cluster.leader()).name).textContent()).toMatch(/^\d+ Leader$/);

    // A leader that is cut off may step down between two polls, so the test supplies the answer of such a leader.
    await page.route(statusUrl, (route) =>
      route.fulfill({ json: { ...status, leader: status.header.member_id, raftTerm: '1' } }),
    );
    await shows(page, own.name, /^Stale leader, term 1:/);
    await page.unroute(statusUrl);
    await cluster.heal();

    const other = cluster.members.find((member) => member !== own)!;
    for (const fault of ['pause', 'kill'] as const) {
      await shows(page, own.name, /^(Leader|Follower)/);
      await own[fault]();
      await shows(page, own.name, /^Does not respond/);
      await grows(page, other.name);
      await shows(page, other.name, /^(Leader|Follower)/);
      if (fault === 'pause') await own.resume();
    }
  });

  test('leaves a gap without a rate for a hidden tab, a sleep and a login', async () => {
    const { cluster, page, name, ctl } = await openSingleMember();
    const peak = () => page.getByText(/peak \d/).textContent();
    const leavesGap = async (interrupt: () => Promise<unknown>): Promise<void> => {
      const gaps = page.getByTitle('Not polled');
      const before = await gaps.count();
      await interrupt();
      await expect.poll(() => gaps.count()).toBeGreaterThan(before);
    };
    await leavesGap(async () => {
      await setHidden(page, true);
      await ctl('put', 'unseen', '1');
      await setHidden(page, false);
    });
    await grows(page, name);
    expect(await peak()).toMatch(/peak 0$/);
    await expect.poll(() => ctl('put', 'seen', '1').then(peak)).not.toMatch(/peak 0$/);

    await leavesGap(() => page.evaluate('{ const { now } = Date; Date.now = () => now() + 60_000; }'));
    const logIn = async (): Promise<void> => {
      await page.getByLabel('Name').fill('root');
      await page.getByLabel('Password').fill('secret');
      await page.getByRole('button', { name: 'Log in' }).click();
      await shows(page, name, /^Leader/);
    };
    await ctl('user', 'add', 'root:secret');
    await ctl('auth', 'enable');
    // The first login starts a new timeline. The next one, after a restart has ended the token, continues it.
    await logIn();
    await leavesGap(async () => {
      await cluster.kill9(name);
      await cluster.restart(name);
      await logIn();
    });
  });

  test('follows a learner from its addition to its removal, and shows its name as text', async () => {
    const { cluster, page, ctl } = await openSingleMember();
    const learner = await cluster.newcomer('<marquee>new');
    const added = await ctl('member', 'add', learner.name, '--learner', '--peer-urls', learner.peerUrl);
    const id = /Member +(\w+) added/.exec(added)![1]!;
    await shows(page, String(BigInt(`0x${id}`)), /^Not started yet/);
    await cluster.join(learner);
    await shows(page, learner.name, /reload to see it/);
    await page.reload();
    await shows(page, learner.name, /^Learner, term/);
    await ctl('member', 'remove', id);
    await page.getByText(`${learner.name} (removed)`).waitFor();
    expect(await page.locator('marquee').count()).toBe(0);
  });

  test('causes no errors in the browser', () => {
    expect(browser.errors).toEqual([]);
  });
});
