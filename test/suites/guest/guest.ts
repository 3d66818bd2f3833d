/**
 * A Debian with its own kernel, User-mode Linux. That kernel is an ordinary program, so the guest needs no support for virtual
 * machines and changes no setting of this machine. Programs compute at full speed there, but system calls and new memory are slow.
 */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { until } from '../../support/time/until.js';
import { cached, copySparse, runProgram, say } from './host.js';

/** A command that takes longer than this counts as hanging. */
const PATIENCE_MS = 30 * 60_000;
const RETRIES_MS = 5 * 60_000;

/** Shows the repository below the shared folder, to the guest's kernel alone, which gets no network. */
const CONFINED = [
  ...['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', 'sh', '-c'],
  'mount --bind -o ro "$1" share/keel && shift && exec "$@"',
  ...['sh', REPO_ROOT],
];

/** The path that a file of the repository has in the guest. */
export const inGuest = (url: URL): string => join('/share/keel', relative(REPO_ROOT, fileURLToPath(url)));

export class Guest {
  /** The folder that the guest has as /share. The repository is there as /share/keel, read-only. */
  readonly share: string;
  readonly disk: string;
  readonly #dir: string;
  #kernel: ChildProcess | undefined;
  #commands = 0;

  private constructor(dir: string) {
    this.#dir = dir;
    this.share = join(dir, 'share');
    this.disk = join(dir, 'disk');
  }

  /** Boots a copy of a disk, with its files in `dir`, and cuts its power after `use`. A failure leaves the journal in `share`. */
  static async with<T>(disk: string, dir: string, use: (guest: Guest) => Promise<T>): Promise<T> {
    const guest = new Guest(dir);
    mkdirSync(join(guest.share, 'keel'), { recursive: true });
    await copySparse(disk, guest.disk);
    try {
      await guest.#boot();
      return await use(guest);
    } catch (err) {
      if (guest.#kernel !== undefined) await guest.#saveJournal();
      if (readFileSync(join(dir, 'console'), 'utf8').includes('vm.max_map_count'))
        say('a process in the guest was killed for having more mappings than vm.max_map_count of this machine allows');
      throw err;
    } finally {
      await guest.#cutPower();
    }
  }

  /** Runs a script with bash, as root, up to the first command that fails. @returns its output @throws if a command fails */
  async run(script: string): Promise<string> {
    const { status, output } = await this.attempt(script);
    if (status !== 0) throw new Error(`this ended with ${status} in the guest:\n${script}\n${output.slice(-4000)}`);
    return output;
  }

  async attempt(script: string): Promise<{ status: number; output: string }> {
    const path = this.#send(script);
    const read = (ending: string) => (existsSync(path + ending) ? readFileSync(path + ending, 'utf8') : '');
    const isOver = () => read('.status').endsWith('\n') || this.#kernel === undefined;
    await until(isOver, () => `the end of ${script}\n${read('.out').slice(-4000)}`, PATIENCE_MS);
    if (this.#kernel === undefined) throw new Error(`the guest has ended; see ${join(this.#dir, 'console')}`);
    return { status: Number(read('.status')), output: read('.out').trim() };
  }

  /** Repeats a script until it succeeds. @returns its output */
  async eventually(script: string): Promise<string> {
    for (const deadline = Date.now() + RETRIES_MS; Date.now() < deadline; await sleep(2000)) {
      const { status, output } = await this.attempt(script);
      if (status === 0) return output;
    }
    return this.run(script);
  }

  /** Lets systemd stop all services and turn the machine off. */
  async shutDown(): Promise<void> {
    this.#send('systemctl poweroff');
    await until(() => this.#kernel === undefined, 'the shutdown of the guest', PATIENCE_MS);
  }

  async reboot(): Promise<void> {
    await this.shutDown();
    await this.#boot();
  }

  /** Gives up soon, since the guest may still hang in an earlier command. */
  async #saveJournal(): Promise<void> {
    const path = this.#send('journalctl >/share/journal');
    await until(() => existsSync(`${path}.status`), 'the journal').catch(() => {});
  }

  /** @returns the path of the command's files, without their endings */
  #send(script: string): string {
    const path = join(this.share, 'commands', String(this.#commands++));
    writeFileSync(`${path}.new`, `${script}\n`);
    renameSync(`${path}.new`, `${path}.sh`);
    return path;
  }

  async #boot(): Promise<void> {
    rmSync(join(this.share, 'commands'), { recursive: true, force: true });
    mkdirSync(join(this.share, 'commands'));
    this.#commands = 0;
    const init = 'mount -t hostfs none /mnt; cp /mnt/keel/test/suites/guest/init.sh /init; umount /mnt; exec sh /init';
    const kernel = [
      ...['env', `LD_PRELOAD=${await xsaveLibrary()}`],
      ...['linux.uml', 'mem=4G', 'ubd0=disk', 'root=/dev/ubda', 'rw', `hostfs=${this.share}`, 'uml_dir=.'],
      ...['con=null', 'con0=null,fd:1', 'ssl=null', 'console=tty', 'quiet', 'lsm=capability', 'systemd.ssh_auto=no'],
      ...['init=/bin/sh', '--', '-c', `"${init}"`],
    ];
    const log = openSync(join(this.#dir, 'console'), 'a');
    // The kernel and its programs take turns, which is much faster on one CPU.
    const command = ['--pdeathsig', 'KILL', 'taskset', '--cpu-list', lastCpu(), ...CONFINED, ...kernel];
    this.#kernel = spawn('setpriv', command, { cwd: this.#dir, stdio: ['ignore', log, log], detached: true });
    this.#kernel.once('exit', () => (this.#kernel = undefined));
    closeSync(log);
    await this.run('true');
  }

  async #cutPower(): Promise<void> {
    if (this.#kernel?.kill('SIGKILL')) await once(this.#kernel, 'exit');
  }
}

/** Compiles the library that lets the guest boot on a processor with AMX. @returns its path */
async function xsaveLibrary(): Promise<string> {
  const source = join(REPO_ROOT, 'test/suites/guest/whole-xsave.c');
  const dir = await cached('xsave', [readFileSync(source, 'utf8')], async (dir) => {
    await runProgram('gcc', ['-shared', '-fPIC', '-O2', '-o', join(dir, 'whole-xsave.so'), source]);
  });
  return join(dir, 'whole-xsave.so');
}

function lastCpu(): string {
  return /^Cpus_allowed_list:.*?(\d+)$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0';
}
