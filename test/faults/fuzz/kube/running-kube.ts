/** A `keel kube` process with controllers, simulated nodes, DNS and ingress, and the means to ask it. */
import assert from 'node:assert';
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { jsonText } from '../../../../src/kube/api/encoding/whole-json.js';
import type { Loose } from '../../../../src/kube/api/object.js';
import { KEEL_PROGRAM } from '../../../support/programs/binaries.js';
import { PATIENCE_MS } from '../../../support/time/until.js';

/** The namespace of the process is ours alone, so the ports are free. */
export const ADDRESSES = {
  api: { host: '127.0.0.1', port: 6443 },
  ingress: { host: '127.0.0.1', port: 8080 },
  ingressTls: { host: '127.0.0.1', port: 8443 },
  dns: { host: '127.96.0.10', port: 53 },
  dnsMetrics: { host: '127.96.0.10', port: 9153 },
};
/** Token of a user who has only the roles that are bound to `tenant`. */
export const TENANT_TOKEN = 'tenant-token';

const ANSWER_MS = 30_000;
/** Exceptions that were caught and logged. */
const FAULT =
  /TypeError|RangeError|Cannot (read|convert|mix|destructure)|is not (a function|iterable)|Invalid \w+ (length|value)\b(?!:)|call stack|\\n +at /;

/** Causes of a 500 in kube-apiserver too: a webhook that fails, and two faults of the client. */
export const EXPECTED_500 = /webhook|resourceVersion should not be set|without impersonating a user/;

export class RunningKube {
  readonly #dir = mkdtempSync(join(tmpdir(), 'keel-fuzz-'));
  readonly #child: ChildProcess;
  readonly #kill = (): void => void this.#child.kill('SIGKILL');
  #agent: Agent | undefined;
  #log = '';

  constructor() {
    const tokens = join(this.#dir, 'tokens.csv');
    writeFileSync(tokens, `${TENANT_TOKEN},tenant,1\n`);
    const flags = [`--data-dir=${this.#dir}`, `--token-auth-file=${tokens}`, '--nodes=2'];
    const ports = ['--service-cluster-ip-range=127.96.0.0/12', '--ingress-http-port=8080', '--ingress-https-port=8443'];
    const args = ['--max-old-space-size=1024', KEEL_PROGRAM, 'kube', ...flags, ...ports];
    this.#child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child.stderr!.on('data', (chunk) => (this.#log += chunk));
    process.on('exit', this.#kill);
  }

  async started(): Promise<void> {
    await Promise.race([once(this.#child.stdout!, 'data'), once(this.#child, 'close')]);
    this.mustBeWell();
    const [ca, cert, key] = ['ca.crt', 'admin.crt', 'admin.key'].map((name) =>
      readFileSync(join(this.#dir, 'pki', name)),
    );
    this.#agent = new Agent({ keepAlive: true, ca, cert, key });
  }

  /** Checks that the process runs, and has logged no exception since the last call. */
  mustBeWell(): void {
    const log = this.#log;
    this.#log = '';
    assert(this.#child.exitCode === null && this.#child.signalCode === null, `keel kube ended: ${log.slice(-3000)}`);
    const fault = log.split('\n').find((line) => FAULT.test(line));
    if (fault !== undefined) throw `keel kube logged ${fault.slice(0, 1500)}`;
  }

  /** Asks as the administrator. Throws for an unexpected 500. */
  async call(method: string, path: string, body?: Loose, headers: Record<string, string> = {}) {
    const payload = Buffer.from(body === undefined ? '' : jsonText(body));
    const all = { 'content-type': 'application/json', 'content-length': payload.length, ...headers };
    const signal = AbortSignal.timeout(ANSWER_MS);
    const outgoing = request({ ...ADDRESSES.api, method, path, agent: this.#agent!, headers: all, signal });
    const [response] = await once(outgoing.end(payload), 'response').catch(async (err) => {
      await sleep(1000);
      this.mustBeWell();
      throw `no answer to ${method} ${path.slice(0, 200)}: ${err}`;
    });
    const text = Buffer.concat(await response.toArray()).toString();
    const status: number = response.statusCode;
    if (status === 500 && !EXPECTED_500.test(text))
      throw `500 for ${method} ${path.slice(0, 200)}: ${text.slice(0, 500)}`;
    return { status, text, ok: status < 300 };
  }

  /** Repeats a request until it succeeds. */
  async until(method: string, path: string, body?: Loose): Promise<string> {
    for (const late = performance.now() + PATIENCE_MS; ; await sleep(50)) {
      const { ok, text } = await this.call(method, path, body);
      if (ok) return text;
      assert(performance.now() < late, `${method} ${path} keeps failing: ${text}`);
    }
  }

  /** Share of one core that the process uses during the next seconds. */
  async load(seconds: number): Promise<number> {
    const ticks = (): number => {
      const [user, system] = readFileSync(`/proc/${this.#child.pid}/stat`, 'latin1')
        .split(') ')[1]!
        .split(' ')
        .slice(11);
      return Number(user) + Number(system);
    };
    const before = ticks();
    await sleep(seconds * 1000);
    return (ticks() - before) / 100 / seconds;
  }

  async stop(): Promise<void> {
    this.#agent?.destroy();
    process.off('exit', this.#kill);
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'close');
    rmSync(this.#dir, { recursive: true, force: true });
  }
}
