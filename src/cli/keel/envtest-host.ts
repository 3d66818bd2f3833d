/**
 * The program behind the `etcd` of `keel envtest`: a member that also offers to run the API server in its own process,
 * which saves a second Node. envtest starts and stops the two separately, so the `kube-apiserver` script stays alive as the
 * API server's stand-in. They talk through named pipes, because a shell cannot open sockets:
 *
 *   in         the number of arguments and the arguments, each ended by NUL; the end of the pipe stops the API server
 *   out, err   the API server's output; their end says that it has stopped
 *
 * The offer is a private directory, and can be taken once. Any other API server runs as a process of its own.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdirSync, openSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { STOP_SIGNALS } from '../../tools/terminal/stop-signals.js';

/** The part of the `kube-apiserver` script that takes the offer. It falls through if there is none. */
export const TAKE_OFFER = `for arg; do case $arg in --etcd-servers=*) store=$arg ;; esac; done
offer=\${TMPDIR:-/tmp}/keel-envtest-$PPID-\${store##*:}
if { [ -O "$offer" ] && [ "$offer/cwd" -ef . ] && read -r host <"$offer/pid" && kill -0 "$host" && mkdir "$offer/taken"; } 2>/dev/null; then
  exec 3>"$offer/in" 4<"$offer/out" 5<"$offer/err"
  status=1
  trap '' HUP INT TERM
  cat <&4 3>&- &
  cat <&5 >&2 3>&- &
  trap 'status=0; exec 3>&-' HUP INT TERM
  printf '%s\\0' $# "$@" >&3
  until wait; do :; done
  exit $status
fi
`;

export async function hostCommand(args: readonly string[]): Promise<void> {
  const url = args.findLast((arg) => arg.startsWith('--listen-client-urls='));
  const port = url?.match(/:(\d+)$/)?.[1];
  // Only Linux reliably reports the end of a named pipe to Node's event loop.
  if (port !== undefined && process.platform === 'linux') {
    offer(join(process.env.TMPDIR || '/tmp', `keel-envtest-${process.ppid}-${port}`));
  }
  const { serverCommand } = await import('./server.js');
  await serverCommand(args);
}

function offer(dir: string): void {
  const withdraw = (): void => rmSync(dir, { recursive: true, force: true });
  try {
    mkdirSync(dir, { mode: 0o700 });
  } catch {
    // Without an offer, the API server gets a process of its own.
    return;
  }
  try {
    execFileSync('mkfifo', ['in', 'out', 'err'], { cwd: dir, stdio: 'ignore' });
  } catch {
    return withdraw();
  }
  // Relative paths in the arguments must mean the same here.
  symlinkSync(process.cwd(), join(dir, 'cwd'));
  const open = (name: string, mode: number): number => openSync(join(dir, name), mode | constants.O_NONBLOCK);
  const input = new Socket({ fd: open('in', constants.O_RDONLY), writable: false }).setEncoding('utf8').unref();
  const outputs = ['out', 'err'].map((name) => open(name, constants.O_RDWR));
  writeFileSync(join(dir, 'pid'), `${process.pid}\n`);
  process.once('exit', withdraw);
  for (const signal of STOP_SIGNALS) {
    process.once(signal, () => {
      withdraw();
      // The member has no handler of its own until it has started.
      if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
    });
  }
  const ended = new Promise<void>((resolve) => input.on('close', resolve).on('error', () => {}));
  void argumentsFrom(input).then(async (args) => {
    withdraw();
    if (args === undefined) return outputs.forEach(closeSync);
    const [out, err] = outputs.map((fd) => new Socket({ fd, readable: false }).unref()) as [Socket, Socket];
    const { hostedKube } = await import('./kube.js');
    await hostedKube(args, { out: (text) => void out.write(text), err: (text) => void err.write(text), ended });
    for (const output of [out, err]) output.destroySoon();
  });
}

/** Resolves to undefined if the pipe ends before all arguments have come. */
function argumentsFrom(input: Socket): Promise<string[] | undefined> {
  return new Promise((resolve) => {
    let text = '';
    input.on('close', () => resolve(undefined));
    input.on('data', (piece) => {
      text += piece;
      const [count, ...args] = text.split('\0').slice(0, -1);
      if (args.length === Number(count)) resolve(args);
    });
  });
}
