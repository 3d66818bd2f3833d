// @ts-check
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { SIGNALS } from '../alone.mjs';
import { killLeftBehind, MARKED } from '../left-behind.mjs';

/** Runs the shell commands of the release check. The first signal interrupts the running command, and a second signal kills it. */
export class Steps {
  isInterrupted = false;
  #root;
  /** The process group of the running command. @type {number | undefined} */
  #group;

  /** @param {string} root */
  constructor(root) {
    this.#root = root;
    for (const signal of SIGNALS) process.on(signal, () => this.#interrupt());
    // The reader of a pipe has gone.
    process.stdout.on('error', () => this.isInterrupted || this.#interrupt());
  }

  #interrupt() {
    this.#signal(this.isInterrupted ? 'SIGKILL' : 'SIGINT');
    this.isInterrupted = true;
  }

  /** @param {NodeJS.Signals} signal */
  #signal(signal) {
    try {
      if (this.#group !== undefined) process.kill(-this.#group, signal);
    } catch {
      // All processes of the group have exited.
    }
  }

  /** @param {string} command @param {string} log @returns what the command printed, and why it failed unless it was interrupted */
  async run(command, log) {
    let output = '';
    /** @param {string} text */
    const print = (text) => {
      process.stdout.write(text);
      appendFileSync(log, text);
    };
    print(`$ ${command}\n`);
    // The command has a process group of its own, so that an interruption reaches all of its processes, and only once.
    const env = { ...process.env, ...MARKED };
    const child = spawn('bash', ['-c', command], {
      cwd: this.#root,
      env,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#group = child.pid;
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        output += text;
        print(text);
      });
    }
    const closed = once(child, 'close');
    const [code, signal] = await once(child, 'exit');
    const wasInterrupted = this.isInterrupted;
    const [leftBehind] = await killLeftBehind();
    this.#signal('SIGKILL');
    this.#group = undefined;
    await closed;

    if (wasInterrupted) return { output };
    if (code === 0) return { output, failure: leftBehind && `a process was left behind: ${leftBehind}` };
    const cause = /^failed: (.*)/m.exec(output)?.[1] ?? output.trimEnd().split('\n').at(-1);
    return { output, failure: `"${command.slice(0, 60)}" ended with ${code ?? signal}: ${cause}` };
  }
}
