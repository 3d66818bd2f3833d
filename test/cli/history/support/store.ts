import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { KeelClient, Op } from '../../../../src/client/index.js';
import type { CtlRun } from '../../../support/programs/ctl.js';
import { keelctlProgram, runKeelctl } from '../../../support/programs/ctl.js';
import type { ClusterOptions } from '../../../support/servers/cluster.js';
import { Cluster } from '../../../support/servers/cluster.js';

/** One member for the tests of a suite, with a client and a keelctl that keeps its plans in the member's folder. */
export class Store {
  cluster!: Cluster;
  client!: KeelClient;

  constructor(options: ClusterOptions) {
    beforeAll(async () => {
      this.cluster = await Cluster.start({ size: 1, ...options });
      this.client = new KeelClient({ endpoints: this.cluster.endpoints, requestTimeoutMs: 120_000 });
    });
    afterAll(async () => {
      await this.client?.close();
      await this.cluster?.dispose();
    });
  }

  get env(): Record<string, string> {
    return {
      XDG_STATE_HOME: this.cluster.dir,
      ETCDCTL_ENDPOINTS: this.cluster.endpoints.join(),
      ETCDCTL_COMMAND_TIMEOUT: '60s',
    };
  }

  /** Runs keelctl in this process. The words of a line are separated by spaces. */
  ctl(line: string, run: Partial<CtlRun> = {}) {
    return runKeelctl({ args: line.split(' '), ...run, env: { ...this.env, ...run.env } });
  }

  async json(line: string, run: Partial<CtlRun> = {}) {
    const { code, out, err } = await this.ctl(`${line} -w json`, run);
    return { code, err, ...(out === '' ? {} : JSON.parse(Buffer.from(out, 'latin1').toString())) };
  }

  /** Starts keelctl as a process of its own. */
  spawn(line: string) {
    const child = spawn(process.execPath, [keelctlProgram, ...line.split(' ')], { env: this.env, stdio: 'ignore' });
    return { child, exited: once(child, 'exit') };
  }

  async put(key: string | Buffer, value: string | Buffer): Promise<number> {
    return (await this.client.put(key, value)).header.revision;
  }

  /** Writes numbered keys below a prefix. */
  async fill(prefix: string, count: number, value: () => string | Buffer = () => 'old'): Promise<void> {
    for (let first = 0; first < count; first += 100) {
      const length = Math.min(100, count - first);
      await this.client.txn({
        success: Array.from({ length }, (_, i) => Op.put(numbered(prefix, first + i), value())),
      });
    }
  }

  async deletePrefix(prefix: string): Promise<number> {
    return (await this.client.delete(prefix, { prefix: true })).header.revision;
  }

  async count(prefix: string): Promise<number> {
    return (await this.client.get(prefix, { prefix: true, countOnly: true })).count;
  }

  async values(prefix: string): Promise<Record<string, string>> {
    const { kvs } = await this.client.get(prefix, { prefix: true });
    return Object.fromEntries(kvs.map(({ key, value }) => [key.toString('latin1'), value.toString('latin1')]));
  }

  /** Compacts all earlier writes. */
  async compact(): Promise<number> {
    const revision = await this.put('compacted', '');
    await this.client.compact(revision);
    return revision;
  }

  async snapshot(): Promise<string> {
    const path = join(this.cluster.dir, 'snapshot.db');
    const { code, err } = await this.ctl(`snapshot save ${path}`);
    if (code !== 0) throw new Error(err);
    return path;
  }
}

export function numbered(prefix: string, index: number): string {
  return prefix + String(index).padStart(7, '0');
}
