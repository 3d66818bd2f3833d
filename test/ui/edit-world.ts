import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { Browser } from '../support/clients/browser.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { LONG_TIMEOUTS } from '../support/servers/cluster/etcdctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { untilPasses } from '../support/time/until.js';

/** One member of Keel or etcd, and its page in a laptop's window. It serves the tests of the `describe` in which it is made. */
export class EditWorld {
  readonly isKeel: boolean;
  client!: KeelClient;
  browser!: Browser;
  page!: Page;
  #cluster!: Cluster;
  #endpoint = '';
  #url = '';

  constructor(kind: 'keel' | 'etcd' | 'etcd-3.7') {
    this.isKeel = kind === 'keel';
    const stops: (() => unknown)[] = [];
    beforeAll(async () => {
      const cluster = await Cluster.start({ kind, size: 1, flags: ['--bcrypt-cost=4'] });
      stops.push(() => cluster.dispose());
      this.#cluster = cluster;
      this.#endpoint = `http://${cluster.endpoints[0]}`;
      this.#url = `${this.#endpoint}/ui/`;
      this.client = new KeelClient({ endpoints: [this.#endpoint] });
      this.browser = await Browser.start();
      stops.push(
        () => this.client.close(),
        () => this.browser.close(),
      );
      if (this.isKeel) return;
      const ui = spawn(process.execPath, [KEEL_PROGRAM, 'ui', this.#endpoint]);
      stops.push(() => ui.kill());
      for await (const line of createInterface({ input: ui.stdout })) {
        this.#url = /open (.*)/.exec(line)?.[1] ?? '';
        break;
      }
    });
    afterEach(() => this.page?.close());
    afterAll(async () => {
      for (const stop of stops.reverse()) await stop();
    });
  }

  async open(place = ''): Promise<Page> {
    this.page = await this.browser.open(this.#url + place, { width: 1366, height: 650 });
    return this.page;
  }

  /** Moves the open page to another place, and waits until the page has seen the move. */
  async go(place: string): Promise<void> {
    await this.page.evaluate(`location.hash === '${place}' || new Promise((resolve) => {
      addEventListener('hashchange', () => resolve());
      location.hash = '${place}';
    })`);
  }

  button(name: string | RegExp): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  get dialog(): Locator {
    return this.page.getByRole('dialog');
  }

  async ctl(...args: string[]): Promise<string> {
    const { code, out, err } = await runKeelctl({ args: ['--endpoints', this.#endpoint, ...LONG_TIMEOUTS, ...args] });
    if (code !== 0) throw new Error(err);
    return out;
  }

  async putAll(keys: readonly string[], value = 'value'): Promise<void> {
    for (let at = 0; at < keys.length; at += 128) {
      const success = keys.slice(at, at + 128).map((key) => ({ request_put: { key: btoa(key), value: btoa(value) } }));
      const response = await fetch(`${this.#endpoint}/v3/kv/txn`, {
        method: 'POST',
        body: JSON.stringify({ success }),
      });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    }
  }

  async value(key: string): Promise<string | undefined> {
    return (await this.client.get(key)).kvs[0]?.value.toString();
  }

  async keys(prefix: string): Promise<string[]> {
    return (await this.client.get(prefix, { prefix: true })).kvs.map(({ key }) => String(key));
  }

  /** Runs `first` before the page's next request with this text reaches the member. */
  async before(
    text: string | RegExp,
    first: () => Promise<unknown>,
    response: 'arrives' | 'is lost' = 'arrives',
  ): Promise<void> {
    let isDue = true;
    await this.page.route('**/v3/kv/*', async (route) => {
      if (!isDue || !route.request().postData()?.match(text)) return route.fallback();
      isDue = false;
      await first();
      if (response === 'arrives') return route.fallback();
      await route.fetch();
      await route.abort();
    });
  }

  /** Sends the page's next request with this text twice, as a browser does if its connection closes before the response. */
  async repeatRequest(text: string): Promise<void> {
    let isDue = true;
    await this.page.route('**/v3/kv/*', async (route) => {
      if (isDue && route.request().postData()?.includes(text)) {
        isDue = false;
        await route.fetch();
      }
      await route.fallback();
    });
  }

  /** Starts the member again without its data, so that it gives out its revisions again. */
  async reset(): Promise<void> {
    const { name, dataDir } = this.#cluster.first;
    await this.#cluster.stop(name);
    rmSync(dataDir, { recursive: true });
    await this.#cluster.restart(name);
    await untilPasses(() => this.client.get('up'));
  }

  /** Lets the member execute the page's next request with this text, and drops the response. */
  loseResponse(text: string): Promise<void> {
    return this.before(text, async () => {}, 'is lost');
  }
}
