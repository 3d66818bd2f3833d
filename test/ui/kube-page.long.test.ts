/** Changes that the page of `keel kube` makes: to a Deployment on simulated nodes, and in a shell on a process node. */
import { expect, test } from 'vitest';
import { needs } from '../support/vitest/tiers.js';
import { DEPLOYMENTS, KubePageWorld, WAIT } from './kube-page-world.js';

test(
  'the page scales, edits and follows a Deployment without overwriting a concurrent change',
  needs('chromium'),
  async () => {
    const world = await KubePageWorld.start();
    try {
      await world.deploy('web', 2, { image: 'web:1' });
      const page = await world.open('#apps/deployments');
      await page.getByRole('button', { name: /^default web 2\/2/ }).click(WAIT);
      await page.getByRole('button', { name: 'Scale' }).click(WAIT);
      await page.getByLabel('Pods of web').fill('3');
      await page.getByRole('dialog').getByRole('button', { name: 'Scale' }).click();
      await page.getByText('All 3 pods are well').waitFor(WAIT);

      await page.locator('pre', { hasText: 'readyReplicas: 3' }).waitFor(WAIT);
      await page.getByRole('button', { name: 'Edit' }).click();
      const yaml = page.getByRole('textbox', { name: 'YAML' });
      await yaml.fill((await yaml.inputValue()).replace('image: web:1', 'image: web:missing'));
      await page.getByRole('button', { name: 'Show changes' }).click();
      await page.locator('.added', { hasText: 'image: web:missing' }).waitFor(WAIT);
      expect((await world.api.call(`GET ${DEPLOYMENTS}/web`)).text).toContain('web:1');
      await page.getByRole('button', { name: 'Apply' }).click();
      await page.getByRole('button', { name: /^default web-.*(?:ErrImagePull|ImagePullBackOff)/ }).waitFor(WAIT);
      await page.getByText('1 of 4 pods does not run').waitFor(WAIT);

      await page.getByRole('button', { name: 'Edit' }).click();
      await world.api.call(`PATCH ${DEPLOYMENTS}/web`, {
        body: JSON.stringify({ metadata: { labels: { from: 'another' } } }),
        headers: { 'content-type': 'application/merge-patch+json' },
      });
      await page.getByRole('button', { name: 'Show changes' }).click();
      await page.getByText('somebody changed this object meanwhile').waitFor(WAIT);
      expect(world.browser.errors).toEqual([]);
    } finally {
      await world.stop();
    }
  },
);

test('the page opens a shell in a container, and ends it at the logout', needs('chromium'), async () => {
  const world = await KubePageWorld.start({ node: 'process' });
  try {
    const main = { name: 'main', image: 'busybox', command: ['sleep', '600'], env: [{ name: 'WHO', value: 'a pod' }] };
    const spec = { containers: [main], terminationGracePeriodSeconds: 0 };
    await world.create('/api/v1/namespaces/default/pods', { metadata: { name: 'box' }, spec });
    const page = await world.open('#/pods/default/box');
    await page.getByRole('button', { name: 'Shell' }).click(WAIT);
    const screen = page.locator('.terminal pre');
    const prompt = screen.getByText(/[$#] *$/);
    await prompt.waitFor(WAIT);
    const type = async (text: string): Promise<void> => {
      await page.keyboard.insertText(text);
      await page.keyboard.press('Enter');
    };

    await page.getByLabel('Terminal').focus();
    await type('echo "I am $WHO <b>"; tty');
    await screen.getByText('I am a pod <b>', { exact: true }).waitFor(WAIT);
    await screen.getByText('/dev/pts/').waitFor(WAIT);
    await type('stty size; cat');
    await screen.getByText(/^24 1\d\d\s*$/).waitFor(WAIT);
    await type('é日');
    await expect.poll(() => screen.getByText('é日', { exact: true }).count()).toBe(2);
    await page.keyboard.press('Control+c');
    // Until the prompt is back, `cat` may still read the next line.
    await prompt.waitFor(WAIT);
    await type('exit 3');
    await page.getByText('The shell has ended: command terminated with non-zero exit code').waitFor(WAIT);

    await page.getByRole('button', { name: 'Shell' }).click();
    const [socket] = await Promise.all([
      page.waitForEvent('websocket'),
      page.getByRole('button', { name: 'Shell' }).click(),
    ]);
    await prompt.waitFor(WAIT);
    await Promise.all([socket.waitForEvent('close'), page.getByRole('button', { name: 'Log out' }).click()]);
    expect(world.browser.errors).toEqual([]);
  } finally {
    await world.stop();
  }
});
