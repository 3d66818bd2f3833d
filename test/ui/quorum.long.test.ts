/** Both pages in a real browser, while their store loses its quorum. */
import { expect, test } from 'vitest';
import { startTestCluster, startTestKube } from '../../src/testing/index.js';
import { Browser } from '../support/clients/browser.js';
import { needs } from '../support/vitest/tiers.js';

test('the page says "live" only with a quorum, and leaves a member that is cut off', needs('chromium'), async () => {
  const [cluster, browser] = await Promise.all([startTestCluster(), Browser.start()]);
  try {
    const [own, ...others] = cluster.members;
    const page = await browser.open(`${own!.endpoint}/ui/`);
    const live = page.getByText('live', { exact: true });
    await live.waitFor();
    for (const member of others) await member.kill();
    await page.getByText('No quorum responds').waitFor();
    expect(await live.count()).toBe(0);
    for (const member of others) await member.restart();
    await live.waitFor();

    const second = await browser.open(`${own!.endpoint}/ui/`);
    await second.getByText('all 3 members are well').waitFor();
    await cluster.cut(own!);
    await cluster.leader();
    cluster.client.setEndpoints(others.map(({ endpoint }) => endpoint));
    await cluster.client.put('behind', 'the cut');
    await second.getByRole('button', { name: 'behind the cut' }).waitFor();

    await cluster.heal();
    const rows = second.getByRole('region', { name: 'Members' }).getByRole('row');
    await expect.poll(() => rows.filter({ hasText: /\d ms/ }).count()).toBe(2);
    const leader = await cluster.leader();
    await cluster.cut(cluster.members.find((member) => member !== leader)!);
    const cutOff = rows.filter({ hasText: 'Knows no leader' });
    expect(await cutOff.textContent()).not.toMatch(/\d ms/);
    const background = "getComputedStyle(document.querySelector('.members .leaderless')).backgroundColor";
    expect(await second.evaluate(background)).not.toBe('rgba(0, 0, 0, 0)');
  } finally {
    await Promise.all([browser.close(), cluster.stop()]);
  }
});

test(
  'the Kubernetes page says that it shows an old state while the store has no quorum',
  needs('chromium'),
  async () => {
    const [cluster, browser] = await Promise.all([startTestCluster(), Browser.start()]);
    const kube = await startTestKube({
      flags: { 'etcd-servers': cluster.endpoints.join(), 'authorization-mode': 'AlwaysAllow' },
    });
    try {
      const request = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} };
      const { body } = await kube.client.raw(
        'POST',
        '/api/v1/namespaces/default/serviceaccounts/default/token',
        request,
      );
      const page = await browser.open(`${kube.url}/ui/`);
      const [well, form] = [page.getByText('No pods yet'), page.getByLabel('Token')];
      await well.or(form).waitFor();
      if (await form.isVisible()) {
        await form.fill((body as any).status.token);
        await form.press('Enter');
      }
      await well.waitFor();
      for (const member of cluster.members.slice(1)) await member.kill();
      await page.getByRole('status').getByText('no quorum').waitFor();
      for (const member of cluster.members.slice(1)) await member.restart();
      await well.waitFor();
    } finally {
      await Promise.all([browser.close(), kube.stop(), cluster.stop()]);
    }
  },
);
