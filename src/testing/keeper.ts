import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { DIST } from './dist.js';
import type { KeeperApi, KeeperReply, ProcessChange } from './keeper-api.js';

/**
 * The process that owns a test's servers, their folder and the network between them. All waiting happens there, so fake
 * timers and a blocked event loop in the test do not matter. The keeper cleans up when its channel closes, which the
 * death of the test process also does.
 */
export class Keeper {
  readonly pids = new Map<string, number | undefined>();
  readonly #child = spawn(process.execPath, [join(DIST, 'testing', 'keeper-main.js')], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    // Ctrl-C and the kill of a process group must leave it time to clean up.
    detached: true,
    windowsHide: true,
    env: cleanEnv(),
  });
  readonly #calls = new Map<number, (reply: Omit<KeeperReply, 'id'>) => void>();
  readonly #exited: Promise<void>;
  #nextId = 0;
  #isStopped = false;
  #stderr = '';

  constructor() {
    const child = this.#child;
    child.stderr?.on('data', (chunk) => (this.#stderr += chunk));
    (child.stderr as Socket | null)?.unref();
    child.on('message', (message: KeeperReply | ProcessChange) => {
      if ('id' in message) this.#calls.get(message.id)?.(message);
      else this.pids.set(message.name, message.pid);
    });
    this.#exited = new Promise<string>((resolve) => {
      child.on('error', (err) => resolve(err.message));
      child.once('exit', (code, signal) => resolve(signal ?? `status ${code}`));
    }).then((how) => {
      const error = this.#isStopped ? STOPPED : `the process that runs the servers ended (${how})\n${this.#stderr}`;
      this.#isStopped = true;
      for (const settle of this.#calls.values()) settle({ error });
    });
  }

  call<M extends keyof KeeperApi>(method: M, ...args: Parameters<KeeperApi[M]>): ReturnType<KeeperApi[M]> {
    return this.#call(method, args) as ReturnType<KeeperApi[M]>;
  }

  async #call(method: keyof KeeperApi, args: readonly unknown[]): Promise<unknown> {
    if (this.#isStopped) throw new Error(`keel/testing: ${STOPPED}`);
    const id = this.#nextId++;
    const { result, error } = await new Promise<Omit<KeeperReply, 'id'>>((settle) => {
      this.#calls.set(id, settle);
      this.#holdProcess();
      this.#child.send({ id, method, args }, () => {});
    });
    this.#calls.delete(id);
    this.#holdProcess();
    if (error !== undefined) throw new Error(`keel/testing: ${error}`);
    return result;
  }

  /** A test that forgets stop() still ends: only a pending call or stop keeps its process alive. */
  #holdProcess(): void {
    const hold = this.#calls.size > 0 || this.#isStopped ? 'ref' : 'unref';
    this.#child[hold]();
    this.#child.channel?.[hold]();
  }

  /** Resolves when the servers and the folder are gone. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#holdProcess();
    if (this.#child.connected) this.#child.disconnect();
    return this.#exited;
  }
}

const STOPPED = 'stop() was called; start a new one';

/** Leaves out the variables that a member takes for flags, and a debugger's port, which only one process can have. */
function cleanEnv(): NodeJS.ProcessEnv {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(ETCD|KEEL|GOFAIL)_/i.test(name)));
  return { ...env, NODE_OPTIONS: env.NODE_OPTIONS?.replace(/--inspect\S*/g, '') };
}
