import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HttpApiClient } from '../../../../src/kube/kit/index.js';
import { freePorts } from '../../../support/network/ports.js';
import { findProgram, KEEL_PROGRAM } from '../../../support/programs/binaries.js';
import { Cluster } from '../../../support/servers/cluster.js';
import { until } from '../../../support/time/until.js';

export type ServerKind = 'keel' | 'kube-apiserver';

export const ADMIN_TOKEN = 'faults';
const START_MS = 240_000;

/** An API server without controllers, as a process that can be killed and started again on the same data. */
export class RestartableServer {
  readonly port: number;
  /** Reaches the server without a proxy. */
  readonly client: HttpApiClient;
  readonly #dir = mkdtempSync(join(tmpdir(), 'keel-kube-faults-'));
  #command: readonly string[] = [];
  #store: Cluster | undefined;
  #server: ChildProcess | undefined;

  private constructor(port: number) {
    this.port = port;
    const server = `https://127.0.0.1:${port}`;
    this.client = new HttpApiClient({ server, token: ADMIN_TOKEN, insecureSkipTlsVerify: true });
  }

  static async start(kind: ServerKind): Promise<RestartableServer> {
    const [port] = (await freePorts(1)) as [number];
    const server = new RestartableServer(port);
    const tokens = join(server.#dir, 'tokens.csv');
    writeFileSync(tokens, `${ADMIN_TOKEN},admin,1,system:masters\n`);
    const program =
      kind === 'keel'
        ? [process.execPath, KEEL_PROGRAM, 'kube', `--data-dir=${server.#dir}`, '--controllers=']
        : await server.#kubeApiserverOnEtcd();
    server.#command = [...program, '--bind-address=127.0.0.1', `--secure-port=${port}`, `--token-auth-file=${tokens}`];
    process.once('exit', server.stop);
    await server.#serve();
    return server;
  }

  /** Kills the server, and resolves when it is ready again. */
  async restart(): Promise<void> {
    const exited = once(this.#server!, 'exit');
    this.#server!.kill('SIGKILL');
    await exited;
    await this.#serve();
  }

  readonly stop = (): void => {
    process.off('exit', this.stop);
    this.client.close();
    this.#server?.kill('SIGKILL');
    void this.#store?.kill9('m1');
    rmSync(this.#dir, { recursive: true, force: true, maxRetries: 5 });
  };

  /** Starts etcd. @returns the command of a kube-apiserver on it */
  async #kubeApiserverOnEtcd(): Promise<string[]> {
    this.#store = await Cluster.start({ kind: 'etcd', size: 1, dir: this.#dir, flags: ['--unsafe-no-fsync'] });
    const url = this.#store.first.clientUrl;
    const key = join(this.#dir, 'sa.key');
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    writeFileSync(key, privateKey.export({ type: 'sec1', format: 'pem' }));
    return [
      ...[findProgram('kube-apiserver')!, `--etcd-servers=${url}`, `--cert-dir=${this.#dir}`],
      ...['--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none', '--service-cluster-ip-range=10.0.0.0/24'],
      ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
      '--service-account-issuer=https://keel.test',
    ];
  }

  #spawn([program, ...args]: readonly string[]): ChildProcess {
    const log = openSync(join(this.#dir, 'log'), 'a');
    const child = spawn(program!, args, { stdio: ['ignore', log, log], env: { ...process.env, GOGC: '400' } });
    closeSync(log);
    return child;
  }

  async #serve(): Promise<void> {
    const child = this.#spawn(this.#command);
    this.#server = child;
    const isReady = async (): Promise<boolean> => {
      if (child.exitCode !== null) throw new Error(readFileSync(join(this.#dir, 'log'), 'utf8').slice(-3000));
      await sleep(200);
      return (await this.client.raw('GET', '/readyz').catch(() => undefined))?.status === 200;
    };
    await until(isReady, 'the API server to be ready', START_MS);
  }
}
