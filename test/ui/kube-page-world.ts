import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import type { KubeOptions } from '../../src/kube/app/index.js';
import { ApiClient } from '../kube/support/api-client.js';
import { Plane } from '../kube/support/plane.js';
import { Browser } from '../support/clients/browser.js';
import { PATIENCE_MS } from '../support/time/until.js';

export const WAIT = { timeout: PATIENCE_MS };
export const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';
const TOKEN = 'a-token/of+ann?';

export async function logIn(page: Page, token = TOKEN): Promise<void> {
  await page.getByLabel('Token').fill(token, WAIT);
  await page.getByRole('button', { name: 'Log in' }).click();
}

/** A control plane, and a browser that looks at it. */
export class KubePageWorld {
  readonly plane: Plane;
  readonly browser: Browser;
  readonly api: ApiClient;

  private constructor(plane: Plane, browser: Browser) {
    this.plane = plane;
    this.browser = browser;
    this.api = new ApiClient(plane);
  }

  /** @param options two simulated nodes by default */
  static async start(options: Partial<KubeOptions> = { nodes: 2 }): Promise<KubePageWorld> {
    const all = { controllers: ['*'], tokenFile: `${TOKEN},ann,1,"system:masters"`, ...options };
    const [plane, browser] = await Promise.all([Plane.start('embedded', all), Browser.start()]);
    return new KubePageWorld(plane, browser);
  }

  /** Opens the page and logs in. @param place as in the address: `#/pods/default/web` */
  async open(place = '', token = TOKEN): Promise<Page> {
    const page = await this.visit(place);
    await logIn(page, token);
    return page;
  }

  /** Opens the page without logging in. */
  visit(place = ''): Promise<Page> {
    return this.browser.open(`${this.plane.kube.url}/ui/${place}`);
  }

  async create(path: string, body: object): Promise<void> {
    expect((await this.api.call(`POST ${path}`, { body })).status).toBe(201);
  }

  /** @param container what it has beside its name */
  deploy(name: string, replicas: number, container: object, annotations: object = {}): Promise<void> {
    const labels = { app: name };
    const template = { metadata: { labels, annotations }, spec: { containers: [{ name: 'main', ...container }] } };
    const spec = { replicas, selector: { matchLabels: labels }, template };
    return this.create(DEPLOYMENTS, { metadata: { name }, spec });
  }

  async stop(): Promise<void> {
    this.api.close();
    await this.browser.close();
    await this.plane.stop();
  }
}
