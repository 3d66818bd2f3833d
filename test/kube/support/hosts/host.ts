/**
 * A test host: network, mount, PID, IPC and UTS namespaces of its own. It sees the machine's files, cgroups and kernel
 * settings read-only, and has no line to the outside. All that runs on it ends with it, or with this process.
 */
import type { ChildProcess } from 'node:child_process';
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const UNSHARE = ['--net', '--mount', '--pid', '--ipc', '--uts', '--fork', '--kill-child', '--mount-proc'];

/** Settings of the whole kernel that a kubelet insists on. The host gets files with these values in their place. */
export const KERNEL_SETTINGS = {
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
};

/** Arguments: the folder that all hosts may write, the host's own, its name. */
const BOOT = `set -e
mount --bind "$1" "$1"
cd "$2"
mkdir etc work lib log
mount -t overlay overlay -o lowerdir=/etc,upperdir=etc,workdir=work /etc
mount --bind lib /var/lib
mount --bind log /var/log
mount -t tmpfs tmpfs /run
hostname "$3"
for path in /proc/sys/vm /proc/sys/kernel /proc/sys/fs; do mount --bind -o ro $path $path; done
${Object.entries(KERNEL_SETTINGS)
  .map(([path, value], i) => `echo ${value} > /run/setting${i}; mount --bind /run/setting${i} /proc/sys/${path}`)
  .join('\n')}
for path in / $(awk '$2 ~ "^/sys" { print $2 }' /proc/mounts); do mount -o remount,bind,ro $path; done
mount --make-rshared /
ip link set lo up
echo ready
cat`;

/** Returns why this machine cannot have such hosts with containers on them, or undefined. */
export function hostsProblem(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'it needs root on Linux';
  const probe = `grep -qw overlay /proc/filesystems || { echo no overlay file system >&2; exit 1; }
    test -r /dev/kmsg || { echo no /dev/kmsg >&2; exit 1; }
    ip link add v0 type veth peer name v1 && ip link add v2 type bridge && nft 'add table t; add chain t c { type nat hook output priority 0; }'`;
  const { status, stderr, error } = spawnSync('unshare', [...UNSHARE, 'sh', '-c', probe], { encoding: 'utf8' });
  return status === 0 ? undefined : `this machine allows no test hosts: ${error?.message ?? stderr.trim()}`;
}

export class Host {
  readonly name: string;
  readonly address: string;
  /** Its logs; `etc/`, `lib/` and `log/` in it are its /etc, /var/lib and /var/log. */
  readonly dir: string;
  readonly #init: ChildProcess;
  readonly #env: NodeJS.ProcessEnv;

  private constructor(name: string, address: string, dir: string, init: ChildProcess, env: NodeJS.ProcessEnv) {
    this.name = name;
    this.address = address;
    this.dir = dir;
    this.#init = init;
    this.#env = { ...env, HOME: dir, TMPDIR: dir };
  }

  /** @param shared folder that the host may write. @param env of all its programs */
  static async boot(shared: string, name: string, address: string, env: NodeJS.ProcessEnv): Promise<Host> {
    const dir = join(shared, name);
    mkdirSync(dir);
    const init = spawn('unshare', [...UNSHARE, 'sh', '-c', BOOT, 'boot', shared, dir, name]);
    let errors = '';
    init.stderr.on('data', (chunk) => {
      errors += chunk;
    });
    await new Promise((resolve, reject) => {
      init.stdout.once('data', resolve);
      init.once('close', () => reject(new Error(`host ${name} does not boot: ${errors}`)));
    });
    return new Host(name, address, dir, init, env);
  }

  /** Runs a shell script. @returns its output. @throws Error with its output unless it succeeds */
  async sh(script: string, ms = 180_000): Promise<string> {
    const options = { env: this.#env, timeout: ms, maxBuffer: 64 * 1024 * 1024 };
    const running = run('nsenter', this.#enter(`set -e\n${script}`), options);
    running.child.stdin?.end();
    return (await running).stdout.trim();
  }

  /** Starts a program that runs until the host's end or `kill`. Its output is in `log(name)`. */
  start(name: string, command: string): void {
    const log = openSync(join(this.dir, `${name}.log`), 'a');
    const script = `echo $$ > /run/${name}.pid; exec ${command}`;
    spawn('nsenter', this.#enter(script), { env: this.#env, stdio: ['ignore', log, log] });
    closeSync(log);
  }

  async kill(name: string): Promise<void> {
    await this.sh(`pid=$(cat /run/${name}.pid); kill -9 $pid; while kill -0 $pid 2>/dev/null; do sleep 0.1; done`);
  }

  log(name: string): string {
    return readFileSync(join(this.dir, `${name}.log`), 'utf8');
  }

  /** Makes this host the switch and the router of the others, in a /24. It forwards nothing to anywhere else. */
  async connect(others: readonly Host[]): Promise<void> {
    await this.sh(`ip link add eth0 type bridge; ip addr add ${this.address}/24 dev eth0; ip link set eth0 up
      ip route add default dev eth0`);
    for (const other of others) {
      const line = [
        'link',
        'add',
        'name',
        other.name,
        'up',
        'master',
        'eth0',
        'type',
        'veth',
        'peer',
        'name',
        'eth0',
        'netns',
      ];
      await run('nsenter', ['-t', `${this.#init.pid}`, '--net', 'ip', ...line, `${other.#init.pid}`]);
      await other.sh(
        `ip addr add ${other.address}/24 dev eth0; ip link set eth0 up; ip route add default via ${this.address}`,
      );
    }
    for (const host of [this, ...others]) {
      await host.sh(`rm -f /etc/resolv.conf; echo nameserver ${this.address} > /etc/resolv.conf`);
    }
  }

  async stop(): Promise<void> {
    if (this.#init.exitCode !== null) return;
    this.#init.stdin?.end();
    await once(this.#init, 'exit');
  }

  #enter(script: string): string[] {
    const { pid } = this.#init;
    return [
      '-t',
      `${pid}`,
      '--net',
      '--mount',
      '--ipc',
      '--uts',
      `--pid=/proc/${pid}/ns/pid_for_children`,
      'sh',
      '-c',
      script,
    ];
  }
}
