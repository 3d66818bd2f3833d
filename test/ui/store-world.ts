import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Page } from 'playwright-core';
import { Browser } from '../support/clients/browser.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { LONG_TIMEOUTS } from '../support/servers/cluster/etcdctl.js';
import type { ClusterOptions } from '../support/servers/cluster.js';
import { Cluster } from '../support/servers/cluster.js';

/** A cluster of three, and a browser that looks at it. The page for an etcd comes from `keel ui`. */
export class StoreWorld {
  readonly cluster: Cluster;
  readonly browser: Browser;
  readonly #programs: ChildProcess[] = [];
  readonly #urls = new Map<string, string>();

  private constructor(cluster: Cluster, browser: Browser) {
    this.cluster = cluster;
    this.browser = browser;
  }

  static async start(options: ClusterOptions = {}): Promise<StoreWorld> {
    const [cluster, browser] = await Promise.all([Cluster.start(options), Browser.start()]);
    await cluster.leader();
    return new StoreWorld(cluster, browser);
  }

  async ctl(...args: string[]): Promise<string> {
    const flags = ['--endpoints', this.cluster.endpoints.join(','), ...LONG_TIMEOUTS];
    const { code, out, err } = await runKeelctl({ args: [...flags, ...args] });
    if (code !== 0) throw new Error(err);
    return out;
  }

  async open(place = '', member = this.cluster.first.name): Promise<Page> {
    return this.browser.open(`${await this.urlOf(member)}${place}`);
  }

  async urlOf(member: string): Promise<string> {
    const origin = `http://${this.cluster.member(member).endpoint}`;
    if (this.cluster.kind === 'keel') return `${origin}/ui/`;
    if (!this.#urls.has(member)) {
      const ui = spawn(process.execPath, [KEEL_PROGRAM, 'ui', origin]);
      this.#programs.push(ui);
      const [line] = await Promise.race([once(ui.stdout, 'data'), once(ui.stderr, 'data')]);
      const url = /, open (.*)/.exec(String(line))?.[1];
      if (url === undefined) throw new Error(`keel ui did not start: ${line}`);
      this.#urls.set(member, url);
    }
    return this.#urls.get(member)!;
  }

  async stop(): Promise<void> {
    for (const program of this.#programs) program.kill();
    await Promise.all([this.browser.close(), this.cluster.dispose()]);
  }
}

/** A headless browser hides no tab, so this tells the page what a browser would. */
export async function setHidden(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'))`);
}
