/**
 * Machines for the commands that `keel init` prints: each is a folder and a loopback address. The members, keelctl, keelutl and
 * install.sh are real. Small scripts stand in for ssh, scp, systemctl and the tools that need root.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { KEEL_PROGRAM } from '../../../support/programs/binaries.js';
import { until } from '../../../support/time/until.js';

const COMMANDS_MS = 280_000;

/** By these variables, scripts/left-behind.mjs finds the processes of an interrupted run. */
const RUN_MARKS = Object.fromEntries(Object.entries(process.env).filter(([name]) => name.startsWith('TEST_RUN_')));

const ON_OPERATOR: Readonly<Record<string, string>> = {
  // It moves the absolute paths in the copied files into the machine's folder.
  scp: `host=\${3#root@}; machine=$WORLD/machines/\${host%:}
    mkdir -p "$machine/root" "$machine/etc/systemd/system"
    cp -Rp "$2" "$machine/root"; cd "$machine/root/\${2##*/}"
    for file in install.sh keel.yaml keel.service; do
      sed -e "s#/etc/#$machine&#g; s#/var/lib/#$machine&#g; s#/usr/local/bin/#$WORLD/bin/#g" $file >moved; mv moved $file
    done`,
  ssh: `machine=$WORLD/machines/\${1#root@}; shift; cd "$machine/root"
    exec env -i $(env | grep ^TEST_RUN_) MACHINE="$machine" PATH="$WORLD/sbin:$PATH" sh -c "$*"`,
};

const ON_MACHINE: Readonly<Record<string, string>> = {
  id: 'echo 0',
  chown: ':',
  journalctl: 'cat "$MACHINE/log"',
  runuser: 'shift 3; exec "$@"',
  install: 'cp "$5" "$6"; chmod "$4" "$6"',
  systemctl: `cd "$MACHINE"
    [ $1 != try-restart ] || [ -e pid ] || exit 0
    case $1 in stop | disable | *restart)
      # A second SIGTERM would end the member at once.
      if pid=$(cat pid 2>/dev/null) && [ ! -e stopping-$pid ]; then touch stopping-$pid; kill $pid; fi
      while [ -e pid ] && [ $2 != --no-block ]; do sleep 0.1; done
    esac
    starts() { grep -c 'ready to serve' log || true; }
    touch log; before=$(starts)
    case $1 in enable | start | *restart)
      [ ! -e pid ] || exit 0
      ($(sed -n 's/^ExecStart=//p' etc/systemd/system/keel.service) & echo $! >pid; wait; rm pid) >>log 2>&1 </dev/null &
      until [ -s pid ]; do sleep 0.1; done
    esac
    case $1 in *restart)
      while [ -e pid ] && [ $(starts) = $before ]; do sleep 0.1; done
    esac`,
};

/** The commands among the lines that `keel init` has printed. */
export function commandsIn(printed: string): string[] {
  return printed.split('\n').flatMap((line) => (line.startsWith('    ') ? [line.trim()] : []));
}

/** Moves the absolute paths of the manual's commands below a machine's folder. The member runs in that folder, and ssh in its `root`. */
export function withMachinePaths(commands: string): string {
  return commands.replace('file: /etc/', 'file: etc/').replace(/\/(etc|var\/lib)\//g, '..$&');
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch {
    // All processes of the group have exited.
  }
}

export class Machines {
  readonly dir = mkdtempSync(join(tmpdir(), 'keel-init-'));
  /** The operator's shells that are still running. Each leads a process group, which also has its shells on the machines. */
  readonly #shells = new Set<number>();

  constructor({ startsMembers = true } = {}) {
    const node = (name: string) => `exec '${process.execPath}' '${join(dirname(KEEL_PROGRAM), `${name}.js`)}' "$@"`;
    this.#write('bin', { ...ON_OPERATOR, keelctl: node('keelctl'), keelutl: node('keelutl') });
    this.#write('sbin', startsMembers ? ON_MACHINE : { ...ON_MACHINE, systemctl: ':' });
    this.installKeel();
    mkdirSync(join(this.dir, 'machines'));
  }

  /** Changes the program `keel` for the operator and all machines. */
  installKeel(program = KEEL_PROGRAM): void {
    this.#write('bin', { keel: `exec '${process.execPath}' '${program}' "$@"` });
  }

  /** Lets ssh reach a machine at another address too. */
  addAddress(host: string, other: string): void {
    symlinkSync(this.pathOn(host, ''), this.pathOn(other, ''));
  }

  signal(host: string, signal: NodeJS.Signals): void {
    const pid = this.pathOn(host, 'pid');
    if (existsSync(pid)) process.kill(Number(readFileSync(pid, 'utf8')), signal);
  }

  /** Kills a machine's member, and deletes all its files. */
  async wipe(host: string): Promise<void> {
    this.signal(host, 'SIGKILL');
    await until(() => !existsSync(this.pathOn(host, 'pid')));
    rmSync(this.pathOn(host, ''), { recursive: true });
  }

  /** Runs commands in the operator's shell, and stops at the first that fails. @returns what they have printed */
  async run(commands: readonly string[]): Promise<string> {
    const PATH = `${join(this.dir, 'bin')}:${process.env.PATH}`;
    const env = { ...RUN_MARKS, WORLD: this.dir, ETCDCTL_DIAL_TIMEOUT: '30s', PATH };
    // `set -e` does not see a failure before `&&`.
    const script = commands.map((command) => `{ ${command}\n} || exit`).join('\n');
    const shell = spawn('sh', ['-c', script], { cwd: this.dir, env, detached: true });
    this.#shells.add(shell.pid!);
    const timer = setTimeout(() => killGroup(shell.pid!), COMMANDS_MS);
    const [stdout, stderr, [status]] = await Promise.all([text(shell.stdout), text(shell.stderr), once(shell, 'exit')]);
    clearTimeout(timer);
    this.#shells.delete(shell.pid!);
    if (status !== 0) throw new Error(`${stderr.slice(-3000)}\nafter these commands:\n${commands.join('\n')}`);
    return stdout;
  }

  /** The path of a machine's file. `log` and `pid` are those of its member. */
  pathOn(host: string, path: string): string {
    return join(this.dir, 'machines', host, path);
  }

  close(): void {
    for (const entry of readdirSync(join(this.dir, 'machines'), { withFileTypes: true }))
      if (entry.isDirectory()) this.signal(entry.name, 'SIGKILL');
    for (const shell of this.#shells) killGroup(shell);
    rmSync(this.dir, { recursive: true, force: true, maxRetries: 5 });
  }

  #write(folder: string, scripts: Readonly<Record<string, string>>): void {
    mkdirSync(join(this.dir, folder), { recursive: true });
    for (const [name, script] of Object.entries(scripts))
      writeFileSync(join(this.dir, folder, name), `#!/bin/sh\nset -e\n${script}\n`, { mode: 0o755 });
  }
}
