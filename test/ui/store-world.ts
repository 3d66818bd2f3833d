import type { Page } from 'playwright-core';
import { Browser } from '../support/clients/browser.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { LONG_TIMEOUTS } from '../support/servers/cluster/etcdctl.js';
import { Cluster } from '../support/servers/cluster.js';

/** A cluster of three, and a browser that looks at it. */
export class StoreWorld {
  readonly cluster: Cluster;
  readonly browser: Browser;

  private constructor(cluster: Cluster, browser: Browser) {
    this.cluster = cluster;
    this.browser = browser;
  }

  static async start(): Promise<StoreWorld> {
    const [cluster, browser] = await Promise.all([Cluster.start({ kind: 'keel' }), Browser.start()]);
    await cluster.leader();
    return new StoreWorld(cluster, browser);
  }

  async ctl(...args: string[]): Promise<string> {
    const flags = ['--endpoints', this.cluster.endpoints.join(','), ...LONG_TIMEOUTS];
    const { code, out, err } = await runKeelctl({ args: [...flags, ...args] });
    if (code !== 0) throw new Error(err);
    return out;
  }

  open(place = '', member = this.cluster.members[0]?.name ?? ''): Promise<Page> {
    return this.browser.open(`http://${this.cluster.member(member).endpoint}/ui/${place}`);
  }

  async stop(): Promise<void> {
    await Promise.all([this.browser.close(), this.cluster.dispose()]);
  }
}
