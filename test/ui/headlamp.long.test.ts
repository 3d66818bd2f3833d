/** Headlamp, the page that many clusters have, shows a control plane of Keel and changes it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { freePorts } from '../support/network/ports.js';
import { findProgram } from '../support/programs/binaries.js';
import { needs } from '../support/vitest/tiers.js';
import { DEPLOYMENTS, KubePageWorld, WAIT } from './kube-page-world.js';

const SERVER = findProgram('headlamp-server');

test('Headlamp shows and changes the workloads of keel kube', needs('chromium', 'headlamp-server'), async () => {
  const [world, [port]] = await Promise.all([KubePageWorld.start(), freePorts(1)]);
  const { plane, browser, api } = world;
  const flags = ['--no-browser', '--listen-addr=127.0.0.1', `--port=${port}`, `--kubeconfig=${plane.kube.kubeconfig}`];
  const headlamp = spawn(SERVER as string, flags, { stdio: 'ignore', env: { ...process.env, HOME: plane.dir } });
  try {
    await world.deploy('web', 2, { image: 'web:1' }, { 'sim.keel/log': 'served a page', 'sim.keel/log-every': '1s' });
    const url = `http://127.0.0.1:${port}`;
    const answers = (): Promise<boolean> =>
      fetch(url).then(
        ({ ok }) => ok,
        () => false,
      );
    await expect.poll(answers).toBe(true);

    const page = await browser.open(url);
    const visit = async (kind: string): Promise<void> => {
      await page.goto(url);
      await page.getByText('Workloads', { exact: true }).first().click(WAIT);
      await page.getByRole('link', { name: kind, exact: true }).click(WAIT);
    };
    const pods = page.getByRole('link', { name: /^web-/ });
    await visit('Pods');
    await expect.poll(() => pods.count()).toBe(2);
    await pods.first().click();
    await page.getByRole('button', { name: 'Show Logs' }).click(WAIT);
    await page.getByText('served a page').first().waitFor(WAIT);

    await visit('Deployments');
    await page.getByRole('link', { name: 'web', exact: true }).click(WAIT);
    await page.getByRole('button', { name: 'Scale' }).click(WAIT);
    await page.getByRole('button', { name: 'Increment' }).click();
    await page.getByRole('button', { name: 'Apply' }).click();
    await expect.poll(async () => (await api.call(`GET ${DEPLOYMENTS}/web`)).json.status.readyReplicas).toBe(3);
    await visit('Pods');
    await expect.poll(() => pods.count()).toBe(3);
  } finally {
    const ended = once(headlamp, 'exit');
    headlamp.kill();
    await ended;
    await world.stop();
  }
});
