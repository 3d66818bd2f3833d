import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeOptions, RunningKube } from '../../../src/kube/app/index.js';
import { freePorts } from '../../support/network/ports.js';
import { until } from '../../support/time/until.js';
import { startFitKube } from './plane.js';

/** A control plane on a store that is there already, which can go away and come back where it was. */
export class Server {
  readonly dir: string;
  readonly port: number;
  kube!: RunningKube;
  readonly #options: Partial<KubeOptions> & { endpoints: readonly string[] };

  private constructor(port: number, options: Partial<KubeOptions> & { endpoints: readonly string[] }) {
    this.dir = mkdtempSync(join(tmpdir(), 'keel-kube-'));
    this.port = port;
    this.#options = options;
  }

  static async start(options: Partial<KubeOptions> & { endpoints: readonly string[] }): Promise<Server> {
    const [port] = await freePorts(1);
    const server = new Server(port!, options);
    await server.open();
    return server;
  }

  async open(): Promise<void> {
    this.kube = await startFitKube({
      dataDir: join(this.dir, 'data'),
      port: this.port,
      compactionIntervalMs: 0,
      log: nullLogger,
      ...this.#options,
    });
  }

  async restart(): Promise<void> {
    await this.kube.stop();
    await this.open();
  }

  async stop(): Promise<void> {
    await this.kube.stop();
    rmSync(this.dir, { recursive: true, force: true });
  }
}

/** Waits until a measurement stops changing, and returns it. */
export async function settled(measure: () => number): Promise<number> {
  let before = Number.NaN;
  let still = 0;
  await until(async () => {
    await new Promise((resolve) => setTimeout(resolve, 50));
    still = measure() === before ? still + 1 : 0;
    before = measure();
    return still === 3;
  }, 'it settles');
  return before;
}

/** Errors that nobody listened to while `body` ran, and what came of it settled: each would end a server. */
export async function uncaughtWithin(body: () => Promise<void>): Promise<Error[]> {
  const uncaught: Error[] = [];
  const note = (err: Error): void => void uncaught.push(err);
  process.on('uncaughtExceptionMonitor', note);
  try {
    await body();
    await settled(() => uncaught.length);
  } finally {
    process.off('uncaughtExceptionMonitor', note);
  }
  return uncaught;
}
