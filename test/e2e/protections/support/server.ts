import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RawClient } from '../../../support/clients/raw-client.js';
import { freePorts } from '../../../support/network/ports.js';
import { MemberProcess } from '../../../support/servers/member-process.js';

export type PortName = 'plain' | 'client' | 'metrics' | 'peer';

/** A `keel server` that is alone in its cluster. */
export interface Server extends AsyncDisposable {
  /** Its working directory, with the data directory `data` and the file `log`. */
  readonly dir: string;
  /** `plain` is a client port without TLS. */
  readonly ports: Readonly<Record<PortName, number>>;
  /** A client of the plain port. */
  readonly client: RawClient;
  readonly process: MemberProcess;
}

export interface ServerOptions {
  /** `{dir}` stands for the server's directory. */
  readonly flags: readonly string[];
  readonly env?: Record<string, string>;
  /** Whether the ports other than `plain` have TLS. The flags must then give them certificates. */
  readonly hasTls?: boolean;
}

export async function startServer({ flags, env = {}, hasTls = false }: ServerOptions): Promise<Server> {
  const dir = mkdtempSync(join(tmpdir(), 'keel-protections-'));
  const [plain, client, metrics, peer] = (await freePorts(4)) as [number, number, number, number];
  const urlOf = (port: number): string => `${hasTls ? 'https' : 'http'}://127.0.0.1:${port}`;
  const layout = [
    `--data-dir=${join(dir, 'data')}`,
    `--listen-client-urls=http://127.0.0.1:${plain},${urlOf(client)}`,
    `--advertise-client-urls=${urlOf(client)}`,
    `--listen-metrics-urls=${urlOf(metrics)}`,
    `--listen-peer-urls=${urlOf(peer)}`,
    `--initial-advertise-peer-urls=${urlOf(peer)}`,
    '--heartbeat-interval=20',
    '--election-timeout=200',
    '--bcrypt-cost=4',
  ];
  const own = flags.map((flag) => flag.replace('{dir}', dir));
  const logFile = join(dir, 'log');
  const process = new MemberProcess({ kind: 'keel', name: 'default', flags: [...layout, ...own], env, logFile });
  process.start();
  await process.ready();
  const rawClient = new RawClient(`127.0.0.1:${plain}`);
  return {
    dir,
    ports: { plain, client, metrics, peer },
    client: rawClient,
    process,
    async [Symbol.asyncDispose]() {
      rawClient.close();
      await process.kill9();
      rmSync(dir, { recursive: true, force: true });
    },
  };
}
