/** Credentials that change while a client runs. */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { readText } from '../../base/util/files/text-file.js';
import { given } from '../../base/util/objects/given.js';
import { clearTimeout, RealDate, setTimeout } from '../../base/util/time/real-timers.js';

export interface Credentials {
  readonly token?: string;
  /** PEM. */
  readonly cert?: string;
  readonly key?: string;
}

export interface Login {
  current(): Promise<Credentials>;
  /** Drops credentials that the server has answered with 401. */
  refused(credentials: Credentials): void;
  close(): void;
}

/** A program that prints an ExecCredential: the `exec` of a kubeconfig's user. */
export interface ExecPlugin {
  readonly command: string;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** `client.authentication.k8s.io/v1` */
  readonly apiVersion: string;
  /** Shown if the command is missing. */
  readonly installHint?: string;
  /** Passed to the program as `spec.cluster`. */
  readonly cluster?: Readonly<Record<string, unknown>>;
}

/** Reads the token for each request, which costs little beside the request. */
export function fileLogin(path: string, token: string): Login {
  return {
    async current() {
      try {
        token = readText(path).trim() || token;
      } catch {
        // The file is being replaced; the last token is still valid.
      }
      return { token };
    },
    refused() {},
    close() {},
  };
}

const STDERR_CHARS_MAX = 2000;
const STDOUT_CHARS_MAX = 1 << 20;
/** How long the last messages of a plug-in that has failed are waited for. */
const STDERR_WAIT_MS = 500;

/** Runs the plug-in once for all calls, and again when its credentials have expired or were refused. */
export class ExecLogin implements Login {
  readonly #plugin: ExecPlugin;
  readonly #timeoutMs: number;
  #held: { readonly credentials: Credentials; readonly expiresAt: number } | undefined;
  #running: Promise<Credentials> | undefined;
  #abort: ((why: string) => void) | undefined;

  /** @param timeoutMs 0 for none */
  constructor(plugin: ExecPlugin, timeoutMs: number) {
    this.#plugin = plugin;
    this.#timeoutMs = timeoutMs;
  }

  async current(): Promise<Credentials> {
    if (this.#held !== undefined && RealDate.now() < this.#held.expiresAt) return this.#held.credentials;
    this.#running ??= this.#run()
      .then((output) => this.#hold(output))
      .finally(() => {
        this.#running = undefined;
      });
    return this.#running;
  }

  refused(credentials: Credentials): void {
    if (this.#held?.credentials === credentials) this.#held = undefined;
  }

  close(): void {
    this.#abort?.('was ended: the client is closed');
  }

  #run(): Promise<string> {
    const { command, args = [], env, apiVersion, cluster, installHint = '' } = this.#plugin;
    const info = JSON.stringify({ kind: 'ExecCredential', apiVersion, spec: { cluster, interactive: false } });
    return new Promise((resolve, reject) => {
      const child = spawn(command, args, {
        env: { ...process.env, ...env, KUBERNETES_EXEC_INFO: info },
        stdio: ['ignore', 'pipe', 'pipe'],
        windowsHide: true,
      });
      let [stdout, stderr] = ['', ''];
      const fail = (why: string): void => {
        clearTimeout(timer);
        child.kill('SIGKILL');
        for (const stream of [child.stdout, child.stderr]) stream.destroy();
        reject(this.#error(`${why}\n${stderr}`.trim()));
      };
      this.#abort = fail;
      const late = () => fail(`gave no answer within timeoutMs, ${this.#timeoutMs} ms`);
      const timer = this.#timeoutMs > 0 ? setTimeout(late, this.#timeoutMs) : undefined;
      child.stdout.setEncoding('utf8').on('data', (chunk) => {
        if ((stdout += chunk).length > STDOUT_CHARS_MAX) fail('prints more than 1 MiB');
      });
      child.stderr.setEncoding('utf8').on('data', (chunk) => {
        // A plug-in asks there for a login in the browser.
        process.stderr.write(chunk);
        stderr = (stderr + chunk).slice(-STDERR_CHARS_MAX);
      });
      child.on('error', (err) => fail(`cannot be started: ${err.message}\n${installHint}`));

      // A browser or an agent that the plug-in has started may keep its pipes open, so their end is not waited for.
      const resolveIfComplete = (): void => {
        if (child.exitCode !== 0 || !(child.stdout.readableEnded || isJson(stdout))) return;
        clearTimeout(timer);
        for (const pipe of [child.stdout, child.stderr]) (pipe as Socket).unref();
        resolve(stdout);
      };
      child.stdout.on('data', resolveIfComplete).once('end', resolveIfComplete);
      child.once('exit', (code, signal) => {
        if (code === 0) return resolveIfComplete();
        const report = () => fail(`ended with ${signal ?? `status ${code}`}`);
        child.once('close', report);
        setTimeout(report, STDERR_WAIT_MS).unref();
      });
    });
  }

  /** Errors do not quote the output, which may hold a secret. */
  #hold(output: string): Credentials {
    let answer: { apiVersion?: string; status?: Record<string, string | undefined> } | null;
    try {
      answer = JSON.parse(output);
    } catch {
      throw this.#error('printed no JSON');
    }
    if (answer?.apiVersion !== this.#plugin.apiVersion) {
      throw this.#error(`printed apiVersion ${answer?.apiVersion}, and the kubeconfig says ${this.#plugin.apiVersion}`);
    }
    const { token, clientCertificateData: cert, clientKeyData: key, expirationTimestamp } = answer.status ?? {};
    if (!token && !(cert && key)) throw this.#error('printed neither a token nor a certificate with its key');
    const credentials = given({ token: token || undefined, cert: cert || undefined, key: key || undefined });
    this.#held = { credentials, expiresAt: expirationTimestamp ? Date.parse(expirationTimestamp) : Infinity };
    return credentials;
  }

  #error(why: string): Error {
    return new Error(`the credential plug-in ${this.#plugin.command} ${why}`);
  }
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
