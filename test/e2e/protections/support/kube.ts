import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { RequestOptions } from 'node:https';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parse } from 'yaml';
import { freePorts } from '../../../support/network/ports.js';
import { MemberProcess } from '../../../support/servers/member-process.js';

/** A `keel kube` without controllers. */
export class Kube implements AsyncDisposable {
  readonly dir = mkdtempSync(join(tmpdir(), 'keel-protections-'));
  readonly port: number;
  readonly process: MemberProcess;

  private constructor(port: number, flags: readonly string[], env: Record<string, string>) {
    this.port = port;
    this.process = new MemberProcess({
      kind: 'keel',
      name: 'kube',
      command: 'kube',
      flags: [`--data-dir=${join(this.dir, 'data')}`, `--secure-port=${port}`, '--controllers=', ...flags],
      env,
      ready: 'export KUBECONFIG=',
      logFile: join(this.dir, 'log'),
    });
  }

  /** Starts the process, and does not wait for it. */
  static async spawn(flags: readonly string[], env: Record<string, string> = {}): Promise<Kube> {
    const kube = new Kube((await freePorts(1))[0]!, flags, env);
    kube.process.start();
    return kube;
  }

  static async start(flags: readonly string[]): Promise<Kube> {
    const kube = await Kube.spawn(flags);
    await kube.process.ready();
    return kube;
  }

  /** The certificate and the key in the administrator's kubeconfig. */
  get admin(): RequestOptions {
    const { user } = parse(readFileSync(join(this.dir, 'data', 'admin.kubeconfig'), 'utf8')).users[0];
    const pemOf = (name: string): Buffer => Buffer.from(user[name], 'base64');
    return { cert: pemOf('client-certificate-data'), key: pemOf('client-key-data') };
  }

  /** Sends a POST if there is a body, and otherwise a GET. */
  async call(path: string, caller: RequestOptions, body?: object): Promise<{ status: number; text: string }> {
    const method = body === undefined ? 'GET' : 'POST';
    const target = { host: '127.0.0.1', port: this.port, path, method, agent: false, rejectUnauthorized: false };
    const [response] = await once(request({ ...target, ...caller }).end(JSON.stringify(body)), 'response');
    return { status: response.statusCode, text: await text(response) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.process.kill9();
    rmSync(this.dir, { recursive: true, force: true });
  }
}
