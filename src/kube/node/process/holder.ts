/** Processes that only keep namespaces alive. Like containers, they go on when this process is killed. */
import { spawn } from 'node:child_process';
import { readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import { isAlive, startTimeOf } from '../host/processes.js';
import { nsenterArgs, TOOLS_PATH } from './machine.js';

interface HolderRecord {
  readonly pid: number;
  readonly began: string;
}

export class Holder {
  readonly pid: number;
  /** Time at which the holder was started, in ms since the epoch. Undefined for one that `open` has just started. */
  readonly keptSince: number | undefined;
  readonly #began: string;

  private constructor({ pid, began }: HolderRecord, keptSince?: number) {
    this.pid = pid;
    this.keptSince = keptSince;
    this.#began = began;
  }

  /**
   * Continues the holder of an earlier process, or starts one.
   * @param file that records it
   * @param kinds of namespaces, as options of unshare: `--net`
   * @param script prepares the namespaces from inside. A continued holder gets it again
   * @throws Error with the script's messages
   */
  static async open(file: string, kinds: readonly string[], script: string): Promise<Holder> {
    const known = Holder.find(file);
    if (known !== null) {
      await known.run(script);
      return known;
    }
    // `sleep infinity` is not known everywhere.
    const body = `set -e\n${script}\necho ok >&2\nexec sleep 2147483647 2>/dev/null`;
    const pid = await runScript(['unshare', ...kinds, 'sh', '-c', body]);
    const record = { pid, began: startTimeOf(pid) };
    writeFileSync(file, JSON.stringify(record), { mode: 0o600 });
    return new Holder(record);
  }

  /** @returns null if the file names none that is alive */
  static find(file: string): Holder | null {
    try {
      const record = JSON.parse(readFileSync(file, 'utf8')) as HolderRecord;
      return isAlive(record.pid, record.began) ? new Holder(record, statSync(file).mtimeMs) : null;
    } catch {
      return null;
    }
  }

  /** Whether it has another network than this process. */
  get hasNetwork(): boolean {
    try {
      return readlinkSync(`/proc/${this.pid}/ns/net`) !== readlinkSync('/proc/self/ns/net');
    } catch {
      return false;
    }
  }

  /** Runs a script in the namespaces. @throws Error with its messages */
  async run(script: string): Promise<void> {
    await runScript([...nsenterArgs(this.pid), 'sh', '-c', `set -e\n${script}\necho ok >&2`]);
  }

  /** Ends it, and with the last process in them its namespaces. */
  end(): void {
    if (isAlive(this.pid, this.#began)) process.kill(this.pid, 'SIGKILL');
  }
}

/** Waits until the command says `ok`. @returns its process id @throws Error with what it says instead */
export function runScript([program = '', ...args]: readonly string[]): Promise<number> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, PATH: TOOLS_PATH };
    // Detached: Ctrl-C in a terminal must not end it halfway, or before its containers.
    const child = spawn(program, args, { cwd: '/', env, detached: true, stdio: ['ignore', 'ignore', 'pipe'] });
    let said = '';
    child.stderr.on('data', (chunk) => {
      said += chunk;
      if (!/^ok$/m.test(said)) return;
      child.stderr.destroy();
      child.unref();
      resolve(child.pid as number);
    });
    child.on('error', reject);
    child.on('close', () => reject(new Error(said.trim() || `${program} failed`)));
  });
}
